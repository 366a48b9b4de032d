package api

import (
	"bytes"
	"errors"
	"go/token"
	"go/types"
	"io/fs"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const modulePath = "github.com/lotuscloud/hcp"

func TestGoAPI(t *testing.T) {
	t.Parallel()
	current, err := loadPublicPackages(repository)
	must(t, err)
	forEachBaseline(t, func(t *testing.T, baseline fs.FS) {
		report := apidiff.ModuleChanges(
			&apidiff.Module{Path: modulePath, Packages: readPackages(t, baseline)},
			&apidiff.Module{Path: modulePath, Packages: current})
		for _, change := range report.Changes {
			if !change.Compatible {
				t.Errorf("incompatible Go API change: %s", change.Message)
			}
		}
	})
}

// loadPublicPackages loads the packages of the module in dir that another module can import.
func loadPublicPackages(dir string) ([]*types.Package, error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, "./...")
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 {
		return nil, errors.New("the module does not compile")
	}
	var public []*types.Package
	for _, pkg := range loaded {
		if pkg.Name != "main" && !strings.Contains(pkg.PkgPath+"/", "/internal/") && pkg.Types.Scope().Len() > 0 {
			public = append(public, pkg.Types)
		}
	}
	return public, nil
}

func readPackages(t *testing.T, baseline fs.FS) (found []*types.Package) {
	fset, imports := token.NewFileSet(), map[string]*types.Package{}
	must(t, fs.WalkDir(baseline, ".", func(name string, _ fs.DirEntry, err error) error {
		path, isExport := strings.CutSuffix(name, exportSuffix)
		if err != nil || !isExport {
			return err
		}
		data, err := fs.ReadFile(baseline, name)
		if err != nil {
			return err
		}
		pkg, err := gcexportdata.Read(bytes.NewReader(data), fset, imports, path)
		found = append(found, pkg)
		return err
	}))
	if len(found) == 0 {
		t.Fatal("the baseline has no packages")
	}
	return found
}

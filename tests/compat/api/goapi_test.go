package api

import (
	"bytes"
	"errors"
	"go/token"
	"go/types"
	"io/fs"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	modulePath = "github.com/lotuscloud/hcp"
	domainPath = modulePath + "/domain/hcp"
)

func TestGoAPI(t *testing.T) {
	t.Parallel()
	current, err := loadPublicPackages(repository)
	must(t, err)
	forEachBaseline(t, func(t *testing.T, baseline fs.FS) {
		released := readPackages(t, baseline)
		checkAliases(t, find(t, released, domainPath), find(t, current, modulePath))
		report := apidiff.ModuleChanges(
			&apidiff.Module{Path: modulePath, Packages: released},
			&apidiff.Module{Path: modulePath, Packages: current})
		for _, change := range report.Changes {
			if !change.Compatible && !isOnlyMoved(change.Message) {
				t.Errorf("incompatible Go API change: %s", change.Message)
			}
		}
	})
}

func find(t *testing.T, all []*types.Package, path string) *types.Package {
	i := slices.IndexFunc(all, func(p *types.Package) bool { return p.Path() == path })
	if i < 0 {
		t.Fatalf("there is no package %s", path)
	}
	return all[i]
}

// checkAliases expects every name of the released domain in the root package, with the type that it has in the domain.
func checkAliases(t *testing.T, released, root *types.Package) {
	domain := find(t, root.Imports(), domainPath)
	for _, name := range released.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		alias, moved := root.Scope().Lookup(name), domain.Scope().Lookup(name)
		if alias == nil || moved == nil || !types.Identical(alias.Type(), moved.Type()) {
			t.Errorf("the root package does not forward %s to the domain", name)
		}
	}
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

func TestProgramForTheFirstReleaseRuns(t *testing.T) {
	t.Parallel()
	run := exec.Command("go", "run", "./tests/compat/api/testdata/program/main.go")
	run.Dir, run.Stderr = repository, t.Output()
	out, err := run.Output()
	if want := "NOT_FOUND vm_1 prepare 1 of 2\n"; err != nil || string(out) != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}

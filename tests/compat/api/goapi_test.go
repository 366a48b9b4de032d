package api

import (
	"bytes"
	"errors"
	"go/token"
	"go/types"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	modulePath = "github.com/lotuscloud/hcp"
	clientPath = modulePath + "/api/client"
	v1Path     = modulePath + "/api/v1"
	domainPath = modulePath + "/domain/hcp"
)

// goAPI has the packages of the Go client, by import path.
type goAPI map[string]*types.Package

func goAPIPaths() []string { return []string{clientPath, v1Path, domainPath} }

func TestGoAPI(t *testing.T) {
	t.Parallel()
	current, err := loadGoAPI(repository)
	must(t, err)
	forEachBaseline(t, func(t *testing.T, baseline fs.FS) {
		for _, change := range incompatibleChanges(readGoAPI(t, baseline), current) {
			t.Errorf("incompatible Go API change: %s", change)
		}
	})
}

// incompatibleChanges compares all of api/client and api/v1, and the part of the domain that they exposed in the release.
func incompatibleChanges(released, current goAPI) (found []string) {
	exposed := exposedNames(released[domainPath], released[clientPath], released[v1Path])
	for _, path := range goAPIPaths() {
		for _, change := range apidiff.Changes(released[path], current[path]).Changes {
			isPromised := path != domainPath || exposed[changedName(change.Message)]
			if isPromised && !change.Compatible {
				found = append(found, strings.TrimPrefix(path, modulePath+"/")+": "+change.Message)
			}
		}
	}
	slices.Sort(found)
	return found
}

// changedName returns the declaration that a message of apidiff is about, such as VM in "(*VM).Stop: removed".
func changedName(message string) string {
	message = strings.TrimLeft(message, "(*")
	return message[:strings.IndexAny(message, ".:)[,")]
}

// loadGoAPI loads the packages from the module in dir.
func loadGoAPI(dir string) (goAPI, error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, goAPIPaths()...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 {
		return nil, errors.New("the Go client does not compile")
	}
	api := goAPI{}
	for _, pkg := range loaded {
		api[pkg.PkgPath] = pkg.Types
	}
	return api, nil
}

func readGoAPI(t *testing.T, baseline fs.FS) goAPI {
	fset, imports := token.NewFileSet(), map[string]*types.Package{}
	api := goAPI{}
	for _, path := range goAPIPaths() {
		data, err := fs.ReadFile(baseline, path+exportSuffix)
		must(t, err)
		api[path], err = gcexportdata.Read(bytes.NewReader(data), fset, imports, path)
		must(t, err)
	}
	return api
}

package api

import (
	"archive/zip"
	"bytes"
	"flag"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"golang.org/x/tools/go/gcexportdata"
)

const (
	repository  = "../../.."
	openAPIPath = "api/v1/openapi.json"
	// exportSuffix follows the import path in the name of a package's export data.
	exportSuffix = ".export"
)

var (
	recordFrom = flag.String("record-from", "", "source tree of the release to record")
	recordTo   = flag.String("record-to", "", "folder that receives the baseline")
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// forEachBaseline runs check with the content of each baseline's api.zip.
func forEachBaseline(t *testing.T, check func(*testing.T, fs.FS)) {
	dirs, err := os.ReadDir("../testdata")
	must(t, err)
	if len(dirs) == 0 {
		t.Fatal("there is no baseline")
	}
	for _, dir := range dirs {
		t.Run(dir.Name(), func(t *testing.T) {
			archive, err := zip.OpenReader(filepath.Join("../testdata", dir.Name(), "api.zip"))
			must(t, err)
			defer func() { must(t, archive.Close()) }()
			check(t, archive)
		})
	}
}

// TestMain writes a baseline instead of testing when ../record.sh passes -record-from.
func TestMain(m *testing.M) {
	flag.Parse()
	if *recordFrom == "" {
		m.Run()
	} else if err := record(*recordFrom, *recordTo); err != nil {
		panic(err)
	}
}

func record(source, target string) error {
	document, err := os.ReadFile(filepath.Join(source, openAPIPath))
	if err != nil {
		return err
	}
	files := fstest.MapFS{openAPIPath: {Data: document}}
	public, err := loadGoAPI(source)
	if err != nil {
		return err
	}
	for _, pkg := range public {
		var data bytes.Buffer
		// The empty file set leaves source positions, and so local paths, out of the export data.
		if err := gcexportdata.Write(&data, token.NewFileSet(), pkg); err != nil {
			return err
		}
		files[pkg.Path()+exportSuffix] = &fstest.MapFile{Data: data.Bytes()}
	}
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	if err := w.AddFS(files); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(target, "api.zip"), archive.Bytes(), 0o644)
}

package compat

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// record.sh sets these flags. With them, each test first writes its part of a baseline and then
// checks the recorded release against it.
var (
	recordFrom = flag.String("record-from", "", "source tree of the release to record")
	recordTo   = flag.String("record-to", "", "folder that receives the baseline")
)

var postgres = pgtest.Shared{Options: pgtest.Options{Settings: map[string]string{"fsync": "off"}}}

func TestMain(m *testing.M) {
	code := harness.Main(m)
	if err := postgres.Close(); err != nil {
		panic(err)
	}
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(data)
}

func writeFile(t *testing.T, content string, path ...string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(path...), []byte(content), 0o600))
}

// forEachBaseline runs check with the folder of each baseline, after record if one is being recorded.
func forEachBaseline(t *testing.T, record, check func(t *testing.T, dir string)) {
	if *recordTo != "" {
		record(t, *recordTo)
		check(t, *recordTo)
		return
	}
	dirs, err := filepath.Glob("testdata/*")
	must(t, err)
	if len(dirs) == 0 {
		t.Fatal("there is no baseline")
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) { check(t, dir) })
	}
}

// command prepares one of the programs under test.
func command(t *testing.T, program string, args ...string) *exec.Cmd {
	t.Helper()
	dir, err := harness.Bin()
	must(t, err)
	cmd := exec.Command(filepath.Join(dir, program), args...)
	cmd.Env = harness.CleanEnv()
	return cmd
}

// output runs a command that must succeed and returns what it printed.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

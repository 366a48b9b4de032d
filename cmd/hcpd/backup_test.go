package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// command runs hcpd until it ends, and returns what it says and its exit code.
func command(args ...string) (said string, code int) {
	var out bytes.Buffer
	err := run(context.Background(), args, nil, &out, &out)
	code = exit(err, &out)
	return out.String(), code
}

func TestABackupIsOfNoUseWithAnotherKey(t *testing.T) {
	dir := t.TempDir()
	data, file, other := filepath.Join(dir, "data"), filepath.Join(dir, "b"), filepath.Join(dir, "other.key")
	_, stop := start(t, data, "--dev")
	if _, err := secrets.OpenKeyFile(other, true); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"backup", "create", file, "--data", data, "--with-key"}, hcp.ExitUsage, "never include the master key"},
		{[]string{"backup", "create", file, "--data", data}, hcp.ExitOK, "Store a copy of the key separately"},
		{[]string{"backup", "create", file, "--data", data}, hcp.ExitConflict, "already exists"},
		{[]string{"backup", "create", "--data", data}, hcp.ExitUsage, "missing FILE argument"},
		{[]string{"backup", "verify", file, "--data", dir}, hcp.ExitOK, "no key was given"},
		{[]string{"backup", "verify", file, "--data", data}, hcp.ExitOK, "can be decrypted with the key"},
		{[]string{"backup", "verify", file, "--key-file", other}, hcp.ExitUnavailable, "key"},
		{[]string{"backup", "restore", file, "--data", data, "--replace"}, hcp.ExitUnavailable, "in use by process"},
		{[]string{"backup", "restore", file, "--data", filepath.Join(dir, "new"), "--key-file", other}, hcp.ExitUnavailable, "key"},
	} {
		if said, code := command(c.args...); code != c.code || !strings.Contains(said, c.says) {
			t.Errorf("hcpd %s ends with %d, want %d and %q:\n%s", strings.Join(c.args, " "), code, c.code, c.says, said)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "new", "hcp.db")); !os.IsNotExist(err) {
		t.Errorf("a store that its key does not open is in place: %v", err)
	}
	content, err := os.ReadFile(filepath.Join(data, "hcp.key"))
	if err != nil {
		t.Fatal(err)
	}
	if backup, err := os.ReadFile(file); err != nil || bytes.Contains(backup, content) {
		t.Errorf("the key is in the backup: %v", err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

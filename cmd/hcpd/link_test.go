package main

import (
	"os"
	"path/filepath"
	"testing"
)

// S2: hcpd replaced a linked ready file or admin.token with a regular file.
func TestReadyAndTokenFilesFollowLinks(t *testing.T) {
	t.Parallel()
	target, link := filepath.Join(t.TempDir(), "token"), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	if err := writeFile(link, []byte("token")); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(target); string(got) != "token" {
		t.Errorf("the target has %q, %v", got, err)
	}
}

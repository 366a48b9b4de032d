package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// passes is a directory with one file for each suite and fingerprint that passed. The file names the commit.
type passes string

func (p passes) file(s suite, f fingerprint) string {
	return filepath.Join(string(p), s.Name+"-"+f.hash)
}

// find returns the commit at which the suite passed with these inputs, or an empty string.
func (p passes) find(s suite, f fingerprint) string {
	commit, _ := os.ReadFile(p.file(s, f)) // An unreadable record only costs a run.
	return string(commit)
}

func (p passes) record(s suite, f fingerprint, commit string) error {
	if err := os.MkdirAll(string(p), 0o755); err != nil {
		return err
	}
	return atomicfile.WriteFile(p.file(s, f), []byte(commit), atomicfile.AnyMode)
}

func (p passes) forget(s suite, f fingerprint) error {
	if err := os.Remove(p.file(s, f)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// cleanCommit returns the commit that is checked out, or an empty string if any file differs from it.
func cleanCommit(ctx context.Context, root string) (string, error) {
	changes, err := output(ctx, root, "git", "status", "--porcelain", "--untracked-files=normal")
	if err != nil || changes != "" {
		return "", err
	}
	commit, err := output(ctx, root, "git", "rev-parse", "--short=8", "HEAD")
	return strings.TrimSpace(commit), err
}

package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// endless is a pipe that somebody never closes.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

// apply -f /dev/zero and an endless pipe took all memory of the machine.
func TestNothingIsReadWithoutEnd(t *testing.T) {
	a := NewApp(Program{IO: Streams{In: endless{}}})
	if b, err := a.ReadFile("-"); err == nil || len(b) > 0 || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("standard input: %d bytes, %v", len(b), err)
	}
	large := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(large, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(large, maxFile); err != nil {
		t.Fatal(err)
	}
	if b, err := a.ReadFile(large); err != nil || len(b) != maxFile {
		t.Errorf("the largest file: %d bytes, %v", len(b), err)
	}
	if err := os.Truncate(large, maxFile+1); err != nil {
		t.Fatal(err)
	}
	if _, err := a.ReadFile(large); err == nil {
		t.Error("a file beyond the limit was read")
	}
	if _, err := os.Stat("/dev/zero"); err == nil {
		if _, err := a.ReadFile("/dev/zero"); err == nil || !strings.Contains(err.Error(), "not a regular file or a pipe") {
			t.Errorf("/dev/zero: %v", err)
		}
	}
	if _, err := a.ReadFile(os.DevNull); err != nil {
		t.Errorf("the empty device: %v", err)
	}
}

// Package restic stores files in a restic repository by running the program restic, 0.14 or later. Each file is a
// snapshot of its own. Start reading at Repository.Backup.
package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// Repository says how to open one. It holds no resources.
type Repository struct {
	Location string // a folder, or s3:URL
	Password string
	Env      []string // for the storage's credentials
	CA       string   // PEM certificates; empty for those of the system
	Clock    clock.Clock
}

// Version returns the version of restic, or an error if it is missing or too old.
func Version(ctx context.Context) (string, error) {
	var out bytes.Buffer
	if err := (Repository{}).runOnce(ctx, call{args: []string{"version"}, stdout: &out}); err != nil {
		return "", err
	}
	var major, minor, patch int
	if _, err := fmt.Sscanf(out.String(), "restic %d.%d.%d", &major, &minor, &patch); err != nil || major == 0 && minor < 14 {
		return "", fmt.Errorf("%w: found %.40q", ErrNotInstalled, out.String())
	}
	return fmt.Sprintf("restic %d.%d.%d", major, minor, patch), nil
}

// Init creates the repository. Two calls at the same time can damage it.
func (r Repository) Init(ctx context.Context) error {
	return r.run(ctx, call{args: []string{"init", "--repository-version", "2"}, timeout: briefly})
}

// Summary is the result of a backup.
type Summary struct {
	Snapshot   string `json:"snapshot_id"`
	AddedBytes int64  `json:"data_added"` // before compression
	ReadBytes  int64  `json:"total_bytes_processed"`
}

// UnknownSize is the Size of a File whose length only its Send finds out.
const UnknownSize = -1

// File is the content of a snapshot.
type File struct {
	Name string
	Size int64
	// Send writes the content. It is called again if the repository is locked.
	Send func(io.Writer) error
	// TempDir gets restic's temporary files. It defaults to the system's.
	TempDir string
}

// Backup stores a file in the root of a new snapshot. A tag must not contain a comma. If File.Send fails, there is no
// snapshot, and its error is returned unchanged.
func (r Repository) Backup(ctx context.Context, f File, tags []string) (Summary, error) {
	args := []string{"backup", "--json", "--force", "--host", "hcp", "--stdin", "--stdin-filename=" + f.Name}
	for _, tag := range tags {
		args = append(args, "--tag="+tag)
	}
	var out report
	var sent counter
	send := func(w io.Writer) error {
		sent = counter{to: w}
		return f.Send(&sent)
	}
	err := r.run(ctx, call{args: args, tempDir: f.TempDir, stdin: send, stdout: &out})
	if f.Size == UnknownSize {
		f.Size = sent.n
	}
	if err == nil && (out.Snapshot == "" || out.ReadBytes != f.Size) {
		err = fmt.Errorf("restic stored %d of %d bytes as the snapshot %q", out.ReadBytes, f.Size, out.Snapshot)
	}
	return out.Summary, err
}

// report reads the lines of restic backup --json.
type report struct {
	Summary
	pending []byte
}

func (r *report) Write(p []byte) (int, error) {
	for r.pending = append(r.pending, p...); ; {
		line, rest, isWhole := bytes.Cut(r.pending, []byte("\n"))
		if !isWhole {
			return len(p), nil
		}
		var message struct {
			Summary
			Type string `json:"message_type"`
		}
		_ = json.Unmarshal(line[max(bytes.IndexByte(line, '{'), 0):], &message) // Warnings are plain text.
		if r.pending = rest; message.Type == "summary" {
			r.Summary = message.Summary
		}
	}
}

// Dump writes a file of a snapshot, and returns its size. restic authenticates each part before it writes that.
//
// It also reads a repository that cannot be locked, such as a full or read-only one.
func (r Repository) Dump(ctx context.Context, snapshot, name string, to io.Writer) (int64, error) {
	out := &counter{to: to}
	err := r.run(ctx, call{args: []string{"dump", "--", snapshot, "/" + name}, stdout: out})
	if out.n > 0 || !errors.Is(err, ErrFull) && !errors.Is(err, errReadOnly) && !errors.Is(err, errNoLock) {
		return out.n, err
	}
	unlockedErr := r.run(ctx, call{args: []string{"dump", "--no-lock", "--", snapshot, "/" + name}, stdout: out})
	if errors.Is(unlockedErr, ErrDamaged) { // A prune may have moved the data meanwhile.
		return out.n, fmt.Errorf("%w; without a lock: %s", err, unlockedErr.Error())
	}
	return out.n, unlockedErr
}

type counter struct {
	to io.Writer
	n  int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.n += int64(n)
	return n, err
}

// maxRepack bounds how long a prune keeps backups waiting. Later ones remove what it leaves.
const maxRepack = "4G"

// ErrNotPruned means that Forget has removed the snapshots, but damage has kept it from removing their data.
var ErrNotPruned = errors.New("the repository was not pruned")

// Forget removes the snapshots that have a tag, and the data that no other snapshot needs.
func (r Repository) Forget(ctx context.Context, tag string) error {
	return r.forget(ctx, tag, maxRepack)
}

// ForgetInPlace is Forget for a storage that is nearly full. It writes only a lock and the index, and leaves the data
// that shares its files with other data.
func (r Repository) ForgetInPlace(ctx context.Context, tag string) error {
	return r.forget(ctx, tag, "0")
}

func (r Repository) forget(ctx context.Context, tag, repack string) error {
	ids, err := r.Snapshots(ctx, tag)
	if err != nil {
		return err
	}
	args := []string{"prune"} // An interrupted backup leaves data without a snapshot.
	if len(ids) > 0 {
		args = append([]string{"forget", "--prune"}, ids...)
	}
	err = r.run(ctx, call{args: append(args, "--max-repack-size", repack), timeout: 2 * time.Hour})
	if errors.Is(err, ErrDamaged) { // restic refuses to prune while another snapshot is damaged. A later prune frees the data.
		if left, listErr := r.Snapshots(ctx, tag); listErr == nil && len(left) == 0 {
			return errors.Join(ErrNotPruned, err)
		}
	}
	return err
}

// Snapshots returns the IDs of the snapshots that have a tag.
func (r Repository) Snapshots(ctx context.Context, tag string) (ids []string, err error) {
	var out bytes.Buffer
	var snapshots []struct{ ID string }
	if err = r.run(ctx, call{args: []string{"snapshots", "--json", "--tag=" + tag}, stdout: &out, timeout: briefly}); err == nil {
		err = json.Unmarshal(out.Bytes(), &snapshots)
	}
	for _, s := range snapshots {
		ids = append(ids, s.ID)
	}
	return ids, err
}

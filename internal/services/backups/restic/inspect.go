package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// Snapshot is an entry of Repository.List.
type Snapshot struct {
	ID   string
	Time time.Time
	Tags []string
}

// List takes no lock. It leaves out the snapshots that restic cannot load, about which that only warns.
func (r Repository) List(ctx context.Context) (all []Snapshot, err error) {
	err = r.query(ctx, &all, "snapshots")
	return all, err
}

// Sizes returns the size of the file with a name in some snapshots, or else in all, by snapshot ID. It takes no lock.
func (r Repository) Sizes(ctx context.Context, name string, snapshots ...string) (map[string]int64, error) {
	var found []struct {
		Snapshot string
		Matches  []struct{ Size int64 }
	}
	args := []string{"find", "/" + name}
	for _, id := range snapshots {
		args = append(args, "--snapshot="+id)
	}
	err := r.query(ctx, &found, args...)
	sizes := map[string]int64{}
	for _, f := range found {
		for _, file := range f.Matches {
			sizes[f.Snapshot] = file.Size
		}
	}
	return sizes, err
}

func (r Repository) query(ctx context.Context, result any, args ...string) error {
	var out bytes.Buffer
	if err := r.run(ctx, call{args: append(args, "--json", "--no-lock"), stdout: &out, timeout: briefly}); err != nil {
		return err
	}
	if bytes.Contains(out.Bytes(), []byte("Unable to load tree")) { // find prints that into its JSON, and succeeds.
		return fmt.Errorf("%w: a tree cannot be loaded", ErrDamaged)
	}
	return json.Unmarshal(out.Bytes(), result)
}

// Check reads all data, also what no snapshot needs, because a later one may reuse that. Backups wait meanwhile.
func (r Repository) Check(ctx context.Context) error {
	err := r.run(ctx, call{args: []string{"check", "--read-data"}})
	if err != nil && strings.Contains(err.Error(), "repository contains errors") && !failedRead.MatchString(err.Error()) {
		return errors.Join(ErrDamaged, err)
	}
	return err
}

// failedRead matches the reads that check counts as errors of the repository although they say nothing about it.
var failedRead = regexp.MustCompile(`(?i)permission denied|access denied|dial tcp|connection reset|timeout|stale (NFS )?file handle`)

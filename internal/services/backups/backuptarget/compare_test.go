package backuptarget

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// oneSnapshot has the snapshot "parent", and keeps what is saved whole.
type oneSnapshot struct {
	Repository
	parent  []byte
	loadErr error
	saved   bytes.Buffer
}

func (*oneSnapshot) Snapshots(context.Context) ([]Snapshot, error) {
	return []Snapshot{{ID: "parent"}}, nil
}

func (r *oneSnapshot) Load(_ context.Context, _ hcp.BackupDisk, to io.Writer) error {
	_, _ = to.Write(r.parent)
	return r.loadErr
}

func (r *oneSnapshot) Save(_ context.Context, _ hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error) {
	if content.Changes != nil {
		return disk, nil
	}
	if err := content.Send(io.Discard); err != nil { // This is the attempt that finds the repository locked.
		return disk, err
	}
	return disk, content.Send(&r.saved)
}

func TestAComparisonFindsEveryChangeThatWasNotTracked(t *testing.T) {
	const parent, tracked = "0123456789", "ab2345cd8e"
	dirty := []drivers.DiskRange{{Length: 2}, {Offset: 6, Length: 2}, {Offset: 9, Length: 1}}
	for name, c := range map[string]struct {
		disk, snapshot string
		loadErr        error
		want           hcp.BackupComparison
	}{
		"only tracked changes":  {tracked, "parent", nil, hcp.BackupMatched},
		"one after a range":     {"abX345cd8e", "parent", nil, hcp.BackupDiffered},
		"one before a range":    {"ab234Xcd8e", "parent", nil, hcp.BackupDiffered},
		"one between two":       {"ab2345cdXe", "parent", nil, hcp.BackupDiffered},
		"a damaged parent":      {"abX345cd8e", "parent", Damaged(io.EOF), ""},
		"a parent that is gone": {"abX345cd8e", "another", nil, ""},
	} {
		r := &oneSnapshot{parent: []byte(parent), loadErr: c.loadErr}
		content := (&changing{content: []byte(c.disk), dirty: dirty}).stream()
		content.Send = func(w io.Writer) error {
			_, _ = io.WriteString(w, c.disk[:7])
			_, err := io.WriteString(w, c.disk[7:])
			return err
		}
		disk := hcp.BackupDisk{Parent: hcp.BackupParent{Snapshot: c.snapshot}}
		saved, err := saveDisk(t.Context(), r, hcp.Backup{Compares: true}, disk, content)
		if err != nil || saved.Comparison != c.want || r.saved.String() != c.disk || !saved.WholeAt.IsZero() {
			t.Errorf("%s: %q is stored as %q with %+v: %v", name, c.disk, &r.saved, saved, err)
		}
	}
}

package selfbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// Latest stands for the name of the newest backup on a target.
const Latest = "latest"

// Unlock opens data keys with the operator's master key. UNAVAILABLE with the reason key_mismatch for another key.
type Unlock func(context.Context, secrets.Ring) (persistence.Sealer, error)

// Copy is a backup on a target.
type Copy struct {
	Name, Installation, Release string
	// Err says why the master key does not open it.
	Err error

	images  []string
	archive backuptarget.Archive
}

// List returns the backups on a target, the oldest first. It only reads.
func List(ctx context.Context, site backuptarget.Site, unlock Unlock) (all []Copy, _ error) {
	installations, err := site.Installations(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range installations {
		labels, err := readLabels(ctx, site.Archive(id, ""))
		if err != nil {
			return nil, err
		}
		for name, l := range labels {
			password, err := l.password(ctx, unlock)
			all = append(all, Copy{
				Name: name, Installation: id, Release: l.Release, Err: err, images: l.Images, archive: site.Archive(id, password),
			})
		}
	}
	slices.SortFunc(all, func(a, b Copy) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Installation, b.Installation))
	})
	return all, nil
}

func (l label) password(ctx context.Context, unlock Unlock) (string, error) {
	if l.Password == nil {
		return "", errDamaged(errors.New("its label cannot be read"))
	}
	sealer, err := unlock(ctx, &labelRing{l.DataKeys})
	if err != nil {
		return "", err
	}
	password, err := sealer.Open(l.Password, passwordPlace)
	if err != nil {
		return "", errDamaged(errors.New("its label cannot be decrypted"))
	}
	return string(password), nil
}

func errDamaged(cause error) error {
	return hcp.Errorf(hcp.CodeVerificationFailed, "backup_damaged", "the backup on the target is damaged").
		WithHint("choose an earlier one from hcpd backup list").WithCause(cause)
}

// Open chooses a backup by its name, or the Latest of the installation whose key this is. It never falls back to an older
// backup by itself.
func Open(ctx context.Context, site backuptarget.Site, unlock Unlock, name string, now time.Time) (Copy, error) {
	all, err := List(ctx, site, unlock)
	if err != nil {
		return Copy{}, err
	}
	return choose(all, name, now)
}

func choose(all []Copy, name string, now time.Time) (Copy, error) {
	const listHint = "choose one from hcpd backup list"
	var own []string
	for _, c := range all {
		if c.Err == nil && !slices.Contains(own, c.Installation) {
			own = append(own, c.Installation)
		}
	}
	if len(all) == 0 {
		return Copy{}, hcp.Errorf(hcp.CodeNotFound, "no_backup", "the target has no backup of HCP").
			WithHint("give the endpoint with which the target was registered, and mount it if it is a folder")
	} else if name == Latest && len(own) > 1 {
		return Copy{}, hcp.Errorf(hcp.CodeConflict, "ambiguous", "the key opens the backups of %d installations", len(own)).WithHint(listHint)
	}
	for _, c := range slices.Backward(all) {
		if name != Latest && c.Name != name || len(own) > 0 && !slices.Contains(own, c.Installation) {
			continue
		}
		if name == Latest && timeOf(c.Name).After(now.Add(time.Hour)) {
			return c, hcp.Errorf(hcp.CodeConflict, "ambiguous", "%s is dated in the future, so a clock is or was wrong", c.Name).WithHint(listHint)
		}
		if c.Err != nil && hcp.AsError(c.Err).Reason == "key_mismatch" {
			return c, hcp.Errorf(hcp.CodeUnavailable, "key_mismatch", "the master key does not open the backup %s", c.Name).
				WithHint("use the key that was exported last; hcpd backup list shows which backups this one opens")
		}
		return c, c.Err
	}
	return Copy{}, hcp.Errorf(hcp.CodeNotFound, "no_backup", "the target has no backup %.60q for this key", name).WithHint(listHint)
}

// Fetch writes the backup into an empty directory, laid out as a local one. It leaves out an image file that the
// target has lost, because the control plane matters more.
func (c Copy) Fetch(ctx context.Context, dir string, withImages bool) error {
	if err := c.fetchFile(ctx, c.Name, filepath.Join(dir, StoreFile)); isDamage(err) {
		return errDamaged(hcp.AsError(err).Err)
	} else if err != nil || !withImages {
		return err
	}
	if err := os.Mkdir(filepath.Join(dir, ImagesDir), 0o700); err != nil {
		return err
	}
	for _, name := range c.images {
		if err := c.fetchFile(ctx, name, filepath.Join(dir, ImagesDir, filepath.Base(name))); err != nil && !isDamage(err) {
			return err
		}
	}
	return nil
}

func isDamage(err error) bool { return hcp.IsCode(err, hcp.CodeVerificationFailed) }

func (c Copy) fetchFile(ctx context.Context, name, path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	w := &diskfile.SparseWriter{File: f}
	if err := c.archive.Get(ctx, name, w); err != nil {
		_, _ = f.Close(), os.Remove(path) // The first error is the cause.
		return err
	}
	return errors.Join(f.Truncate(w.Size), f.Sync(), f.Close())
}

// Journal is the journal of revocations as a target has it.
type Journal struct {
	Files map[string][]byte
	// CurrentAt is when a node last found it complete. It is zero if none ever did.
	CurrentAt time.Time
}

const (
	// journalSlack allows for the time between two confirmations. A longer pause means that one has failed.
	journalSlack = confirmEvery + 30*time.Second
	// failureSlack allows for an operator who gives the time of a failure too early.
	failureSlack = 5 * time.Minute
)

// IsStale reports whether the journal may lack revocations, given when HCP last ran. That time is zero if the operator has not
// given it, which is enough only for a journal that was confirmed just now.
func (j Journal) IsStale(failedAt, now time.Time) (bool, error) {
	confirmed := j.CurrentAt.UTC().Format(time.RFC3339)
	switch {
	case len(j.Files) == 0:
		return false, nil
	case failedAt.IsZero() && now.Sub(j.CurrentAt).Abs() > journalSlack:
		return false, hcp.Errorf(hcp.CodeConflict, "failure_time_needed",
			"the target's journal of revocations was last confirmed at %s, and is incomplete if hcpd ran after that", confirmed).
			WithHint("add --failed-at with the time when the last hcpd stopped, from your monitoring, or else --failed-at unknown")
	case failedAt.IsZero():
		return false, nil
	case j.CurrentAt.Sub(failedAt) > failureSlack:
		return false, hcp.Errorf(hcp.CodeConflict, "failure_time_wrong", "hcpd was still running at %s, which is after --failed-at", confirmed).
			WithHint("check the time and its zone, and that no hcpd is still running; or use --failed-at unknown")
	}
	return failedAt.Sub(j.CurrentAt) > journalSlack, nil
}

// Journal reads the whole journal.
func (c Copy) Journal(ctx context.Context) (j Journal, _ error) {
	notes := c.archive.SealedNotes(journalFolder)
	current, err := notes.Read(ctx, currentNote)
	if err != nil || current == nil {
		return j, err
	}
	if j.CurrentAt, err = time.Parse(time.RFC3339, string(current)); err != nil {
		return j, err
	}
	versions, err := listVersions(ctx, notes)
	if err != nil {
		return j, err
	}
	j.Files = map[string][]byte{}
	for name, sizes := range versions {
		if j.Files[name], err = notes.Read(ctx, versionName(name, longest(sizes))); err != nil {
			return j, err
		} else if j.Files[name] == nil {
			return j, fmt.Errorf("the file %s has changed on the target; stop every hcpd of this installation first", name)
		}
	}
	return j, nil
}

// MergeInto adds the files to a directory, which keeps those that it has in a longer version.
func (j Journal) MergeInto(dir string) error {
	sizes, err := fileSizes(dir)
	if err == nil && len(j.Files) > 0 {
		err = os.MkdirAll(dir, 0o700)
	}
	for name, content := range j.Files {
		if size, has := sizes[name]; err == nil && (!has || int64(len(content)) > size) {
			err = atomicfile.WriteFile(filepath.Join(dir, name), content, atomicfile.OwnerOnly)
		}
	}
	return err
}

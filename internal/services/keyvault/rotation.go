package keyvault

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// A key with a schedule has spare versions after its latest one. The schedule only puts those into use, so a backup of the
// store already has the versions that follow it, and a restore does not lose them. A rotation on request always generates new
// material, because it may be the response to a stolen backup.

// MaxKeyVersions lasts for 27 years of daily rotation.
const MaxKeyVersions = 10_000

// spareDays is for how long at least the spares of a key last.
const spareDays = 30

const verbRotate = "rotate"

// onSchedule is the origin of a rotation that nobody has requested.
type onSchedule struct{}

func (s KeySpec) period() time.Duration { return time.Duration(s.RotationDays) * day }

func (s KeySpec) spares() int {
	if s.RotationDays == 0 {
		return 0
	}
	return (spareDays + s.RotationDays - 1) / s.RotationDays
}

// dueSince returns how many rotations the schedule wants between two times.
func (s KeySpec) dueSince(last, now time.Time) int {
	if s.RotationDays == 0 {
		return 0
	}
	return max(int(now.Sub(last)/s.period()), 0)
}

// isRotationDue reports whether the schedule wanted a new version by that time.
func isRotationDue(k Key, at time.Time) bool {
	return !k.Status.Disabled && k.Spec.dueSince(instant(k.Status.RotatedAt), at) > 0
}

func prepareKey(ctx context.Context, k *Key, env kind.Env) error {
	if r, isRecovery := env.Request.Origin.(recovery); isRecovery {
		return r.prepare(ctx, k, env)
	}
	if k.Stored == nil {
		return history{next: 1}.advance(k, env, 1)
	} else if k.Stored.RotationDays == k.Spec.RotationDays {
		return nil
	}
	h, err := readHistory(ctx, env, *k)
	if err != nil {
		return err
	}
	return h.advance(k, env, h.used)
}

// rotate adds a version. The commit is refused if the key has changed since it was read, so no version is overwritten.
func rotate(ctx context.Context, k *Key, env kind.Env) error {
	h, err := readHistory(ctx, env, *k)
	if err != nil {
		return err
	}
	if h.used >= MaxKeyVersions {
		return hcp.Errorf(hcp.CodeConflict, "too_many_versions", "the key has %d versions, which is the limit", h.used).
			WithHint("create a new key, and keep this one for what it has encrypted")
	}
	// The spares whose time has come have been in use if the store has gone back in time, of which HCP may not know.
	scheduled := min(h.used+k.Spec.dueSince(instant(k.Status.RotatedAt), env.Now), len(h.versions))
	if env.Request.Origin == (onSchedule{}) {
		return h.advance(k, env, max(scheduled, h.used+1))
	}
	// The new version follows all spares, because a backup has those under their numbers. After a restore, any of them may
	// have been in use. They also stay while a node cannot read a key that skips their numbers.
	if !h.isRestored && h.maySkip {
		h.versions = h.versions[:scheduled]
	}
	return h.advance(k, env, len(h.versions)+1)
}

// history is the versions of a key while a request changes them.
type history struct {
	versions []keyVersion
	used     int // how many of them are not spares
	next     int // the lowest number that no version has had, not even a lost one

	isRestored bool // The store has been restored at some time.
	maySkip    bool // All nodes can read a key whose numbers have gaps.
}

func readHistory(ctx context.Context, env kind.Env, k Key) (h history, err error) {
	if h.versions, err = readVersions(ctx, env.Store, env.Sealer, k); err != nil {
		return h, err
	}
	h.used = slices.IndexFunc(h.versions, func(v keyVersion) bool { return v.number == k.Status.LatestVersion }) + 1
	if h.used == 0 {
		return h, errKeyDamaged
	}
	restore, err := ReadRestore(ctx, env.Store)
	if err != nil {
		return h, err
	}
	h.next, h.isRestored = lastNumber(h.versions)+1, !restore.At.IsZero()
	if restore.had(k.Meta) {
		h.next = restore.nextNumber(h.next, firstCreatedAt(k), env.Now)
	}
	h.maySkip, err = maySkipNumbers(ctx, env)
	return h, err
}

func maySkipNumbers(ctx context.Context, env kind.Env) (bool, error) {
	installation, _, err := persistence.ReadInstallation(ctx, env.Store)
	return installation.FormatEnabled(hcp.FormatKeyVersionGaps), err
}

// advance puts versions into use until there are that many, generates what is missing up to the last spare, and stores the result.
func (h history) advance(k *Key, env kind.Env, used int) error {
	for ; len(h.versions) < used+k.Spec.spares(); h.next++ {
		added, err := newKeyVersion(k.Spec.Type)
		if err != nil {
			return err
		}
		added.number, added.Skipped = h.next, h.next-lastNumber(h.versions)-1
		if added.Skipped > 0 && !h.maySkip {
			return catalog.UpgradeIncomplete("a key from before a restore of HCP's database cannot get a new version")
		}
		h.versions = append(h.versions, added)
	}
	s := &k.Status
	for i := h.used; i < used; i++ {
		next := &h.versions[i]
		next.CreatedAt = env.Now.UTC()
		s.LatestVersion, s.RotatedAt, s.Private.LatestID = next.number, stamp(env.Now), next.ID
	}
	s.NextRotationAt = ""
	if k.Spec.RotationDays > 0 {
		s.NextRotationAt = stamp(instant(s.RotatedAt).Add(k.Spec.period()))
	}
	return keepVersions(env, h.versions)
}

package keyvault

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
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
	if k.Stored == nil {
		return advance(k, env, nil, 1)
	} else if k.Stored.RotationDays == k.Spec.RotationDays {
		return nil
	}
	versions, err := readVersions(ctx, env.Store, env.Sealer, *k)
	if err != nil {
		return err
	}
	return advance(k, env, versions, k.Status.LatestVersion)
}

// rotate adds a version. The commit is refused if the key has changed since it was read, so no version is overwritten.
func rotate(ctx context.Context, k *Key, env kind.Env) error {
	latest := k.Status.LatestVersion
	if latest >= MaxKeyVersions {
		return hcp.Errorf(hcp.CodeConflict, "too_many_versions", "the key has %d versions, which is the limit", latest).
			WithHint("create a new key, and keep this one for what it has encrypted")
	}
	versions, err := readVersions(ctx, env.Store, env.Sealer, *k)
	if err != nil {
		return err
	}
	// The spares whose time has come have been in use if the store has gone back in time, of which HCP may not know.
	scheduled := min(latest+k.Spec.dueSince(instant(k.Status.RotatedAt), env.Now), len(versions))
	if env.Request.Origin == (onSchedule{}) {
		return advance(k, env, versions, max(scheduled, latest+1))
	}
	restore, err := ReadRestore(ctx, env.Store)
	if err != nil {
		return err
	}
	if restore.At.IsZero() { // Otherwise any spare may have been in use after the backup, so the new version follows them all.
		versions = versions[:scheduled]
	}
	return advance(k, env, versions, len(versions)+1)
}

// advance makes a version the latest, generates what is missing up to its last spare, and stores the result.
func advance(k *Key, env kind.Env, versions []keyVersion, latest int) error {
	for len(versions) < latest+k.Spec.spares() {
		added, err := newKeyVersion(k.Spec.Type)
		if err != nil {
			return err
		}
		versions = append(versions, added)
	}
	s := &k.Status
	for ; s.LatestVersion < latest; s.LatestVersion++ {
		next := &versions[s.LatestVersion]
		next.CreatedAt, s.RotatedAt, s.Private.LatestID = env.Now.UTC(), stamp(env.Now), next.ID
	}
	s.NextRotationAt = ""
	if k.Spec.RotationDays > 0 {
		s.NextRotationAt = stamp(instant(s.RotatedAt).Add(k.Spec.period()))
	}
	return keepVersions(env, versions)
}

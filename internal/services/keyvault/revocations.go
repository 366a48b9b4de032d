package keyvault

import (
	"context"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

// Revocations tells the revocation journal what disables or destroys a key or a secret.
func Revocations() []revocation.Source {
	return []revocation.Source{
		revocation.Resources(KindKey, keyLimits, narrowKey),
		revocation.Resources(KindSecret, secretLimits, narrowSecret),
	}
}

func keyLimits(k Key) map[string]string {
	if k.Status.Disabled {
		return map[string]string{revocation.Disabled: ""}
	}
	return nil
}

func narrowKey(k *Key, r revocation.Revoked) revocation.Effects {
	k.Spec.DeletionProtection = k.Spec.DeletionProtection && !r.Has(revocation.Exists)
	k.Status.Disabled = k.Status.Disabled || r.Has(revocation.Disabled) || r.Has(revocation.Undeletable)
	return revocation.Effects{}
}

// limitOldest is the number below which keep_versions has destroyed all versions.
const limitOldest = "oldest"

func (v SecretVersion) limit(state string) string { return state + "/" + strconv.Itoa(v.Version) }

func secretLimits(s Secret) map[string]string {
	limits := map[string]string{}
	for i, v := range s.Status.Versions {
		if i == 0 && v.Version > 1 {
			limits[limitOldest] = strconv.Itoa(v.Version)
		}
		if v.State != stateActive {
			limits[v.limit(v.State)] = v.DeletedAt
		}
	}
	return limits
}

func narrowSecret(s *Secret, r revocation.Revoked) revocation.Effects {
	s.Spec.DeletionProtection = s.Spec.DeletionProtection && !r.Has(revocation.Exists)
	oldest, _ := strconv.Atoi(r[limitOldest]) // It is 0 without that limit.
	var effects revocation.Effects
	for i := range s.Status.Versions {
		switch v := &s.Status.Versions[i]; {
		case v.State == stateDestroyed:
		case v.Version < oldest, r.Has(v.limit(stateDestroyed)), r.Has(revocation.Purged):
			v.State = stateDestroyed
			effects.Destroy = append(effects.Destroy, v.sealedAs())
		case v.State == stateActive && (r.Has(v.limit(stateDeleted)) || r.Has(revocation.Undeletable)):
			v.State, v.DeletedAt = stateDeleted, r[v.limit(stateDeleted)]
		}
	}
	s.Status.Versions = slices.DeleteFunc(s.Status.Versions, func(v SecretVersion) bool {
		return v.Version < oldest && v.Version != s.Status.LatestVersion // The latest stays, to say what has happened to it.
	})
	effects.Usage = map[hcp.Resource]int64{quotaKiB: s.Status.sizeKiB()}
	return effects
}

// CheckConfirmed refuses a key or a secret from a backup that the revocation journal did not cover, until an operator has
// acknowledged that restore. withheld may be from a cache.
func CheckConfirmed(ctx context.Context, store persistence.Catalogue, withheld selfservice.Withheld, m resource.Meta) error {
	if !withheld.IsUncovered() && withheld.Uncovered == 0 {
		return nil
	}
	restore, err := ReadRestore(ctx, store)
	if err != nil || !restore.Withholds(m) {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, m.Kind+"_withheld",
		"the %s %s is withheld, because it may have been revoked after the backup that HCP's database was restored from", m.Kind, m.Name).
		WithHint("ask an operator to review hcpctl key restored, and to run hcpctl key acknowledge-restore")
}

func checkConfirmed(ctx context.Context, store persistence.Catalogue, m resource.Meta) error {
	withheld, err := selfservice.ReadWithheld(ctx, store)
	if err != nil {
		return err
	}
	return CheckConfirmed(ctx, store, withheld, m)
}

package edge

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// ReapplyArgs are the arguments of the verb reapply.
type ReapplyArgs struct {
	Overwrite bool `json:"overwrite,omitempty" doc:"Replace the routes, targets, policies and certificates that differ from HCP's, and remove those that HCP does not know"`
}

// compareSettings keeps a restored store from undoing a newer restriction, and from dropping the only copy of a key.
func compareSettings(ctx context.Context, b *LoadBalancer) error {
	var stored balancer.Digests
	view, changeErr := role().Change(ctx, b.Job, b.ID, func(to *desired) { stored = to.Config.Digests() })
	witness, lostUntil, err := view.LostChanges(ctx, b.Job.Store)
	if err := cmp.Or(changeErr, err); err != nil || lostUntil.IsZero() || kind.ArgsOf[ReapplyArgs](*b).Overwrite {
		return err
	}
	newer := statusOf(witness).Settings
	if newer == nil || witness.Applied != witness.Received {
		return hcp.Errorf(hcp.CodeConflict, "members_down", "no member reports its newest settings, so HCP cannot tell what it would undo").
			WithHint("wait for a member; or check the routes, policies and certificates, and run reapply with overwrite")
	}
	differences := stored.Compare(newer)
	if len(differences) == 0 {
		return nil
	}
	differences = shorten(differences)
	for i, text := range differences {
		differences[i] = servicevms.Printable(text)
	}
	return hcp.Errorf(hcp.CodeConflict, "settings_differ", "reapply would %s", strings.Join(differences, ", ")).
		WithHint("update or delete what is outdated in HCP, run reapply with overwrite, and then create again what it has removed")
}

// shorten bounds a list of differences, but keeps each removal of a certificate, whose key may be the only copy.
func shorten(differences []string) (kept []string) {
	const listed = 30
	for i, text := range differences {
		if i < listed || strings.HasPrefix(text, "remove certificate ") {
			kept = append(kept, text)
		}
	}
	if more := len(differences) - len(kept); more > 0 {
		kept = append(kept, fmt.Sprint("and ", more, " more"))
	}
	return kept
}

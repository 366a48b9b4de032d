package edge

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// ReapplyArgs are the arguments of the verb reapply.
type ReapplyArgs struct {
	Overwrite bool `json:"overwrite,omitempty" doc:"Replace the routes, targets and policies that differ from HCP's, and remove those that HCP does not know"`

	DropCertificates string `json:"drop_certificates,omitempty" maxLength:"50000" doc:"The comma-separated IDs of the certificates whose private keys overwrite may delete from the members, or all"`
}

// allCertificates in DropCertificates also stands for those that no member has reported.
const allCertificates = "all"

// compareSettings keeps a restored store from undoing a newer restriction, and from dropping the only copy of a key.
func compareSettings(ctx context.Context, b *LoadBalancer) error {
	var stored balancer.Digests
	view, changeErr := role().Change(ctx, b.Job, b.ID, func(to *desired) { stored = to.Config.Digests() })
	witness, lostUntil, err := view.LostChanges(ctx, b.Job.Store)
	if err := cmp.Or(changeErr, err); err != nil || lostUntil.IsZero() {
		return err
	}
	newer := statusOf(witness).Settings
	if witness.Applied != witness.Received {
		newer = nil
	}
	if kind.ArgsOf[ReapplyArgs](*b).Overwrite {
		return checkKeys(ctx, b, view, stored, newer)
	}
	if newer == nil {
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

// checkKeys refuses to delete a private key that only the members have, unless the request names its certificate. newer is
// nil if their settings are unknown.
func checkKeys(ctx context.Context, b *LoadBalancer, view servicevms.View, stored, newer balancer.Digests) error {
	dropped := strings.Fields(strings.ReplaceAll(kind.ArgsOf[ReapplyArgs](*b).DropCertificates, ",", " "))
	mayHaveKeys := slices.ContainsFunc(view.Members, func(m servicevms.Member) bool { return m.Health != servicevms.Lost })
	if !mayHaveKeys || slices.Contains(dropped, allCertificates) {
		return nil
	}
	if newer == nil {
		return hcp.Errorf(hcp.CodeConflict, "members_down", "no member reports its certificates, and they may have the only copy of a key").
			WithHint("wait for a member; or set drop_certificates to all, which deletes every key that HCP does not have")
	}
	var unnamed []string
	for _, id := range stored.LackedCertificates(newer) {
		c, err := kind.Get[CertificateSpec, CertificateStatus](ctx, b.Job.Store, b.Project, KindCertificate, id)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return err
		}
		isRenewable := err == nil && !c.Spec.isUploaded()
		if !isRenewable && !slices.Contains(dropped, id) {
			unnamed = append(unnamed, servicevms.Printable(id))
		}
	}
	if len(unnamed) == 0 {
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "only_copy", "reapply would delete the only copy of the private key of these certificates: %s",
		strings.Join(unnamed, ", ")).WithHint("upload them again, or name those that you can do without in drop_certificates")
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

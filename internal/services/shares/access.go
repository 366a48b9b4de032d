package shares

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// AccessRule lets the clients in a range mount a share.
type AccessRule struct {
	CIDR       string `json:"cidr" label:"CIDR" maxLength:"64" doc:"An IPv4 range, such as 10.0.1.0/24 or 10.0.1.5/32"`
	ReadOnly   bool   `json:"read_only,omitempty" doc:"These clients cannot change anything"`
	RootSquash bool   `json:"root_squash,omitempty" doc:"Treat their user root as nobody"`
}

func admitRules(s *Share) error {
	if s.Stored != nil && len(s.Stored.AccessRules) > 0 && len(s.Spec.AccessRules) == 0 {
		return hcp.InvalidField("/access_rules", "empty_value", "access_rules is empty; to open the share to its subnet, give a rule for that")
	}
	var ranges []string
	for _, r := range s.Spec.AccessRules {
		ranges = append(ranges, r.CIDR)
	}
	if err := servicevms.AdmitCIDRs("access_rules", ranges); err != nil {
		return err
	}
	for i, cidr := range ranges {
		if slices.Contains(ranges[:i], cidr) {
			return hcp.InvalidField("/access_rules", "duplicate_cidr", "access_rules has two rules for "+cidr+"; keep one")
		}
		s.Spec.AccessRules[i].CIDR = cidr
	}
	return nil
}

// rulesOf is empty only before Prepare has found the subnet.
func rulesOf(s *Share) (rules nfs.Rules) {
	given := s.Spec.AccessRules
	if len(given) == 0 {
		given = []AccessRule{{CIDR: s.Status.Private.Group.CIDR}}
	}
	for _, r := range given {
		if cidr, err := netip.ParsePrefix(r.CIDR); err == nil {
			rules = append(rules, nfs.Rule{CIDR: cidr, Access: nfs.Access{IsReadOnly: r.ReadOnly, SquashesRoot: r.RootSquash}})
		}
	}
	return rules
}

func sendRules(ctx context.Context, s *Share) error {
	return pair().Send(ctx, s.Job, s.ID, func(to *desired) { to.Config.Rules = rulesOf(s) })
}

// configure sends all settings, with the provider's present monitors.
func configure(ctx context.Context, s *Share) error {
	backing, err := grant(ctx, s)
	if err != nil {
		return err
	}
	return pair().Send(ctx, s.Job, s.ID, func(to *desired) {
		to.Config.Backing, to.Config.Rules, to.Config.IsClosed = backing, rulesOf(s), false
	})
}

func reapply() kind.Verb[Spec, Status] {
	verb := pair().Reapply(step{Name: "check_rules", Do: checkNotWider}, step{Name: "configure", Do: configure})
	verb.Steps = append(verb.Steps, step{Name: "resize", Do: resize})
	return verb
}

// checkNotWider refuses the rules of a restored store if the gateways have narrower ones from after its backup.
func checkNotWider(ctx context.Context, s *Share) error {
	view, lookErr := servicevms.Look(ctx, s.Job.Store, s.ID, s.Job.Now)
	witness, _, err := view.LostChanges(ctx, s.Job.Store)
	if err := cmp.Or(lookErr, err); err != nil || witness.Name == "" {
		return err
	}
	inForce := statusOf(witness).Rules
	if len(inForce) == 0 || witness.Applied != witness.Received && witness.Rejection == "" {
		return view.Wait(s.Job, "member "+witness.Name+" has not reported its access rules")
	}
	if client, isWider := rulesOf(s).Exceed(inForce); isWider {
		return hcp.Errorf(hcp.CodeConflict, "rules_wider", "HCP's access rules give %s more access than the gateways do", client).
			WithHint("narrow access_rules, and run reapply again; you can widen them afterwards")
	}
	return nil
}

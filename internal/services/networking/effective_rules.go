package networking

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// EffectiveRules returns what may pass each NIC of a VM.
func EffectiveRules(ctx context.Context, r netsync.Reader, providers Providers, vm hcp.VM) (all v1.EffectiveRules, _ error) {
	nics, err := NICsOf(ctx, r.Store, vm)
	if err != nil {
		return all, err
	}
	facts, err := readRuleFacts(ctx, r, vm)
	if err != nil {
		return all, err
	}
	isOff := false
	if vm.HasFirewall() {
		if facts.doubt, isOff, err = DoubtAboutFirewall(ctx, r, vm.ID); err != nil {
			return all, err
		}
	} else if len(nics) > 0 {
		facts.doubt = DoubtAbout(ctx, r.Store, providers, vm.Project, string(vm.ID))
	}
	all.NICs = []v1.NICRules{}
	for _, n := range (hcp.Known{VM: vm}).View().NICs {
		shown := v1.NICRules{Network: n.Network, MAC: n.MAC, Rules: []v1.EffectiveRule{}}
		i := slices.IndexFunc(nics, func(nic NIC) bool { return nic.MAC == n.MAC && (nic.Port != "" || vm.HasFirewall()) })
		switch {
		case i < 0:
			shown.Note = "the NIC has no port at the network provider, which filters traffic"
		case isOff:
			shown.Note = facts.doubt
		case vm.NoPortSecurity:
			shown.Note = "the VM has no port security"
		default:
			shown.Filtered, shown.Note = true, facts.unfinished()
			if shown.Rules, err = facts.rulesOf(nics[i]); err != nil {
				return all, err
			}
		}
		all.NICs = append(all.NICs, shown)
	}
	return all, nil
}

// DoubtAbout returns why the host of one of these VMs is not known to enforce what the store has, or "" if all are.
func DoubtAbout(ctx context.Context, store persistence.Store, providers Providers, project hcp.ProjectID, vms ...string) string {
	if why, err := knownDifference(ctx, store, project); err != nil {
		return hcp.AsError(err).Message
	} else if why != "" {
		return why
	}
	isConfirmed := true
	provider, err := providers.Use(ctx, network.Service)
	if confirmer, hasHosts := provider.(backend.Confirmer); hasHosts {
		isConfirmed, err = confirmer.Confirm(ctx, func(id string) bool { return slices.Contains(vms, id) })
	}
	switch {
	case err != nil:
		return hcp.AsError(err).Message
	case !isConfirmed:
		return "the VM's host has not confirmed the latest changes"
	}
	return ""
}

// knownDifference returns why the provider may differ from what the store has for a project, or "".
func knownDifference(ctx context.Context, store persistence.Store, project hcp.ProjectID) (string, error) {
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, store, persistence.RecordFreeze, "")
	if err != nil {
		return "", err
	}
	if hcp.Freezes(freezes).Observing() != nil {
		return "HCP's database was restored, and has not been compared with the network provider yet", nil
	}
	provider, _, err := backend.Find(ctx, store, network.Service)
	if err != nil {
		return "", err
	}
	differences, err := netsync.Reader{Store: store}.Differences(ctx, provider.ID)
	switch {
	case differences.IsUncompared:
		return "the network provider cannot be compared with HCP's database", nil
	case !differences.Affect(project):
		return "", err
	case hcp.Freezes(freezes).Of("", project, "") != nil:
		return "the network provider differs from HCP's database, and is not repaired while the project is frozen", nil
	}
	return "the network provider differs from HCP's database in this project, and has not been repaired yet", nil
}

// ruleFacts is what decides the effective rules of one VM.
type ruleFacts struct {
	vm       hcp.VM
	groups   []SecurityGroup
	names    map[string]string   // of the project's groups, by ID
	rules    []resource.Resource // of the project
	withheld map[string]netsync.Withheld
	doubt    string
}

func readRuleFacts(ctx context.Context, r netsync.Reader, vm hcp.VM) (f ruleFacts, err error) {
	f = ruleFacts{vm: vm, names: map[string]string{}}
	if f.withheld, err = netsync.WithheldOf(ctx, r.Store, vm.Project, KindSecurityGroup); err != nil || len(vm.SecurityGroups) == 0 {
		return f, err
	}
	groups, err := r.ResourcesOfKind(ctx, vm.Project, KindSecurityGroup)
	if err != nil {
		return f, err
	}
	for _, one := range groups {
		f.names[one.ID] = one.Name
	}
	for _, id := range vm.SecurityGroups {
		group, err := Get[SecurityGroupSpec, struct{}](ctx, r.Store, vm.Project, KindSecurityGroup, id)
		if err != nil {
			return f, err
		}
		f.groups = append(f.groups, group)
	}
	f.rules, err = r.ResourcesOfKind(ctx, vm.Project, KindRule)
	slices.SortFunc(f.rules, func(a, b resource.Resource) int { return cmp.Compare(a.Name, b.Name) })
	return f, err
}

// unfinished names a change of the VM or of one of its groups that may have left a wider permission in force.
func (f ruleFacts) unfinished() string {
	if IsChangingGroups(f.vm) {
		return "the last change of the VM's security groups has not finished, so its former groups may still apply"
	}
	for _, g := range f.groups {
		if g.ObservedGeneration < g.Generation {
			return "the last change of the security group " + g.Name + " has not finished"
		}
	}
	return ""
}

// IsChangingGroups reports whether the last change of a VM's security groups is running or has failed.
func IsChangingGroups(vm hcp.VM) bool {
	last := vm.LastJob
	return vm.Activity == hcp.JobSetSecurityGroups || last != nil && last.Kind == hcp.JobSetSecurityGroups && last.State != hcp.JobSucceeded
}

func (f ruleFacts) isWithheld(id, permission string) bool {
	return slices.Contains(f.withheld[id].Permissions, permission)
}

func (f ruleFacts) rulesOf(nic NIC) ([]v1.EffectiveRule, error) {
	rules, port := []v1.EffectiveRule{}, portOf(nic, true, f.groups)
	if port.HasAllEgress() {
		rules = append(rules, f.withState(v1.EffectiveRule{}, resource.Meta{}, f.isWithheld(string(f.vm.ID), network.AllEgress)))
	}
	for _, g := range f.groups {
		if !slices.Contains(port.Groups, g.ID) {
			continue
		}
		isWithheld := func(permission string) bool {
			return f.isWithheld(g.ID, permission) || f.isWithheld(string(f.vm.ID), network.Membership(g.ID))
		}
		for _, stored := range f.rules {
			var spec RuleSpec
			if err := json.Unmarshal(stored.Spec, &spec); err != nil {
				return nil, err
			} else if spec.Group != g.ID {
				continue
			}
			shown := v1.EffectiveRule{GroupName: g.Name, RemoteGroupName: f.names[spec.RemoteGroup]}
			expanded, err := spec.Rules()
			if err := cmp.Or(err, json.Unmarshal(stored.View(), &shown.Rule)); err != nil {
				return nil, err
			}
			kept := slices.DeleteFunc(slices.Clone(expanded), func(r network.Rule) bool { return isWithheld(r.Permission()) })
			shown = f.withState(shown, stored.Meta, len(kept) < len(expanded))
			if shown.State == v1.RuleWithheld && len(kept) > 0 {
				shown.Reason = "a part of it may have been revoked after the restored backup; the rest is not withheld"
			}
			rules = append(rules, shown)
		}
		if !g.Spec.RestrictEgress {
			rules = append(rules, f.withState(v1.EffectiveRule{GroupName: g.Name}, g.Meta, isWithheld(network.AllEgress)))
		}
	}
	return rules, nil
}

// withState sets the state of a rule. source is the resource that asks for it, and is zero if none does.
func (f ruleFacts) withState(r v1.EffectiveRule, source resource.Meta, isWithheld bool) v1.EffectiveRule {
	switch {
	case isWithheld:
		r.State, r.Reason = v1.RuleWithheld, "it may have been revoked after the restored backup"
	case source.State == hcp.ResourceDeleting || source.HasFailedDelete():
		r.State, r.Reason = v1.RuleRemoving, "its delete has not finished"
	case source.State == hcp.ResourceError:
		r.State, r.Reason = v1.RulePending, "its last job has failed"
	case source.ObservedGeneration < source.Generation:
		r.State, r.Reason = v1.RulePending, "its last change has not finished"
	case IsChangingGroups(f.vm) || f.vm.Lifecycle == hcp.LifecycleCreating:
		r.State, r.Reason = v1.RulePending, "the VM's last change has not finished"
	case f.doubt != "":
		r.State, r.Reason = v1.RuleUnconfirmed, f.doubt
	default:
		r.State = v1.RuleApplied
	}
	return r
}

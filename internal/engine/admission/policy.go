package admission

import (
	"context"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/api/policy"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// rules are the policies as they were compiled, each once a version.
type rules struct {
	env *policy.Env

	mu    sync.Mutex
	known map[hcp.PolicyID]compiled
}

type compiled struct {
	version int64
	rule    *policy.Rule
	err     error
}

// of compiles what is new and forgets what is gone.
func (r *rules) of(rows []catalog.Row[hcp.Policy]) []compiled {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := make(map[hcp.PolicyID]compiled, len(rows))
	out := make([]compiled, 0, len(rows))
	for _, row := range rows {
		c, has := r.known[row.Value.ID]
		if !has || c.version != row.Version {
			c = compiled{version: row.Version}
			c.rule, c.err = r.env.Compile(row.Value)
			if c.err != nil { // it was good when it was stored: another release reads it
				c.rule = &policy.Rule{Policy: row.Value}
			}
		}
		next[row.Value.ID] = c
		out = append(out, c)
	}
	r.known = next
	return out
}

// rulesFor returns the rules that apply to an action in a project.
func (s *Service) rulesFor(ctx context.Context, action hcp.Verb, org hcp.OrgID, project hcp.ProjectID) ([]compiled, error) {
	rows, err := s.Catalog.Policies.List(ctx)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return slices.DeleteFunc(s.rules.of(rows), func(c compiled) bool { return !c.rule.Judges(action, org, project.Tenant()) }), nil
}

func (c compiled) denies(ctx context.Context, in policy.Input) (bool, string) {
	if c.err != nil {
		return true, c.err.Error()
	}
	return c.rule.Denies(ctx, in)
}

// policyInput adds the caller, the time and the name of the project.
func (s *Service) policyInput(ctx context.Context, a *Attempt, in policy.Input) policy.Input {
	in.Subject, in.Now, in.Project = a.Call.Actor, s.Clock.Now(), a.In.Name
	if in.Project == "" || a.In.ID.IsSystem() {
		if p, err := s.Catalog.Projects.Find(ctx, string(in.Target().Project.Tenant())); err == nil {
			in.Project = p.Value.Name
		}
	}
	return in
}

// applyPolicies keeps the zones that no policy forbids to the VM, so that one which
// names none is placed where it may be.
func (s *Service) applyPolicies(ctx context.Context, p *plan) error {
	applicable, err := s.rulesFor(ctx, hcp.VerbCreate, p.vm.Org, p.vm.Project)
	if err != nil || len(applicable) == 0 {
		return err
	}
	var refuse func() error // by the first that forbids a zone
	var allowed []hcp.Zone
	in := s.policyInput(ctx, p.Attempt, policy.Input{Action: hcp.VerbCreate, VM: p.unplaced()})
	in.VM.UserData = p.userData
zones:
	for _, z := range p.zones {
		in.VM.ZoneName, in.VM.Region = z.Name, z.Region
		for _, j := range applicable {
			if j.rule.Mode != hcp.PolicyEnforce {
				continue
			}
			if denied, note := j.denies(ctx, in); denied {
				if refuse == nil {
					input := in
					refuse = func() error { return s.refuseBy(p.Attempt, j, input, note) }
				}
				continue zones
			}
		}
		allowed = append(allowed, z)
	}
	if len(allowed) == 0 && refuse != nil {
		return refuse()
	}
	p.zones = allowed
	return nil
}

// refuseByPolicy applicable a command on its way to its owner; what a policy in dry run
// would have refused is counted.
func (s *Service) refuseByPolicy(ctx context.Context, a *Attempt, cmd hcp.Command) error {
	if !slices.Contains(hcp.PolicyActions(), cmd.Verb) && cmd.Verb != hcp.VerbRetry {
		return nil
	}
	if rows, err := s.Catalog.Policies.List(ctx); err != nil || len(rows) == 0 {
		return err
	}
	if s.isResource(cmd) {
		return s.refuseRetryByPolicy(ctx, a, cmd.Job)
	}
	action, vm, err := s.effectOf(ctx, cmd)
	if err != nil {
		return err
	}
	if hcp.JobKind(action).ChangesNIC() || cmd.SecurityGroups != nil {
		if err := s.enforceNetworkPolicies(ctx, a, action, vm); err != nil {
			return err
		}
	}
	return s.enforce(ctx, a, vm.Org, policy.Input{Action: action, VM: vm})
}

// enforce evaluates the policies that apply to an action, and counts their hits.
func (s *Service) enforce(ctx context.Context, a *Attempt, org hcp.OrgID, in policy.Input) error {
	applicable, err := s.rulesFor(ctx, in.Action, org, in.Target().Project)
	if err != nil || len(applicable) == 0 {
		return err
	}
	return s.evaluate(ctx, a, applicable, in)
}

// evaluate refuses what an enforced rule denies.
func (s *Service) evaluate(ctx context.Context, a *Attempt, rules []compiled, in policy.Input) error {
	in = s.policyInput(ctx, a, in)
	for _, j := range rules {
		denied, note := j.denies(ctx, in)
		switch {
		case denied && j.rule.Mode == hcp.PolicyEnforce:
			return s.refuseBy(a, j, in, note)
		case denied:
			s.count(a, j, in, note)
		}
	}
	return nil
}

// effectOf returns the action of a command and the VM as it would be afterwards. A retry has the action that it repeats.
func (s *Service) effectOf(ctx context.Context, cmd hcp.Command) (hcp.Verb, hcp.VM, error) {
	if cmd.Create != nil {
		return cmd.Verb, cmd.Create.VM, nil
	}
	k, err := s.Store.GetVM(ctx, "", string(cmd.VM))
	if err != nil {
		return "", hcp.VM{}, err
	}
	vm, action := k.VM, cmd.Verb
	if cmd.Verb == hcp.VerbRetry && vm.LastJob != nil {
		action = map[hcp.JobKind]hcp.Verb{hcp.JobCreate: hcp.VerbCreate, hcp.JobStart: hcp.VerbStart, hcp.JobStop: hcp.VerbStop,
			hcp.JobReboot: hcp.VerbReboot, hcp.JobDelete: hcp.VerbDelete, hcp.JobResize: hcp.VerbResize, hcp.JobRebuild: hcp.VerbRebuild,
			hcp.JobAddNIC: hcp.VerbAddNIC, hcp.JobRemoveNIC: hcp.VerbRemoveNIC, hcp.JobSetSecurityGroups: hcp.VerbSetSecurityGroups}[vm.LastJob.Kind]
	}
	switch action {
	case hcp.VerbResize:
		if err := s.resized(ctx, cmd, &vm); err != nil {
			return "", vm, err
		}
	case hcp.VerbAddNIC, hcp.VerbRemoveNIC:
		if err := s.withNICChange(ctx, cmd, action, &vm); err != nil {
			return "", vm, err
		}
	case hcp.VerbSetSecurityGroups:
		if cmd.SecurityGroups != nil { // A retry has none.
			vm.SetSecurityGroups(*cmd.SecurityGroups)
		}
	case hcp.VerbRebuild:
		if cmd.Rebuild != nil { // A retry has none.
			vm.Image = cmd.Rebuild.Image
		}
	case hcp.VerbStart, hcp.VerbReboot:
		vm.Desired.Power = hcp.PowerRunning
	case hcp.VerbStop:
		vm.Desired.Power = hcp.PowerStopped
	}
	if u := cmd.Update; u != nil {
		if u.Name != nil {
			vm.Name = *u.Name
		}
		if u.Labels != nil {
			vm.Labels = *u.Labels
		}
		if u.Description != nil {
			vm.Description = *u.Description
		}
		if u.DeletionProtection != nil {
			vm.DeletionProtection = *u.DeletionProtection
		}
	}
	return action, vm, nil
}

// resized gives the VM the sizes that the command asks for, so that a resize
// cannot exceed what a create may.
func (s *Service) resized(ctx context.Context, cmd hcp.Command, vm *hcp.VM) error {
	r := cmd.Resize
	if r == nil { // a retry
		job, err := s.Store.GetJob(ctx, "", cmd.Job)
		if err != nil {
			return err
		}
		r = &hcp.ResizeVM{Flavor: job.Params.Flavor}
	}
	if r.Flavor != nil {
		vm.Flavor = *r.Flavor
	}
	if r.DiskGiB > 0 {
		vm.Flavor.DiskGiB = r.DiskGiB
	}
	return nil
}

func (s *Service) refuseBy(a *Attempt, j compiled, in policy.Input, note string) error {
	s.count(a, j, in, note)
	e := j.rule.Refusal()
	if note != "" {
		s.Log.Warn("policy evaluation failed; denying the request", "policy", j.rule.Name, "why", note)
	}
	return e
}

// count adds to the report what a policy forbade, or would have.
func (s *Service) count(a *Attempt, j compiled, in policy.Input, note string) {
	if !a.DryRun {
		s.hits.add(hcp.PolicyHits{Policy: j.rule.ID, Project: in.Target().Project, Action: in.Action, Mode: j.rule.Mode, Count: 1, FirstAt: in.Now, LastAt: in.Now,
			Actor: a.Call.Actor, Target: in.Target().Name, Note: note})
	}
}

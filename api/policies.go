package api

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/policy"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func policyRoutes() []Route {
	one := "/policies/{policy}"
	return []Route{
		opsRoute("ops.policies.list", "GET", "/policies", auth.PolicyRead, "policy list", "List policies", nil, v1.Page[v1.Policy]{}, (*Server).listPolicies),
		opsRoute("ops.policies.create", "POST", "/policies", auth.PolicyWrite, "policy create", "Create a policy", v1.CreatePolicy{}, v1.Policy{}, (*Server).createPolicy),
		opsRoute("ops.policies.get", "GET", one, auth.PolicyRead, "policy get", "Show a policy", nil, v1.Policy{}, (*Server).getPolicy),
		opsRoute("ops.policies.update", "PATCH", one, auth.PolicyWrite, "policy update", "Update a policy", v1.UpdatePolicy{}, v1.Policy{}, (*Server).updatePolicy),
		opsRoute("ops.policies.report", "GET", one+"/report", auth.PolicyRead, "policy report", "List the requests that a policy denied, or would have denied in dry-run mode", nil,
			v1.Page[v1.PolicyHits]{}, (*Server).reportPolicy),
		opsRoute("ops.policies.delete", "DELETE", one, auth.PolicyWrite, "policy delete", "Delete a policy", nil, nil, (*Server).deletePolicy),
	}
}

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
func (r *rules) of(rows []row[hcp.Policy]) []compiled {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := make(map[hcp.PolicyID]compiled, len(rows))
	out := make([]compiled, 0, len(rows))
	for _, row := range rows {
		c, has := r.known[row.value.ID]
		if !has || c.version != row.version {
			c = compiled{version: row.version}
			c.rule, c.err = r.env.Compile(row.value)
			if c.err != nil { // it was good when it was stored: another release reads it
				c.rule = &policy.Rule{Policy: row.value}
			}
		}
		next[row.value.ID] = c
		out = append(out, c)
	}
	r.known = next
	return out
}

// judging are the rules that have a say in the action on the VM.
func (s *Server) judging(ctx context.Context, action hcp.Verb, vm *hcp.VM) ([]compiled, error) {
	rows, err := s.policies.list(ctx)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return slices.DeleteFunc(s.rules.of(rows), func(c compiled) bool { return !c.rule.Judges(action, vm.Org, vm.Project) }), nil
}

func (c compiled) denies(ctx context.Context, in policy.Input) (bool, string) {
	if c.err != nil {
		return true, c.err.Error()
	}
	return c.rule.Denies(ctx, in)
}

func (s *Server) policyInput(c *call, action hcp.Verb, vm hcp.VM) policy.Input {
	in := policy.Input{Action: action, Subject: c.identity.Subject, Now: c.now(), VM: vm, Project: c.project.Name}
	if in.Project == "" {
		if p, err := s.projects.find(c.ctx, string(vm.Project)); err == nil {
			in.Project = p.value.Name
		}
	}
	return in
}

// allowedZones keeps the zones that no policy forbids to the VM, so that one which
// names none is placed where it may be.
func (s *Server) allowedZones(c *call, p *plan) error {
	judges, err := s.judging(c.ctx, hcp.VerbCreate, &p.vm)
	if err != nil || len(judges) == 0 {
		return err
	}
	var refuse func() error // by the first that forbids a zone
	var allowed []hcp.Zone
	in := s.policyInput(c, hcp.VerbCreate, p.vm)
	in.VM.UserData = p.userData
zones:
	for _, z := range p.zones {
		in.VM.ZoneName, in.VM.Region = z.Name, z.Region
		for _, j := range judges {
			if j.rule.Mode != hcp.PolicyEnforce {
				continue
			}
			if denied, note := j.denies(c.ctx, in); denied {
				if refuse == nil {
					judged := in
					refuse = func() error { return s.refuseBy(c, j, judged, note) }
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

// refuseByPolicy judges a command on its way to its owner; what a policy in dry run
// would have refused is counted.
func (s *Server) refuseByPolicy(c *call, cmd hcp.Command) error {
	if !slices.Contains(hcp.PolicyActions(), cmd.Verb) && cmd.Verb != hcp.VerbRetry {
		return nil
	}
	if rows, err := s.policies.list(c.ctx); err != nil || len(rows) == 0 {
		return err
	}
	action, vm, err := s.judged(c, cmd)
	if err != nil {
		return err
	}
	judges, err := s.judging(c.ctx, action, &vm)
	if err != nil || len(judges) == 0 {
		return err
	}
	in := s.policyInput(c, action, vm)
	for _, j := range judges {
		denied, note := j.denies(c.ctx, in)
		switch {
		case denied && j.rule.Mode == hcp.PolicyEnforce:
			return s.refuseBy(c, j, in, note)
		case denied:
			s.count(c, j, in, note)
		}
	}
	return nil
}

// judged is what the command comes to: a retry is what it tries again, an update, a
// start or a stop is judged by what it makes of the VM.
func (s *Server) judged(c *call, cmd hcp.Command) (hcp.Verb, hcp.VM, error) {
	if cmd.Create != nil {
		return cmd.Verb, cmd.Create.VM, nil
	}
	k, err := s.Store.GetVM(c.ctx, "", string(cmd.VM))
	if err != nil {
		return "", hcp.VM{}, err
	}
	vm, action := k.VM, cmd.Verb
	if cmd.Verb == hcp.VerbRetry && vm.LastJob != nil {
		action = map[hcp.JobKind]hcp.Verb{hcp.JobCreate: hcp.VerbCreate, hcp.JobStart: hcp.VerbStart, hcp.JobStop: hcp.VerbStop,
			hcp.JobReboot: hcp.VerbReboot, hcp.JobDelete: hcp.VerbDelete, hcp.JobResize: hcp.VerbResize}[vm.LastJob.Kind]
	}
	switch action {
	case hcp.VerbResize:
		if err := s.resized(c, cmd, &vm); err != nil {
			return "", vm, err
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

// resized gives the VM the sizes that the command asks for: who may not make a VM as
// large must not make one so.
func (s *Server) resized(c *call, cmd hcp.Command, vm *hcp.VM) error {
	r := cmd.Resize
	if r == nil { // a retry
		job, err := s.Store.GetJob(c.ctx, "", cmd.Job)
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

func (s *Server) refuseBy(c *call, j compiled, in policy.Input, note string) error {
	s.count(c, j, in, note)
	e := j.rule.Refusal()
	if note != "" {
		s.Log.Warn("policy evaluation failed; denying the request", "policy", j.rule.Name, "why", note)
	}
	return e
}

// count adds to the report what a policy forbade, or would have.
func (s *Server) count(c *call, j compiled, in policy.Input, note string) {
	if !c.isDryRun {
		s.hits.add(hcp.PolicyHits{Policy: j.rule.ID, Project: in.VM.Project, Action: in.Action, Mode: j.rule.Mode, Count: 1, FirstAt: in.Now, LastAt: in.Now,
			Actor: c.identity.Subject, Target: in.VM.Name, Note: note})
	}
}

// hits gathers what policies forbade until tend writes it: no call waits for it.
type hits struct {
	mu  sync.Mutex
	all map[hitKey]hcp.PolicyHits

	writing sync.Mutex // held from take until the commit of what was taken has ended
}

type hitKey struct {
	policy  hcp.PolicyID
	project hcp.ProjectID
	action  hcp.Verb
	mode    hcp.PolicyMode
}

func (h *hits) add(hit hcp.PolicyHits) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[hitKey]hcp.PolicyHits{}
	}
	key := hitKey{hit.Policy, hit.Project, hit.Action, hit.Mode}
	if before, has := h.all[key]; has {
		hit.Count, hit.FirstAt = hit.Count+before.Count, before.FirstAt
	}
	h.all[key] = hit
}

func (h *hits) take() (out []hcp.PolicyHits) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, hit := range h.all {
		out = append(out, hit)
	}
	h.all = nil
	return out
}

func (s *Server) policyView(p hcp.Policy) v1.Policy {
	return v1.Policy{ID: p.ID, LRN: hcp.LRNOf("policy", string(p.ID)), Name: p.Name, Org: p.Org, Project: p.Project, Actions: p.Actions, Deny: p.Deny,
		Message: p.Message, Mode: p.Mode, CreatedAt: p.CreatedAt, UpdatedAt: p.UpdatedAt}
}

func (s *Server) listPolicies(c *call) (answer, error) {
	rows, err := s.policies.list(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Policy]) v1.Policy { return s.policyView(r.value) })
}

func (s *Server) getPolicy(c *call) (answer, error) {
	r, err := the(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	return ok(s.policyView(r.value))
}

func (s *Server) createPolicy(c *call) (answer, error) {
	var in v1.CreatePolicy
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	p := hcp.Policy{ID: id[hcp.PolicyID](s, hcp.KindPolicy), Name: name, Actions: in.Actions, Deny: in.Deny, Message: in.Message, Mode: in.Mode, CreatedAt: c.now()}
	if len(p.Actions) == 0 {
		p.Actions = []hcp.Verb{hcp.VerbCreate}
	}
	if p.Mode == "" {
		p.Mode = hcp.PolicyEnforce
	}
	switch {
	case in.Org != "" && in.Project != "":
		return answer{}, badField("/project", "not_both", "set org or project, not both; omit both for a global policy")
	case in.Org != "":
		org, err := findIn(c, s.orgs, in.Org, "org", "/org")
		if err != nil {
			return answer{}, err
		}
		p.Org = org.ID
	case in.Project != "":
		project, err := findIn(c, s.projects, in.Project, "project", "/project")
		if err != nil {
			return answer{}, err
		}
		p.Project = project.ID
	}
	return s.writePolicy(c, p, 0, hcp.EventResourceCreated, http.StatusCreated)
}

func (s *Server) updatePolicy(c *call) (answer, error) {
	var in v1.UpdatePolicy
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	r, err := theFresh(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	p := r.value
	if in.Deny != nil {
		p.Deny = *in.Deny
	}
	if in.Message != nil {
		p.Message = *in.Message
	}
	if in.Mode != nil {
		p.Mode = *in.Mode
	}
	if in.Actions != nil && len(in.Actions) == 0 && c.isMergePatch {
		return answer{}, badField("/actions", "wrong_length", "a policy needs at least one action; set mode to off to disable it")
	}
	if len(in.Actions) > 0 {
		p.Actions = in.Actions
	}
	return s.writePolicy(c, p, r.version, hcp.EventResourceUpdated, http.StatusOK)
}

func (s *Server) writePolicy(c *call, p hcp.Policy, version int64, event hcp.EventType, status int) (answer, error) {
	if _, err := s.rules.env.Compile(p); err != nil {
		return answer{}, err
	}
	p.UpdatedAt = c.now()
	rec, err := record(persistence.RecordPolicy, string(p.ID), p.Name, "", version, p)
	if err != nil {
		return answer{}, err
	}
	defer s.policies.forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: hcp.LRNOf("policy", string(p.ID)), status: status, body: s.policyView(p)})
}

func (s *Server) deletePolicy(c *call) (answer, error) {
	r, err := theFresh(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	defer s.policies.forget()
	return s.drop(c, persistence.RecordPolicy, r.id, r.name, r.version, "policy")
}

// reportPolicy also tells what this node has counted and not written yet.
func (s *Server) reportPolicy(c *call) (answer, error) {
	r, err := the(c, s.policies, "policy", "policy")
	if err != nil {
		return answer{}, err
	}
	if err := s.flushHits(c.ctx); err != nil {
		return answer{}, err
	}
	found, err := s.Store.PolicyHits(c.ctx, r.value.ID)
	if err != nil {
		return answer{}, err
	}
	return all(found, func(h hcp.PolicyHits) v1.PolicyHits {
		out := v1.PolicyHits{PolicyHits: h}
		if p, err := s.projects.find(c.ctx, string(h.Project)); err == nil {
			out.ProjectName = p.value.Name
		}
		return out
	})
}

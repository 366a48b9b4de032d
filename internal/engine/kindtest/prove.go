// Package kindtest is the crash proof of the registered kinds. It runs each verb of a kind on a real node and store,
// and repeats it with the process dying at each commit and step call. Start reading at Prove.
package kindtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Check compares a fake back end with the resources, while no job is running.
type Check func([]resource.Resource) error

// Prove proves one of the kinds. Its children and parts need their own proofs: a parent's
// rollback deletes them, and so hides a fault of their own rollback. check may be nil.
//
// Each verb runs undisturbed, with each step failing, and cancelled at each step. Each of these stories is repeated
// with every strike at every commit or call, and must always end the same. Afterwards a delete must leave nothing.
func Prove(t *testing.T, kinds kind.Registry, name string, check Check, options ...Option) {
	(&proof{World: NewWorld(t, kinds, options...), check: check,
		strikes: []strike{diesBeforeCommit, diesAfterCommit, diesAfterCall, losesResponse}}).prove(name)
}

// WithUpdates makes Prove also prove updates with these bodies. Its own changes only the description.
func WithUpdates(bodies ...map[string]any) Option { return func(w *World) { w.updates = bodies } }

// WithArgs makes Prove call these verbs with other arguments than their examples.
func WithArgs(byVerb map[string]map[string]any) Option { return func(w *World) { w.args = byVerb } }

// WithRepairs is for a kind whose observer cleans up after a failed job at once. Prove then waits for that.
func WithRepairs(w *World) { w.repairsAtOnce = true }

// ProveRollback runs the stories of Prove without strikes, which takes a fraction of the time.
func ProveRollback(t *testing.T, kinds kind.Registry, name string, check Check, options ...Option) {
	(&proof{World: NewWorld(t, kinds, options...), check: check}).prove(name)
}

func (p *proof) prove(name string) {
	p.kind, _ = p.kinds.Named(name)
	p.createReferenced(p.kind)
	p.before, p.vmsBefore = p.Settle(), len(p.VMs())
	for _, verb := range p.kind.Verbs {
		switch {
		case verb.Name == resource.Update:
			for _, body := range append(p.updates, map[string]any{"description": "changed"}) {
				p.proveOperation(verb.Name, body)
			}
		case p.args[verb.Name] != nil:
			p.proveOperation(verb.Name, p.args[verb.Name])
		case verb.Body != nil:
			p.proveOperation(verb.Name, verb.Body.Example)
		case verb.Name == resource.Create:
			p.proveOperation(verb.Name, exampleOf(p.kind, exampleName))
		case !p.kind.Custom || verb.Name == resource.Delete: // A custom route prepares the other verbs.
			p.proveOperation(verb.Name, map[string]any{})
		}
	}
	p.t.Logf("%s: %d runs", name, p.runs)
}

const exampleName = "example"

func (p *proof) proveOperation(verb string, body map[string]any) {
	plain := &faults{operation: verb, body: body}
	p.strikeEverywhere(plain)
	for step := range plain.steps.Range {
		p.strikeEverywhere(&faults{operation: verb, body: body, step: step.(string), twist: fails})
		if verb != resource.Delete && !strings.Contains(step.(string), ".delete/") && !p.isIrreversible(verb, step.(string)) {
			p.strikeEverywhere(&faults{operation: verb, body: body, step: step.(string), twist: isCancelled})
		}
	}
}

func (p *proof) isIrreversible(verb, step string) bool {
	job := p.kind.JobKind(verb)
	return slices.ContainsFunc(p.kind.Steps(job), func(s kind.JobStep) bool { return s.Irreversible && step == string(job)+"/"+s.Name })
}

// settleRepairs is Settle that also waits for a repair with which the kind follows a failed job of another verb.
func (p *proof) settleRepairs() []resource.Resource {
	awaitsRepair := func(r resource.Resource) bool {
		if r.Kind != p.kind.Name || !p.repairsAtOnce || r.ObservedGeneration == 0 || r.HasFailedDelete() {
			return false
		}
		found, _, err := p.kind.Observe(p.t.Context(), r, kind.Sight{Store: p.Store, Now: r.UpdatedAt, Services: p.services})
		p.must(err)
		return r.Activity != "" || found.Repair != nil && r.LastJob.Kind != p.kind.JobKind(found.Repair.Verb)
	}
	p.Await("the repairs have finished", func() bool { return !slices.ContainsFunc(p.Settle(), awaitsRepair) })
	return p.Settle()
}

type proof struct {
	*World
	kind      kind.Kind
	check     Check
	strikes   []strike
	before    []resource.Resource // those that exist between runs
	vmsBefore int
	runs      int
}

func exampleOf(k kind.Kind, name string) map[string]any {
	body := map[string]any{"name": name}
	maps.Copy(body, k.Example)
	return body
}

// createReferenced creates the resources that a kind's example refers to.
func (p *proof) createReferenced(k kind.Kind) {
	for _, f := range k.Fields {
		names, isList := k.Example[f.Name].([]any)
		if name, isSet := k.Example[f.Name].(string); isSet && !isList && name != "" && !f.IsAddress(name) {
			names = []any{name}
		}
		for _, name := range names {
			target, isRef := p.kinds.Named(cmp.Or(f.Ref, f.Names))
			if f.Ref == kind.VM {
				target.Name, target.Example, isRef = kind.VM, map[string]any{"image": "tiny", "flavor": "small"}, true
			}
			if !isRef {
				continue
			}
			p.createReferenced(target)
			if _, err := p.Submit(target.Name, resource.Create, "", exampleOf(target, name.(string))); !hcp.IsCode(err, hcp.CodeConflict) {
				p.must(err)
			}
			p.Settle()
		}
	}
}

// strikeEverywhere runs a story undisturbed, and then with each strike wherever it can happen.
func (p *proof) strikeEverywhere(story *faults) {
	want := p.run(story)
	if !strings.HasPrefix(want, string(story.outcome())) {
		p.t.Fatalf("%s: it ended as %q, want %s", story, want, story.outcome())
	}
	for _, s := range p.strikes {
		for nth := int64(1); ; nth++ {
			f := &faults{operation: story.operation, body: story.body, step: story.step, twist: story.twist, strike: s, nth: nth}
			if got := p.run(f); got != want {
				p.t.Fatalf("%s: it ended as %q, want %q", f, got, want)
			}
			if f.count.Load() < nth {
				break
			}
		}
	}
}

// run performs one operation under the faults, describes how it ended, and deletes what it left.
func (p *proof) run(f *faults) (ending string) {
	p.runs++
	target := ""
	if f.operation != resource.Create {
		target = exampleName
		_, err := p.Submit(p.kind.Name, resource.Create, "", exampleOf(p.kind, exampleName))
		p.must(err)
		p.Settle()
	}

	p.faults.Store(f)
	answer, err := p.Submit(p.kind.Name, f.operation, target, f.body)
	p.must(err)
	if f.twist == isCancelled {
		p.Await("the step waits", f.twisted.Load)
		_, err := p.Command(hcp.VerbCancel, p.Job(answer.Job))
		p.must(err)
		p.Await("the job has finished", func() bool { return p.Job(answer.Job).State.Final() })
		f.released.Store(true) // An independent child goes on.
	}
	ending = p.describe(answer, p.settleRepairs())

	p.faults.Store(&faults{operation: "the cleanup after " + f.String()})
	p.revive()
	if p.kind.HasParts() && f.twist != "" && f.operation != resource.Create {
		ending = p.repeat(f, answer)
	}
	left := p.Settle()
	for _, r := range left {
		if r.Parent == "" && !slices.ContainsFunc(p.before, func(old resource.Resource) bool { return old.ID == r.ID }) {
			_, err := p.Submit(r.Kind, resource.Delete, r.ID, nil)
			p.must(err)
			p.Settle()
		}
	}
	if left = p.verify(p.Settle()); len(left) != len(p.before) {
		p.t.Fatalf("%s: after the delete there are %d resources, want %d", f, len(left), len(p.before))
	}
	if vms := p.VMs(); len(vms) != p.vmsBefore {
		p.t.Fatalf("%s: after the delete there are %d VMs, want %d", f, len(vms), p.vmsBefore)
	}
	return ending
}

// repeat describes an operation on parts that has failed, once it has been requested again. Such an operation is not rolled
// back, so how far its parts got depends on their speed.
func (p *proof) repeat(f *faults, failed hcp.Answer) string {
	state := p.Job(failed.Job).State
	again, err := p.Submit(p.kind.Name, f.operation, exampleName, f.body)
	p.must(err)
	ending := p.describe(again, p.settleRepairs())
	if job := p.Job(again.Job); job.State != hcp.JobSucceeded {
		p.t.Fatalf("%s: the repeated request ended as %s: %v", f, job.State, job.Error)
	}
	return string(state) + ", and then " + ending
}

// describe says how an operation ended, without IDs and times.
func (p *proof) describe(answer hcp.Answer, all []resource.Resource) string {
	state := hcp.JobSucceeded
	if answer.Job != "" {
		state = p.Job(answer.Job).State
	}
	jobs, err := p.Store.ListJobs(p.t.Context(), persistence.JobFilter{VM: answer.VM, Page: persistence.Page{Limit: persistence.MaxLimit}})
	p.must(err)
	var resources []string
	for _, r := range p.verify(all) {
		text := r.Kind + " " + string(r.State)
		if r.Parent == "" || !p.kind.HasParts() { // A part that is in doubt is updated again.
			text += fmt.Sprint(" at generation ", r.Generation)
		}
		resources = append(resources, text)
	}
	for _, vm := range p.VMs() {
		resources = append(resources, fmt.Sprintf("%s VM %s with %d volumes", vm.Flavor.Name, vm.State(), len(vm.Volumes)))
	}
	slices.Sort(resources)
	return fmt.Sprintf("%s, %d jobs, %s", state, len(jobs), strings.Join(resources, ", "))
}

// verify checks what must hold whenever no job is running.
func (p *proof) verify(all []resource.Resource) []resource.Resource {
	drift, err := p.Store.VerifyQuota(p.t.Context(), "")
	p.must(err)
	if len(drift) > 0 {
		p.must(fmt.Errorf("the quota has drifted: %v", drift))
	}
	for _, r := range all {
		for _, e := range r.Edges {
			exists := slices.ContainsFunc(all, func(target resource.Resource) bool { return target.ID == e.Target })
			if !exists && !isBuiltIn(e.Target) && e.Type != hcp.EdgeBacksUp { // A backup outlives its source.
				p.must(fmt.Errorf("%s has an edge to %s, which does not exist", r.ID, e.Target))
			}
		}
	}
	if p.syncer != nil {
		p.must(p.checkProviders(all))
	}
	if p.Sim != nil {
		p.must(p.checkHypervisor(all))
	}
	if p.check != nil {
		p.must(p.check(all))
	}
	return all
}

func isBuiltIn(id string) bool {
	_, _, is := hcp.ParseID(id)
	return is
}

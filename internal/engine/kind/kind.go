package kind

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Kind is a Definition without its type parameters.
type Kind struct {
	v1.Kind
	SpecType, StatusType reflect.Type
	DefaultLimit         int64
	Ops                  bool
	ObserveEvery         time.Duration
	Completed, Failed    hcp.EventType
	Metrics              []Metric
	Grants               string

	admit   func(r *resource.Resource, storedSpec json.RawMessage) error
	prepare func(ctx context.Context, env Env, storedSpec json.RawMessage) error
	measure func(resource.Resource) map[hcp.Meter]int64
	hasData func(context.Context, resource.Resource, *Job) (bool, json.RawMessage, error)
	steps   map[hcp.JobKind][]JobStep
	reviver hcp.JobKind
	verbs   map[string]verb
	readers map[string]reader
	phase   func(resource.Resource) string
	observe func(context.Context, resource.Resource, Sight) (Finding, json.RawMessage, error)

	warnOfDelete func(context.Context, resource.Resource, persistence.Store) ([]string, error)

	alsoNeeds func(stored, body json.RawMessage) []string

	keepsDeleted func(resource.Resource) (time.Duration, error)

	compare      func(ctx context.Context, env Env, r resource.Resource, field, value string) (Difference, error)
	compareNeeds string

	derive DeriveFunc
	events []event
	parts  func(resource.Resource) ([]Part, error)
}

// JobStep is a Step without its type parameters.
type JobStep struct {
	Name        string
	Do, Undo    func(ctx context.Context, r resource.Resource, job *Job) (status json.RawMessage, err error)
	Children    func(r resource.Resource, job *Job) ([]Child, error)
	Independent bool
	// DeletesChildren marks the step of a delete job that the engine implements.
	DeletesChildren bool
	// RemovesParts marks a step with Parts whose rollback removes them.
	RemovesParts bool
	Irreversible bool

	parts       func(resource.Resource, *Job) (Wanted, error)
	overwrites  func(resource.Resource) bool
	undoDeletes bool
}

// Define returns the kind of a definition. It panics if the definition is invalid, which any test reveals.
func Define[S, T any](d Definition[S, T]) Kind {
	noun := cmp.Or(d.Noun, strings.ReplaceAll(d.Name, "-", " "))
	k := Kind{SpecType: reflect.TypeFor[S](), StatusType: reflect.TypeFor[T](), admit: d.admit, steps: map[hcp.JobKind][]JobStep{},
		Kind: v1.Kind{Name: d.Name, Plural: cmp.Or(d.Plural, d.Name+"s"), Noun: noun, Type: typeName(noun), Summary: d.Summary}}
	k.DefaultLimit, k.Ops, k.Custom, k.Completed, k.Failed = d.DefaultLimit, d.Ops, d.Custom, d.Completed, d.Failed
	k.CopyOf, k.ReservedLabel, k.Actions = d.CopyOf, d.ReservedLabel, d.Actions
	k.derive, k.ForcesParts, k.warnOfDelete = d.Derive, d.ForcesParts, d.warnOfDelete
	k.setService(d.Service)
	if d.AlsoNeeds != nil {
		k.alsoNeeds = d.alsoNeeds
	}
	if d.Compare != nil {
		k.compare = d.compare
	}
	k.compareNeeds = d.CompareNeeds
	k.Grants = d.Grants
	if d.KeepsDeleted != nil {
		k.KeepsDeleted, k.keepsDeleted = true, d.keepsDeleted
		k.Actions = append(slices.Clip(k.Actions), v1.KindAction{Name: k.Action(resource.Undelete), Role: "project-owner"})
	}
	if d.Prepare != nil {
		k.prepare = d.prepare
	}
	if d.Parts != nil && d.HasData == nil && !d.HasNoData {
		d.HasData = hasAnyPart[S, T]
	}
	if d.HasData != nil {
		k.hasData = d.hasData
	}
	if d.Observe != nil {
		k.observe, k.ObserveEvery = d.observe, cmp.Or(d.ObserveEvery, DefaultObserveEvery)
	}
	if d.Phase != nil {
		k.phase = d.phase
	}
	if d.Parts != nil {
		k.parts = d.parts
	}
	for _, e := range d.Events {
		k.events = append(k.events, e.erase())
	}
	k.Phases, k.Metrics = d.Phases, d.Metrics
	k.Meters, k.measure = slices.Sorted(maps.Keys(d.Meters)), d.measure
	k.OpsScope, k.TenantsRead, k.Quota = d.OpsScope, d.TenantsRead, []hcp.Resource{}
	if k.HasProject() {
		k.Quota = append([]hcp.Resource{d.countedAs()}, slices.Sorted(maps.Keys(d.Usage))...)
	}
	if err := cmp.Or(d.addOperations(&k), k.describeFields(), convert(d.Example, &k.Example), k.validate(),
		d.validateScope(k), d.validateLRNType(k)); err != nil {
		panic(fmt.Sprintf("the definition of kind %q is invalid: %v", d.Name, err))
	}
	return k
}

// addOperations adds the verbs with their steps, and the reads.
func (d Definition[S, T]) addOperations(k *Kind) (err error) {
	k.verbs, k.readers = map[string]verb{}, map[string]reader{}
	verbs := []Verb[S, T]{{Name: resource.Create, Summary: "Create " + k.Indefinite(), Steps: d.Create}}
	if !d.Ops {
		verbs = append(verbs, Verb[S, T]{Name: resource.Update, Summary: "Update " + k.Indefinite(), Steps: d.Update},
			Verb[S, T]{Name: resource.Delete, Summary: "Delete " + k.Indefinite(), Steps: d.Delete})
	}
	for _, v := range append(verbs, d.Verbs...) {
		job := k.JobKind(v.Name)
		if v.Revives {
			k.reviver = job
		}
		if v.Name == resource.Delete && len(d.Create) > 0 {
			k.steps[job] = append(d.erase(v.Name, d.BeforeDelete), JobStep{Name: "delete_children", DeletesChildren: true})
		}
		k.steps[job] = append(k.steps[job], d.erase(v.Name, v.Steps)...)
		err = cmp.Or(err, v.addTo(k))
	}
	for _, r := range d.Reads {
		err = cmp.Or(err, r.addTo(k))
	}
	return err
}

func (d Definition[S, T]) erase(verb string, steps []Step[S, T]) (erased []JobStep) {
	for _, s := range steps {
		step := s.erase()
		if s.Parts != nil {
			step = d.applying(step, s.Parts, verb == resource.Create)
		}
		erased = append(erased, step)
	}
	return erased
}

func (d Definition[S, T]) countedAs() hcp.Resource {
	return hcp.Resource(strings.ReplaceAll(cmp.Or(d.Plural, d.Name+"s"), "-", "_"))
}

func (d Definition[S, T]) admit(r *resource.Resource, storedSpec json.RawMessage) error {
	o, err := Decode[S, T](*r)
	if err != nil {
		return errWrongType.WithCause(err)
	}
	if storedSpec != nil {
		if err := json.Unmarshal(storedSpec, &o.Stored); err != nil {
			return err
		}
	}
	if d.Admit != nil {
		if err := d.Admit(&o); err != nil {
			return err
		}
	}
	r.Warnings = o.warnings
	if d.LRNType != nil && storedSpec == nil {
		r.LRNType = d.LRNType(o.Spec)
	}
	if !d.Ops && !d.OpsScope {
		r.Usage = map[hcp.Resource]int64{d.countedAs(): 1}
	}
	for name, amount := range d.Usage {
		if amount != nil && amount(o.Spec) > 0 {
			r.Usage[name] = amount(o.Spec)
		}
	}
	if r.Spec, err = json.Marshal(o.Spec); err != nil {
		return err
	}
	r.Status, err = json.Marshal(o.Status)
	return err
}

func (s Step[S, T]) erase() JobStep {
	step := JobStep{Name: s.Name, Do: eraseAction(s.Do), Undo: eraseAction(s.Undo), Independent: s.Independent, undoDeletes: s.UndoDeletes,
		Irreversible: s.Irreversible}
	if s.Overwrites != nil {
		step.overwrites = func(r resource.Resource) bool {
			o, err := Decode[S, T](r)
			return err == nil && s.Overwrites(o) // Do reports the error.
		}
	}
	if s.Children != nil {
		step.Children = func(r resource.Resource, job *Job) ([]Child, error) {
			o, err := decodeFor[S, T](r, job)
			if err != nil {
				return nil, err
			}
			return s.Children(o), nil
		}
	}
	return step
}

func eraseAction[S, T any](action func(context.Context, *Object[S, T]) error) func(context.Context, resource.Resource, *Job) (json.RawMessage, error) {
	if action == nil {
		return nil
	}
	return func(ctx context.Context, r resource.Resource, job *Job) (json.RawMessage, error) {
		o, err := decodeFor[S, T](r, job)
		if err != nil {
			return r.Status, err
		}
		o.Job = job
		err = action(ctx, &o)
		status, _ := json.Marshal(o.Status) // The types that a field can have always encode.
		return status, err
	}
}

// Decode returns a resource with the spec and the status of its kind.
func Decode[S, T any](r resource.Resource) (Object[S, T], error) {
	o := Object[S, T]{Meta: r.Meta, parts: r.Parts, formerSecrets: r.FormerSecrets}
	o.Labels = maps.Clone(o.Labels)
	return o, cmp.Or(json.Unmarshal(r.Spec, &o.Spec), json.Unmarshal(r.Status, &o.Status))
}

// Get reads and decodes a project's resource, given its ID or name.
func Get[S, T any](ctx context.Context, store persistence.Store, project hcp.ProjectID, kindName, ref string) (Object[S, T], error) {
	st, err := persistence.ResourcesOf(store).GetResource(ctx, project, kindName, ref)
	if err != nil {
		return Object[S, T]{}, err
	}
	return Decode[S, T](st.Resource)
}

// List reads and decodes all resources that match a filter, newest first.
func List[S, T any](ctx context.Context, store persistence.Store, f persistence.ResourceFilter) (all []Object[S, T], _ error) {
	var decodeErrs error
	err := Each(ctx, store, f, func(row resource.Resource) error {
		o, err := Decode[S, T](row)
		all, decodeErrs = append(all, o), errors.Join(decodeErrs, err)
		return nil
	})
	if decodeErrs != nil {
		return all, errors.Join(err, decodeErrs)
	}
	return all, err
}

// Each visits the resources that match a filter, page by page. The first error ends it.
func Each(ctx context.Context, store persistence.Store, f persistence.ResourceFilter, visit func(resource.Resource) error) error {
	for f.Page.Limit = persistence.MaxLimit; ; {
		rows, err := persistence.ResourcesOf(store).ListResources(ctx, f)
		for i := 0; err == nil && i < len(rows); i++ {
			err = visit(rows[i])
		}
		if err != nil || len(rows) < f.Page.Limit {
			return err
		}
		last := rows[len(rows)-1]
		f.Page.After = &persistence.Position{CreatedAt: last.CreatedAt, ID: last.ID}
	}
}

// decodeFor is Decode for a step.
func decodeFor[S, T any](r resource.Resource, job *Job) (Object[S, T], error) {
	o, err := Decode[S, T](r)
	o.Children, o.args = job.IDs, job.Params.Args
	return o, err
}

func convert(from, to any) error {
	raw, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, to)
}

// IDKind is the prefix of the kind's IDs.
func (k Kind) IDKind() hcp.IDKind { return hcp.IDKindOf(k.Name) }

// HasProject reports whether the kind's resources belong to projects.
func (k Kind) HasProject() bool { return !k.Ops && !k.OpsScope }

// Steps returns the steps of a kind of job, or none if its verb takes effect at once.
func (k Kind) Steps(job hcp.JobKind) []JobStep { return k.steps[job] }

// Revives reports whether a kind of job can keep a resource that was active once; see Verb.Revives.
func (k Kind) Revives(job hcp.JobKind, r resource.Meta) bool {
	return job == k.reviver && r.State == hcp.ResourceError && r.ObservedGeneration > 0 && !r.HasFailedUpdate()
}

// WithSteps returns a copy of the kind in which wrap has changed each step.
func (k Kind) WithSteps(wrap func(hcp.JobKind, JobStep) JobStep) Kind {
	original := k.steps
	k.steps = map[hcp.JobKind][]JobStep{}
	for job, steps := range original {
		for _, step := range steps {
			k.steps[job] = append(k.steps[job], wrap(job, step))
		}
	}
	return k
}

// WithFirstStep returns a copy in which a job begins with another step. Tests use it to hold a job.
func (k Kind) WithFirstStep(job hcp.JobKind, step JobStep) Kind {
	k.steps = maps.Clone(k.steps)
	k.steps[job] = append([]JobStep{step}, k.steps[job]...)
	return k
}

// Format is enabled once all nodes have the kind.
func (k Kind) Format() hcp.Format { return hcp.Format("kind-" + k.Name) }

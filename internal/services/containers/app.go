package containers

import (
	"context"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// settings is the spec of a container service or a function.
type settings struct {
	subnet             string
	template           template
	limits             workload.Limits
	triggers           triggers
	traffic            map[string]string
	loadBalancer, host string
}

// template has the fields whose change makes a new revision.
type template struct {
	Image string `json:"image,omitempty"`
	// Runtime and Source are IDs. A function has them and Handler in place of Image.
	Runtime string `json:"runtime,omitempty"`
	Source  string `json:"source,omitempty"`
	Handler string `json:"handler,omitempty"`

	Port    int               `json:"port"`
	Command []string          `json:"command,omitempty"`
	Args    []string          `json:"args,omitempty"`
	Env     map[string]string `json:"env,omitempty"`
	Secrets map[string]string `json:"secrets,omitempty"`
	// Password is the ID of a secret.
	Username string `json:"username,omitempty"`
	Password string `json:"password,omitempty"`

	CPUMillis  int    `json:"cpu_millis"`
	MemoryMiB  int    `json:"memory_mib"`
	HealthPath string `json:"health_path,omitempty"`
}

// app is a container service or a function, as their shared code sees it.
type app struct {
	resource.Meta
	settings
	status *Status
	// stored is set in the Admit and Prepare of an update.
	stored   *settings
	job      *kind.Job
	rollback RollbackArgs
	partID   func(kind.Slot) string
	warn     func(format string, args ...any)
}

// appStep is a kind.Step of either kind.
type appStep struct {
	name     string
	do, undo func(context.Context, app) error
	parts    func(app, kind.Slot) bool
}

type appSpec interface{ settings() settings }

// adapter returns the status that both kinds share.
type adapter[S appSpec, T any] func(*T) *Status

func (statusOf adapter[S, T]) app(o *kind.Object[S, T]) app {
	a := app{Meta: o.Meta, settings: o.Spec.settings(), status: statusOf(&o.Status), job: o.Job, partID: o.PartID, warn: o.Warn}
	a.rollback = kind.ArgsOf[RollbackArgs](*o)
	if o.Stored != nil {
		a.stored = new((*o.Stored).settings())
	}
	return a
}

func (of adapter[S, T]) steps(all []appStep) (steps []kind.Step[S, T]) {
	for _, s := range all {
		step := kind.Step[S, T]{Name: s.name}
		if s.do != nil {
			step.Do = func(ctx context.Context, o *kind.Object[S, T]) error { return s.do(ctx, of.app(o)) }
		}
		if s.undo != nil {
			step.Undo = func(ctx context.Context, o *kind.Object[S, T]) error { return s.undo(ctx, of.app(o)) }
		}
		if s.parts != nil {
			step.Parts = func(o kind.Object[S, T], slot kind.Slot) bool { return s.parts(of.app(&o), slot) }
		}
		steps = append(steps, step)
	}
	return steps
}

// RollbackArgs are the arguments of the verb rollback.
type RollbackArgs struct {
	Revision int `json:"revision,omitempty" minimum:"0" doc:"The number of a revision. Defaults to the one that has served before"`
}

const (
	// quotaMemory counts what the replicas could use, and meterMemory what they use without requests.
	quotaMemory hcp.Resource = "container_memory_mib"
	meterMemory hcp.Meter    = "container_min_memory_mib"
)

// defineApp completes the definition of either kind.
func defineApp[S appSpec, T any](d kind.Definition[S, T], of adapter[S, T]) kind.Kind {
	type object = kind.Object[S, T]
	d.DefaultLimit, d.ForcesParts = 2*workload.MaxApps, true
	d.Usage = map[hcp.Resource]func(S) int64{
		quotaMemory: func(s S) int64 { return int64(s.settings().limits.Max * s.settings().template.MemoryMiB) },
	}
	d.Meters[meterMemory] = func(s S) int64 { return int64(s.settings().limits.Min * s.settings().template.MemoryMiB) }

	d.Admit = func(o *object) error { return admit(of.app(o)) }
	d.Prepare = func(ctx context.Context, o *object, env kind.Env) error { return prepare(ctx, of.app(o), env) }
	d.AlsoNeeds = func(stored, next S) []string { return alsoNeeds(stored.settings(), next.settings()) }

	// A delete that a restored store lists as unfinished may have been cancelled, and would take the environment along.
	d.HasData = func(_ context.Context, o *object) (bool, error) { return of(&o.Status).Environment != "", nil }
	d.Parts = func(o object) []kind.Part { return partsOf(of.app(&o)) }
	d.Create, d.Update, d.Delete = of.steps(createSteps()), of.steps(updateSteps(planSpec)), of.steps(deleteSteps())
	var needsOfTriggers []string // The code of an earlier revision gets the present ones.
	if d.Name == KindFunction {
		needsOfTriggers = []string{servicebus.ActionReceive, string(auth.EventRead)}
	}
	d.Verbs = []kind.Verb[S, T]{{
		Name: "rollback", Summary: "Send all requests to an earlier revision, until the next deployment", Operator: true, In: servicevms.Usable(),
		AlsoNeeds: needsOfTriggers,
		Args:      RollbackArgs{Revision: 1},
		Check: func(o object) error {
			a := of.app(&o)
			_, err := a.status.Private.rollbackTarget(a.rollback.Revision)
			return err
		},
		Steps: of.steps(deploySteps(planRollback)),
	}, {
		Name: "redeploy", Summary: "Deploy a new revision with the present image and the latest secrets", Operator: true, In: servicevms.Usable(),
		AlsoNeeds: []string{keyvault.ActionReadValue},
		Steps:     of.steps(updateSteps(planRedeploy)),
	}}

	d.Observe = func(ctx context.Context, o *object, see kind.Sight) (kind.Finding, error) {
		return observeApp(ctx, of.app(o), see)
	}
	d.ObserveEvery, d.Metrics = servicevms.ObserveEvery, appMetrics()
	d.Reads = []kind.Read[S, T]{
		kind.ReadOf("revisions", "List the revisions", func(ctx context.Context, o object, see kind.Sight) (Revisions, error) {
			return readRevisions(ctx, of.app(&o), see)
		}),
		kind.ReadOf("logs", "Show the last lines that the replicas have written", readLogs[S, T]),
		kind.ReadOf("metrics", "Show the current metrics", readMetrics[S, T]),
	}
	return kind.Define(d)
}

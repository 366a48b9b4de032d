// Package admission decides whether a request may proceed and submits it. It knows no HTTP, so handlers, bulk
// operations and parent jobs all use it. It neither authenticates nor authorizes.
//
// A process has one Service. It needs no API server, so build it first and share it:
//
//	admit, err := admission.New(admission.Deps{Store: store, Kinds: services.All(), Commander: router, ...})
//
// Then pass it to the node as its resource.Submitter, and to the API as Deps.Admission. The API server shares its
// caches and writes its policy hits. Start reading at Service.CreateVM and Service.Admit.
package admission

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/api/policy"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/platform/turns"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// Commander sends a command to the actor that it is for.
type Commander interface {
	Do(ctx context.Context, c hcp.Command) (hcp.Answer, error)
}

// Deps is what a Service needs. Every field must be set, except KeyTTL, Checks and the guards.
type Deps struct {
	Store     persistence.Store
	Kinds     kind.Registry
	Commander Commander
	Sealer    persistence.Sealer // encrypts user data and secret fields
	Clock     clock.Clock
	IDs       ident.Source
	Log       *slog.Logger
	KeyTTL    time.Duration    // how long the idempotency key of a change without a job is kept; defaults to 24 hours
	Checks    map[string]Check // by kind
	Guards    map[string]Guard // by kind
	// CreateGuards check the creates of a kind, which Guards do not see. Their argument current is zero.
	CreateGuards map[string]Guard
}

// Guard checks a request about an existing resource against what a provider has now. It has no effect, except one
// that does no harm if the request then fails, and none in a dry run.
type Guard func(ctx context.Context, r resource.Request, current, next resource.Resource) error

// Check validates a create or an update against the node's settings, which a kind's Admit does not know.
// current is zero in a create. It must have no effect, because dry runs call it too.
type Check func(current, next resource.Resource) error

// Service admits requests about VMs and the registered kinds. It is safe for concurrent use.
type Service struct {
	Deps
	Catalog *catalog.Catalog

	rules rules
	hits  hits
	turns turns.Turns // See reserve.

	cursors cursors
}

// New returns a Service. It does not use its dependencies until the first request.
func New(deps Deps) (*Service, error) {
	env, err := policy.NewEnv()
	if err != nil {
		return nil, err
	}
	deps.KeyTTL = cmp.Or(deps.KeyTTL, 24*time.Hour)
	return &Service{Deps: deps, Catalog: catalog.New(deps.Store, deps.Clock), rules: rules{env: env}}, nil
}

// Attempt is a request on its way through admission. CreateVM and Send take their subject as an argument, and
// ignore the request's Kind, Verb, Target and Body.
type Attempt struct {
	resource.Request
	In    hcp.Project // The request's project, which Admit looks up if it is zero. An operator's command has none.
	Found *hcp.Known  // The VM that the request is about, if it has been read already.

	// Admission sets these for the audit row of a request that fails.
	LRN     string // the resource that the request is about, once that is known
	Unknown bool   // The request may have been accepted.

	Warnings []string // what the kind has to say about a request that is accepted
}

// Submit implements resource.Submitter. VMs have the verbs of vmVerbs, and for operators migrate; see hcp.MigrationOptions.
// A volume also has attach and detach.
func (s *Service) Submit(ctx context.Context, r resource.Request) (hcp.Answer, error) {
	if r.Command != nil {
		return s.Send(ctx, &Attempt{Request: r}, *r.Command)
	}
	return s.Admit(ctx, &Attempt{Request: r})
}

// Admit is Submit for a caller that writes the audit row of a refusal.
func (s *Service) Admit(ctx context.Context, a *Attempt) (answer hcp.Answer, err error) {
	isMigration := a.Kind == KindVM && a.Verb == hcp.JobMigrate.Word()
	if k, _ := s.Kinds.Named(a.Kind); k.OpsScope {
		a.In = hcp.Project{}
	} else if a.In.ID == "" && !k.Ops && !isMigration {
		if a.In, err = s.project(ctx, a.Project); err != nil {
			return answer, err
		}
	}
	a.Org, a.Project = a.In.Org, a.In.ID
	switch {
	case isMigration:
		answer, err = s.submitMigration(ctx, a)
	case a.Kind == KindVM:
		answer, err = s.submitVM(ctx, a)
	case a.Kind == volumes.KindVolume && (a.Verb == "attach" || a.Verb == "detach"):
		answer, err = s.submitAttachment(ctx, a)
	default:
		answer, err = s.submitResource(ctx, a)
	}
	if err != nil && !a.Unknown {
		return s.replayOr(ctx, a.Request, err)
	}
	return answer, err
}

func unknownVerb(r resource.Request) error {
	return hcp.Errorf(hcp.CodeInternal, "unknown_verb", "unknown operation %s on %s", r.Verb, r.Kind)
}

func unpack(answer hcp.Answer) (hcp.Answer, error) {
	if answer.Fault != nil {
		return hcp.Answer{}, answer.Fault.Error()
	}
	return answer, nil
}

// replayOr returns the response to an earlier delivery of the request, whose effect may be the cause of the refusal.
func (s *Service) replayOr(ctx context.Context, r resource.Request, refusal error) (hcp.Answer, error) {
	if r.Key == nil {
		return hcp.Answer{}, refusal
	}
	record, err := s.Store.FindKey(ctx, *r.Key)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return hcp.Answer{}, refusal
	case err != nil:
		return hcp.Answer{}, err
	}
	return unpack(journal.Replay(&record, r.Key))
}

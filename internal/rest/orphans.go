package rest

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// OrphanSource is how a service lists and adopts the objects of its providers that the store does not know.
type OrphanSource struct {
	// List names a provider that fails as uncompared, so that it does not hide the orphans of the others.
	List func(*Server, *Call) (orphan.Scan, error)
	// Adopt returns the request that adopts an object without a lost record. It is not called for one that has a Remedy.
	Adopt func(orphan.Object, Adoption) Delegation
}

// Adoption says what an object becomes. Zone is set if the object is in a cluster.
type Adoption struct{ Project, Name, Zone string }

// RestoreStep is something that an operator must do after a restore of the store.
type RestoreStep struct {
	Stage RestoreStage
	// Reason is that of the item in the status that makes the step due.
	Reason string
	// IsDue replaces that item, for a step that the status does not report at once.
	IsDue func(*Server, context.Context) (bool, error)
	// Within limits the step to that long after the resume, if its reason can have other causes.
	Within           time.Duration
	Message, Command string
}

// RestoreStage orders the steps.
type RestoreStage int

// The stages, in the order of the runbook.
const (
	StageRecords RestoreStage = iota
	StageResume
	StageComparison
	StageAccess
	StageKeys
	StageBackups
	StageOrphans
	StageOwners
	StageCleanup
)

// Delegation is a request for the route with that ID.
type Delegation struct {
	Route  string
	Params map[string]string
	Body   any
}

// Item returns a call about one of the things that this call changes. It has its own request ID and audit row.
func (c *Call) Item(request hcp.RequestID) *Call {
	one := *c
	one.RequestID, one.Within, one.Key, one.Target = request, c.RequestID, nil, ""
	return &one
}

// Delegate runs an operator's route as an item of this call, if the caller's roles and observe mode allow it.
func (c *Call) Delegate(d Delegation) (Answer, error) {
	s := c.Server
	item := c.Item(NewID[hcp.RequestID](s, hcp.KindRequest))
	for _, area := range s.Areas {
		if i := slices.IndexFunc(area.Routes, func(r Route) bool { return r.ID == d.Route }); i >= 0 {
			item.Route = &area.Routes[i]
		}
	}
	if item.Route.ID != d.Route {
		return Answer{}, hcp.Errorf(hcp.CodeInternal, "unknown_route", "the route %s is not registered", d.Route)
	}
	if err := c.AlsoNeeds("this orphan", item.Route.Action); err != nil {
		return Answer{}, err
	}
	if err := s.refuseObserving(item); err != nil {
		return Answer{}, err
	}
	var err error
	if item.raw, err = json.Marshal(d.Body); err != nil {
		return Answer{}, err
	}
	item.Params = d.Params
	return item.Route.Handle(s, item)
}

// AdoptionStep is the step for the orphans that the status reports with that reason.
func AdoptionStep(reason, nouns string) RestoreStep {
	return RestoreStep{Stage: StageOrphans, Reason: reason, Command: "system orphans",
		Message: "adopt the " + nouns + " whose records are lost, with hcpctl system adopt"}
}

// InEachCluster returns the List of a source whose objects the clusters' owners find, given the verb that asks them.
// A cluster whose driver does not support the verb has no such objects.
func InEachCluster[T any](verb hcp.Verb, objectsOf func(*Server, *Call, T) (_ []orphan.Object, isComplete bool, _ error),
) func(*Server, *Call) (orphan.Scan, error) {
	return func(s *Server, c *Call) (all orphan.Scan, _ error) {
		clusters, err := s.Store.ListClusters(c.Ctx)
		if err != nil {
			return all, err
		}
		c.SuspendRead()
		replies, failures := make([]T, len(clusters)), make([]error, len(clusters))
		var asking sync.WaitGroup
		for i, st := range clusters {
			attempt := c.Attempt()
			attempt.Key = nil
			asking.Go(func() {
				answer, err := s.Admission.Send(c.Ctx, attempt, hcp.Command{Verb: verb, Cluster: st.Cluster.ID})
				if failures[i] = err; err == nil {
					failures[i] = UnmarshalAnswer(answer, &replies[i])
				}
			})
		}
		asking.Wait()
		for i, st := range clusters {
			found, isComplete, err := objectsOf(s, c, replies[i])
			if err != nil {
				return all, err
			}
			if !isComplete || failures[i] != nil && !hcp.IsCode(failures[i], hcp.CodeFeatureNotSupported) {
				all.Uncompared = append(all.Uncompared, st.Cluster.Name)
			}
			for _, o := range found {
				o.Cluster, o.Provider = st.Cluster.ID, st.Cluster.Name
				all.Objects = append(all.Objects, o)
			}
		}
		return all, nil
	}
}

// AtProvider returns the List of a source whose objects are at the provider of a service, if one is registered.
func AtProvider(service backend.Service, list func(*Server, context.Context, backend.Provider) ([]orphan.Object, error),
) func(*Server, *Call) (orphan.Scan, error) {
	return func(s *Server, c *Call) (scan orphan.Scan, _ error) {
		provider, _, err := backend.Find(c.Ctx, s.Store, service)
		if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
			return scan, nil
		} else if err != nil {
			return scan, err
		}
		if scan.Objects, err = list(s, c.Ctx, provider); err != nil {
			scan.Uncompared = []string{provider.Name}
		}
		for i := range scan.Objects {
			scan.Objects[i].Provider = provider.Name
		}
		return scan, nil
	}
}

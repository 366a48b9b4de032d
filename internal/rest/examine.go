package rest

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// Examiner derives the health of resources from their stored conditions and from what other records say about them. It
// reads each of those once, so it serves one request and is not safe for concurrent use.
type Examiner struct {
	server    *Server
	diagnoses map[string][]Diagnosis // by kind
	withheld  map[kindInProject]map[string]netsync.Withheld
	owners    map[string]Examined // by ID
}

type kindInProject struct {
	kind    string
	project hcp.ProjectID
}

// Examined is a resource with all its conditions, and with the shared fields as a get or a list shows them.
type Examined struct {
	resource.Resource
	Shared hcp.ResourceView
}

// View returns the resource with its health.
func (e Examined) View() json.RawMessage { return e.ViewWith(e.Shared) }

// NewExaminer returns an Examiner that has read nothing yet.
func (s *Server) NewExaminer() *Examiner {
	return &Examiner{
		server:    s,
		diagnoses: map[string][]Diagnosis{},
		withheld:  map[kindInProject]map[string]netsync.Withheld{},
		owners:    map[string]Examined{},
	}
}

// Examine completes a resource's conditions, and derives its health.
func (e *Examiner) Examine(ctx context.Context, r resource.Resource) (Examined, error) {
	k, _ := e.server.Kinds.Named(r.Kind)
	if r.ObservedGeneration > 0 && r.AcceptsReferences() {
		found, err := e.diagnose(ctx, k, r)
		if err != nil {
			return Examined{}, err
		}
		r.Conditions = slices.Concat(r.Conditions, found)
	}
	key := kindInProject{r.Kind, r.Project}
	if e.withheld[key] == nil {
		withheld, err := netsync.WithheldOf(ctx, e.server.Store, r.Project, r.Kind)
		if err != nil {
			return Examined{}, err
		}
		e.withheld[key] = withheld
	}
	shared := r.MetaView()
	shared.Withheld = e.withheld[key][r.ID].Permissions
	a := shared.Assess()
	shared.Health, shared.HealthReason, shared.HealthMessage = a.Health, a.Reason, a.Message
	if k.HealthField() != "health" {
		shared.Health, shared.OverallHealth = "", a.Health
	}
	return Examined{r, shared}, nil
}

func (e *Examiner) diagnose(ctx context.Context, k kind.Kind, r resource.Resource) (all []hcp.Condition, _ error) {
	diagnoses, err := e.diagnosesOf(ctx, r.Kind)
	if err != nil {
		return nil, err
	}
	for _, diagnose := range diagnoses {
		found, err := diagnose(r)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	if len(k.CopyOf) > 0 { // A copy of data does not need its source.
		return all, nil
	}
	inherited, err := e.inherit(ctx, r)
	for _, c := range inherited {
		if !slices.ContainsFunc(slices.Concat(r.Conditions, all), func(own hcp.Condition) bool { return own.Type == c.Type }) {
			all = append(all, c)
		}
	}
	return all, err
}

func (e *Examiner) diagnosesOf(ctx context.Context, kindName string) ([]Diagnosis, error) {
	if all, isKnown := e.diagnoses[kindName]; isKnown {
		return all, nil
	}
	ofProvider, err := netsync.Diagnose(ctx, e.server.Store, kindName)
	if err != nil {
		return nil, err
	}
	all := []Diagnosis{ByID(ofProvider)}
	for _, area := range e.server.Areas {
		if find, has := area.Conditions[kindName]; has {
			diagnose, err := find(e.server, ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, diagnose)
		}
	}
	e.diagnoses[kindName] = all
	return all, nil
}

// inherit returns the conditions that a resource has because of what it belongs to, as a user belongs to a database. A
// part does not need the resource that it serves.
func (e *Examiner) inherit(ctx context.Context, r resource.Resource) (all []hcp.Condition, _ error) {
	for _, edge := range r.Edges {
		if edge.Type != hcp.EdgeBelongsTo || edge.Owned {
			continue
		}
		k, isResource := e.server.Kinds.OfID(edge.Target)
		if !isResource {
			continue
		}
		owner, err := e.owner(ctx, r.Project, k, edge.Target)
		if err != nil {
			return nil, err
		}
		all = append(all, inherited(k.Noun, owner)...)
	}
	return all, nil
}

// owner returns zero for one that has just been deleted.
func (e *Examiner) owner(ctx context.Context, project hcp.ProjectID, k kind.Kind, id string) (Examined, error) {
	if owner, isKnown := e.owners[id]; isKnown {
		return owner, nil
	}
	stored, err := persistence.ResourcesOf(e.server.Store).GetResource(ctx, project, k.Name, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return Examined{}, nil
	} else if err != nil {
		return Examined{}, err
	}
	owner, err := e.Examine(ctx, stored.Resource)
	e.owners[id] = owner
	return owner, err
}

// ReasonNoHealthyTarget is that of a condition which is caused by what belongs to a resource, and so is not passed on to that.
const ReasonNoHealthyTarget = "no_healthy_target"

func inherited(noun string, owner Examined) (all []hcp.Condition) {
	for _, c := range owner.Conditions {
		switch {
		case c.Reason == ReasonNoHealthyTarget:
		case c.Health() == hcp.HealthFailing:
			c.Type, c.Reason, c.Message = hcp.ConditionDependencyFailing, c.Type, noun+" "+owner.Name+": "+c.Message
			all = append(all, c)
		case c.Type == hcp.ConditionUnobserved, c.Type == netsync.ConditionNotApplied:
			c.Message = noun + " " + owner.Name + ": " + c.Message
			all = append(all, c)
		}
	}
	return all
}

// HealthFields returns the fields with which a filter tests a health that has the name.
func HealthFields(name string) []filter.Field {
	return []filter.Field{
		{Name: name, Kind: filter.Word, Words: Words(hcp.Healths())},
		{Name: "health_reason", Kind: filter.Text},
	}
}

// TestsHealth reports whether a test is on one of HealthFields, which no store can apply.
func TestsHealth(t filter.Test) bool {
	return t.Field == "health" || t.Field == "overall_health" || t.Field == "health_reason"
}

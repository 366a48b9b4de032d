package services_test

import (
	"context"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/persistence"
)

// realBalancers shows every load balancer as one that an operator's offering runs, and not the simulation.
type realBalancers struct {
	persistence.Store
	persistence.Resources
}

func (s realBalancers) GetResource(ctx context.Context, project hcp.ProjectID, kind, ref string) (persistence.ResourceState, error) {
	st, err := s.Resources.GetResource(ctx, project, kind, ref)
	st.Resource.Status = []byte(`{"private":{"offering":"edge"}}`)
	return st, err
}

func TestWhatCannotWorkIsRefusedAtAdmission(t *testing.T) {
	t.Parallel()
	withoutACME := kindtest.WithCreateGuard(edge.KindCertificate, func(store persistence.Store) admission.Guard {
		return edge.Service{Store: realBalancers{store, persistence.ResourcesOf(store)}}.GuardCertificate
	})
	w := kindtest.NewWorld(t, services.All(), withSimulatedServices, withoutACME)
	run := func(kind, verb, target string, b body) hcp.JobID {
		t.Helper()
		answer, err := w.Submit(kind, verb, target, b)
		bucketWorld{w, t}.expectAnswer("", answer, err)
		return answer.Job
	}
	refused := func(text, kind, verb, target string, b body) {
		t.Helper()
		if _, err := w.Submit(kind, verb, target, b); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s %s %v returned %v, want %q", kind, verb, b, err, text)
		}
	}
	run("vpc", "create", "", body{"name": "prod", "cidr": "10.0.0.0/16"})
	run("subnet", "create", "", body{"name": "db", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	run("database", "create", "", body{
		"name": "orders", "engine": "postgres", "subnet": "db", "flavor": "small", "members": 1, "storage_gib": 1, "max_storage_gib": 2,
	})

	// DZ10: a misspelled time zone was stored, and failed the job a minute later.
	for _, zone := range []string{"Europe/Berlinn", "Berlin", "Local"} {
		refused("such as UTC or Europe/Berlin", "database", "update", "orders", body{"parameters": body{"timezone": zone}})
	}
	for _, zone := range []string{"Europe/Berlin", "utc", "UTC+3"} {
		run("database", "update", "orders", body{"parameters": body{"timezone": zone}})
	}

	// DZ11: a change of the storage reported the replacement of three members, and a grow at the limit succeeded.
	job, err := w.Store.GetJob(t.Context(), w.Project.ID, run("database", "update", "orders", body{"storage_gib": 2}))
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range job.Steps {
		isRoll := strings.Contains(step.Name, "_member_")
		if isRoll && step.Note != hcp.NoteNotNeeded || step.Name == "grow_volumes" && step.Note != "" {
			t.Errorf("the step %s has the note %q", step.Name, step.Note)
		}
	}
	refused("already have the 2 GiB of max_storage_gib", "database", "grow", "orders", nil)

	// DZ10: a certificate for a cloud without ACME stayed in the state error, and held its name.
	run(edge.KindLoadBalancer, "create", "", body{"name": "web", "subnet": "db"})
	refused("no ACME server", edge.KindCertificate, "create", "",
		body{"name": "app", "load_balancer": "web", "domains": []string{"a.example.com"}})
	if _, err := w.Store.GetResource(t.Context(), w.Project.ID, edge.KindCertificate, "app"); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("the refused certificate was stored (%v)", err)
	}
}

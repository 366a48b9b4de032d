package kubernetes

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
)

func TestARefusalSaysWhereToLook(t *testing.T) {
	var has inventory
	create := has.createVolume("uid", k8s.Claim{Name: "shop/data"})
	remove := kind.Child{Slot: "shop/web", Kind: networking.KindLoadBalancer, Verb: resource.Delete, Target: "lb_1"}
	for _, c := range []struct {
		request kind.Child
		fault   hcp.Fault
		want    string
	}{
		{create, hcp.Fault{Message: "quota exceeded"}, "shop/data: quota exceeded"},
		{remove, hcp.Fault{Message: "it is frozen", Hint: "wait"}, "shop/web: it is frozen; wait"},
		{remove, hcp.Fault{Reason: "in_use"}, "hcpctl graph lb_1"},
	} {
		var last attempt
		last.fail(c.request, &c.fault, time.Time{})
		m, to := memory{attempts: map[string]attempt{c.request.Slot: last}}, desired{}
		to.Labels = map[string]string{}
		m.tell(&to, has)
		if got := to.Labels[faultLabel]; !strings.Contains(got, c.want) {
			t.Errorf("the condition %q lacks %q", got, c.want)
		}
	}
}

// listingStore counts how often resources are listed.
type listingStore struct {
	persistence.Store
	persistence.Resources
	rows  []resource.Resource
	lists int
}

func (s *listingStore) ListResources(context.Context, persistence.ResourceFilter) ([]resource.Resource, error) {
	s.lists++
	return s.rows, nil
}

func TestTheProvisionerLeavesOutRoundsOnlyWhileThereIsNoCluster(t *testing.T) {
	booting := resource.Resource{Spec: []byte("{}"), Status: []byte("{}")}
	for want, rows := range map[int][]resource.Resource{2: nil, 10: {booting}} {
		store := &listingStore{rows: rows}
		p := Provisioner{Service: Service{Store: store}}
		for range 10 {
			if _, err := p.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if store.lists != want {
			t.Errorf("with %d clusters, ten rounds list %d times instead of %d", len(rows), store.lists, want)
		}
	}
}

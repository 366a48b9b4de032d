package kubernetes

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/networking"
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

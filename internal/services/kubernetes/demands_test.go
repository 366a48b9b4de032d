package kubernetes

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

func TestWhatBecomesOfAVolume(t *testing.T) {
	released := k8s.VolumeUse{IsReleased: true}
	for name, c := range map[string]struct {
		label, vm string
		use       k8s.VolumeUse
		want      string
	}{
		"it is kept if the cluster has forgotten it": {label: "own"},
		"and then detached":                          {label: "own", vm: "vm-a", want: "detach"},
		"it is attached":                             {label: "own", use: k8s.VolumeUse{Node: "a"}, want: "attach"},
		"but only to a node":                         {label: "own", use: k8s.VolumeUse{Node: "vm-a"}},
		"and never to two":                           {label: "own", vm: "vm-a", use: k8s.VolumeUse{Node: "b"}, want: "detach"},
		"it grows":                                   {label: "own", vm: "vm-a", use: k8s.VolumeUse{Node: "a", SizeGiB: 3}, want: "update"},
		"it is deleted when it is released":          {label: "own", use: released, want: "delete"},
		"unless it has been given away":              {label: "other", use: released},
		"which does not take it from its pod":        {label: "other", vm: "vm-a", use: k8s.VolumeUse{Node: "a"}},
	} {
		meta := resource.Meta{ObservedGeneration: 1, Labels: map[string]string{clusterLabel: c.label}}
		v := volumes.Found{ID: "vol", Resource: &resource.Resource{Meta: meta}}
		if c.vm != "" {
			v.VM = &hcp.Known{VM: hcp.VM{ID: hcp.VMID(c.vm), Volumes: []hcp.Volume{{ID: v.ID, SizeGiB: 2, State: hcp.VolumeAttached}}}}
		}
		has := inventory{nodes: map[string]nodeVM{"a": {"vm-a", serving}, "b": {"vm-b", serving}}, volumes: []volumes.Found{v}}
		has.cluster.ID = "own"
		got := ""
		for _, r := range has.requests(k8s.Demands{Volumes: map[string]k8s.VolumeUse{"vol": c.use}}) {
			got += r.Verb
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhichNodesGetConnections(t *testing.T) {
	has := inventory{nodes: map[string]nodeVM{"a": {"a", serving}, "b": {"b", retiring}, "c": {"c", draining}, "d": {"d", joining}}}
	for want, service := range map[string]k8s.LoadBalancer{
		"ab": {},
		"a":  {IsLocal: true, Nodes: []string{"a", "c"}},
		"c":  {IsLocal: true, Nodes: []string{"c"}},
		"":   {IsLocal: true, Nodes: []string{"stranger"}},
	} {
		if got := strings.Join(has.membersFor(service), ""); got != want {
			t.Errorf("%+v: got %q, want %q", service, got, want)
		}
	}
}

package api_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// N13: registration gave a slow host eight seconds, whatever provider.call_timeout said.
func TestRegistrationWaitsForTheProviderCallTimeout(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) { d.Limits.ProviderCall = time.Hour })
	deadlines := make(chan time.Time, 1)
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		deadlines <- c.Deadline
		return hcp.Answer{Fault: hcp.NotFound("cluster").Wire()}, nil, true
	}
	earliest := w.clock.Now().Add(time.Hour)
	w.do("POST", "/v1/ops/clusters", w.ops, `{"name":"slow","driver":"libvirt","endpoint":"qemu+ssh://kvm1/system"}`)
	if deadline := <-deadlines; deadline.Before(earliest) {
		t.Errorf("the deadline is %v, want %v or later", deadline, earliest)
	}
}

// N7: a VLAN tag that the cluster cannot set was accepted, and every VM on the network failed.
func TestNetworkWithAnUnsupportedVLANTagIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	info, err := json.Marshal(hcp.ClusterInfo{Networks: []string{"nat", "ovs", "ovs:web"}, UntaggedNetworks: []string{"nat", "ovs:web"},
		Hosts: []hcp.Host{{Name: "a", Reachable: true}, {Name: "b"}}})
	must(t, err)
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		return hcp.Answer{Status: 200, Body: info}, nil, c.Verb == hcp.VerbClusterLook
	}
	for _, c := range []struct {
		network string
		status  int
		text    string
	}{
		{"nat:12", 400, "nat does not support VLAN tags"},
		{"ovs:4095", 400, "from 1 to 4094"},
		{"ovs:db", 400, "has no network named ovs:db"},
		{"ovs:12", 201, "ovs:12"},
		{"ovs:web", 201, "ovs:web"},
		{"on-host-b", 201, `"unchecked":["`},
	} {
		body := `{"name":"` + strings.ReplaceAll(c.network, ":", "-") + `","zone":"local","clusters":{"` + string(w.cluster.ID) + `":"` + c.network + `"}}`
		if r := w.do("POST", "/v1/ops/networks", w.ops, body); r.status != c.status || !strings.Contains(string(r.body), c.text) {
			t.Errorf("%s: %d: %s", c.network, r.status, r.body)
		}
	}
}

// N14: a prune must pass on its dry run, and the artifacts that images use.
func TestPruneKeepsTheArtifactsOfImages(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	cluster := string(w.cluster.ID)
	w.do("POST", "/v1/ops/images", w.ops, `{"name":"kept","version":"1","firmware":"bios","sha256":"`+strings.Repeat("a", 64)+`"}`)
	w.do("PUT", "/v1/ops/images/kept/artefacts/"+cluster, w.ops, `{"artefact":"in-use"}`)
	asked := make(chan hcp.PruneImages, 1)
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		asked <- *c.Prune
		return hcp.Answer{Status: 200, Body: []byte(`[{"artefact":"old"}]`)}, nil, true
	}
	for query, isDryRun := range map[string]bool{"?dry_run=true": true, "": false} {
		r := w.do("POST", "/v1/ops/clusters/"+cluster+"/prune-images"+query, w.ops, "")
		if r.status != 200 || !strings.Contains(string(r.body), `"artefact":"old"`) {
			t.Fatalf("%d: %s", r.status, r.body)
		}
		if prune := <-asked; prune.DryRun != isDryRun || !slices.Contains(prune.Keep, "in-use") {
			t.Errorf("with %q, the owner got %+v", query, prune)
		}
	}
}

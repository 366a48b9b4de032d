package controllers

import (
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

func TestANodeGetsOnlyItsOwnCertificates(t *testing.T) {
	const client, serving = "kube-apiserver-client-kubelet", "kubelet-serving"
	in := steady("n2")
	in.list("n1", k8s.Node{Token: "abcdef.0123456789abcdef", Address: "10.0.0.5"})
	for _, c := range []struct {
		signer, user, node, group, host string
		want                            bool
	}{
		{client, "bootstrap:abcdef", "n1", "nodes", "", true},
		{client, "bootstrap:abcdef", "n2", "nodes", "", false},
		{client, "bootstrap:", "n2", "nodes", "", false},
		{client, "bootstrap:abcdef", "n1", "masters", "", false},
		{client, "node:n2", "n2", "nodes", "", true},
		{client, "node:n2", "n1", "nodes", "", false},
		{client, "node:gone", "gone", "nodes", "", false},
		{"kube-apiserver-client", "node:n1", "n1", "nodes", "", false},
		{serving, "node:n1", "n1", "nodes", "n1", true},
		{serving, "node:n1", "n1", "nodes", "10.0.0.5", true},
		{serving, "node:n1", "n1", "nodes", "10.0.0.6", false},
		{serving, "node:n1", "n1", "nodes", "kubernetes", false},
		{serving, "bootstrap:abcdef", "n1", "nodes", "n1", false},
	} {
		template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: "system:node:" + c.node, Organization: []string{"system:" + c.group}}}
		if ip := net.ParseIP(c.host); ip != nil {
			template.IPAddresses = []net.IP{ip}
		} else if c.host != "" {
			template.DNSNames = []string{c.host}
		}
		der, err := x509.CreateCertificateRequest(nil, template, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
		if err != nil {
			t.Fatal(err)
		}
		var r signingRequest
		r.Spec.Request = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
		r.Spec.SignerName, r.Spec.Username = "kubernetes.io/"+c.signer, "system:"+c.user
		if got := newPlan(in).mayApprove(r); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestAPoolLeavesTheTenantsLabelsTaintsAndCordon(t *testing.T) {
	in := steady("n1")
	in.editPool(`labels: {new: a}, taints: ["new=a:NoExecute"]`)
	n := &in.nodes[0]
	n.Labels["old"], n.Labels["own"], n.Spec.Unschedulable = "a", "a", true
	n.Spec.Taints = poolTaints(k8s.Pool{Taints: []string{k8s.JoiningTaint + ":NoSchedule", "old:NoSchedule", "own:NoSchedule"}})
	n.Annotations[recordAnnotation] = toJSON(record{Labels: []string{"old"}, Taints: []string{"old:NoSchedule"}})
	p := newPlan(in)
	expect(t, p.report.Nodes["n1"].IsReady, false)
	expectWrites(t, p, "labels:{new:a,old:null}")
	expectWrites(t, p, "taints:[{key:own,effect:NoSchedule},{key:new,value:a,effect:NoExecute}],unschedulable:true")
}

func TestThePodsOfADeletedNodeFollowIt(t *testing.T) {
	in := steady("n1")
	in.config.Pools, in.pods = nil, []pod{replica(), replica(onN2)}
	expectWrites(t, newPlan(in), "delete Node n1")
	in.last = newPlan(in).next
	in.nodes = nil
	expectWrites(t, newPlan(in), "gracePeriodSeconds:0")
}

func replica(layers ...string) pod {
	return parse[pod](append([]string{`
		metadata: {namespace: a, name: web, labels: {app: web}, ownerReferences: [{kind: ReplicaSet, uid: web, controller: true}]},
		spec: {nodeName: n1}, status: {conditions: [{type: Ready, status: "True"}]}`}, layers...)...)
}

const (
	justCreated = `metadata: {creationTimestamp: "2030-01-01T11:59:59Z"}`
	ofDaemonSet = `metadata: {ownerReferences: [{kind: DaemonSet}]}`
	onN2        = `spec: {nodeName: n2}`
	notReady    = `status: {conditions: []}`
)

func draining(list ...pod) input {
	in := steady("n1", "n2")
	in.list("n1", k8s.Node{IsLeaving: true})
	in.nodes[0].Spec.Unschedulable = true
	in.nodes[0].Annotations[recordAnnotation] = toJSON(record{CordonedAt: in.now.Add(-time.Hour)})
	in.pods = list
	return in
}

func TestDrains(t *testing.T) {
	for name, c := range map[string]struct {
		pods      []pod
		isDrained bool
		writes    []string
	}{
		"a daemon stays":        {[]pod{replica(ofDaemonSet), replica(onN2)}, true, nil},
		"one replica at a time": {[]pod{replica(), replica()}, false, []string{"evict"}},
		"a replica is broken":   {[]pod{replica(), replica(onN2, notReady)}, false, []string{"evict"}},
		"a pod terminates":      {[]pod{replica(`metadata: {deletionTimestamp: "2030-01-01T12:00:00Z"}`), replica()}, false, nil},
		"a pod has returned":    {[]pod{replica(justCreated, `spec: {tolerations: [{operator: Exists}]}`)}, true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlan(draining(c.pods...))
			expect(t, p.report.Nodes["n1"].IsDrained, c.isDrained)
			expectWrites(t, p, c.writes...)
		})
	}
}

func TestADrainWaitsForReplacementsAndUnmounts(t *testing.T) {
	in := draining(replica(), replica(onN2, justCreated, notReady))
	expectWrites(t, newPlan(in))
	in.last = newPlan(in).next
	in.pods[1] = replica(onN2, justCreated)
	expectWrites(t, newPlan(in))
	in.now = in.now.Add(settleTime)
	expectWrites(t, newPlan(in), "evict pod a/web")
	in.pods, in.nodes[0].Status.VolumesInUse = nil, []string{"data"}
	expect(t, newPlan(in).report.Nodes["n1"], k8s.NodeStatus{IsReady: true, Problem: "volume data is still mounted"})
}

package controllers

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const maxReportBytes = 128 << 10

// input is all that a plan depends on.
type input struct {
	document
	objects
	restore  string // identifies the last restore of etcd, if any
	now      time.Time
	last     memory
	failures map[writeID]string
}

// memory is what a plan leaves for the next one. Each Run starts without any.
type memory struct {
	// detaching has the node from which HCP has been asked to take a volume, by volume ID.
	detaching map[string]string
	// goneNodes has the names of deleted nodes that may still have pods.
	goneNodes map[string]bool
	// disturbedAt says when a drain last had to wait for the pods of a controller, by its UID.
	disturbedAt map[string]time.Time
	advice      advice
}

type plan struct {
	input
	listed     map[string]listedNode
	registered map[string]node

	writes []write
	report k8s.Cluster
	next   memory
}

type listedNode struct {
	k8s.Node
	poolID string
}

func newPlan(in input) *plan {
	p := &plan{input: in, listed: map[string]listedNode{}, registered: byKey(in.nodes)}
	for id, pool := range in.config.Pools {
		for name, n := range pool.Nodes {
			p.listed[name] = listedNode{n, id}
		}
	}
	p.report.Generation = in.generation
	p.planBase()
	p.planTokens()
	p.planCertificates()
	p.planNodes()
	p.planOrphans()
	p.planDrains()
	p.planScaling()
	p.planLoadBalancers()
	p.planClaims()
	p.planMountProbes()
	p.planAttachments()
	p.planVolumes()
	p.planAddons()
	for detail := 256; detail > 0; detail /= 2 {
		abridge(&p.report, detail)
		if len(toJSON(p.report)) < maxReportBytes {
			break
		}
	}
	return p
}

// abridge shortens texts, targets and waiting claims. It drops nothing that HCP would then delete or detach.
func abridge(report *k8s.Cluster, detail int) {
	textBytes := min(16*detail, protocol.MaxTextBytes)
	for name, n := range report.Nodes {
		n.Problem = clip(n.Problem, textBytes)
		report.Nodes[name] = n
	}
	for name, a := range report.Addons {
		a.Problem = clip(a.Problem, textBytes)
		report.Addons[name] = a
	}
	for key, lb := range report.Demands.LoadBalancers {
		lb.Nodes = lb.Nodes[:min(len(lb.Nodes), detail)]
		report.Demands.LoadBalancers[key] = lb
	}
	for i, uid := range sortedKeys(report.Demands.Claims) {
		if i >= detail {
			delete(report.Demands.Claims, uid)
		}
	}
}

// add returns why the write failed the last time, if it did.
func (p *plan) add(id writeID, method, path string, body any) string {
	p.writes = append(p.writes, write{id, method, path, body})
	return p.failures[id]
}

// apply creates an object, or sets the given fields of it. New metadata makes it a new write, which does not wait for lane.repeat.
func (p *plan) apply(l *lane, k kind, m meta, body fields) {
	body["apiVersion"], body["kind"] = k.apiVersion, k.name
	setMetadata(body, "name", m.Name)
	p.add(writeID{l, "write " + k.name + " " + m.key(), toJSON(body["metadata"])}, kubeapi.Apply, k.path(m), body)
}

// patch has no effect on an object that has changed since it was read. Neither has remove.
func (p *plan) patch(l *lane, k kind, m meta, subresource string, body fields) string {
	setMetadata(body, "resourceVersion", m.ResourceVersion)
	return p.add(writeID{l, "update " + k.name + " " + m.key(), m.ResourceVersion}, http.MethodPatch, k.path(m)+subresource, body)
}

func (p *plan) remove(l *lane, k kind, m meta) string {
	options := fields{"preconditions": fields{"uid": m.UID, "resourceVersion": m.ResourceVersion}}
	return p.add(writeID{l, "delete " + k.name + " " + m.key(), m.ResourceVersion}, http.MethodDelete, k.path(m), options)
}

// warn keeps an event on an object, unless the message is empty.
func (p *plan) warn(k kind, m meta, reason, message string) {
	if message == "" || m.isDeleting() { // A terminating namespace accepts no events.
		return
	}
	p.apply(eventLane, events, meta{Name: "hcp." + digest(m.UID, message), Namespace: cmp.Or(m.Namespace, "default")}, fields{
		"involvedObject": k.reference(m),
		"type":           "Warning",
		"reason":         reason,
		"message":        clip(message, protocol.MaxTextBytes),
		"source":         fields{"component": "hcp"},
		"firstTimestamp": p.now,
		"lastTimestamp":  p.now,
	})
}

func setMetadata(body fields, key, value string) {
	metadata, ok := body["metadata"].(fields)
	if !ok {
		metadata = fields{}
		body["metadata"] = metadata
	}
	metadata[key] = value
}

func digest(values ...any) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(toJSON(values)))) }

func clip(text string, bytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), bytes)], "")
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

package node

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

const (
	// kindClusterProbe is the kind of requests that ask a node to probe a cluster.
	kindClusterProbe = "cluster_probe"
	// subjectOverrides announces a changed override. A node that misses it finds out at its next scan.
	subjectOverrides = "hcp.overrides"
	// probeMargin is the time for a peer to log out and reply after its probe.
	probeMargin = 10 * time.Second
	// advertiseWithin is how long it may take until a new member's formats are known to this node.
	advertiseWithin = 10 * time.Second
)

type probeRequest struct {
	Cluster     hcp.ClusterID `json:"cluster"`
	Incarnation int64         `json:"incarnation"`
}

type probeReply struct {
	Unreached []string       `json:"unreached,omitempty"`
	Fault     *hcp.WireError `json:"fault,omitempty"`
}

// peers implements provider.Peers over the bus.
type peers struct {
	node     *Node
	provider *provider.Deps

	mu sync.Mutex
	// unadvertised has the monotonic time at which each member without formats was first seen.
	unadvertised map[persistence.Holder]time.Duration
}

// servePeers makes the node take part in takeovers, unless it is the only node that its store allows.
func (n *Node) servePeers(deps *provider.Deps) (stop func(), err error) {
	if _, ok := n.deps.Members.(cluster.Overrides); !ok {
		return func() {}, nil
	}
	p := &peers{node: n, provider: deps}
	deps.Peers = p
	stopProbes, err := n.deps.Bus.Serve(transport.SubjectNode(n.Holder().Node, kindClusterProbe), p.serveProbe)
	if err != nil {
		return nil, err
	}
	stopHints, err := n.deps.Bus.Subscribe(subjectOverrides, func([]byte) { n.scanSoon() })
	if err != nil {
		stopProbes()
		return nil, err
	}
	return func() { stopProbes(); stopHints() }, nil
}

func (n *Node) scanSoon() {
	select {
	case n.rescan <- struct{}{}:
	default:
	}
}

func (p *peers) Ranking(id hcp.ClusterID) []persistence.Holder {
	return cluster.Ranking(p.node.deps.Members, id)
}

// SupportsOverrides also checks each member, because a release without formats can join at any time.
func (p *peers) SupportsOverrides() bool {
	read := p.node.deps.Installation
	return read != nil && read().FormatEnabled(hcp.FormatOwnerOverride) && len(p.membersWithoutFormats()) == 0
}

func (p *peers) HasOldMember() (found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, before := p.node.deps.Clock.Mono(), p.unadvertised
	p.unadvertised = map[persistence.Holder]time.Duration{}
	for _, member := range p.membersWithoutFormats() {
		since, isKnown := before[member]
		if !isKnown {
			since = now
		}
		p.unadvertised[member] = since
		found = found || now-since >= advertiseWithin
	}
	return found
}

func (p *peers) membersWithoutFormats() (members []persistence.Holder) {
	deps := &p.node.deps
	if deps.Installation == nil {
		return nil
	}
	inst := deps.Installation()
	for _, name := range deps.Members.Nodes() {
		if incarnation := deps.Members.Incarnation(name); inst.Nodes[name].Incarnation != incarnation {
			members = append(members, persistence.Holder{Node: name, Incarnation: incarnation})
		}
	}
	return members
}

func (p *peers) RefreshOverrides() {
	p.node.scanSoon()
	_ = p.node.deps.Bus.Publish(subjectOverrides, nil)
}

func (p *peers) ProbeFrom(node persistence.Holder, id hcp.ClusterID) ([]string, error) {
	if node == p.node.Holder() {
		return provider.ProbeOnce(p.provider, id)
	}
	request, err := json.Marshal(probeRequest{id, node.Incarnation})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), p.provider.Policy.CallTimeout+probeMargin)
	defer cancel()
	data, err := p.node.deps.Bus.Request(ctx, transport.SubjectNode(node.Node, kindClusterProbe), request)
	if err != nil {
		return nil, err
	}
	var reply probeReply
	if err := json.Unmarshal(data, &reply); err != nil {
		return nil, err
	}
	if reply.Fault != nil {
		return nil, reply.Fault.Error()
	}
	return reply.Unreached, nil
}

func (p *peers) serveProbe(payload []byte, reply func([]byte)) {
	go func() {
		unreached, err := p.probe(payload)
		out := probeReply{Unreached: unreached}
		if err != nil {
			out.Fault = hcp.AsError(err).Wire()
		}
		data, _ := json.Marshal(out) // The requester treats an empty reply as a failure.
		reply(data)
	}()
}

func (p *peers) probe(payload []byte) ([]string, error) {
	var request probeRequest
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, err
	}
	if err := p.node.MayAct(); err != nil {
		return nil, err
	}
	if request.Incarnation != p.node.Holder().Incarnation {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "not_a_member", "the node has rejoined the control plane since the request was sent")
	}
	return provider.ProbeOnce(p.provider, request.Cluster)
}

package proxmox

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	agentWithin  = 1500 * time.Millisecond // How long a read waits for guests. Their queries go on.
	agentKnown   = 30 * time.Second        // an answer is good for so long
	agentBreak   = 2 * time.Second         // a silent agent is left alone, twice as long each time: it may be booting
	agentBreaks  = 7                       // doublings at most
	agentsASweep = 8                       // A sweep fills the queue of each node up to this length.
)

// agents caches the addresses that guests report, and queues the queries to them.
//
// A node has three API workers, and a query to an absent agent occupies one for three seconds, even
// after the client has left. Each node therefore gets one query at a time, which is never abandoned.
type agents struct {
	mu     sync.Mutex
	byID   map[string]*guest
	queues map[string][]*agentQuery // By node. The first query of each is in progress.
}

type guest struct {
	addresses []hcp.Address
	failures  int         // In a row.
	dueAt     time.Time   // When the next query may be made.
	query     *agentQuery // Queued or in progress.
}

type agentQuery struct {
	vmid  string
	guest *guest
	done  chan struct{}
}

func newAgents() *agents {
	return &agents{byID: map[string]*guest{}, queues: map[string][]*agentQuery{}}
}

// drop forgets a guest that is switched: its addresses were those of another boot.
func (a *agents) drop(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.byID, id)
}

// guest returns the entry of a VM, and adds it if needed. a.mu is held.
func (a *agents) guest(id string) *guest {
	if a.byID[id] == nil {
		a.byID[id] = &guest{}
	}
	return a.byID[id]
}

// known returns the addresses that the guest reported last.
func (a *agents) known(id string) []hcp.Address {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.guest(id).addresses
}

// enqueueQuery queues a query to the guest if one is due, and returns its pending query or nil. An
// urgent query goes next, and any other is left out if the queue is full. d.agents.mu is held.
func (d *Driver) enqueueQuery(ref hcp.ProviderRef, isUrgent bool) *agentQuery {
	a := d.agents
	g, queue := a.guest(ref.ID), a.queues[ref.Host]
	if g.query != nil || d.now().Before(g.dueAt) || !isUrgent && len(queue) >= agentsASweep {
		return g.query
	}
	g.query = &agentQuery{vmid: ref.ID, guest: g, done: make(chan struct{})}
	position := len(queue)
	if isUrgent {
		position = min(position, 1)
	}
	a.queues[ref.Host] = slices.Insert(queue, position, g.query)
	if len(queue) == 0 {
		go d.runQueries(ref.Host, g.query)
	}
	return g.query
}

// runQueries works through the queue of a node, starting with q, until it is empty.
func (d *Driver) runQueries(node string, q *agentQuery) {
	for q != nil {
		addresses, err := d.queryAgent(node, q.vmid)
		q = d.agents.finish(node, d.now(), addresses, err)
	}
}

// finish records the result of the node's current query and returns the next one, or nil.
func (a *agents) finish(node string, now time.Time, addresses []hcp.Address, err error) *agentQuery {
	a.mu.Lock()
	defer a.mu.Unlock()
	queue := a.queues[node]
	switch g := queue[0].guest; {
	case err != nil:
		*g = guest{addresses: g.addresses, failures: g.failures + 1, dueAt: now.Add(agentBreak << min(g.failures, agentBreaks))}
	case len(addresses) == 0:
		*g = guest{dueAt: now} // The agent works, and the guest may be waiting for DHCP.
	default:
		*g = guest{addresses: addresses, dueAt: now.Add(agentKnown)}
	}
	close(queue[0].done)
	if a.queues[node] = queue[1:]; len(queue) == 1 {
		return nil
	}
	return queue[1]
}

func (d *Driver) queryAgent(node, vmid string) ([]hcp.Address, error) {
	ctx, cancel := d.bounded(d.api.done)
	defer cancel()
	m, err := d.readConfig(ctx, node, vmid)
	if err != nil {
		return nil, err
	}
	if !m.conf.hasAgent() {
		return nil, silent
	}
	var said struct {
		Result []iface `json:"result"`
	}
	err = d.api.get(ctx, m.path("agent", "network-get-interfaces"), nil, &said)
	return reachable(said.Result, m.conf.macs()), err
}

// awaitQueries waits for the queries, but no longer than agentWithin.
func awaitQueries(ctx context.Context, queries ...*agentQuery) {
	ctx, cancel := context.WithTimeout(ctx, agentWithin)
	defer cancel()
	for _, q := range queries {
		if q != nil {
			select {
			case <-q.done:
			case <-ctx.Done():
			}
		}
	}
}

// addresses returns what the guest reports. A guest that does not answer is never an
// error of the machine.
func (d *Driver) addresses(ctx context.Context, m *machine) []hcp.Address {
	if !m.conf.hasAgent() {
		return nil
	}
	d.agents.mu.Lock()
	q := d.enqueueQuery(m.ref(), true)
	d.agents.mu.Unlock()
	awaitQueries(ctx, q)
	return d.agents.known(m.id)
}

// sweepAddresses queries the guests that are most overdue, and fills in what is known.
func (d *Driver) sweepAddresses(ctx context.Context, seen []sighting) {
	var ours []*sighting
	for i, o := range seen {
		if o.VM != "" && o.Power == hcp.PowerRunning {
			ours = append(ours, &seen[i])
		}
	}
	a, ids := d.agents, idsOf(seen)
	var queries []*agentQuery
	a.mu.Lock()
	maps.DeleteFunc(a.byID, func(id string, g *guest) bool { return !ids[id] && g.query == nil })
	slices.SortStableFunc(ours, func(x, y *sighting) int { return a.guest(x.Ref.ID).dueAt.Compare(a.guest(y.Ref.ID).dueAt) })
	for _, o := range ours {
		queries = append(queries, d.enqueueQuery(o.Ref, false))
	}
	a.mu.Unlock()
	awaitQueries(ctx, queries...)
	for _, o := range ours {
		o.Addresses = a.known(o.Ref.ID)
	}
}

// iface is one network card as the guest sees it. One that is down has no addresses.
type iface struct {
	MAC       string `json:"hardware-address"`
	Addresses []struct {
		IP string `json:"ip-address"`
	} `json:"ip-addresses"`
}

// reachable are the addresses of the machine's own cards that others can reach:
// bridges and tunnels inside the guest do not count, nor do link-local ones.
func reachable(cards []iface, macs []string) (out []hcp.Address) {
	for _, c := range cards {
		if !slices.Contains(macs, strings.ToLower(c.MAC)) {
			continue
		}
		for _, a := range c.Addresses {
			ip, err := netip.ParseAddr(a.IP)
			if err != nil || !ip.IsGlobalUnicast() {
				continue
			}
			if one := (hcp.Address{IP: ip.String(), Source: "agent"}); !slices.Contains(out, one) {
				out = append(out, one)
			}
		}
	}
	return out
}

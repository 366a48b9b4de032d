package libvirt

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// addressPatience is how long a read waits for the agents that it asks. A later response is cached.
	addressPatience = time.Second
	// addressFailures is how many failed polls in a row make the cached addresses invalid.
	addressFailures = 3
	maxAddresses    = 32

	// An agent is polled at most once in these intervals. After a failure, polls back off up to the
	// interval and no further, so that the agent of a guest that boots slowly is noticed soon.
	pollInGet       = 5 * time.Second
	pollInInventory = time.Minute

	sourceAgent = 1 // VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_AGENT
)

// agentCache holds the addresses that the running guests of a host last reported.
type agentCache struct {
	slots  chan struct{} // one for each background call in flight
	frozen sync.Map      // the UUIDs of the guests that this process is going to thaw

	mu   sync.Mutex
	byID map[golibvirt.UUID]*agentPoll
}

type agentPoll struct {
	addresses []hcp.Address
	endedAt   time.Time
	failures  int // in a row
	isRunning bool
}

func (a agentPoll) isDue(now time.Time, interval time.Duration) bool {
	pause := interval
	if a.failures > 0 {
		pause = min(time.Second<<min(a.failures, 10), interval)
	}
	return !a.isRunning && !now.Before(a.endedAt.Add(pause))
}

func (a *agentPoll) end(now time.Time, addresses []hcp.Address, err error) {
	a.isRunning, a.endedAt = false, now
	if a.failures++; len(addresses) > 0 {
		a.failures = 0
	}
	if err == nil || a.failures >= addressFailures {
		a.addresses = addresses
	}
}

func newAgentCache() *agentCache {
	return &agentCache{slots: make(chan struct{}, agentCalls), byID: map[golibvirt.UUID]*agentPoll{}}
}

// drop forgets a guest. A poll that is in flight then writes to an entry that nobody reads.
func (c *agentCache) drop(id golibvirt.UUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.byID, id)
}

func (c *agentCache) addresses(id golibvirt.UUID) []hcp.Address {
	c.mu.Lock()
	defer c.mu.Unlock()
	if poll := c.byID[id]; poll != nil {
		return poll.addresses
	}
	return nil
}

// begin returns the guest's entry if the caller must poll it now, and otherwise nil.
func (c *agentCache) begin(id golibvirt.UUID, now time.Time, interval time.Duration) *agentPoll {
	c.mu.Lock()
	defer c.mu.Unlock()
	poll := c.byID[id]
	if poll == nil {
		poll = &agentPoll{}
		c.byID[id] = poll
	}
	if !poll.isDue(now, interval) {
		return nil
	}
	poll.isRunning = true
	return poll
}

// guest is a running machine with an agent channel.
type guest struct {
	dom       golibvirt.Domain
	macs      []string
	addresses *[]hcp.Address // what is known without the agent, and the result
}

// addAgentAddresses polls the agents that are due, and adds what each guest last reported.
func (d *Driver) addAgentAddresses(ctx context.Context, h *host, guests []guest, interval time.Duration) {
	ended, started := make(chan struct{}, len(guests)), 0
	for _, g := range guests {
		poll := h.agents.begin(g.dom.UUID, d.now(), interval)
		if poll == nil {
			continue
		}
		started++
		go func() {
			nics, err := callAgentInBackground(d, &place{h, g.dom}, func(lv *golibvirt.Libvirt) ([]golibvirt.DomainInterface, error) {
				return lv.DomainInterfaceAddresses(g.dom, sourceAgent, 0)
			})
			h.agents.mu.Lock()
			defer h.agents.mu.Unlock()
			poll.end(d.now(), agentAddresses(nics, g.macs), err)
			ended <- struct{}{}
		}()
	}
	patience, cancel := context.WithTimeout(ctx, addressPatience)
	defer cancel()
	for range started {
		select {
		case <-ended:
		case <-patience.Done():
		}
	}
	for _, g := range guests {
		for _, a := range h.agents.addresses(g.dom.UUID) {
			*g.addresses = appendAddress(*g.addresses, a.IP, a.Source)
		}
	}
}

// agentAddresses returns the addresses of the VM's own NICs, which leaves out those of container bridges.
// If the NICs have none, the guest probably uses a bridge or bond, and all interfaces count.
func agentAddresses(nics []golibvirt.DomainInterface, macs []string) []hcp.Address {
	var own, all []hcp.Address
	for _, nic := range nics {
		isOwn := len(nic.Hwaddr) == 1 && slices.Contains(macs, strings.ToLower(nic.Hwaddr[0]))
		for _, a := range nic.Addrs {
			if len(all) < maxAddresses {
				all = appendAddress(all, a.Addr, "agent")
			}
			if isOwn && len(own) < maxAddresses {
				own = appendAddress(own, a.Addr, "agent")
			}
		}
	}
	if len(own) > 0 {
		return own
	}
	return all
}

package libvirt

import (
	"errors"
	"slices"
	"testing"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// N9: the inventory asked only the first eight guests of a host, and forgot their addresses at one failure.
func TestAgentPollsAreSpacedAndBackOff(t *testing.T) {
	now, id := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), golibvirt.UUID{1}
	address, silent := []hcp.Address{{IP: "10.0.0.5", Source: "agent"}}, errors.New("silent")
	c := newAgentCache()
	for i, step := range []struct {
		err       error
		pause     time.Duration
		addresses int
	}{{nil, time.Minute, 1}, {silent, 2 * time.Second, 1}, {silent, 4 * time.Second, 1}, {silent, 8 * time.Second, 0},
		{silent, 16 * time.Second, 0}, {silent, 32 * time.Second, 0}, {silent, time.Minute, 0}, {nil, time.Minute, 1}} {
		poll := c.begin(id, now, pollInInventory)
		if poll == nil || c.begin(id, now.Add(time.Hour), pollInGet) != nil {
			t.Fatalf("step %d: want exactly one poll in flight", i)
		}
		if step.err == nil {
			poll.end(now, address, nil)
		} else {
			poll.end(now, nil, step.err)
		}
		now = now.Add(step.pause)
		if c.begin(id, now.Add(-time.Millisecond), pollInInventory) != nil || len(c.addresses(id)) != step.addresses {
			t.Fatalf("step %d: the entry is %+v", i, c.byID[id])
		}
	}
	late := c.begin(id, now, pollInInventory)
	c.drop(id)
	if late.end(now, address, nil); c.addresses(id) != nil {
		t.Error("a response from before the machine stopped was kept")
	}
}

func TestAgentAddressesPreferTheMachinesNICs(t *testing.T) {
	nic := func(mac string, ips ...string) (nic golibvirt.DomainInterface) {
		nic.Hwaddr = golibvirt.OptString{mac}
		for _, ip := range ips {
			nic.Addrs = append(nic.Addrs, golibvirt.DomainIPAddr{Addr: ip})
		}
		return nic
	}
	macs, bridge := []string{"52:54:00:00:00:0a"}, nic("02:42:00:00:00:01", "172.17.0.1")
	for want, nics := range map[string][]golibvirt.DomainInterface{
		"10.0.0.5":   {bridge, nic("52:54:00:00:00:0A", "fe80::1", "10.0.0.5")},
		"172.17.0.1": {{Addrs: []golibvirt.DomainIPAddr{{Addr: "127.0.0.1"}}}, bridge, nic(macs[0], "fe80::1")},
	} {
		if got := agentAddresses(nics, macs); !slices.Equal(got, []hcp.Address{{IP: want, Source: "agent"}}) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

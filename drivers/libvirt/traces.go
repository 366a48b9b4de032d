package libvirt

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// traces are what this process knows of where machines are. A host that does not answer
// is no reason to wait for it where they say that the machine cannot be there; where
// they say nothing, it is.
type traces struct {
	mu sync.Mutex
	of map[string]trace // by the machine's id on its host
	// isWhole: every host has answered a sweep. What has no trace since was nowhere.
	isWhole bool
}

// trace is where a machine was last.
type trace struct {
	vm    hcp.VMID
	hosts []string
	// isOurs: HCP is making or removing the machine there, so it is there or nowhere. Any
	// other may have been moved by hand since it was seen.
	isOurs bool
	at     time.Time
}

// ofMachine picks the trace of one machine.
func ofMachine(ref hcp.ProviderRef) func(string, trace) bool {
	return func(id string, _ trace) bool { return strings.EqualFold(id, ref.ID) }
}

// working says, before the call, that HCP makes or removes the machine on that host. Where
// else it was counts on, until a sweep knows better.
func (k *traces) working(id string, vm hcp.VMID, host string, now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	hosts := []string{host}
	for _, old := range k.of[id].hosts {
		if old != host {
			hosts = append(hosts, old)
		}
	}
	k.of[id] = trace{vm: vm, hosts: hosts, isOurs: true, at: now}
}

// saw says that the machine is there, whole.
func (k *traces) saw(id string, vm hcp.VMID, host string, now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.of[id] = trace{vm: vm, hosts: []string{host}, at: now}
}

// swept takes over what a sweep saw. What HCP did since that began, or a call that began
// no longer than within before, it may have missed.
func (k *traces) swept(list []drivers.Observation, began time.Time, within time.Duration, isWhole bool) {
	seen := make(map[string]trace, len(list))
	for _, o := range list {
		seen[o.Ref.ID] = trace{vm: o.VM, hosts: append(seen[o.Ref.ID].hosts, o.Ref.Host), at: began}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, old := range k.of {
		_, isSeen := seen[id]
		switch {
		case old.at.After(began.Add(-within)):
			seen[id] = old
		case isSeen && (isWhole || old.isOurs):
		case old.isOurs && began.Sub(old.at) < hcp.LateWindow, !old.isOurs && !isWhole:
			seen[id] = old
		}
	}
	k.of, k.isWhole = seen, k.isWhole || isWhole
}

// last are the hosts where the machine was last; none: there is no trace of it.
func (k *traces) last(ref hcp.ProviderRef) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.of[strings.ToLower(ref.ID)].hosts
}

// mayBeOn reports whether a silent host may have a machine that is, isFound: another
// host has one.
func (k *traces) mayBeOn(host string, isFound bool, is func(id string, t trace) bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	isKnown := false
	for id, t := range k.of {
		if !is(id, t) {
			continue
		}
		if isKnown = true; slices.Contains(t.hosts, host) || !t.isOurs && !isFound {
			return true
		}
	}
	return !isKnown && !isFound && !k.isWhole
}

// unheard is the trouble of a silent host that may have the machine, nil when none can.
// Somebody must have answered: all that is silent proves nothing.
func (d *Driver) unheard(errs []error, isFound bool, is func(id string, t trace) bool) error {
	var last error
	silent := 0
	for i, err := range errs {
		if err == nil {
			continue
		}
		if d.traces.mayBeOn(d.hosts[i].name, isFound, is) {
			return fail(err, opRead)
		}
		last = err
		silent++
	}
	if silent == len(errs) {
		return fail(last, opRead)
	}
	return nil
}

// owners are the VMs that have, or had, data volumes on a host. Only HCP makes such, so
// that what was read once is still known when the host is silent.
type owners struct {
	mu     sync.Mutex
	vms    map[hcp.VMID]bool
	isRead bool
}

func (o *owners) add(vm hcp.VMID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.vms == nil {
		o.vms = map[hcp.VMID]bool{}
	}
	o.vms[vm] = true
}

// wasRead says that every store of the host was read to its end.
func (o *owners) wasRead() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isRead = true
}

// has reports whether the VM has volumes there; isKnown is false before a first look.
func (o *owners) has(vm hcp.VMID) (has, isKnown bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.vms[vm], o.isRead
}

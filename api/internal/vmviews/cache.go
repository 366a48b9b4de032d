// Package vmviews caches the tenant's view of VMs as JSON. Every list still reads its rows from the store, and a
// view is reused only for a row with exactly the same bytes. Nothing has to be invalidated, whichever node or restore
// changed the row. Start reading at Cache.
package vmviews

import (
	"encoding/json"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// maxBytes is enough for about 10,000 typical VMs.
	maxBytes = 32 << 20
	// entryOverhead estimates the size of a View and its map entry.
	entryOverhead = 200
)

// View is an encoded hcp.VMView. It is shared and must not be modified.
type View struct {
	JSON []byte
	// Digest is a checksum of JSON. It only has to reveal that a list has changed.
	Digest uint64
	// Wiring says whether the VM can have floating IPs and conditions that are not in its row.
	rest.Wiring

	source persistence.StoredVM
}

// WithFloatingIPs returns a view with the field floating_ips. It is not cached.
func (v *View) WithFloatingIPs(addresses []string) *View {
	if len(addresses) == 0 {
		return v
	}
	list, _ := json.Marshal(addresses) // Strings always encode.
	encoded := slices.Concat(v.JSON[:len(v.JSON)-1], []byte(`,"floating_ips":`), list, []byte("}"))
	return &View{JSON: encoded, Digest: xxhash.Sum64(encoded), Wiring: v.Wiring}
}

// IsOnSubnet reports whether a VM has an address on a subnet.
func IsOnSubnet(vm *hcp.VM) bool {
	return vm.Holding && slices.ContainsFunc(vm.NICs, hcp.NIC.IsOnSubnet)
}

func (v *View) size() int {
	return entryOverhead + len(v.JSON) + len(v.source.VM) + len(v.source.Observed) + len(v.source.Reachability)
}

// Cache holds at most one view per VM. The zero value is ready for concurrent use.
type Cache struct {
	mu    sync.RWMutex
	views map[hcp.VMID]*View
	bytes int
}

// View returns the view of a row, and calls decode only if it is not cached.
func (c *Cache) View(row persistence.StoredVM, decode func(persistence.StoredVM) (hcp.Known, error)) (*View, error) {
	c.mu.RLock()
	view := c.views[row.ID]
	c.mu.RUnlock()
	if view != nil && view.source == row {
		return view, nil
	}
	known, err := decode(row)
	if err != nil {
		return nil, err
	}
	if view, err = Encode(known); err != nil {
		return nil, err
	}
	view.source = row
	c.add(view)
	return view, nil
}

// Encode returns the view of a VM that has the conditions besides its stored ones. It is not cached.
func Encode(known hcp.Known, conditions ...hcp.Condition) (*View, error) {
	view := known.View()
	view.AddConditions(conditions...)
	encoded, err := fastjson.Marshal(&view)
	return &View{JSON: encoded, Digest: xxhash.Sum64(encoded), Wiring: WiringOf(&known.VM)}, err
}

// add evicts at random. With LRU eviction, a client that pages through more VMs than fit would never get a hit.
func (c *Cache) add(view *View) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.views == nil {
		c.views = map[hcp.VMID]*View{}
	}
	if old := c.views[view.source.ID]; old != nil {
		c.bytes -= old.size()
	}
	c.views[view.source.ID] = view
	c.bytes += view.size()
	for id, victim := range c.views {
		if c.bytes <= maxBytes {
			break
		}
		c.bytes -= victim.size()
		delete(c.views, id)
	}
}

// WiringOf returns the wiring of a VM.
func WiringOf(vm *hcp.VM) rest.Wiring {
	return rest.Wiring{HasFirewall: vm.HasFirewall(), IsOnSubnet: IsOnSubnet(vm)}
}

package proxmox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	// reservedFor is how long a prepared machine counts before it is made.
	reservedFor = 2 * time.Minute
	// idTries is how many ids in a row may be in use before the range counts as full.
	idTries = 200
)

// checkSpec finds what HCP should not have asked for: whoever asked HCP did nothing wrong.
func checkSpec(s drivers.Spec) error {
	bad := func(why string) error {
		return hcp.Errorf(hcp.CodeInternal, "invalid_spec", "the VM cannot be created: %s", why)
	}
	switch {
	case !hcp.IsID(hcp.KindVM, string(s.VM)):
		return bad("its ID is malformed")
	case len(s.Name) > 63 || !dnsLabel.MatchString(s.Name):
		return bad("its name on the hypervisor is not a DNS label")
	case s.VCPUs < 1 || s.MemoryMiB < 16 || s.DiskGiB < 0:
		return bad("its vCPU, memory or disk size is too small")
	case s.Firmware != hcp.FirmwareBIOS && s.Firmware != hcp.FirmwareUEFI && s.Firmware != "":
		return bad("its firmware type is unknown")
	case (s.SecureBoot || s.TPM) && s.Firmware != hcp.FirmwareUEFI:
		return bad("Secure Boot and a TPM require UEFI firmware")
	case len(s.GPUs) > 0 && s.Host == "":
		return bad("it has GPUs but no host")
	case s.Pool != "" && !poolName.MatchString(s.Pool):
		return bad("the pool name contains invalid characters")
	}
	if err := drivers.RefuseOVN(s.Networks...); err != nil {
		return err
	}
	for _, n := range s.Networks {
		if !bridgeName.MatchString(n) {
			return bad("a network must be a bridge name, optionally with :TAG for a VLAN")
		}
	}
	return nil
}

// Prepare picks the node with the most memory that no machine is defined to use,
// among those that answer and can have the image, and an id from the cluster's range. Where
// the search begins depends on the VM: those who prepare at once do not meet, and an
// id that was just given back is hardly ever the next one to be used.
func (d *Driver) Prepare(ctx context.Context, tok drivers.Token, spec drivers.Spec, taken []string) (hcp.ProviderRef, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	if err := checkSpec(spec); err != nil {
		return hcp.ProviderRef{}, err
	}
	list, err := d.resources(ctx, "")
	if err != nil {
		return hcp.ProviderRef{}, fail(err, opRead)
	}
	src, err := d.source(ctx, spec, list)
	if err != nil {
		return hcp.ProviderRef{}, err
	}
	if !src.canBeOn(spec.Host) && slices.ContainsFunc(list, func(r resource) bool { return r.Type == "node" && r.Node == spec.Host }) {
		return hcp.ProviderRef{}, cmp.Or(src.unreachable, noArtefact(fmt.Errorf("node %s cannot clone %s", spec.Host, spec.Image)))
	}
	if _, err := d.gpuKeys(ctx, spec.Host, spec.GPUs, false); err != nil {
		return hcp.ProviderRef{}, err
	}
	id, err := d.freeID(ctx, string(spec.VM), taken, list)
	if err != nil {
		return hcp.ProviderRef{}, err
	}
	unfit := map[string]bool{}
	var why error // of the last node that lacked a storage or a bridge
	for {
		node, err := d.place(src, list, spec, id, unfit)
		if err != nil {
			return hcp.ProviderRef{}, cmp.Or(why, err)
		}
		if d.answers(ctx, node) {
			if why = d.checkStorages(ctx, src, node, list); why == nil && spec.BlankDisk {
				why = d.checkBlankDiskStorages(ctx, spec, node, list)
			}
			if why == nil {
				why = d.checkBridges(ctx, spec, node)
			}
			if why == nil {
				return hcp.ProviderRef{ID: strconv.Itoa(id), Host: node}, nil
			}
		}
		unfit[node] = true
		if ctx.Err() != nil {
			return hcp.ProviderRef{}, fail(ctx.Err(), opRead)
		}
	}
}

// checkBridges fails if the node lacks a bridge of the VM. Proxmox would create the VM there, and fail to start it.
func (d *Driver) checkBridges(ctx context.Context, spec drivers.Spec, node string) error {
	if len(spec.Networks) == 0 {
		return nil
	}
	have, err := d.bridges(ctx, node)
	if err != nil {
		return fail(err, opRead)
	}
	for _, network := range spec.Networks {
		if bridge, _, _ := strings.Cut(network, ":"); !slices.Contains(have, bridge) {
			return noBridge.WithCause(fmt.Errorf("node %s does not have the bridge %s, or the account may not use it", node, bridge))
		}
	}
	return nil
}

// checkStorages fails if a storage that a new machine needs on the node is offline or missing.
// The resource list shows every storage of a node as unknown while one of them hangs, so the
// node is asked about each that the list does not show as available.
func (d *Driver) checkStorages(ctx context.Context, src source, node string, list []resource) error {
	needed := []location{{d.opts.storage, node}}
	if t := src.on(node); t != nil {
		target, _ := d.opts.copyTo(t.disk)
		needed = []location{{t.disk.storage(), t.node}, {target, node}}
	}
	if d.opts.seedStorage != noSeedStorage {
		needed = append(needed, location{d.opts.seedStorage, node})
	}
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	for _, at := range slices.Compact(needed) {
		if r, _ := storageOn(list, at.storage, at.node); at.storage == "" || r.Status == "available" {
			continue
		}
		if _, err := d.content(ctx, at.node, at.storage, dataVolumes()); drivers.IsLocal(err) {
			return err
		}
	}
	if src.volume == "" {
		return nil
	}
	has, err := d.hasFile(ctx, node, src.volume)
	if err == nil && !has {
		return noArtefact(fmt.Errorf("node %s does not have the file %s", node, src.volume))
	}
	return err
}

// checkBlankDiskStorages fails if the node has no storage for the disk. If the node is still to be chosen,
// it must also accept the upload of a move, unless no node does: a clone or an installation needs none.
func (d *Driver) checkBlankDiskStorages(ctx context.Context, spec drivers.Spec, node string, list []resource) (err error) {
	if spec.Host == "" && slices.ContainsFunc(list, func(r resource) bool { return store{Content: r.Content}.holds("import") }) {
		_, _, err = d.importStores(ctx, node)
	} else {
		_, err = d.storeFor(ctx, node, "images", d.opts.storage)
	}
	return err
}

// freeID finds an id that nothing has, and keeps it for a while for whoever named the key.
func (d *Driver) freeID(ctx context.Context, key string, taken []string, list []resource) (int, error) {
	used := map[string]bool{}
	for _, id := range taken {
		used[id] = true
	}
	for _, r := range list {
		used[string(r.VMID)] = true
	}
	h := fnv.New64a()
	h.Write([]byte(key)) // does not fail
	span := d.opts.vmidLast - d.opts.vmidFirst + 1
	start := int(h.Sum64() % uint64(span))
	for i := range min(span, idTries+len(used)) {
		n := d.opts.vmidFirst + (start+i)%span
		id := strconv.Itoa(n)
		if used[id] || !d.reserve(n, key) {
			continue
		}
		isFree, err := d.isFree(ctx, id)
		if err != nil {
			return 0, fail(err, opRead)
		}
		if isFree { // else a machine has it that the account may not see
			return n, nil
		}
	}
	return 0, hcp.Errorf(hcp.CodeNoCapacity, "no_ids", "the cluster has no free provider ID for another VM").
		WithHint("ask the operator to widen the range from vmid_first to vmid_last in the cluster's options")
}

// reservation is an id that was handed out, and the memory that will be used there.
type reservation struct {
	key       string
	node      string
	memoryMiB int
	until     time.Time
	isUsed    bool // a create was sent that may have done something
}

// reserve keeps an id; false: somebody else has it.
func (d *Driver) reserve(id int, key string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	r := d.reserved[id]
	if r.key != "" && r.key != key && now.Before(r.until) {
		return false
	}
	d.reserved[id] = reservation{key: key, until: now.Add(reservedFor), isUsed: r.isUsed}
	return true
}

// place chooses the node, and keeps its memory in the same step: of two that
// prepare at once the second must see the first.
func (d *Driver) place(src source, list []resource, spec drivers.Spec, id int, unfit map[string]bool) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	free := map[string]int64{}
	for _, r := range list {
		if spec.Host != "" && r.Node != spec.Host || unfit[r.Node] {
			continue
		}
		if r.Type == "node" && r.Status == "online" && !r.isInMaintenance() && !d.api.silence.isOn(r.Node) && src.canBeOn(r.Node) && d.opts.allows(r.Node) {
			free[r.Node] += r.MaxMem.number() >> 20
		}
	}
	for _, r := range list {
		if _, ok := free[r.Node]; ok && (r.Type == "qemu" || r.Type == "lxc") && !r.Template.isSet() {
			free[r.Node] -= r.MaxMem.number() >> 20
		}
	}
	now := d.now()
	for other, r := range d.reserved {
		if now.After(r.until) {
			delete(d.reserved, other)
		} else if _, ok := free[r.node]; ok && other != id {
			free[r.node] -= int64(r.memoryMiB)
		}
	}
	hasCandidates := len(free) > 0
	for _, node := range spec.Cordoned {
		delete(free, node)
	}
	if hasCandidates && len(free) == 0 {
		return "", hcp.Errorf(hcp.CodeNoCapacity, "no_room", "every host that could run the VM is in maintenance")
	}
	best := ""
	for node, f := range free {
		if best == "" || f > free[best] || f == free[best] && node < best {
			best = node
		}
	}
	if best == "" && spec.Host != "" {
		return "", hcp.Errorf(hcp.CodeNoCapacity, "host_gone", "the host selected for the VM is currently unavailable")
	}
	if best == "" {
		return "", hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "no host that has the image is available").
			WithCause(errors.New("every Proxmox node that can clone the image is unreachable or in maintenance mode"))
	}
	d.reserved[id] = reservation{key: string(spec.VM), node: best, memoryMiB: spec.MemoryMiB, until: now.Add(reservedFor), isUsed: d.reserved[id].isUsed}
	return best, nil
}

// isInMaintenance reports whether a node is in the HA manager's maintenance mode. The resource
// list says so since Proxmox VE 8.3.
func (r resource) isInMaintenance() bool { return r.Type == "node" && r.HAState == "maintenance" }

// isUntouched reports whether this driver prepared the id for the VM and surely sent
// nothing since that could make a machine. While creates are tried it stays known.
func (d *Driver) isUntouched(ref hcp.ProviderRef, vm hcp.VMID) bool {
	id, _ := checkID(ref.ID)
	d.mu.Lock()
	defer d.mu.Unlock()
	r, there := d.reserved[id]
	now := d.now()
	if !there || r.key != string(vm) || r.node != ref.Host || r.isUsed || now.After(r.until) {
		return false
	}
	r.until = now.Add(reservedFor)
	d.reserved[id] = r
	return true
}

// use notes that a create is on its way, or, with what it was before, that this one
// surely did nothing.
func (d *Driver) use(ref hcp.ProviderRef, isUsed bool) (was bool) {
	id, _ := checkID(ref.ID)
	d.mu.Lock()
	defer d.mu.Unlock()
	r, there := d.reserved[id]
	if was = r.isUsed; there {
		r.isUsed = isUsed
		d.reserved[id] = r
	}
	return was
}

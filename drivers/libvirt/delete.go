package libvirt

import (
	"context"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// NoteDiskKept says that a machine of somebody else names the disk, which was
// therefore left alone.
const NoteDiskKept = "disk_in_use_kept"

// all that libvirt keeps beside a definition
const undefineAll = golibvirt.DomainUndefineManagedSave | golibvirt.DomainUndefineSnapshotsMetadata |
	golibvirt.DomainUndefineNvram | golibvirt.DomainUndefineCheckpointsMetadata

// Delete removes the disk and the seed that the definition names, and then the definition with its firmware state. Last
// come the files in the VM's pool that an interrupted create or migration has left under their names.
func (d *Driver) Delete(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	note := drivers.NoteAlreadyAbsent
	var left []string
	keptOwn := false
	if p != nil {
		note = ""
		if err := d.finishMigration(ctx, tok.VM, p); err != nil {
			return drivers.Task{}, err
		}
		if err := d.finishDiskCopy(ctx, p); err != nil {
			return drivers.Task{}, err
		}
		mark, err := readMarker(ctx, p.host, p.dom)
		if err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		}
		if err := d.deleteExport(ctx, p, tok.VM); err != nil {
			return drivers.Task{}, err
		}
		if left, err = d.deleteAttached(ctx, p, tok.VM); err != nil {
			return drivers.Task{}, err
		}
		keptOwn = len(left) > 0 && mark.Adopted != ""
		if err := d.undefine(ctx, p, tok.VM, mark.Adopted != ""); err != nil {
			return drivers.Task{}, err
		}
	}
	if own, _ := drivers.CopyOf(ctx); own.HasTwin && p != nil { // Any other file with these names may be the twin's.
		own.SharesPool = true
		ctx = drivers.WithCopy(ctx, own)
	}
	kept := make([][]string, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) (err error) {
		kept[i], err = d.deleteVolumes(ctx, h, tok.VM, left)
		return err
	})
	for i, h := range d.hosts {
		// a host that is away matters only where the machine was
		if errs[i] != nil && (h.name == ref.Host || p != nil && h == p.host || p == nil && d.traces.mayBeOn(h.name, false, ofMachine(ref))) {
			return drivers.Task{}, fail(errs[i], opDelete)
		}
	}
	inUse, err := d.deleteUnattachedRBDDisks(ctx, tok.VM, left)
	if err != nil {
		return drivers.Task{}, err
	}
	inUse = append(inUse, slices.Concat(kept...)...)
	if err := drivers.ReportKeptDisks(ctx, inUse); err != nil {
		return drivers.Task{}, err
	}
	if keptOwn || len(inUse) > 0 {
		note = NoteDiskKept
	}
	if err := d.verifyGone(ctx, ref, p); err != nil {
		return drivers.Task{}, err
	}
	return drivers.Finished(note), nil
}

func notStopped() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "not_stopped", "the VM is not stopped").WithHint("stop it first")
}

func (d *Driver) undefine(ctx context.Context, p *place, vm hcp.VMID, adopted bool) error {
	state, reason, err := domainState(ctx, p)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	if powerOf(state, reason) != hcp.PowerStopped {
		return notStopped()
	}
	if err := d.freeAddresses(ctx, p, adopted); err != nil {
		return err
	}
	// before the definition goes, which alone tells the log's name
	if err := d.deleteConsoleLog(ctx, p.host, p.dom.Name); err != nil {
		if libvirtCode(err) == 0 {
			return fail(err, opDelete)
		}
		d.log.WarnContext(ctx, "failed to remove the console log of a deleted VM from its host", "host", p.host.name, "machine", p.dom.Name, "error", err)
	}
	id := formatUUID(p.dom.UUID)
	d.traces.working(id, vm, p.host.name, d.now())
	err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainUndefineFlags(p.dom, undefineAll) })
	if err != nil && !isCode(err, codeNoDomain) {
		if libvirtCode(err) != 0 { // it was refused: the machine stays
			d.traces.saw(id, vm, p.host.name, d.now())
		}
		return fail(err, opDelete)
	}
	p.host.facts.drop(p.dom.UUID)
	p.host.agents.drop(p.dom.UUID)
	return nil
}

// verifyGone: the definition must be gone from its host, and, should somebody have
// started it in between, not run on as a transient one.
func (d *Driver) verifyGone(ctx context.Context, ref hcp.ProviderRef, p *place) error {
	if p == nil {
		return nil // locate has proved it
	}
	id, err := parseUUID(ref.ID)
	if err != nil {
		return fail(err, opDelete)
	}
	_, there, err := lookup(ctx, p.host, id)
	if err != nil {
		return fail(err, opDelete)
	}
	if there {
		return hcp.Errorf(hcp.CodeVerificationFailed, "still_there", "the hypervisor reported the VM as deleted, but it still exists")
	}
	return nil
}

// deleteVolumes removes the VM's disk and seed from a host, but for a volume that
// a machine of somebody else names, or that is below somebody else's disk. It
// also keeps the files in left, which were reported as kept, and those outside the VM's pool.
func (d *Driver) deleteVolumes(ctx context.Context, h *host, vm hcp.VMID, left []string) (kept []string, err error) {
	if own, _ := drivers.CopyOf(ctx); own.SharesPool {
		return nil, nil
	}
	pools, err := d.poolsToSearch(ctx, h)
	if err != nil {
		return nil, err
	}
	for _, pool := range pools {
		for _, name := range []string{diskName(ctx, vm), seedName(ctx, vm)} {
			vol, there, err := findVolume(ctx, h, pool, name)
			if there && !d.isOwnPool(ctx, pool.Name) { // It may only show the directory from which the file was just deleted.
				if err = refreshPool(ctx, h, pool); err == nil {
					vol, there, err = findVolume(ctx, h, pool, name)
				}
			}
			if isCode(err, codeOperationInvalid, codeNoPool) { // the pool was stopped or removed meanwhile
				continue
			}
			if err != nil {
				return kept, err
			}
			if !there {
				continue
			}
			path, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) { return lv.StorageVolGetPath(vol) })
			if err != nil {
				return kept, err
			}
			used, err := d.usedByOthers(ctx, h, pool, path, vm, golibvirt.UUID{})
			if err != nil {
				return kept, err
			}
			if used || slices.Contains(left, path) || !d.isOwnPool(ctx, pool.Name) {
				kept = append(kept, path)
				continue
			}
			if err := deleteVolume(ctx, h, pool.Name, vol); err != nil {
				return kept, err
			}
			if _, there, err := findVolume(ctx, h, pool, name); err != nil {
				return kept, err
			} else if there {
				return kept, hcp.Errorf(hcp.CodeVerificationFailed, "still_there", "the hypervisor reported the disk as deleted, but it still exists")
			}
		}
	}
	return kept, nil
}

// isOwnPool reports whether the VM was created in the pool. A file with its name in another pool may be an administrator's
// copy, or belong to a VM of another cluster.
func (d *Driver) isOwnPool(ctx context.Context, pool string) bool {
	own, isKnown := drivers.CopyOf(ctx)
	return !isKnown || pool == orDefault(own.Pool, d.opts.pool)
}

// usedByOthers asks every definition on the host, afresh: it may have changed a
// moment ago, and every volume of the pool for what
// is below it. The domain self is not another.
func (d *Driver) usedByOthers(ctx context.Context, h *host, pool golibvirt.StoragePool, path string, vm hcp.VMID, self golibvirt.UUID) (bool, error) {
	doms, err := listDomains(ctx, h)
	if err != nil {
		return false, err
	}
	for _, dom := range doms {
		if dom.UUID == self {
			continue
		}
		f, err := d.factsOf(ctx, h, dom, fresh)
		if isCode(err, codeNoDomain) {
			continue
		}
		if err != nil {
			return false, err
		}
		if slices.Contains(f.paths, path) {
			return true, nil
		}
	}
	vols, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.StorageVol, error) {
		v, _, err := lv.StoragePoolListAllVolumes(pool, 1, 0)
		return v, err
	})
	if err != nil {
		return false, err
	}
	for _, vol := range vols {
		if of, _ := ourVolume(vol.Name); of == vm || isFileOf(vm, vol.Name) {
			continue
		}
		below, err := h.facts.backingOf(ctx, h, vol)
		if isCode(err, codeNoVolume) {
			continue
		}
		if err != nil {
			return false, err
		}
		if below == path {
			return true, nil
		}
	}
	return false, nil
}

func listDomains(ctx context.Context, h *host) ([]golibvirt.Domain, error) {
	return call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.Domain, error) {
		d, _, err := lv.ConnectListAllDomains(1, golibvirt.ConnectListDomainsActive|golibvirt.ConnectListDomainsInactive)
		return d, err
	})
}

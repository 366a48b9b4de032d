package libvirt

import (
	"context"
	"fmt"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// An external snapshot, which HCP never takes, puts an overlay file on top of a disk. The domain then names
// the overlay, and the file that HCP knows is one of its backing files.

const maxChain = 200 // libvirt's own limit

func errExternalSnapshot(disk block) *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "external_snapshot", "a disk of the VM has a snapshot or copy that was made outside HCP").
		WithHint("ask the operator to merge it into the original disk").
		WithCause(fmt.Errorf("disk %s writes to %s; merge it with \"virsh blockcommit --active --pivot\"", disk.target, disk.name))
}

// backingFiles lists the chain that the domain's XML shows. After an external snapshot of a stopped
// domain, it may be empty or incomplete.
func backingFiles(store *libvirtxml.DomainDiskBackingStore) (files []string) {
	for ; store != nil; store = store.BackingStore {
		if store.Source != nil && store.Source.File != nil {
			files = append(files, store.Source.File.File)
		} else if file := rbdFile(store.Source); file != "" {
			files = append(files, file)
		}
	}
	return files
}

// isVolume reports whether the disk is the data volume or an overlay on it. An overlay keeps the serial number.
func (b block) isVolume(vm hcp.VMID, name string) bool {
	if of, called := ourVolume(b.file); of != "" {
		return of == vm && called == name
	}
	return b.serial != "" && b.serial == VolumeSerial(name) ||
		slices.ContainsFunc(b.backing, func(file string) bool {
			return baseName(file) == volumeFile(vm, name) || baseName(file) == encryptedFile(vm, name)
		})
}

// replaces reports whether the disk is an earlier one, but now writes to another file.
func (b block) replaces(earlier block) bool {
	return b.name != earlier.name && (b.serial != "" && b.serial == earlier.serial || slices.Contains(b.backing, earlier.file))
}

// mustHaveNoOverlaySince refuses a revert that would drop an overlay, with the tenant's data in it.
func (m *machine) mustHaveNoOverlaySince(then facts) error {
	for _, b := range m.blocks {
		if slices.ContainsFunc(then.blocks, b.replaces) {
			return errExternalSnapshot(b)
		}
	}
	return nil
}

// volumeAt returns the pool volume of a file. A pool learns of an overlay only when it is refreshed.
func volumeAt(ctx context.Context, h *host, file string) (vol golibvirt.StorageVol, exists bool, err error) {
	lookUp := func(lv *golibvirt.Libvirt) (golibvirt.StorageVol, error) { return lv.StorageVolLookupByPath(file) }
	if vol, err = call(ctx, h, lookUp); !isCode(err, codeNoVolume) {
		return vol, err == nil, err
	}
	pool, isActive, err := poolOfFile(ctx, h, file)
	if err != nil || !isActive {
		return vol, false, err
	}
	if err := refreshPool(ctx, h, pool); err != nil {
		return vol, false, err
	}
	if vol, err = call(ctx, h, lookUp); isCode(err, codeNoVolume) {
		return vol, false, nil
	}
	return vol, err == nil, err
}

// chainOf lists the disk's file and the files below it, as far as the domain and the pools know them.
func chainOf(ctx context.Context, h *host, b block) ([]string, error) {
	if b.file == "" {
		return nil, nil
	}
	chain := append([]string{b.file}, b.backing...)
	for len(chain) < maxChain {
		vol, exists, err := volumeAt(ctx, h, chain[len(chain)-1])
		if err != nil || !exists {
			return chain, err
		}
		v, err := describeVolume(ctx, h, vol)
		if isAnswer(err) { // An unreadable volume ends the chain.
			return chain, nil
		}
		if err != nil || v.BackingStore == nil || slices.Contains(chain, v.BackingStore.Path) {
			return chain, err
		}
		chain = append(chain, v.BackingStore.Path)
	}
	return chain, nil
}

// overlaidFiles lists what a delete leaves of the disks that have an external snapshot: the overlays, which
// HCP does not own, and the disk below them, without which they are unreadable. Data volumes are tracked
// separately and are not listed.
func overlaidFiles(ctx context.Context, h *host, f facts) (files []string, err error) {
	for _, b := range f.systemDisks() {
		if f.owns(b.name) {
			continue
		}
		chain, err := chainOf(ctx, h, b)
		if err != nil {
			return nil, err
		}
		for i, file := range chain {
			if isVolumeOf(ctx, f.mark.ID, file) {
				files = append(files, chain[:i]...)
			} else if f.owns(file) {
				files = append(files, chain[:i+1]...)
			}
		}
		// An overlay outside the pools cannot be followed, but it keeps the serial number of the boot disk.
		if b.serial == rootSerial(f.mark.ID) && !slices.ContainsFunc(chain, f.owns) && len(chain) > 0 {
			base, err := unseenBase(ctx, h, chain[len(chain)-1], f.mark.ID)
			if err != nil {
				return nil, err
			}
			files = append(files, base...)
		}
	}
	return files, nil
}

// unseenBase returns the boot disk that HCP created, if it may be below a file that no pool can read.
func unseenBase(ctx context.Context, h *host, file string, vm hcp.VMID) ([]string, error) {
	if _, isInPool, err := volumeAt(ctx, h, file); err != nil || isInPool {
		return nil, err
	}
	pools, err := listPools(ctx, h, golibvirt.ConnectListStoragePoolsActive)
	for _, pool := range pools {
		if vol, exists, err := findVolume(ctx, h, pool, diskName(ctx, vm)); exists {
			return []string{vol.Key}, nil
		} else if err != nil && libvirtCode(err) == 0 {
			return nil, err
		}
	}
	return nil, err
}

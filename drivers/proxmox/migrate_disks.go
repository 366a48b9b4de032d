package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	migrateDiskRemedy   = "move it to shared storage with `hcpctl vm migrate VM --storage-class CLASS`"
	migrateVolumeRemedy = "move it to shared storage with `hcpctl volume migrate VOLUME --storage-class CLASS`"
)

// localDisk is a volume on local storage that the configuration or a snapshot refers to.
type localDisk struct {
	Volume    string         `json:"volid"`
	Drive     string         `json:"drivename"`
	IsCDROM   word           `json:"cdrom"`
	IsUnused  word           `json:"is_unused"`
	IsMemory  word           `json:"is_vmstate"`
	Snapshots map[string]any `json:"referenced_in_snapshot"`
}

// diskBlockers follows scan_local_volumes in qemu-server's QemuMigrate.pm. Its rules on owners and
// linked clones apply to live and offline migrations alike.
func (d *Driver) diskBlockers(ctx context.Context, m *machine, host string, list []resource, p precondition) (found []string, err error) {
	if len(p.LocalDisks) == 0 {
		return nil, nil
	}
	chains, errChains := d.chainStorages(ctx)
	replicas, errReplicas := d.replicationTargets(ctx, list)
	if err := cmp.Or(errChains, errReplicas); err != nil {
		return nil, err
	}
	add := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	isLive, targets := p.Running.isSet(), replicas[word(m.id)]
	if isLive && len(targets) > 0 && !slices.Contains(targets, host) {
		add("the VM is replicated to %s, and cannot migrate live to another node", joinNames(targets))
	}
	for _, one := range p.LocalDisks {
		r, _ := storageOn(list, storageOf(one.Volume), m.node)
		_, name, _ := strings.Cut(one.Volume, ":")
		snapshots := slices.Collect(maps.Keys(one.Snapshots))
		isChain := slices.Contains(chains, r.Storage) && formatOf(one.Volume) == hcp.FormatQCOW2
		switch {
		case isCloudInitDrive(one.Volume), one.IsMemory.isSet():
		case isDataVolume(one.Volume) && one.IsUnused.isSet():
			add("the VM has an unused disk entry for the local data volume %s (remove the entry, which keeps the volume)", one.Volume)
		case isInUse(ctx, recordedName(ctx, one.Volume, m.conf.marker())): // See volumeBlockers.
		case seedForm.MatchString(one.Volume) && len(snapshots) > 0:
			add("the snapshots %s refer to the local cloud-init ISO (delete them)", joinNames(snapshots))
		case seedForm.MatchString(one.Volume):
		case one.IsCDROM.isSet() && len(snapshots) > 0:
			add("the snapshots %s refer to the local ISO image %s (delete them)", joinNames(snapshots), one.Volume)
		case one.IsCDROM.isSet():
			add("the local CD-ROM %s must be ejected", one.Volume)
		case strings.HasPrefix(one.Volume, "/") || !isNamedAfter(one.Volume, m.id):
			add("the local disk %s does not belong to the VM (detach it)", one.Volume)
		case strings.Contains(name, "base-") && strings.Contains(name, "/vm-"):
			add("the local disk %s is a linked clone (%s)", one.Volume, migrateDiskRemedy)
		case len(snapshots) > 0 && (isChain || strings.HasPrefix(r.Plugin, "lvm")):
			add("the local disk %s has snapshots (delete them)", one.Volume)
		case len(snapshots) > 0 && isLive && (r.Plugin != "zfspool" || len(targets) == 0):
			add("the local disk %s has snapshots (delete them, or stop the VM)", one.Volume)
		case isChain && one.Drive == "tpmstate0": // It is always copied offline.
			add("the local TPM state %s is on storage with snapshot-as-volume-chain, and cannot migrate (stop the VM, and %s)",
				one.Volume, migrateDiskRemedy)
		case isChain && (!isLive || one.IsUnused.isSet()): // An offline copy is an export with snapshots, which the storage refuses.
			add("the local disk %s is on storage with snapshot-as-volume-chain, and can migrate only while it is attached to the running VM", one.Volume)
		}
	}
	return found, nil
}

package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/rawread"
)

// storageKinds tells how the storages of a node keep their volumes.
type storageKinds struct {
	node   string
	list   []resource
	chains []string
}

func (d *Driver) storageKinds(ctx context.Context, node string) (k storageKinds, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	k.node = node
	if k.list, err = d.resources(ctx, "storage"); err == nil {
		k.chains, err = d.chainStorages(ctx)
	}
	return k, surelyNot(err)
}

func (k storageKinds) plugin(volume string) string {
	r, _ := storageOn(k.list, storageOf(volume), k.node)
	return r.Plugin
}

// isChain reports whether the volume is only the newest part of a backing chain once it has snapshots.
func (k storageKinds) isChain(volume string) bool {
	return isLVMImage(volume) || formatOf(volume) == hcp.FormatQCOW2 && slices.Contains(k.chains, storageOf(volume))
}

// canExportLive leaves out chains, because removing their snapshot merges images under the running VM, and Proxmox
// calls that a technology preview.
func (k storageKinds) canExportLive(volume string) bool {
	return slices.Contains([]string{"lvmthin", "zfspool", "rbd"}, k.plugin(volume)) ||
		keepsFiles(k.list, storageOf(volume), k.node) && formatOf(volume) == hcp.FormatQCOW2 && !k.isChain(volume)
}

// checkTransfer refuses a host device, and a volume that only QEMU's iSCSI client can reach.
func (k storageKinds) checkTransfer(volume string) error {
	if plugin := k.plugin(volume); strings.HasPrefix(volume, "/") || plugin == "zfs" || plugin == "iscsidirect" {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the storage of this disk does not support reading or replacing its content").
			WithHint("ask the operator to move the disk to another storage").WithCause(fmt.Errorf("the node cannot open %s", volume))
	}
	return nil
}

// ReadExport implements drivers.LiveReader.
func (d *Driver) ReadExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export, name string,
	receive func(drivers.DiskLayer) error) error {
	return rawread.Deliver(ctx, receive, func(receive rawread.Receiver) error {
		return d.readExport(ctx, tok.VM, ref, exportSnapshot(e), name, receive)
	})
}

func (d *Driver) readExport(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, snapshot, name string, receive rawread.Receiver) error {
	node, volume, err := d.exportedDisk(ctx, vm, ref, snapshot, name)
	if err != nil {
		return err
	}
	kinds, err := d.storageKinds(ctx, node)
	if err != nil {
		return err
	}
	i, err := d.describe(ctx, node, volume)
	if err != nil {
		return err
	}
	err = d.changeOverSSH(ctx, node, func(sh *shell) error { return sh.sendSnapshot(kinds.plugin(volume), i, snapshot, receive) })
	// If an administrator has deleted the snapshot meanwhile, its blocks may have been reused.
	_, _, after := d.exportedDisk(ctx, vm, ref, snapshot, name)
	if after != nil && hcp.AsError(after).Reason == drivers.ExportLost().Reason {
		return after
	}
	return cmp.Or(err, after)
}

// exportedDisk returns the volume that a disk had in the snapshot, and the VM's node.
func (d *Driver) exportedDisk(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, snapshot, name string) (node, volume string, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.own(ctx, vm, ref)
	if err != nil {
		return "", "", err
	}
	list, err := d.snapshots(ctx, m)
	if err != nil {
		return "", "", err
	}
	if t := named(list, snapshot); t == nil || !t.isWhole() {
		return "", "", drivers.ExportLost()
	}
	then, err := d.configAt(ctx, m, snapshot)
	if err != nil {
		return "", "", err
	}
	one, err := then.attachedDisk(ctx, vm, name)
	return m.node, one.volume, err
}

// sendSnapshot passes a volume's snapshot to receive as a raw disk. The option --snapshot of pvesm export is of no use:
// ZFS sends a replication stream, RBD ignores it and sends the current content, and the others refuse it.
func (s *shell) sendSnapshot(plugin string, i image, snapshot string, receive func(drivers.DiskLayer) error) error {
	dd := func(device string) error {
		return s.sendDisk(hcp.FormatRaw, i.Size.number(), false, receive, "dd", "if="+device, "bs=1M", "status=none")
	}
	switch plugin {
	case "lvmthin":
		if err := s.run(snapshotCall("activate_volumes", i.volume, snapshot)...); err != nil {
			return err
		}
		return dd(path.Dir(i.Path) + "/snap_" + path.Base(i.Path) + "_" + snapshot)
	case "zfspool": // A snapshot of a zvol has no device, but its clone has.
		dataset, clone := i.zfsNames(snapshot)
		err := s.run("zfs", "clone", "-o", "readonly=on", "-o", "volmode=dev", dataset+"@"+snapshot, clone)
		if err != nil && !strings.Contains(err.Error(), "dataset already exists") {
			return err
		}
		if err := s.run("udevadm", "wait", "--timeout=60", "/dev/zvol/"+clone); err != nil {
			return err
		}
		return dd("/dev/zvol/" + clone)
	case "rbd":
		return s.sendRBDSnapshot(i, snapshot, receive)
	}
	return s.sendFlattened(i, receive, "-U", "-l", "snapshot.name="+snapshot)
}

// sendRBDSnapshot reads with qemu-img, because pvesm export fails to get the size of IMAGE@SNAPSHOT. The script turns
// off krbd in its own copy of the configuration, so that the path is one for librbd and no device has to be mapped.
func (s *shell) sendRBDSnapshot(i image, snapshot string, receive func(drivers.DiskLayer) error) error {
	const printPath = "my $c = PVE::Storage::config(); $_->{krbd} = 0 for values %{$c->{ids}}; print scalar PVE::Storage::path($c, @ARGV)"
	source, err := s.output(nil, storageScript(printPath, i.volume, snapshot)...)
	if err != nil {
		return err
	}
	return s.sendDisk(hcp.FormatRaw, i.Size.number(), false, receive, "qemu-img", "dd", "-f", "raw", "-O", "raw", "bs=4M", "if="+source)
}

// sendFlattened passes a qcow2 image with its backing files to receive as a raw disk. Writing to the standard output
// and the option -l are Proxmox's additions to qemu-img dd.
func (s *shell) sendFlattened(i image, receive func(drivers.DiskLayer) error, options ...string) error {
	command := slices.Concat([]string{"qemu-img", "dd", "-f", "qcow2", "-O", "raw"}, options, []string{"bs=1M", "if=" + i.Path})
	return s.sendDisk(hcp.FormatRaw, i.Size.number(), false, receive, command...)
}

func snapshotCall(function, volume, snapshot string) []string {
	return storageScript("PVE::Storage::"+function+"(PVE::Storage::config(), [$ARGV[0]], $ARGV[1])", volume, snapshot)
}

// zfsNames returns the dataset of a zvol, and that of its snapshot's clone, which Proxmox does not take for a disk.
func (i image) zfsNames(snapshot string) (dataset, clone string) {
	dataset = strings.TrimPrefix(i.Path, "/dev/zvol/")
	return dataset, path.Dir(dataset) + "/" + snapshot + "-" + path.Base(dataset)
}

// releaseExport removes the devices that reading a snapshot has created. While one is open, Proxmox would fail to
// delete the snapshot and leave the VM locked.
func (d *Driver) releaseExport(ctx context.Context, m *machine, snapshot string) error {
	then, err := d.configAt(ctx, m, snapshot)
	if err != nil {
		return surelyNot(err)
	}
	kinds, err := d.storageKinds(ctx, m.node)
	if err != nil {
		return err
	}
	var commands [][]string
	for _, one := range then.disks() {
		switch kinds.plugin(one.volume) {
		case "lvmthin":
			commands = append(commands, snapshotCall("deactivate_volumes", one.volume, snapshot))
		case "zfspool":
			i, err := d.describe(ctx, m.node, one.volume)
			if err != nil {
				return err
			}
			_, clone := i.zfsNames(snapshot)
			commands = append(commands, []string{"zfs", "destroy", clone})
		}
	}
	if len(commands) == 0 || d.ssh == nil {
		return nil
	}
	return d.changeOverSSH(ctx, m.node, func(sh *shell) error {
		for _, command := range commands {
			switch err := sh.run(command...); {
			case err == nil, containsAny([]string{err.Error()}, "dataset does not exist", "Failed to find logical volume"):
			case hcp.IsCode(err, hcp.CodeInternal): // The reader of an interrupted transfer may not have exited yet.
				return busy.WithCause(err)
			default:
				return err
			}
		}
		return nil
	})
}

package proxmox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/big"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A data volume is a disk image whose owner is a VMID that no machine has, because Proxmox
// destroys with a machine only the disks that it owns. The image's name is the only record of
// its VM and of HCP's name for it, and has one of three forms:
//
//	vm-999999999-VM-NAME       the long form, with the 32 hex digits of the VM's ID
//	vm-999999999-DIGEST_ID     the short form of the name vol_ID, with the ID in base 36
//	vm-999999999-DIGEST-NAME   the short form of any other name
//
// DIGEST is 62 bits of the SHA-256 of the VM's ID. LVM has the tightest limit: the names of the
// volume group and of snap_VOLUME_SNAPSHOT.qcow2 must fit into 124 characters, which the second
// form meets with a group of up to 24. ZFS allows 255 characters, and RBD at least 95.
const ownedByNobody = "999999999"

const (
	digestLength   = 12
	packedIDLength = 25
	maxLVMNames    = 124
)

var (
	volumeForm = regexp.MustCompile(`(?:^|[:/])vm-` + ownedByNobody +
		`-([0-9a-f]{32}|[0-9a-z]{12})(?:-([A-Za-z][A-Za-z0-9_]{1,39})|_([0-9a-z]{25}))(?:\.(?:raw|qcow2))?$`)
	volumeIDForm = regexp.MustCompile(`^vol_([0-9a-f]{32})$`)
)

var errVolumeNameTooLong = hcp.Errorf(hcp.CodeFeatureNotSupported, "no_snapshots", "a data volume of the VM has a name that is too long for snapshots on its storage").
	WithHint("detach the volume before you create the snapshot, or copy its data to a new volume; if a new volume fails too, ask the operator")

func isDataVolume(volume string) bool { return volumeForm.MatchString(volume) }

// volumeName returns HCP's name for a data volume of the VM, and "" for any other volume.
func volumeName(volume string, vm hcp.VMID) string {
	m := volumeForm.FindStringSubmatch(volume)
	if m == nil || "vm_"+m[1] != string(vm) && m[1] != vmDigest(vm) {
		return ""
	}
	if id, isPacked := new(big.Int).SetString(m[3], 36); isPacked {
		return fmt.Sprintf("vol_%032x", id)
	}
	return m[2]
}

// volumeFile returns the name of a new volume's image, without an extension.
func volumeFile(vm hcp.VMID, name string, isShort bool) string {
	const prefix = "vm-" + ownedByNobody + "-"
	if !isShort {
		return prefix + strings.TrimPrefix(string(vm), "vm_") + "-" + name
	}
	if m := volumeIDForm.FindStringSubmatch(name); m != nil {
		id, _ := new(big.Int).SetString(m[1], 16)
		return prefix + vmDigest(vm) + "_" + base36(id, packedIDLength)
	}
	return prefix + vmDigest(vm) + "-" + name
}

func vmDigest(vm hcp.VMID) string {
	sum := sha256.Sum256([]byte(vm))
	return base36(new(big.Int).SetBytes(sum[:]), digestLength)
}

// base36 returns the last digits of n, padded with zeros.
func base36(n *big.Int, digits int) string {
	text := strings.Repeat("0", digits) + n.Text(36)
	return text[len(text)-digits:]
}

// checkSnapshotNames refuses a snapshot that LVM cannot name in any volume group. Proxmox would
// freeze the guest and snapshot the other disks before it failed.
func (d *Driver) checkSnapshotNames(ctx context.Context, m *machine, snapshot string) error {
	long := slices.DeleteFunc(m.conf.disks(), func(one disk) bool {
		_, image, _ := strings.Cut(one.volume, ":")
		return !isDataVolume(one.volume) || len("snap_"+image+"_"+snapshot) < maxLVMNames
	})
	if len(long) == 0 {
		return nil
	}
	list, err := d.resources(ctx, "storage")
	if err != nil {
		return surelyNot(err)
	}
	for _, one := range long {
		if s, _ := storageOn(list, one.storage(), m.node); s.Plugin == "lvmthin" || s.Plugin == "lvm" && path.Ext(one.volume) == ".qcow2" {
			return errVolumeNameTooLong.WithCause(fmt.Errorf("LVM cannot name a snapshot of %s", one.volume))
		}
	}
	return nil
}

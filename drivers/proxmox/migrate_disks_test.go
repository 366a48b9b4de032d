package proxmox_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// fullCloneOn returns a stopped VM on pve1 whose disk is on a new local storage and whose seed is shared.
func (l *lab) fullCloneOn(storage object) (hcp.VMID, hcp.ProviderRef) {
	l.Helper()
	storage["name"] = "disks"
	l.control("add_storage", storage)
	l.Driver = l.open(withOptions("storage", "disks", "seed_storage", "shared"))
	spec := l.spec()
	spec.Image, spec.Host = strconv.Itoa(l.peer.LocalOnly), "pve1"
	return spec.VM, l.madeFrom(spec)
}

func TestTheCheckPredictsWhetherLocalDisksMigrate(t *testing.T) {
	for _, c := range []struct{ storage, state, host, refusal string }{
		{"zfspool", "snapshot", "pve2", ""},
		{"zfspool", "snapshot running", "pve2", "or stop the VM"},
		{"zfspool", "snapshot running replicated", "pve3", ""},
		{"zfspool", "running replicated", "pve2", "replicated to pve3"},
		{"zfspool", "replicated", "pve2", ""},
		{"dir", "snapshot", "pve2", ""},
		{"dir", "chain snapshot", "pve2", "has snapshots"},
		{"dir", "chain", "pve2", "attached to the running VM"},
		{"lvm", "chain", "pve2", "attached to the running VM"},
		{"lvm", "chain running", "pve2", ""},
	} {
		t.Run(c.storage+" "+c.state, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, nil)
			vm, ref := l.fullCloneOn(object{"type": c.storage, "chain": strings.Contains(c.state, "chain")})
			if w := l.wire(t); strings.Contains(c.state, "snapshot") {
				w.exit(w.do("POST", "/nodes/pve1/qemu/"+ref.ID+"/snapshot", "snapname=before"))
			}
			if strings.Contains(c.state, "running") {
				l.oob("start", ref)
			}
			if strings.Contains(c.state, "replicated") {
				l.control("replicate", object{"vmid": vmid(t, ref)})
			}
			if c.refusal == "" {
				l.migrate(vm, ref, c.host)
				return
			}
			err := l.CheckMigration(t.Context(), vm, ref, c.host)
			l.refuse(err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
			l.expectCause(err, c.refusal)
		})
	}
}

func TestSavedMemoryAndMappedDevicesDoNotBlockAnOfflineMigration(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	vm, ref := l.fullCloneOn(object{"type": "lvmthin"})
	l.intercept(http.StatusOK, map[string]string{"/migrate": `{"data":{"running":0,"local_resources":["usb0"],"mapped-resources":["usb0"],
		"local_disks":[{"volid":"disks:vm-` + ref.ID + `-state-before","is_vmstate":1,"referenced_in_snapshot":{"before":1}}]}}`})
	ok(t, l.CheckMigration(t.Context(), vm, ref, "pve2"))
}

// An administrator may have moved a volume by hand.
func TestAVolumeThatWasCopiedToSharedStorageNoLongerBlocks(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.finish(l.CreateVolume(t.Context(), tok(vm), ref, "data", 1))
	l.expectCause(l.CheckMigration(t.Context(), vm, ref, "pve2"), "hcpctl volume migrate")

	old, w := l.extraVolumes()[0], l.wire(t)
	w.do("POST", "/nodes/pve1/storage/shared/content", "vmid=999999999", "size=1G", "filename="+strings.TrimPrefix(old, "local-lvm:")+".raw")
	w.exit(w.do("DELETE", "/nodes/pve1/storage/local-lvm/content/"+old))
	recorded := drivers.WithVolumeRecords(t.Context(), []drivers.VolumeRecord{{Name: "data", Storage: "pve1/local-lvm"}})
	l.finish(l.AttachVolume(recorded, tok(vm), ref, "data"))
	l.migrate(vm, ref, "pve2")
}

func TestAFailedMigrationQuotesTheTargetNode(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.oob("start", ref)
	ok(t, l.ctl.FailInTask(t.Context(), simapi.OpMigrate, simapi.CodeInternal, 1))
	task, err := l.Migrate(t.Context(), tok(vm), ref, "pve2")
	l.expectCause(l.over(l, task, err), "[pve2] ")
}

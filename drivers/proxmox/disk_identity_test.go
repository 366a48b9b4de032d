package proxmox_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// newLocalUEFI creates a VM on local storage with scsi0 as disk-0 and efidisk0 as disk-1.
func newLocalUEFI(t *testing.T) *adminVM {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec := l.spec()
	spec.Image, spec.Firmware = strconv.Itoa(l.peer.LocalOnly), hcp.FirmwareUEFI
	ref := l.prepared(spec)
	ok(t, l.create(l.Driver, spec, ref))
	return &adminVM{l, spec, ref}
}

// migrateLive moves the running VM to the next node, which renumbers its local disks.
func (a *adminVM) migrateLive() {
	a.Helper()
	a.ref.Host = a.peer.Nodes[(slices.Index(a.peer.Nodes, a.ref.Host)+1)%len(a.peer.Nodes)]
	for _, verb := range []string{"start", "migrate", "stop"} {
		_, err := a.ctl.OOB(a.Context(), simapi.OOBRequest{Verb: verb, VM: a.ref.ID, Host: a.ref.Host})
		ok(a, err)
	}
}

func (a *adminVM) localVolume(n int) string {
	return a.peer.LocalStorage + ":vm-" + a.ref.ID + "-disk-" + strconv.Itoa(n)
}

// growsTo grows the boot disk and checks the sizes of all disks in the order of their keys.
func (a *adminVM) growsTo(gib int, want ...int) {
	a.Helper()
	task, err := a.GrowDisk(a.Context(), tok(a.spec.VM), a.ref, gib)
	ok(a, a.over(a.Driver, task, err))
	d, err := a.Describe(a.Context(), a.ref)
	ok(a, err)
	var sizes []int
	for _, v := range d.Volumes {
		sizes = append(sizes, v.SizeGiB)
	}
	if !slices.Equal(sizes, want) {
		a.Errorf("the disks have %v GiB, want %v", sizes, want)
	}
}

// A migration gave the recorded volume ID to another disk, which a resize grew and a delete destroyed.
func TestOwnershipSurvivesRenumberedVolumes(t *testing.T) {
	for name, test := range map[string]func(a *adminVM){
		"the boot disk and the EFI disk swap their IDs": func(a *adminVM) {
			a.migrateLive()
			if got := a.volumes(); !slices.Equal(got, []string{a.localVolume(1)}) {
				a.Fatalf("the migration did not renumber the boot disk: %q", got)
			}
			a.deleteKeeps()
		},
		"an added disk takes the ID of a created disk": func(a *adminVM) {
			a.set("delete", "efidisk0")
			a.set("delete", "unused0")
			a.set("sata0", a.peer.LocalStorage+":3")
			a.migrateLive()
			a.growsTo(5, 3, 5)
			a.deleteKeeps(a.localVolume(0))
		},
		"an added disk takes the ID of an adopted disk": func(a *adminVM) {
			a.migrateLive()
			a.markAs(a.lab.spec())
			a.set("sata0", a.peer.LocalStorage+":3")
			a.migrateLive()
			a.migrateLive() // back to the first node, which has the seed
			a.growsTo(5, 3, 5)
			a.deleteKeeps(a.localVolume(1), a.localVolume(2))
		},
		"a new disk has the slot and the ID of a created disk": func(a *adminVM) {
			a.set("delete", "scsi0")
			a.set("delete", "unused0")
			a.set("scsi0", a.peer.LocalStorage+":3")
			a.deleteKeeps(a.localVolume(0))
		},
		"the VM boots from an added disk and its own is detached": func(a *adminVM) {
			a.set("sata0", a.peer.LocalStorage+":3")
			a.set("delete", "scsi0")
			_, err := a.GrowDisk(a.Context(), tok(a.spec.VM), a.ref, 5)
			a.refuse(err, hcp.CodeConflict, "disk_not_owned")
			a.deleteKeeps(a.localVolume(0), a.localVolume(2))
		},
	} {
		t.Run(name, func(t *testing.T) { test(newLocalUEFI(t)) })
	}
}

// The guest sees a disk's serial number, so an adoption must not set one.
func TestAdoptionSetsNoSerialNumber(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	a := &adminVM{l, spec, ref}
	added := a.addDisk()
	a.markAs(l.spec())
	list, err := a.ctl.List(t.Context())
	ok(t, err)
	if !slices.ContainsFunc(list.Volumes, func(v simapi.Volume) bool { return v.ID == added && v.Serial == "" }) {
		t.Errorf("got %+v, want %s without a serial number", list.Volumes, added)
	}
}

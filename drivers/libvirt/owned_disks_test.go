package libvirt_test

import (
	"fmt"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// adminVM changes a domain with virsh, as an administrator does.
type adminVM struct {
	lab
	host    peer
	spec    drivers.Spec
	ref     hcp.ProviderRef
	initial []string // the volumes that the pool had before the domain
}

// addDisk attaches a new volume of the pool and returns its name.
func (a *adminVM) addDisk(target string) string {
	a.Helper()
	name := "added-" + a.ref.ID + "-" + target + ".raw"
	a.host.virsh(a, "vol-create-as", "hcp", name, "1M")
	a.host.virsh(a, "attach-disk", a.ref.ID, a.host.virsh(a, "vol-path", "--pool", "hcp", name), target, "--config")
	return name
}

// adopt gives the domain to a new VM. With isOld, the marker is the previous release's.
func (a *adminVM) adopt(isOld bool) {
	a.Helper()
	was := a.spec.VM
	a.spec = a.lab.spec(hcp.FirmwareBIOS)
	if isOld {
		a.host.virsh(a, "metadata", a.ref.ID, "urn:lotuscloud:hcp:1", "--config", "--key", "hcp", "--set", fmt.Sprintf(`<vm id="%s" adopted="yes"/>`, a.spec.VM))
		return
	}
	_, err := a.Driver.(drivers.Adopter).Mark(a.Context(), tok(a.spec.VM, "mark"), a.ref, a.spec, was)
	a.must(err, "mark")
}

// deleteKeeps deletes the VM and checks that exactly these volumes are reported and remain.
func (a *adminVM) deleteKeeps(want ...string) {
	a.Helper()
	var reported []string
	ctx := drivers.WithKeptDisks(a.Context(), func(disks []string) error {
		for _, file := range disks {
			reported = append(reported, path.Base(file))
		}
		return nil
	})
	_, err := a.Delete(ctx, tok(a.spec.VM, "delete"), a.ref)
	a.must(err, "delete")
	remaining := slices.DeleteFunc(a.host.volumes(a), func(name string) bool { return slices.Contains(a.initial, name) })
	for _, name := range remaining {
		a.host.virsh(a, "vol-delete", "--pool", "hcp", name)
	}
	for _, names := range [][]string{want, reported, remaining} {
		slices.Sort(names)
	}
	if reported = slices.Compact(reported); !slices.Equal(reported, want) || !slices.Equal(remaining, want) {
		a.Errorf("the delete reported %q and left %q, want %q", reported, remaining, want)
	}
}

// The delete of an adopted VM destroyed every disk of the domain, including those added later.
func TestDeleteDestroysOnlyRecordedDisks(t *testing.T) {
	one, _ := hosts(t)
	for name, test := range map[string]func(a *adminVM){
		"a disk added to a created VM": func(a *adminVM) { a.deleteKeeps(a.addDisk("vdb")) },
		"a disk added after the adoption": func(a *adminVM) {
			a.addDisk("vdc")
			a.adopt(false)
			a.deleteKeeps(a.addDisk("vdb"))
		},
		"another disk in the slot of the boot disk": func(a *adminVM) {
			boot := string(a.spec.VM) + ".qcow2"
			a.adopt(false)
			a.host.virsh(a, "detach-disk", a.ref.ID, "vda", "--config")
			a.host.virsh(a, "vol-delete", "--pool", "hcp", boot)
			added := a.addDisk("vda")
			_, err := a.Driver.(drivers.Resizer).GrowDisk(a.Context(), tok(a.spec.VM, "grow"), a.ref, 2)
			if err == nil || hcp.AsError(err).Reason != "disk_not_owned" {
				a.Errorf("growing the other disk: got %v, want disk_not_owned", err)
			}
			a.deleteKeeps(added)
		},
		"an overlay that is named after the VM": func(a *adminVM) {
			boot, overlay := string(a.spec.VM)+".qcow2", string(a.spec.VM)+".snap1"
			a.host.virsh(a, "vol-create-as", "hcp", overlay, "1G", "--format", "qcow2", "--backing-vol", boot, "--backing-vol-format", "qcow2")
			a.initial = append(a.initial, overlay)
			a.deleteKeeps(boot)
			a.host.virsh(a, "vol-delete", "--pool", "hcp", overlay)
		},
		"an external snapshot after the adoption": func(a *adminVM) {
			base, overlay := string(a.spec.VM)+".qcow2", "overlay-"+a.ref.ID+".qcow2"
			a.adopt(false)
			dir := path.Dir(a.host.virsh(a, "vol-path", "--pool", "hcp", base))
			a.host.virsh(a, "snapshot-create-as", a.ref.ID, "--disk-only", "--no-metadata", "--diskspec", "vda,file="+path.Join(dir, overlay))
			a.host.virsh(a, "pool-refresh", "hcp")
			a.deleteKeeps(base, overlay)
		},
		"an old marker and one disk": func(a *adminVM) {
			a.adopt(true)
			a.deleteKeeps()
		},
		"an old marker and two disks": func(a *adminVM) {
			first := string(a.spec.VM)
			a.adopt(true)
			a.deleteKeeps(first+".qcow2", first+"-seed.iso", a.addDisk("vdb"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, time.Minute, one)
			a := &adminVM{lab: l, host: one, spec: l.spec(hcp.FirmwareBIOS), initial: one.volumes(t)}
			a.ref = l.create(a.spec)
			test(a)
		})
	}
}

// PX1: the delete of a VM took an attached disk of its other copy for its own, because both are named after the VM.
func TestDeleteKeepsAnAttachedDiskOfTheOtherCopy(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	spec := l.spec(hcp.FirmwareBIOS)
	ref := l.create(spec)
	other := poolDir + string(spec.VM) + drivers.Copy{ID: newVM()}.Suffix() + ".qcow2"
	one.virsh(t, "vol-create-as", "hcp", path.Base(other), "1M", "--format", "qcow2")
	one.virsh(t, "attach-disk", ref.ID, other, "vdb", "--subdriver", "qcow2", "--config")

	var kept []string
	ctx := drivers.WithKeptDisks(drivers.WithCopy(t.Context(), drivers.Copy{}), func(files []string) error { kept = files; return nil })
	_, err := l.Delete(ctx, tok(spec.VM, "delete"), ref)
	l.must(err, "delete")
	if left := one.sh(t, "find", poolDir, "-name", string(spec.VM)+"*"); left != other || !slices.Equal(kept, []string{other}) {
		t.Fatalf("the delete left %q and reported %q, want %s", left, kept, other)
	}
	one.virsh(t, "vol-delete", other)
}

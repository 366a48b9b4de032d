package proxmox_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

type object = map[string]any

// withOptions sets cluster options from pairs of names and values.
func withOptions(pairs ...string) func(*drivers.Config) {
	return func(c *drivers.Config) {
		for pair := range slices.Chunk(pairs, 2) {
			c.Options[pair[0]] = pair[1]
		}
	}
}

func (l *lab) madeFrom(spec drivers.Spec) hcp.ProviderRef {
	l.Helper()
	ref := l.prepared(spec)
	ok(l, l.create(l.Driver, spec, ref))
	return ref
}

func (l *lab) finish(task drivers.Task, err error) {
	l.Helper()
	ok(l, l.over(l.Driver, task, err))
}

func (l *lab) addVolume(vm hcp.VMID, ref hcp.ProviderRef, name string) {
	l.Helper()
	l.finish(l.CreateVolume(l.Context(), tok(vm), ref, name, 3))
	l.finish(l.AttachVolume(l.Context(), tok(vm), ref, name))
}

func (l *lab) probed() hcp.ClusterInfo {
	l.Helper()
	info, err := l.Probe(l.Context())
	ok(l, err)
	return info
}

func (l *lab) expectWarnings(want ...string) {
	l.Helper()
	if got := l.probed().Warnings; !slices.Equal(got, want) {
		l.Errorf("the warnings are %q, want %q", got, want)
	}
}

func (l *lab) withRecord(r drivers.VolumeRecord) context.Context {
	return drivers.WithVolumeRecords(l.Context(), []drivers.VolumeRecord{r})
}

// P3: volume calls needed an answer from every storage, and asked a shared one through a dead node.
func TestVolumeCallsReadOnlyTheStoragesTheyNeed(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec := l.spec()
	spec.Host = "pve3"
	ref := l.madeFrom(spec)
	l.addVolume(spec.VM, ref, "vol_1")
	l.finish(l.Delete(t.Context(), tok(spec.VM), ref))
	l.control("add_storage", object{"name": "usb", "type": "dir"})
	l.control("storage", object{"name": "usb", "offline": true})
	l.control("storage", object{"name": "shared", "node": "pve2", "offline": true})
	l.deaden("pve1", 595)

	for _, c := range []struct {
		name   string
		record drivers.VolumeRecord
		found  int
		reason string
	}{
		{"recorded", drivers.VolumeRecord{Name: "vol_1", Storage: "shared"}, 1, ""},
		{"from an earlier release", drivers.VolumeRecord{Name: "vol_1"}, 1, ""},
		{"moved off an offline storage", drivers.VolumeRecord{Name: "vol_1", Storage: "pve2/usb"}, 1, ""},
		{"deleted", drivers.VolumeRecord{Name: "vol_2", Storage: "shared"}, 1, ""},
		{"on a removed storage", drivers.VolumeRecord{Name: "vol_2", Storage: "old"}, 1, ""},
		{"on a removed node", drivers.VolumeRecord{Name: "vol_2", Storage: "pve9/local-lvm"}, 1, ""},
		{"on an offline storage", drivers.VolumeRecord{Name: "vol_2", Storage: "pve2/usb"}, 0, drivers.ReasonStorageOffline},
		{"on a dead node", drivers.VolumeRecord{Name: "vol_2", Storage: "pve1/local-lvm"}, 0, "unreachable"},
		{"anywhere", drivers.VolumeRecord{Name: "vol_2"}, 0, "unreachable"},
	} {
		list, err := l.open(nil).Volumes(l.withRecord(c.record), spec.VM, hcp.ProviderRef{})
		if len(list) != c.found || (err != nil) != (c.reason != "") || err != nil && (hcp.AsError(err).Reason != c.reason || !drivers.IsLocal(err)) {
			t.Errorf("%s: got %+v and %v, want %d volumes and reason %q", c.name, list, err, c.found, c.reason)
		}
	}
	l.finish(l.DeleteVolume(l.withRecord(drivers.VolumeRecord{Name: "vol_1", Storage: "shared"}), tok(spec.VM), hcp.ProviderRef{}, "vol_1"))
	l.noFiles(spec.VM)
}

// P3: a volume on local storage could not be created while another node was down.
func TestALocalVolumeNeedsOnlyItsOwnNode(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec := l.spec()
	spec.Image = strconv.Itoa(l.peer.LocalOnly)
	ref := l.madeFrom(spec)
	l.control("node", object{"name": "pve2", "hangs": true})
	ctx := l.withRecord(drivers.VolumeRecord{Name: "vol_1", IsNew: true})
	l.finish(l.CreateVolume(ctx, tok(spec.VM), ref, "vol_1", 1))
	l.finish(l.AttachVolume(ctx, tok(spec.VM), ref, "vol_1"))
	if list, err := l.Volumes(ctx, spec.VM, ref); err != nil || len(list) != 1 || list[0].Storage != "pve1/local-lvm" {
		t.Errorf("the volumes are %+v (%v)", list, err)
	}
	l.control("storage", object{"name": "local-lvm", "node": "pve1", "offline": true})
	_, err := l.Volumes(ctx, spec.VM, ref)
	l.refuse(err, hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
}

// P3: new VMs were placed on nodes whose storage was offline, and nothing reported the storage.
func TestPrepareAvoidsNodesWithAnOfflineStorage(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.expectWarnings()
	l.control("storage", object{"name": "local", "node": "pve1", "offline": true})
	l.control("storage", object{"name": "shared", "node": "pve2", "offline": true})
	l.expectWarnings("storage local is offline on pve1", "storage shared is offline on pve2")
	for range 2 {
		if _, ref := l.made(); ref.Host != "pve3" {
			t.Errorf("the VM is on %s, want pve3", ref.Host)
		}
	}
	l.control("storage", object{"name": "shared", "offline": true})
	spec := l.spec()
	_, err := l.Prepare(t.Context(), tok(spec.VM), spec, nil)
	l.refuse(err, hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
}

// P3: one hung storage made every node unreachable in the probe, and failed imports and volume calls.
func TestAHungStorageStopsNothingElse(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Nodes: []string{"pve1"}}, func(c *drivers.Config) { c.CallTimeout = 5 * time.Second })
	l.control("add_storage", object{"name": "nas", "type": "nfs", "shared": true})
	l.control("storage", object{"name": "nas", "hangs": true})
	info := l.probed()
	if h := info.Hosts[0]; !h.Reachable || h.Free.DiskGiB == 0 || len(info.Warnings) != 1 || !strings.Contains(info.Warnings[0], "hung") {
		t.Errorf("the host is %+v, and the warnings are %q", h, info.Warnings)
	}
	spec := l.spec()
	spec.Image = l.imported()
	ref := l.madeFrom(spec)
	if list, err := l.Volumes(l.withRecord(drivers.VolumeRecord{Name: "vol_1", Storage: "shared"}), spec.VM, ref); err != nil || len(list) != 0 {
		t.Errorf("the volumes are %+v (%v), want none", list, err)
	}
}

// P3: one node with an offline storage failed an import for the whole cluster.
func TestAnImportSkipsNodesThatCannotTakeIt(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, withOptions("storage", "local-lvm"))
	l.control("storage", object{"name": "local-lvm", "node": "pve1", "offline": true})
	l.control("host", simapi.HostRequest{Name: "pve2", Down: new(true)})
	spec := l.spec()
	spec.Image = l.imported()
	if ref := l.madeFrom(spec); ref.Host != "pve3" {
		t.Errorf("the VM is on %s, want pve3", ref.Host)
	}
}

// P3: the cloud-init drive went to the storage with the most free space, which the VM then depended on.
func TestTheCloudInitDriveIsBesideTheBootDisk(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, withOptions("seed_storage", "none"))
	l.setConfig(t, l.peer.LocalOnly, "delete=ide2")
	spec := l.spec()
	spec.Image = strconv.Itoa(l.peer.LocalOnly)
	ref := l.madeFrom(spec)
	l.expectConfig(t, ref, map[string]string{"ide2": "local-lvm:vm-" + ref.ID + "-cloudinit,media=cdrom"})
}

// addStorageHooks supplies the hooks for an offline storage and for maintenance mode.
func addStorageHooks(t *testing.T, hooks *drivertest.Hooks, ctl *simctl.Client) {
	control := func(t testing.TB, name string, body object) {
		_, err := ctl.Control(context.Background(), name, body) // A test's context has ended when its cleanup runs.
		ok(t, err)
	}
	control(t, "add_storage", object{"name": "usb", "type": "dir"})
	hooks.OtherStorageDown = func(t testing.TB) {
		control(t, "storage", object{"name": "usb", "offline": true})
		t.Cleanup(func() { control(t, "storage", object{"name": "usb"}) })
	}
	hooks.Maintenance = func(t testing.TB, ref hcp.ProviderRef) string {
		control(t, "node_mode", object{"name": ref.Host, "maintenance": true})
		t.Cleanup(func() { control(t, "node_mode", object{"name": ref.Host}) })
		return ref.Host
	}
}

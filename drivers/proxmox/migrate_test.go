package proxmox_test

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// newSSHLab starts a cluster to whose nodes the driver has SSH access.
func newSSHLab(t *testing.T, options ...string) *lab {
	t.Helper()
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	l.Driver = l.open(func(cfg *drivers.Config) { withSSH(t, peer, nil)(cfg); withOptions(options...)(cfg) })
	return l
}

// localVM returns a stopped VM on pve1 whose disk is on LVM-thin and whose seed is local too.
func (l *lab) localVM() (hcp.VMID, hcp.ProviderRef) {
	l.Helper()
	spec := l.spec()
	spec.Image = strconv.Itoa(l.peer.LocalOnly)
	return spec.VM, l.madeFrom(spec)
}

// repeat makes a call, as a job does, until it has the note.
func (l *lab) repeat(note string, call func(context.Context) (drivers.Task, error)) {
	l.Helper()
	l.until(func() bool {
		task, err := call(l.Context())
		l.finish(task, err)
		return task.Note == note
	})
}

func (l *lab) migrate(vm hcp.VMID, ref hcp.ProviderRef, host string) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyThere, func(ctx context.Context) (drivers.Task, error) { return l.Migrate(ctx, tok(vm), ref, host) })
}

func (l *lab) abort(vm hcp.VMID, ref hcp.ProviderRef, host string) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyAbsent, func(ctx context.Context) (drivers.Task, error) { return l.AbortMigration(ctx, tok(vm), ref, host) })
}

// heldMigration starts a migration to pve2 and waits until it is stuck halfway.
func (l *lab) heldMigration(vm hcp.VMID, ref hcp.ProviderRef) drivers.Task {
	l.Helper()
	ok(l, l.ctl.HangTask(l.Context(), simapi.OpMigrate, 1))
	task, err := l.Migrate(l.Context(), tok(vm), ref, "pve2")
	ok(l, err)
	l.until(func() bool {
		status, err := l.Poll(l.Context(), task.Ref)
		return err == nil && status.State == drivers.TaskRunning && status.Progress == 50
	})
	return task
}

func (l *lab) releaseMigration() {
	l.Helper()
	_, err := l.ctl.Release(l.Context(), simapi.OpMigrate)
	ok(l, err)
}

// expectWholeOn checks that the VM is on the host with its seed in the drive, and that no other copy of the seed exists.
func (l *lab) expectWholeOn(t *testing.T, ref hcp.ProviderRef, host string) {
	t.Helper()
	if ref = l.observed(ref).Ref; ref.Host != host {
		t.Fatalf("the VM is on %s, want %s", ref.Host, host)
	}
	config := l.configOf(t, ref)
	if !strings.Contains(config["ide2"], "hcp-seed-") || strings.Contains(config["description"], "ejected") {
		t.Errorf("the seed is not in its drive: %v", config)
	}
	list, err := l.ctl.List(t.Context())
	ok(t, err)
	for _, v := range list.Volumes {
		if v.Machine == "" {
			t.Errorf("%s is left over", v.ID)
		}
	}
}

func TestMigrationTakesLocalDisksAndTheSeedAlong(t *testing.T) {
	for _, c := range []struct {
		name            string
		isRunning, isHA bool
	}{{"live", true, false}, {"offline", false, false}, {"live under HA", true, true}} {
		t.Run(c.name, func(t *testing.T) {
			l := newSSHLab(t)
			vm, ref := l.localVM()
			if c.isRunning {
				l.oob("start", ref)
			}
			if c.isHA {
				l.oob("ha", ref)
			}
			l.heldMigration(vm, ref)
			l.Driver = l.open(withSSH(t, l.peer, nil)) // Another HCP node takes over.
			task, err := l.Migrate(t.Context(), tok(vm), ref, "pve2")
			l.releaseMigration()
			l.finish(task, err)
			l.migrate(vm, ref, "pve2")
			l.expectWholeOn(t, ref, "pve2")
			if n := l.calls(simapi.OpMigrate); n != 1 {
				t.Errorf("%d migrations were requested, want 1", n)
			}
		})
	}
}

func TestAbortStopsTheMigrationAndRestoresTheSeed(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.heldMigration(vm, ref)
	l.abort(vm, ref, "pve2")
	l.expectWholeOn(t, ref, "pve1")
}

func TestAbortWaitsForTheHAManager(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.oob("ha", ref)
	l.heldMigration(vm, ref)
	task, err := l.AbortMigration(t.Context(), tok(vm), ref, "pve2")
	l.releaseMigration()
	l.finish(task, err)
	l.abort(vm, ref, "pve2")
	l.expectWholeOn(t, ref, "pve2")
}

func TestMigrationFailsIfTheHAManagerDropsTheRequest(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.oob("ha", ref)
	l.oob("ha_holds", ref)
	task, err := l.Migrate(t.Context(), tok(vm), ref, "pve2")
	ok(t, err)
	if again, err := l.Migrate(t.Context(), tok(vm), ref, "pve2"); err != nil || again != task {
		t.Fatalf("a repeated call returned %+v, %v; want the queued request %+v", again, err, task)
	}
	l.control("advance", object{"ms": 180_000})
	l.refuse(l.over(l, task, nil), hcp.CodeConflict, drivers.ReasonCannotMigrate)
	l.abort(vm, ref, "pve2")
	l.expectWholeOn(t, ref, "pve1")
}

func TestMigrationToANodeThatDiesNamesTheCause(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.oob("start", ref)
	task := l.heldMigration(vm, ref)
	l.control("host", object{"name": "pve2", "down": true})
	l.releaseMigration()
	l.expectCause(l.over(l, task, nil), "tunnel replied")
	l.abort(vm, ref, "pve2")
	if config := l.configOf(t, ref); !strings.Contains(config["ide2"], "hcp-seed-") {
		t.Errorf("the seed is not in its drive: %v", config)
	}
}

func TestAStaleMigrationLockIsLeftToTheOperator(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	task := l.heldMigration(vm, ref)
	l.oob("kill_migration", ref)
	l.expectCause(l.over(l, task, nil), "qm unlock "+ref.ID, "QEMU process")
	_, err := l.AbortMigration(t.Context(), tok(vm), ref, "pve2")
	l.expectCause(err, "qm unlock "+ref.ID)
	l.oob("unlock", ref)
	l.finish(l.Start(t.Context(), tok(vm), ref))
	if config := l.configOf(t, ref); !strings.Contains(config["ide2"], "hcp-seed-") {
		t.Errorf("the VM was started without its seed: %v", config)
	}
}

func TestMigrationIsRefusedBeforeAnythingChanges(t *testing.T) {
	type vm struct {
		*lab
		id  hcp.VMID
		ref hcp.ProviderRef
	}
	for cause, arrange := range map[string]func(*testing.T, *vm){
		"node pve2 is unreachable": func(_ *testing.T, v *vm) { v.control("host", object{"name": "pve2", "down": true}) },
		"HA maintenance mode":      func(_ *testing.T, v *vm) { v.control("node_mode", object{"name": "pve2", "maintenance": true}) },
		"storage local-lvm is offline": func(_ *testing.T, v *vm) {
			v.control("storage", object{"name": "local-lvm", "node": "pve2", "offline": true})
		},
		`the lock "backup"`: func(_ *testing.T, v *vm) { v.oob("lock", v.ref) },
		"add private_key":   func(_ *testing.T, v *vm) { v.Driver = v.open(nil) },
		"the data volume data": func(t *testing.T, v *vm) {
			v.finish(v.CreateVolume(t.Context(), tok(v.id), v.ref, "data", 1))
		},
		"has snapshots": func(t *testing.T, v *vm) {
			w := v.wire(t)
			w.exit(w.do("POST", "/nodes/pve1/qemu/"+v.ref.ID+"/snapshot", "snapname=before"))
		},
		"node pve2 does not have only1": func(t *testing.T, v *vm) {
			v.control("add_storage", object{"name": "only1", "type": "dir", "nodes": []string{"pve1"}})
			v.setConfig(t, vmid(t, v.ref), "scsi1=only1:1")
		},
		"hcpctl vm migrate VM --storage-class CLASS": func(_ *testing.T, v *vm) { v.id, v.ref = v.cloneOn("zfspool") },
	} {
		t.Run(cause, func(t *testing.T) {
			v := &vm{lab: newSSHLab(t)}
			v.id, v.ref = v.localVM()
			arrange(t, v)
			before := v.configOf(t, v.ref)["digest"]
			_, err := v.Migrate(t.Context(), tok(v.id), v.ref, "pve2")
			for _, err := range []error{err, v.CheckMigration(t.Context(), v.id, v.ref, "pve2")} {
				v.refuse(err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
				v.expectCause(err, cause)
			}
			if v.configOf(t, v.ref)["digest"] != before {
				t.Error("the VM was changed")
			}
		})
	}
}

func TestMigrationNeedsNoSSHWithoutALocalSeed(t *testing.T) {
	for _, storage := range []string{"shared", "none"} {
		l := newLab(t, proxmoxtest.Options{}, withOptions("seed_storage", storage))
		vm, ref := l.localVM()
		l.oob("start", ref)
		seed := l.configOf(t, ref)["ide2"]
		l.migrate(vm, ref, "pve2")
		l.expectConfig(t, hcp.ProviderRef{ID: ref.ID, Host: "pve2"}, map[string]string{"ide2": seed})
	}
}

func TestMissingAccessOnlyRemovesCapabilities(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	w, who := l.wire(t), "users="+l.peer.User
	w.do("POST", "/access/roles", "roleid=Earlier", "privs=VM.Allocate,VM.Audit,VM.Clone,VM.Config.CDROM,VM.Config.CPU,VM.Config.Cloudinit,"+
		"VM.Config.Disk,VM.Config.HWType,VM.Config.Memory,VM.Config.Network,VM.Config.Options,VM.PowerMgmt")
	w.do("PUT", "/access/acl", "path=/vms", who, "roles=Earlier")
	w.do("PUT", "/access/acl", "path=/vms", who, "roles=HCPMachines", "delete=1")
	ok(t, l.Check(t.Context()))
	have := l.probed().Capabilities
	if !strings.Contains(have[hcp.CapMigrate].Reason, "VM.Migrate") || !strings.Contains(have[hcp.CapDiskExport].Reason, "private_key") ||
		!have.Has(hcp.CapDiskImport) {
		t.Errorf("the capabilities are %+v", have)
	}
}

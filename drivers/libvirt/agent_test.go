package libvirt_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
)

const procFreeze = 335 // REMOTE_PROC_DOMAIN_FSFREEZE

// askAgent sends a command to the guest agent and returns the response.
func (p peer) askAgent(t testing.TB, ref hcp.ProviderRef, command string, arguments map[string]any) string {
	t.Helper()
	raw, err := json.Marshal(struct {
		Execute   string         `json:"execute"`
		Arguments map[string]any `json:"arguments,omitempty"`
	}{command, arguments})
	if err != nil {
		t.Fatal(err)
	}
	return p.virsh(t, "qemu-agent-command", "--block", ref.ID, string(raw))
}

// N8, N9: the agent was not used for mounts or snapshots. Its use must never leave a guest frozen, or let
// a guest block a job.
func TestGuestAgentIsBestEffort(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, 5*time.Minute, one)
	d := l.Driver.(*libvirt.Driver)
	s := l.spec(hcp.FirmwareBIOS)
	s.UserData = []byte("#!/bin/sh\nmke2fs /dev/vdb 8192 && mount -t ext2 /dev/vdb /mnt && echo GUEST-MOUNTED\n")
	ref, token := l.create(s), tok(s.VM, "step")
	done := func(_ drivers.Task, err error) { t.Helper(); l.must(err, "call") }
	done(d.CreateVolume(t.Context(), token, ref, "data", 1))
	t.Cleanup(func() { one.virsh(t, "vol-delete", "--pool", "hcp", string(s.VM)+"-data-data.qcow2") })
	done(d.AttachVolume(t.Context(), token, ref, "data"))
	l.start(s, ref)
	eventually(t, bootWithin, "the guest is ready", func() bool { return strings.Contains(one.console(s), "GUEST-READY") })
	if !strings.Contains(one.console(s), "GUEST-MOUNTED") {
		t.Fatalf("the guest did not mount its volume:\n%s", one.console(s))
	}
	isFrozen := func() bool { return strings.Contains(one.askAgent(t, ref, "guest-fsfreeze-status", nil), "frozen") }

	_, err := d.DetachVolume(t.Context(), token, ref, "data")
	if expectReason(t, "detach", err, "not_stopped"); !strings.Contains(err.Error(), `"/mnt"`) {
		t.Errorf("the refusal does not name the mount point: %v", err)
	}

	// snapshotUntilFrozen starts a snapshot and holds back the response to its freeze.
	snapshotUntilFrozen := func(ctx context.Context, name string) (driver drivers.Driver, release func()) {
		g, held := newGate(t, one.socket()), make(chan struct{})
		g.set(func() { g.held, g.release = procFreeze, held })
		driver = openAt(t, 5*time.Minute, socketURI(one.name, g.path), nil)
		go func() { _, _ = driver.(drivers.Snapshotter).TakeSnapshot(ctx, token, ref, name, false) }()
		eventually(t, time.Minute, "the guest is frozen", isFrozen)
		return driver, func() { close(held) }
	}
	t.Run("a cancelled snapshot thaws", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		_, release := snapshotUntilFrozen(ctx, "cancelled")
		cancel()
		release()
		eventually(t, time.Minute, "the note of the freeze is removed", func() bool { return !strings.Contains(one.virsh(t, "dumpxml", ref.ID), "frozen") })
		if isFrozen() {
			t.Error("the guest is still frozen")
		}
	})
	t.Run("the next process thaws after a crash", func(t *testing.T) {
		crashed, release := snapshotUntilFrozen(t.Context(), "crashed")
		l.must(crashed.Close(), "close")
		release()
		if !isFrozen() {
			t.Fatal("the crash did not leave the guest frozen")
		}
		_, err := d.Snapshots(t.Context(), ref)
		l.must(err, "list the snapshots")
		if names := one.virsh(t, "snapshot-list", "--name", ref.ID); strings.Contains(names, "crashed") {
			t.Errorf("the closed driver took its snapshot: %s", names)
		}
		eventually(t, time.Minute, "the note of the freeze is removed", func() bool { return !strings.Contains(one.virsh(t, "dumpxml", ref.ID), "frozen") })
		if isFrozen() {
			t.Error("the guest is still frozen")
		}
	})
	t.Run("somebody else's freeze stays", func(t *testing.T) {
		one.virsh(t, "domfsfreeze", ref.ID)
		done(d.TakeSnapshot(t.Context(), token, ref, "beside", false))
		if !isFrozen() {
			t.Error("the snapshot thawed the guest")
		}
		one.virsh(t, "domfsthaw", ref.ID)
	})
	t.Run("a hung agent fails nothing", func(t *testing.T) {
		// The guest is ready before its DHCP client has an address.
		eventually(t, time.Minute, "the guest has a lease", func() bool {
			return slices.ContainsFunc(l.get(ref).Addresses, func(a hcp.Address) bool { return a.Source == "lease" })
		})
		one.askAgent(t, ref, "guest-exec", map[string]any{"path": "/bin/sh", "arg": []string{"-c", "sleep 1; killall -STOP qemu-ga; echo GUEST-HUNG >/dev/console"}})
		eventually(t, time.Minute, "the agent hangs", func() bool { return strings.Contains(one.console(s), "GUEST-HUNG") })
		for _, o := range []drivers.Observation{l.get(ref), l.listed(ref)} {
			if o.Power != hcp.PowerRunning || o.Locked || len(o.Addresses) != 1 {
				t.Errorf("the machine is shown as %+v", o)
			}
		}
		done(d.TakeSnapshot(t.Context(), token, ref, "hung", false))
		done(d.Pause(t.Context(), token, ref))
		done(d.Resume(t.Context(), token, ref))
	})
	l.stop(s, ref)
	done(d.DetachVolume(t.Context(), token, ref, "data")) // Stopping the VM is always a way out.
}

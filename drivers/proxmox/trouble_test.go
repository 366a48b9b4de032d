package proxmox_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// Two who change one machine at once: the second must see what the first wrote.
func TestAChangeInBetweenIsMergedAndNotLost(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	a, ref := l.made()
	b := l.spec()
	var once sync.Once
	// Right before our write leaves, another driver gives the machine to another VM.
	other := l.open(nil)
	ctx := drivers.WithPermit(t.Context(), func() error {
		once.Do(func() {
			_, err := other.Mark(t.Context(), tok(b.VM), ref, b, a.VM)
			ok(t, err)
		})
		return nil
	})
	_, err := l.Unmark(ctx, tok(a.VM), ref)
	l.refuse(err, hcp.CodeConflict, "foreign_object")
	if o, err := l.Get(t.Context(), ref); err != nil || o.VM != b.VM {
		t.Errorf("the machine carries %q (%v), want the marker of the one who was faster", o.VM, err)
	}
}

// A snapshot that crashed leaves a lock that only root can take away.
func TestALockThatStaysIsToldAndNotFought(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	l.control("oob", map[string]any{"verb": "crash_snapshot", "vm": ref.ID})
	if o, err := l.Get(t.Context(), ref); err != nil || !o.Locked {
		t.Errorf("the machine shows as %+v (%v)", o, err)
	}
	_, err := l.Delete(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(l.over(l, task, err), hcp.CodeProviderUnavailable, "busy")
	if n, err := l.ctl.Count(t.Context(), simapi.OpPowerOn); err != nil || n.Calls != 1 {
		t.Errorf("the start was sent %d times (%v)", n.Calls, err)
	}
	l.control("oob", map[string]any{"verb": "unlock", "vm": ref.ID})
}

// A node that is broken for weeks must not hold up the others' work; what might be
// on it must not be forgotten either.
func TestABrokenNodeDoesNotStopTheOthers(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	down := true
	l.until(func() bool { // the cluster's list has the tag a moment later
		list, err := l.Find(t.Context(), spec.VM)
		return err == nil && len(list) == 1 && l.listed(ref)
	})
	ok(t, l.ctl.Host(t.Context(), simapi.HostRequest{Name: ref.Host, Down: &down}))
	if refs, err := l.Find(t.Context(), spec.VM); err != nil || len(refs) != 1 || refs[0] != ref {
		t.Errorf("a machine on the broken node is found as %v (%v)", refs, err)
	}
	if refs, err := l.Find(t.Context(), l.spec().VM); err != nil || len(refs) != 0 {
		t.Errorf("a machine that never was is found as %v (%v)", refs, err)
	}
	_, err := l.Get(t.Context(), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
	// Two of three are away: what is left may have been cut off, and proves nothing.
	other := l.peer.Nodes[1]
	if other == ref.Host {
		other = l.peer.Nodes[2]
	}
	ok(t, l.ctl.Host(t.Context(), simapi.HostRequest{Name: other, Down: &down}))
	if refs, err := l.Find(t.Context(), l.spec().VM); err == nil {
		t.Errorf("without a quorum find says %v", refs)
	}
}

// High availability starts again what somebody else stops: its manager is asked.
func TestAMachineUnderHighAvailabilityObeys(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	l.control("oob", map[string]any{"verb": "ha", "vm": ref.ID})
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	if o, err := l.Get(t.Context(), ref); err != nil || o.Power != hcp.PowerRunning {
		t.Errorf("after the start the machine is %+v (%v)", o, err)
	}
	task, err = l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	ok(t, l.over(l, task, err))
	if o, err := l.Get(t.Context(), ref); err != nil || o.Power != hcp.PowerStopped {
		t.Errorf("after the stop the machine is %+v (%v)", o, err)
	}
	task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
}

// B25: an upload was refused, as its parts came in the wrong order.
func TestReportB25_AnImportedImageIsATemplateOnce(t *testing.T) {
	for name, storage := range map[string]string{"one for all": "shared", "one on each node": "local-lvm"} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Options["storage"] = storage })
			content := append([]byte("QFI\xfb"), bytes.Repeat([]byte("image"), 100_000)...)
			raw := sha256.Sum256(content)
			sum := hex.EncodeToString(raw[:])
			artefact, err := l.ImportImage(t.Context(), "debian 13", sum, int64(len(content)), bytes.NewReader(content))
			ok(t, err)
			again, err := l.ImportImage(t.Context(), "debian 13", sum, int64(len(content)), strings.NewReader("never read"))
			ok(t, err)
			if want := map[string]int{"shared": 1, "local-lvm": 3}[storage]; artefact != again || len(strings.Split(artefact, ",")) != want {
				t.Errorf("the image is %q, then %q, want %d templates", artefact, again, want)
			}
			spec := l.spec()
			spec.Image = artefact
			ok(t, l.create(l, spec, l.prepared(spec)))
			if refs, err := l.Find(t.Context(), spec.VM); err != nil || len(refs) != 1 {
				t.Errorf("find shows %v (%v)", refs, err)
			}
			_, err = l.ImportImage(t.Context(), "broken", strings.Repeat("ab", 32), int64(len(content)), bytes.NewReader(content))
			l.refuse(err, hcp.CodeInvalidRequest, "invalid_image")
		})
	}
}

// A delete was cut after the disc had left its drive: the file, with the tenant's
// secrets on it, outlived the machine.
func TestADeleteThatIsCutLeavesNoDiscInTheEnd(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	for _, op := range []simapi.Op{simapi.OpConfigure, simapi.OpDeleteVolume, simapi.OpDelete} {
		spec, ref := l.made()
		ok(t, l.ctl.CommitThenDrop(t.Context(), op, 1))
		_, err := l.Delete(t.Context(), tok(spec.VM), ref)
		l.refuse(err, hcp.CodeOutcomeUnknown, "connection_lost")
		l.until(func() bool {
			task, err := l.Delete(t.Context(), tok(spec.VM), ref)
			return l.over(l, task, err) == nil
		})
		l.noFiles(spec.VM)
	}
}

// A sweep knew the boot disk only: a machine with two disks seemed to have drifted.
func TestASweepSeesWhatALookSees(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	for _, add := range []int{0, 3, 4} {
		if add > 0 {
			_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "add_disk", VM: ref.ID, GiB: add})
			ok(t, err)
			// A disk that is added by hand shows when the machine's line changes, or in a while.
			task, err := l.Resize(t.Context(), tok(spec.VM), ref, add, 128)
			ok(t, l.over(l, task, err))
		}
		want, err := l.Get(t.Context(), ref)
		ok(t, err)
		_, err = l.Inventory(t.Context(), func(got drivers.Observation) error {
			want.At, got.At = time.Time{}, time.Time{}
			if got.Ref == ref && !reflect.DeepEqual(got, want) {
				t.Errorf("the sweep shows %+v, the look %+v", got, want)
			}
			return nil
		})
		ok(t, err)
	}
}

// An imported image has no firmware of its own: the machine's record says which.
func TestACopyGetsTheFirmwareThatIsAsked(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec := l.spec()
	spec.Firmware = hcp.FirmwareUEFI
	ref := l.prepared(spec)
	ok(t, l.create(l, spec, ref))
	if d, err := l.Describe(t.Context(), ref); err != nil || d.Firmware != hcp.FirmwareUEFI || d.DiskGiB != spec.DiskGiB {
		t.Errorf("the machine is %+v (%v)", d, err)
	}
}

// User data must arrive byte for byte or not at all.
func TestWithoutAStoreForSeedsUserDataIsRefusedAndKeysGoIn(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Options["seed_storage"] = "none" })
	spec := l.spec()
	spec.SSHKeys = []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN3Y087JxL+6tbCrpqGcl5KNiIN+eXRvamVgW1ZRTEdC me@home", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBUYGx4hJCcqLTAzNjk8P0JFSEtOUVRXWl1gY2ZpbG9y"}
	ref := l.prepared(spec)
	ok(t, l.create(l, spec, ref))
	spec.UserData = []byte("#cloud-config\n")
	_, _, err := l.Configure(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeFeatureNotSupported, "no_user_data")
}

// A guest that does not listen is not cut off unless somebody asks for it.
func TestADeafGuestRunsOn(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Powerdown: 50 * time.Millisecond}}, nil)
	spec, ref := l.made()
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	l.control("oob", map[string]any{"verb": "deafen", "vm": ref.ID})
	task, err = l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopGraceful)
	l.refuse(l.over(l, task, err), hcp.CodeConflict, "still_running")
	if o, err := l.Get(t.Context(), ref); err != nil || o.Power != hcp.PowerRunning {
		t.Errorf("the machine is %+v (%v)", o, err)
	}
}

// A tenant whose request was fine was told that it is not valid, as Proxmox had refused
// what HCP made of it.
func TestWhatHCPGotWrongIsNotTheTenantsFault(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Options["seed_storage"] = "none" })
	spec, ref := l.made()
	ok(t, l.ctl.Fail(t.Context(), simapi.OpPowerOn, "400", 1))
	_, err := l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeInternal, "hypervisor_error")
	spec = l.spec()
	spec.SSHKeys = []string{"no key at all"}
	l.refuse(l.create(l, spec, l.prepared(spec)), hcp.CodeInvalidRequest, "invalid_key")
}

// The task of a delete had ended well, and the machine was still there: its quota was
// given back, and nobody looked after it any more.
func TestADeleteIsDoneWhenTheMachineIsGone(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	ok(t, l.ctl.CommitNoop(t.Context(), simapi.OpDelete, 1))
	task, err := l.Delete(t.Context(), tok(spec.VM), ref)
	l.refuse(l.over(l, task, err), hcp.CodeVerificationFailed, "still_there")
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpDelete, 1))
	task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	ok(t, err)
	_, err = l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "recycle", VM: ref.ID}) // to a stranger, who is none of ours
	ok(t, err)
	_, err = l.ctl.Release(t.Context(), simapi.OpDelete)
	ok(t, err)
	ok(t, l.over(l, task, nil))
	if o, err := l.Get(t.Context(), ref); err != nil || o.VM != "" {
		t.Errorf("the stranger shows as %+v (%v)", o, err)
	}
}

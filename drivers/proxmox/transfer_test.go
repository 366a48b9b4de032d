package proxmox_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

func qemuImg(t testing.TB, args ...string) {
	t.Helper()
	testenv.NeedTools(t, "qemu-img")
	if out, err := exec.CommandContext(t.Context(), "qemu-img", args...).CombinedOutput(); err != nil {
		t.Fatalf("qemu-img %v: %v: %s", args, err, out)
	}
}

// smallDisk returns a raw disk of 1 MiB that is filled with the text, and the same disk as qcow2.
func smallDisk(t testing.TB, text string) (raw string, file drivers.DiskFile) {
	t.Helper()
	raw = filepath.Join(t.TempDir(), "disk")
	ok(t, os.WriteFile(raw, bytes.Repeat([]byte(text), 1<<20)[:1<<20], 0o600))
	qemuImg(t, "convert", "-f", "raw", "-O", "qcow2", raw, raw+".qcow2")
	content, err := os.ReadFile(raw + ".qcow2")
	ok(t, err)
	return raw, drivers.DiskFile{Format: hcp.FormatQCOW2, Size: int64(len(content)), Content: bytes.NewReader(content),
		SHA256: func() string { return fmt.Sprintf("%x", sha256.Sum256(content)) }}
}

// cloneOn returns a VM on pve1 that is cloned from smallDisk("image") on a new local storage of the type.
func (l *lab) cloneOn(storageType string) (hcp.VMID, hcp.ProviderRef) {
	l.Helper()
	storageType, isChain := strings.CutSuffix(storageType, "-chain")
	storageType, isKRBD := strings.CutSuffix(storageType, "-krbd")
	l.control("add_storage", object{"name": "disks", "type": storageType, "chain": isChain, "krbd": isKRBD, "nodes": []string{"pve1", "pve2"}})
	l.Driver = l.open(func(cfg *drivers.Config) { withSSH(l, l.peer, nil)(cfg); withOptions("storage", "disks")(cfg) })
	_, file := smallDisk(l, "image")
	artefact, err := l.ImportImage(l.Context(), "small", file.SHA256(), file.Size, io.NewSectionReader(file.Content, 0, file.Size))
	ok(l, err)
	spec := l.spec()
	spec.Image, spec.Host, spec.DiskGiB = artefact, "pve1", 0
	return spec.VM, l.madeFrom(spec)
}

func (l *lab) expectDisk(vm hcp.VMID, ref hcp.ProviderRef, volume, raw string) {
	l.Helper()
	l.expectContent(raw, func(receive receiver) error { return l.ReadDisk(l.Context(), tok(vm), ref, volume, receive) })
}

type receiver = func(drivers.DiskLayer) error

func (l *lab) expectContent(raw string, read func(receiver) error) {
	l.Helper()
	var top, format string
	ok(l, read(func(layer drivers.DiskLayer) error {
		content, err := io.ReadAll(layer.Content)
		name := filepath.Join(l.TempDir(), "layer")
		ok(l, errors.Join(err, os.WriteFile(name, content, 0o600)))
		if top != "" {
			qemuImg(l, "rebase", "-u", "-f", string(layer.Format), "-b", top, "-F", format, name)
		}
		top, format = name, string(layer.Format)
		return nil
	}))
	qemuImg(l, "compare", "-f", "raw", "-F", format, raw, top)
}

func (l *lab) setRetired(vm hcp.VMID, ref hcp.ProviderRef, isRetired bool) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyThere, func(ctx context.Context) (drivers.Task, error) { return l.SetRetired(ctx, tok(vm), ref, isRetired) })
}

// extraVolumes lists every volume but the boot disks and the seeds.
func (l *lab) extraVolumes() (ids []string) {
	l.Helper()
	list, err := l.ctl.List(l.Context())
	ok(l, err)
	for _, v := range list.Volumes {
		if !strings.Contains(v.ID, "hcp-seed-") {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

func TestDisksAreTransferredOnEveryStorageType(t *testing.T) {
	image, _ := smallDisk(t, "image")
	raw, file := smallDisk(t, "moved")
	for storageType, extension := range map[string]string{"dir": ".qcow2", "dir-chain": ".qcow2", "lvm": ".qcow2", "lvmthin": "", "zfspool": "", "rbd": ""} {
		t.Run(storageType, func(t *testing.T) {
			l := newSSHLab(t)
			vm, ref := l.cloneOn(storageType)
			l.expectDisk(vm, ref, drivers.BootDisk, image)

			// CreateVolume would make it 1 GiB, all of which a raw export sends.
			l.wire(t).do("POST", "/nodes/pve1/storage/disks/content", "vmid=999999999", "size=1M",
				"filename=vm-999999999-"+strings.TrimPrefix(string(vm), "vm_")+"-data"+extension)
			l.finish(l.AttachVolume(t.Context(), tok(vm), ref, "data"))
			before, volumes := l.configOf(t, ref), l.extraVolumes()
			for _, volume := range []string{drivers.BootDisk, "data", "data"} {
				ok(t, l.WriteDisk(t.Context(), tok(vm), ref, volume, file))
				l.expectDisk(vm, ref, volume, raw)
			}
			l.expectConfig(t, ref, map[string]string{"description": before["description"], "scsi1": before["scsi1"], "unused0": ""})
			if now := l.extraVolumes(); !slices.Equal(now, volumes) {
				t.Errorf("the volumes are %v, want %v", now, volumes)
			}
			l.finish(l.Delete(t.Context(), tok(vm), ref))
			if now := l.extraVolumes(); !slices.Equal(now, volumes) {
				t.Errorf("the delete left %v, want only %v", now, volumes)
			}
		})
	}
}

func TestDeleteRemovesWhatAnInterruptedImportLeft(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil) // The boot disk needs no SSH.
	spec := l.spec()
	spec.BlankDisk = true
	ref := l.madeFrom(spec)
	l.setRetired(spec.VM, ref, true)
	_, file := smallDisk(t, "moved")
	l.refuse(l.WriteDisk(t.Context(), tok(spec.VM), ref, "data", file), hcp.CodeFeatureNotSupported, "unsupported")

	ok(t, l.ctl.HangTask(t.Context(), simapi.OpConfigure, 3)) // The first two changes only write the note.
	ctx, cancel := context.WithCancel(t.Context())
	written := make(chan error)
	go func() { written <- l.WriteDisk(ctx, tok(spec.VM), ref, drivers.BootDisk, file) }()
	l.until(func() bool {
		return strings.Contains(l.wire(t).do("GET", "/nodes/"+ref.Host+"/tasks", "source=active").body, "qmconfig")
	})
	if cancel(); <-written == nil {
		t.Fatal("the interrupted call succeeded")
	}
	_, err := l.Delete(t.Context(), tok(spec.VM), ref)
	l.expectCause(err, "is still running")
	_, err = l.ctl.Release(t.Context(), simapi.OpConfigure)
	ok(t, err)
	l.until(func() bool { return l.configOf(t, ref)["unused0"] != "" })
	l.finish(l.Delete(t.Context(), tok(spec.VM), ref))
	if left := l.extraVolumes(); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}

func TestReadDiskReturnsTheReceiversErrorUnchanged(t *testing.T) {
	testenv.NeedTools(t, "qemu-img")
	l := newSSHLab(t)
	vm, ref := l.localVM()
	full := errors.New("the scratch disk is full")
	if err := l.ReadDisk(t.Context(), tok(vm), ref, drivers.BootDisk, func(drivers.DiskLayer) error { return full }); err != full {
		t.Errorf("got %v, want %v", err, full)
	}
}

func TestReadDiskFailsIfTheVMWasStartedMeanwhile(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.cloneOn("rbd")
	err := l.ReadDisk(t.Context(), tok(vm), ref, drivers.BootDisk, func(drivers.DiskLayer) error { l.oob("start", ref); return nil })
	l.refuse(err, hcp.CodeConflict, "not_stopped")
}

func TestRetiringKeepsTheAdministratorsSettings(t *testing.T) {
	l := newSSHLab(t)
	spec, ref := l.made()
	w := l.wire(t)
	l.setConfig(t, vmid(t, ref), "onboot=1")
	w.do("POST", "/cluster/ha/resources", "sid=vm:"+ref.ID, "state=stopped", "max_restart=5", "comment=by hand")
	haResource := func() string { return w.do("GET", "/cluster/ha/resources/vm:"+ref.ID).body }
	before, haBefore := l.configOf(t, ref), haResource()

	hardware, err := l.Hardware(t.Context(), spec.VM, ref)
	if err != nil || len(hardware.Blockers) != 1 || !strings.Contains(hardware.Blockers[0], "Sys.Console") {
		t.Errorf("got %+v, %v; want the missing privilege as a blocker", hardware, err)
	}
	_, err = l.SetRetired(t.Context(), tok(spec.VM), ref, true) // It fails halfway.
	l.refuse(err, hcp.CodeProviderUnavailable, "forbidden")
	w.do("POST", "/access/roles", "roleid=HA", "privs=Sys.Console")
	w.do("PUT", "/access/acl", "path=/", "roles=HA", "users="+l.peer.User, "tokens="+l.peer.User+"!hcp", "propagate=0")

	l.setRetired(spec.VM, ref, true)
	l.expectConfig(t, ref, map[string]string{"onboot": "", "tags": before["tags"] + ";hcp-retired"})
	if o := l.swept(ref); o.HAManaged || !o.Retired {
		t.Errorf("the retired VM is listed as %+v", o)
	}
	l.setRetired(spec.VM, ref, false)
	l.expectConfig(t, ref, map[string]string{"digest": before["digest"]})
	if now := haResource(); now != haBefore {
		t.Errorf("the HA resource is %s, want %s", now, haBefore)
	}
}

func TestCheckLogsInToEveryNode(t *testing.T) {
	l := newSSHLab(t)
	ok(t, l.Check(t.Context()))
	other := proxmoxtest.Start(t, proxmoxtest.Options{}).SSH
	_, otherKey, _ := strings.Cut(other["known_hosts"], " ")
	for cause, fields := range map[string]map[string]string{
		"unable to authenticate":        {"private_key": other["private_key"]},
		"does not match the pinned key": {"known_hosts": "", "host_key": otherKey},
		"known_hosts has no valid key":  {"known_hosts": other["known_hosts"]},
	} {
		err := l.open(withSSH(t, l.peer, fields)).Check(t.Context())
		l.refuse(err, hcp.CodeProviderUnavailable, "misconfigured")
		l.expectCause(err, cause, "node pve1", "node pve3")
	}
	duringUpgrade := l.open(func(cfg *drivers.Config) { withSSH(t, l.peer, nil)(cfg); cfg.FormatEnabled = nil })
	l.refuse(duringUpgrade.Check(t.Context()), hcp.CodeInvalidRequest, "invalid_credentials")

	for _, fields := range []map[string]string{{"private_key": ""}, {"private_key": "text"}, {"known_hosts": ""}, {"ssh_hosts": "pve1"}, {"ssh_hosts": "pve1=root@host"}} {
		cfg := drivers.Config{Endpoint: l.peer.URL, Credentials: tokenOf(t, l.peer)}
		withSSH(t, l.peer, fields)(&cfg)
		_, err := proxmox.Open(t.Context(), cfg)
		l.refuse(err, hcp.CodeInvalidRequest, "invalid_credentials")
	}
}

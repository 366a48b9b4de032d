package proxmox_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

func (l *lab) importISO(content string) string {
	l.Helper()
	artefact, err := l.ImportISO(l.Context(), "installer", fmt.Sprintf("%x", sha256.Sum256([]byte(content))), int64(len(content)), strings.NewReader(content))
	ok(l, err)
	return artefact
}

func (l *lab) setISO(vm hcp.VMID, ref hcp.ProviderRef, artefact string, bootsFirst bool) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyThere, func(ctx context.Context) (drivers.Task, error) {
		return l.SetISO(ctx, tok(vm), ref, artefact, bootsFirst)
	})
}

func TestRunningVMChangesOnlyTheMedium(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	iso := l.importISO("one")
	spec, ref := l.running()
	refused := func(bootsFirst bool) {
		t.Helper()
		_, err := l.SetISO(t.Context(), tok(spec.VM), ref, iso, bootsFirst)
		l.refuse(err, hcp.CodeConflict, "not_stopped")
	}
	refused(false)
	l.expectConfig(t, ref, map[string]string{"ide0": "", "boot": "order=scsi0;ide2"})

	l.oob("stop", ref)
	l.setISO(spec.VM, ref, iso, true)
	l.oob("start", ref)
	l.setISO(spec.VM, ref, "", false)
	refused(false)
	l.expectConfig(t, ref, map[string]string{"ide0": "none,media=cdrom", "boot": "order=ide0;scsi0;ide2"})
	l.setISO(spec.VM, ref, iso, true)

	l.oob("stop", ref)
	l.setISO(spec.VM, ref, iso, false)
	l.expectConfig(t, ref, map[string]string{"ide0": iso + ",media=cdrom", "boot": "order=scsi0;ide0;ide2"})

	seed, _, _ := strings.Cut(l.configOf(t, ref)["ide2"], ",")
	_, err := l.SetISO(t.Context(), tok(spec.VM), ref, seed, false)
	l.refuse(err, hcp.CodeNoCapacity, "no_artefact")
	l.refuse(l.CheckArtefact(t.Context(), seed), hcp.CodeInvalidRequest, "invalid_artefact")
	l.refuse(l.CheckArtefact(t.Context(), strings.Replace(iso, "local:", "shared:", 1)), hcp.CodeInvalidRequest, "invalid_artefact")
	ok(t, l.CheckArtefact(t.Context(), iso))
}

func TestISOImportSkipsADeadNodeAndOfflineStorage(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.vmWith(func(s *drivers.Spec) { s.Host = "pve2" })
	l.control("storage", object{"name": "local", "node": "pve2", "offline": true})
	l.deaden("pve3", 595)
	iso := l.importISO("one")
	_, err := l.SetISO(t.Context(), tok(spec.VM), ref, iso, false)
	l.refuse(err, hcp.CodeProviderUnavailable, "storage_offline")

	l.control("storage", object{"name": "local"})
	_, err = l.SetISO(t.Context(), tok(spec.VM), ref, iso, false)
	l.refuse(err, hcp.CodeNoCapacity, "no_artefact")
	l.setISO(spec.VM, ref, l.importISO("one"), false)

	_, err = l.ImportISO(t.Context(), "installer", strings.Repeat("0", 64), 3, strings.NewReader("two"))
	l.refuse(err, hcp.CodeInvalidRequest, "invalid_image")
}

func TestTheProbeWarnsOfALocalISOUnderHA(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	l.until(func() bool { return l.listed(ref) })
	l.oob("ha", ref)
	iso := l.importISO("one")
	l.expectWarnings()
	l.setISO(spec.VM, ref, iso, false)
	l.expectWarnings("VM " + ref.ID + " has an ISO image on the local storage local, so the HA manager cannot migrate it; eject the image")
	l.setISO(spec.VM, ref, "", false)
	l.expectWarnings()
}

func TestVMMigratesOnlyWithASharedISO(t *testing.T) {
	l := newSSHLab(t)
	spec, ref := l.vmWith(func(*drivers.Spec) {})
	l.setISO(spec.VM, ref, l.importISO("one"), false)
	l.expectCause(l.CheckMigration(t.Context(), spec.VM, ref, "pve2"), "must be ejected")

	l.Driver = l.open(func(c *drivers.Config) { withSSH(t, l.peer, nil)(c); withOptions("iso_storage", "shared")(c) })
	shared := l.importISO("one")
	l.setISO(spec.VM, ref, shared, false)
	l.migrate(spec.VM, ref, "pve2")
	l.expectConfig(t, l.observed(ref).Ref, map[string]string{"ide0": shared + ",media=cdrom"})
}

func TestPruningDeletesOnlyOwnUnusedISOs(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Cluster, c.Options["iso_storage"] = "other", "shared" })
	foreign := l.importISO("unused")
	l.Driver = l.open(withOptions("iso_storage", "shared"))
	kept, inSnapshot, inserted, unused := l.importISO("kept"), l.importISO("snapshot"), l.importISO("inserted"), l.importISO("unused")
	spec, ref := l.vmWith(func(s *drivers.Spec) { s.Host = "pve2" })
	l.setISO(spec.VM, ref, inSnapshot, false)
	l.finish(l.TakeSnapshot(t.Context(), tok(spec.VM), ref, "s1", false))
	l.setISO(spec.VM, ref, inserted, false)
	l.until(func() bool { return l.listed(ref) })
	prune := func(dryRun bool, want ...string) {
		t.Helper()
		list, err := l.PruneImages(t.Context(), []string{kept}, dryRun)
		ok(t, err)
		var deleted []string
		for _, u := range list {
			if u.KeptBecause == "" {
				deleted = append(deleted, u.Artefact)
			}
		}
		if !slices.Equal(deleted, want) {
			t.Errorf("pruning reports %+v, want %v deleted", list, want)
		}
	}
	prune(true, unused)
	prune(false, unused)
	prune(false)
	l.deaden("pve2", 595)
	prune(false)
	for _, artefact := range []string{foreign, kept, inSnapshot, inserted} {
		ok(t, l.CheckArtefact(t.Context(), artefact))
	}
}

package libvirt_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// HV1: the source of a volume was deleted once the domain had arrived, even if the volume's copy was partial or outdated.
func TestMigrationKeepsASourceWhoseCopyIsNotKnownToBeComplete(t *testing.T) {
	for name, spoil := range map[string]func(m *migrant, file string){
		"an administrator finished an interrupted migration": func(m *migrant, file string) {
			m.target.sh(m.TB, "truncate", "--size", "65536", file)
			record := fmt.Sprintf("<migration source='%s' target='%s'><file>%s</file></migration>", m.source.name, m.target.name, file)
			for _, p := range []peer{m.source, m.target} {
				p.virsh(m.TB, "metadata", m.ref.ID, "urn:lotuscloud:hcp:migration:1", "--key", "hcpmigration", "--set", record)
			}
			m.source.virsh(m.TB, "vol-delete", poolDir+string(m.spec.VM)+".qcow2")
		},
		"the source changed after the copy": func(m *migrant, file string) {
			m.source.sh(m.TB, "qemu-io", "-c", "write 0 512", file)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMigrant(t, func(*drivers.Spec) {})
			file := poolDir + m.addVolume("data", false)
			m.await(m.migrate())
			spoil(m, file)

			var kept []string
			ctx := drivers.WithKeptDisks(t.Context(), func(files []string) error { kept = files; return nil })
			_, err := m.Driver.(drivers.Migrator).Migrate(ctx, tok(m.spec.VM, "migrate"), m.ref, m.target.name)
			m.must(err, "clean up")
			if !strings.Contains(m.files(m.source), file) || !slices.Equal(kept, []string{file + " on " + m.source.name}) {
				t.Fatalf("the source has %q, and the leftovers are %q", m.files(m.source), kept)
			}
			m.source.virsh(t, "vol-delete", file)
		})
	}
}

// HV1: after an administrator had finished an interrupted migration, the partial copy of a volume could be attached.
func TestAPartialVolumeOfAMigrationIsNeverAttached(t *testing.T) {
	const procUpload = 208 // REMOTE_PROC_STORAGE_VOL_UPLOAD
	m := newMigrant(t, func(s *drivers.Spec) { s.BlankDisk, s.Image = true, "" })
	file := poolDir + m.addVolume("data", false)
	g := newGate(t, m.target.socket())
	interrupt := func() { // The volume is the first file to be copied.
		g.set(func() { g.cutBefore = procUpload })
		direct := m.Driver
		m.Driver = openAt(t, time.Minute, m.source.uri()+","+socketURI(m.target.name, g.path), nil)
		task, err := m.migrate()
		m.must(err, "migrate")
		eventually(t, time.Minute, "the copy is interrupted", func() bool {
			status, err := m.Poll(t.Context(), task.Ref)
			return err == nil && status.State != drivers.TaskRunning
		})
		m.Driver = direct
		m.target.sh(t, "test", "-f", file)
	}
	interrupt()
	m.repeat(m.abort, drivers.NoteAlreadyAbsent)
	m.requireOnlyOn(m.source, m.target, hcp.PowerStopped)

	interrupt()
	definition := m.source.virsh(t, "dumpxml", "--security-info", m.ref.ID)
	m.target.sh(t, "sh", "-c", `echo "$0" | virsh define /dev/stdin`, definition)
	m.source.virsh(t, "undefine", m.ref.ID)
	_, err := m.Driver.(drivers.DiskManager).AttachVolume(t.Context(), tok(m.spec.VM, "attach"), m.ref, "data")
	if !hcp.IsCode(err, hcp.CodeNotFound) || !strings.Contains(fmt.Sprint(hcp.AsError(err).Err), file+".partial") {
		t.Errorf("attaching the partial copy gave %v", err)
	}
	m.target.virsh(t, "undefine", m.ref.ID)
	m.source.sh(t, "sh", "-c", `echo "$0" | virsh define /dev/stdin`, definition)
	m.repeat(m.abort, drivers.NoteAlreadyAbsent)
}

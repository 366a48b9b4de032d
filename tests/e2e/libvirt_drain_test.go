package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

func TestLibvirtHostDrainKeepsATCPConnectionOpen(t *testing.T) {
	l := newMigrationLab(t)
	l.operator(t, "host", "cordon", l.target.Name)
	stopped := l.w.P.Made(t, "stopped", harness.With("zone", "libvirt"), harness.With("image", "guest"),
		harness.With("networks", []string{"guests"}), harness.With("power", "stopped"))
	l.operator(t, "host", "uncordon", l.target.Name)

	l.echoDuring(t, func() { l.operator(t, "host", "drain", l.source.Name, "--yes") })

	l.source, l.target = l.target, l.source
	l.requireOnSource(t, "running")
	if state := l.source.Virsh(t, "domstate", stopped.ID.UUID()); state != "shut off" {
		t.Errorf("the stopped VM is %s", state)
	}
	if left := onHost(t, l.target, "find /var/lib/libvirt -name 'vm_*'"); left != "" {
		t.Errorf("the drained host has these files: %s", left)
	}
	l.w.P.Succeeds(t, harness.Accepted(t, l.w.P.Delete("/vms/"+string(stopped.ID))).JobID, migrationWithin)
}

// echoDuring uses the open connection while migrate runs, and once more afterwards.
func (l *migrationLab) echoDuring(t *testing.T, migrate func()) {
	migrating, migrated := context.WithCancel(t.Context())
	defer migrated()
	var longest time.Duration
	result := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && migrating.Err() == nil; harness.Pause(20 * time.Millisecond) {
			began := time.Now()
			err = l.echo()
			longest = max(longest, time.Since(began))
		}
		result <- err
	}()
	migrate()
	migrated()
	ok(t, <-result)
	ok(t, l.echo())
	t.Logf("the longest round trip during the migration took %s", longest)
}

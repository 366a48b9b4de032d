package vsphere_test

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// The simulator registers a clone first and sets its marker and disks afterwards. The fake
// must not show those steps: every test that polls for a new VM relies on it.
func TestCloneIsCompleteWhenItBecomesVisible(t *testing.T) {
	t.Parallel()
	l := newLab(t, vspheretest.Options{Task: 20 * time.Millisecond}, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for range 20 {
		spec := l.spec()
		ref := l.prepared(spec)
		task, err := l.Create(ctx, tok(spec.VM), ref, spec)
		ok(t, err)
		seen, err := l.Get(ctx, ref)
		for hcp.IsCode(err, hcp.CodeNotFound) {
			seen, err = l.Get(ctx, ref)
		}
		ok(t, err)
		if seen.VM != spec.VM || seen.Disks != 1 {
			t.Fatalf("the clone is visible with marker %q and %d disks, want %s and 1", seen.VM, seen.Disks, spec.VM)
		}
		ok(t, l.over(l.Driver, task, nil))
	}
}

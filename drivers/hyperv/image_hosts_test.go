package hyperv_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
)

// missedImport imports raw while the second of two hosts is down, and returns a VM of that image.
func missedImport(t *testing.T, raw []byte) (*lab, labVM) {
	l := newLab(t, hypervtest.Options{Hosts: 2})
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Down = true })
	artefact, err := importFrom(t, l.d, raw)
	ok(t, err)
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].Down = false })
	return l, l.prepared(func(s *drivers.Spec) { s.Image = artefact })
}

func TestAHostThatMissedAnImportAsksForTheImageWhenTheOthersAreFull(t *testing.T) {
	t.Parallel()
	raw := rawDisk(mib)
	l, v := missedImport(t, raw)
	l.created(func(s *drivers.Spec) { s.Host = l.Hosts[0] })
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].MemoryBytes = 768 * mib })
	_, err := l.d.Prepare(t.Context(), v.tok, v.spec, nil)
	wantError(t, err, hcp.CodeNoCapacity, "no_artefact")
	_, err = importFrom(t, l.d, raw)
	ok(t, err)
	if ref, err := l.d.Prepare(t.Context(), v.tok, v.spec, nil); err != nil || ref.Host != l.Hosts[1] {
		t.Errorf("the VM goes to %+v, %v", ref, err)
	}
}

// HCP withdraws an image from a cluster that reports it missing twice within an hour.
func TestAHostThatCannotStoreAnImageDoesNotAskForItAgain(t *testing.T) {
	t.Parallel()
	raw := rawDisk(mib)
	l, v := missedImport(t, raw)
	l.Edit(func(w *hypervtest.World) { w.Hosts[1].DiskBytes = 1 })
	v.spec.Host = l.Hosts[1]
	_, err := l.d.Prepare(t.Context(), v.tok, v.spec, nil)
	wantError(t, err, hcp.CodeNoCapacity, "no_artefact")
	_, err = importFrom(t, l.d, raw)
	ok(t, err)
	_, err = l.d.Prepare(t.Context(), v.tok, v.spec, nil)
	wantError(t, err, hcp.CodeNoCapacity, "no_room")
}

// vagrant 11118, packer 9922: files inherit compression from their folder.
func TestACompressedFolderIsNotBlamedOnTheImage(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].IsCompressed = true })
	_, err := importFrom(t, l.d, rawDisk(mib))
	wantError(t, err, hcp.CodeInvalidRequest, "misconfigured")
}

// openvmm 1600, terraform-provider-hyperv 121: the image was in use while another VM was created from it.
func TestACopyOfAnImageThatIsInUseIsRepeated(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.prepared(), t.Context()
	l.done(l.d.Create(ctx, v.tok, v.ref, v.spec))
	setLocked := func(isLocked bool) {
		l.Edit(func(w *hypervtest.World) { w.File(w.Hosts[0], l.Path+`\images\`+hypervtest.Image).IsLocked = isLocked })
	}
	l.bind(v)
	setLocked(true)
	task, _, err := l.d.Configure(ctx, v.tok, v.ref, v.spec)
	wantError(t, l.wait(task, err), hcp.CodeProviderUnavailable, "busy")
	setLocked(false)
	if l.configure(v); l.get(v).DiskGiB != 1 {
		t.Errorf("the VM is %+v", l.get(v))
	}
}

package hyperv_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
)

func TestPrepareSpreadsABurstOverTheHosts(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	var got []string
	for range 4 {
		got = append(got, l.prepared().ref.Host)
	}
	if want := slices.Repeat(l.Hosts, 2); !slices.Equal(got, want) {
		t.Errorf("the hosts are %v, want %v", got, want)
	}
}

func TestPrepareSkipsAHostThatCannotRunTheVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2})
	v := l.prepared()
	image := l.Path + `\images\` + hypervtest.Image
	for name, c := range map[string]struct {
		change func(*hypervtest.World, *hypervtest.Host)
		code   hcp.Code
		reason string
	}{
		"image":     {func(w *hypervtest.World, h *hypervtest.Host) { w.RemoveFile(w.File(h, image)) }, hcp.CodeNoCapacity, "no_artefact"},
		"switch":    {func(_ *hypervtest.World, h *hypervtest.Host) { h.Switches = []string{"Other"} }, hcp.CodeInvalidRequest, "misconfigured"},
		"ambiguous": {func(_ *hypervtest.World, h *hypervtest.Host) { h.Switches = []string{"External", "EXTERNAL"} }, hcp.CodeInvalidRequest, "misconfigured"},
		"memory":    {func(_ *hypervtest.World, h *hypervtest.Host) { h.MemoryBytes = 256 << 20 }, hcp.CodeNoCapacity, "no_room"},
		"disk":      {func(_ *hypervtest.World, h *hypervtest.Host) { h.DiskBytes = 1 << 20 }, hcp.CodeNoCapacity, "no_room"},
		"storage":   {func(_ *hypervtest.World, h *hypervtest.Host) { h.StorageOffline = true }, hcp.CodeProviderUnavailable, "storage_offline"},
		"down":      {func(_ *hypervtest.World, h *hypervtest.Host) { h.Down = true }, hcp.CodeProviderUnavailable, "unreachable"},
	} {
		t.Run(name, func(t *testing.T) {
			var before hypervtest.Host
			l.Edit(func(w *hypervtest.World) { before = *w.Hosts[0]; c.change(w, w.Hosts[0]) })
			defer l.Edit(func(w *hypervtest.World) { *w.Hosts[0] = before; w.AddDisk(w.Hosts[0], image, 1<<30) })
			d, spec := openDriver(t, l.Cluster), v.spec
			ref, err := d.Prepare(t.Context(), v.tok, spec, nil)
			if ok(t, err); ref.Host != l.Hosts[1] {
				t.Errorf("the host is %s, want %s", ref.Host, l.Hosts[1])
			}
			spec.Host = l.Hosts[0]
			_, err = d.Prepare(t.Context(), v.tok, spec, nil)
			wantError(t, err, c.code, c.reason)
		})
	}
}

// vagrant 7906: text that Hyper-V or Windows would not take literally is rejected.
func TestPrepareRejectsAnInvalidSpec(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.prepared()
	for reason, changes := range map[string][]func(*drivers.Spec){
		"invalid_spec": {
			func(s *drivers.Spec) { s.MemoryMiB = 513 },
			func(s *drivers.Spec) { s.Name = "a\x00b" },
		},
		"misconfigured": {
			func(s *drivers.Spec) { s.Networks = []string{"External:4095"} },
			func(s *drivers.Spec) { s.Networks = []string{":5"} },
			func(s *drivers.Spec) { s.Networks = []string{"Ext*"} },
		},
		"no_artefact": {
			func(s *drivers.Spec) { s.Image = "tiny-*.vhdx" },
			func(s *drivers.Spec) { s.Image = `..\images\` + hypervtest.Image },
			func(s *drivers.Spec) { s.Image = hypervtest.Image + ":stream" },
		},
		"host_gone": {func(s *drivers.Spec) { s.Host = "removed.example.com" }},
	} {
		for _, change := range changes {
			spec := v.spec
			change(&spec)
			if _, err := l.d.Prepare(t.Context(), v.tok, spec, nil); err == nil || hcp.AsError(err).Reason != reason {
				t.Errorf("%+v: got %v, want %s", spec, err, reason)
			}
		}
	}
}

package api_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (w *world) changeCluster(c persistence.Commit) {
	w.t.Helper()
	st, err := w.store.LoadCluster(w.t.Context(), string(w.cluster.ID))
	must(w.t, err)
	c.Actor = persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(w.cluster.ID)}
	c.Epoch, c.Seq, c.Cluster = st.Epoch, st.Seq, &w.cluster
	w.commit(c)
}

func (w *world) expectAttention(reason string, words ...string) {
	w.t.Helper()
	s := w.status()
	if len(s.Attention) != 1 || s.Attention[0].Reason != reason || s.Health != v1.HealthWarning {
		w.t.Fatalf("got %q, want only %s", reasonsOf(s), reason)
	}
	if text := s.Attention[0].Message + s.Attention[0].Hint; slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) }) {
		w.t.Errorf("%q does not have all of %q", text, words)
	}
}

// N10, VS4: the status was ok with emulated guests and with an offline storage.
func TestTheStatusReportsADegradedCluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cluster.Info.Warnings = []string{"storage nfs-1 is offline"}
	w.cluster.Info.Hosts = []hcp.Host{
		{Name: "fast", Reachable: true, Capacity: hcp.Sizes{MemoryMiB: 4096}, Accelerator: hcp.AcceleratorKVM},
		{Name: "slow", Reachable: true, Capacity: hcp.Sizes{MemoryMiB: 4096}, Accelerator: hcp.AcceleratorEmulation},
	}
	w.changeCluster(persistence.Commit{})
	w.expectAttention("cluster_degraded", "storage nfs-1 is offline; host slow cannot use KVM")
}

// N6: the status was ok although every create in the zone was refused.
func TestTheStatusReportsAFullZone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.changeCluster(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: w.cluster.ID, Limit: hcp.Sizes{MemoryMiB: 4096, DiskGiB: 100}}}})
	w.expectAttention("zone_full", "zone local", "insufficient vCPUs", "--cpu-ratio")
}

// P14: an imported image that no cluster had looked healthy.
func TestTheStatusReportsAnUndistributedImage(t *testing.T) {
	t.Parallel()
	for want, state := range map[string]hcp.CopyState{"is on no cluster": "", "could not be copied to cl-secret-name": hcp.CopyFailed} {
		node := member("n1", func(*persistence.Member) {})
		w := newWorld(t, func(d *api.Deps) { d.Store = register{d.Store, []persistence.Member{node}} })
		i := hcp.Image{ID: hcp.ImageID(w.ids.New(hcp.KindImage)), Name: "alma", Version: "9", State: hcp.ImageActive}
		i.File = &hcp.ImageFile{Node: "n1"}
		if state != "" {
			i.Put(w.cluster.ID, hcp.ImageCopy{State: state})
		}
		w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordImage, string(i.ID), i.Name, "", i)}})
		w.expectAttention("image_not_distributed", "alma@9", want)
	}
}

// VS2, P20: a UEFI template was registered as a BIOS image, and only the tenant's create showed it.
func TestAnImageAgreesWithTheFirmwareOfItsTemplates(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) { //nolint:staticcheck // The hook's signature.
		body, err := json.Marshal(map[string]string{"firmware": strings.TrimPrefix(c.Ref, "disk")})
		return hcp.Answer{Status: 200, Body: body}, err, c.Verb == hcp.VerbClusterArtefact
	}
	for name, tc := range map[string]struct {
		firmware  hcp.Firmware
		templates []string
		want      hcp.Firmware // empty: the last template is refused
	}{
		"detected":   {"", []string{"uefi"}, hcp.FirmwareUEFI},
		"bare-disk":  {"", []string{"disk"}, hcp.FirmwareBIOS},
		"agreed":     {hcp.FirmwareUEFI, []string{"uefi", "disk"}, hcp.FirmwareUEFI},
		"requested":  {hcp.FirmwareUEFI, []string{"bios"}, hcp.FirmwareUEFI},
		"stated":     {hcp.FirmwareBIOS, []string{"uefi"}, ""},
		"second":     {"", []string{"uefi", "bios"}, ""},
		"after-disk": {"", []string{"disk", "uefi"}, ""},
	} {
		r := w.do("POST", "/v1/ops/images", w.ops, v1.CreateImage{Name: name, Version: "1", SHA256: w.image.SHA256, Firmware: tc.firmware})
		for _, template := range tc.templates {
			r = w.do("PUT", "/v1/ops/images/"+name+"/artefacts/"+w.cluster.Name, w.ops, v1.SetArtefact{Artefact: template})
		}
		if tc.want == "" {
			if p := r.problem(t); r.status != 400 || p.Reason != "firmware_mismatch" {
				t.Errorf("%s: got %d %s, want firmware_mismatch", name, r.status, r.body)
			}
			continue
		}
		var image v1.OpsImage
		if r.into(t, &image); image.Firmware != tc.want {
			t.Errorf("%s: got %d %s, want %s", name, r.status, r.body, tc.want)
		}
	}
}

// CP8: the status did not mention a VM that had vanished from its hypervisor.
func TestTheStatusNamesVMsThatAreMissingOrShouldRun(t *testing.T) {
	w := newWorld(t)
	vm := hcp.VMID(w.ids.New(hcp.KindVM))
	w.cluster.Missing = hcp.VMSample{Count: 2, First: vm}
	w.changeCluster(persistence.Commit{})
	w.expectAttention("vms_missing", "2 VMs", string(vm), "--state unknown")
	w.cluster.Missing, w.cluster.Stopped = hcp.VMSample{}, hcp.VMSample{Count: 1, First: vm}
	w.changeCluster(persistence.Commit{})
	w.expectAttention("vms_not_running", string(vm))
}

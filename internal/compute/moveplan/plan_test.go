package moveplan_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

const mac = "02:00:00:00:00:01"

// movable returns the facts of a move from a to b that has no blockers and no warnings.
func movable() moveplan.Facts {
	size := hcp.Sizes{VCPUs: 8, MemoryMiB: 8192, DiskGiB: 100}
	f := moveplan.Facts{
		VM: hcp.Known{VM: hcp.VM{ID: "vm", Cluster: "a", Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, Ref: &hcp.ProviderRef{ID: "7"},
			Image: hcp.ImagePin{OS: hcp.OSLinux}, Flavor: hcp.FlavorPin{VCPUs: 1, MemoryMiB: 1024, DiskGiB: 10}, Networks: []string{"front"},
			NICs:    []hcp.NIC{{Network: "net", On: "br-a", MAC: mac, Address: "10.0.0.5/24"}},
			Volumes: []hcp.Volume{{Name: "data", SizeGiB: 5, State: hcp.VolumeDetached}}}},
		Networks: []hcp.Network{{ID: "net", Name: "front", On: map[hcp.ClusterID]string{"a": "br-a", "b": "br-b"}}},
		Source:   &moveplan.Source{Hardware: drivers.Hardware{Firmware: hcp.FirmwareBIOS, Bus: drivers.BusVirtio, MACs: []string{mac}}, HasQemuImg: true},
		Target:   &moveplan.Target{Bus: drivers.BusVirtio},
	}
	for _, c := range []struct {
		id      hcp.ClusterID
		cluster *hcp.Cluster
	}{{"a", &f.From}, {"b", &f.To}} {
		can := hcp.Capabilities{}
		for _, k := range []hcp.Capability{hcp.CapDiskExport, hcp.CapDiskImport, hcp.CapDisks, hcp.CapUEFI, hcp.CapPinHost, hcp.CapAntiAffinity} {
			can[k] = hcp.CapabilityState{Supported: true}
		}
		*c.cluster = hcp.Cluster{ID: c.id, Name: string(c.id), Info: &hcp.ClusterInfo{Capabilities: can}}
		f.Candidates = append(f.Candidates, hcp.Candidate{Cluster: c.id, Reachable: true, Capabilities: can, Limit: size,
			Hosts: []hcp.Host{{Name: "h1", Reachable: true, Capacity: size, Free: size}}})
	}
	return f
}

func reasons(findings []v1.MoveFinding) string {
	var words []string
	for _, f := range findings {
		words = append(words, f.Reason)
	}
	return strings.Join(words, " ")
}

func TestBlockersAndWarnings(t *testing.T) {
	type facts = moveplan.Facts
	group := func(f *facts, rule hcp.GroupRule, other hcp.ClusterID) {
		f.VM.VM.Group = &hcp.GroupPin{Rule: rule, Hard: true}
		f.Members = []hcp.GroupMember{{VM: "vm", Cluster: "a", Host: "h1"}}
		if other != "" {
			f.Members = append(f.Members, hcp.GroupMember{VM: "other", Cluster: other, Host: "h1"})
		}
	}
	for name, c := range map[string]struct {
		change             func(*facts)
		blockers, warnings string
	}{
		"nothing":            {func(*facts) {}, "", ""},
		"suspended":          {func(f *facts) { f.VM.VM.Power = hcp.PowerSuspended }, "wrong_power", ""},
		"busy":               {func(f *facts) { f.VM.VM.Activity = hcp.JobResize }, "job_running", ""},
		"never created":      {func(f *facts) { f.VM.VM.Lifecycle, f.VM.VM.Ref, f.Source = hcp.LifecycleError, nil, nil }, "wrong_lifecycle", ""},
		"moved before":       {func(f *facts) { f.VM.VM.Counterpart = &hcp.Counterpart{} }, "move_unconfirmed", ""},
		"same cluster":       {func(f *facts) { f.To = f.From }, "same_cluster", ""},
		"other zone":         {func(f *facts) { f.Candidates = f.Candidates[:1] }, "zone", ""},
		"source unreachable": {func(f *facts) { f.VM.Reachability, f.Source = &hcp.Reachability{}, nil }, "unreachable", ""},
		"hypervisors fail": {func(f *facts) {
			f.Source, f.SourceErr, f.Target, f.TargetErr = nil, errors.New("a"), nil, errors.New("b")
		}, "source target", ""},
		"all hosts cordoned":  {func(f *facts) { f.Candidates[1].Hosts[0].Cordoned = true }, "maintenance", ""},
		"volumes do not fit":  {func(f *facts) { f.Candidates[1].Claimed.DiskGiB = 86 }, "no_room", ""},
		"boot disk only":      {func(f *facts) { f.Target.VolumeBlocker = "no SSH access" }, "volumes", ""},
		"two copies":          {func(f *facts) { f.VM.VM.Volumes[0].IsInDoubt = true }, "volumes", ""},
		"old copy kept":       {func(f *facts) { f.VM.VM.Volumes[0].Leftover = "old" }, "", ""},
		"anti-affinity":       {func(f *facts) { group(f, hcp.RuleAntiAffinity, "b") }, "placement_group", ""},
		"affinity":            {func(f *facts) { group(f, hcp.RuleAffinity, "a") }, "placement_group", ""},
		"alone in its group":  {func(f *facts) { group(f, hcp.RuleAffinity, "") }, "", ""},
		"labels":              {func(f *facts) { f.Candidates[0].Member.Labels = map[string]string{"disk": "nvme"} }, "", "labels"},
		"bridge missing":      {func(f *facts) { f.To.Info.Networks = []string{"other"} }, "networks", ""},
		"NIC added":           {func(f *facts) { f.Source.Hardware.MACs = []string{mac, "x"} }, "networks", ""},
		"default network":     {func(f *facts) { f.VM.VM.NICs, f.VM.VM.Networks = nil, nil }, "", "default_network dhcp"},
		"two unrecorded NICs": {func(f *facts) { f.VM.VM.NICs, f.VM.VM.Networks, f.Source.Hardware.MACs = nil, nil, []string{mac, "x"} }, "networks", ""},
		"everything at once": {func(f *facts) {
			f.Source = &moveplan.Source{Snapshots: []string{"s"}, ForeignDisks: []string{"sdb"}, Hardware: drivers.Hardware{
				Firmware: hcp.FirmwareUEFI, SecureBoot: true, TPM: true, Bus: drivers.BusPVSCSI, MACs: []string{mac}, Blockers: []string{"a GPU"}}}
			f.VM.VM.Image.OS, f.VM.VM.Volumes[0].State = hcp.OSWindows, hcp.VolumeMissing
			delete(f.To.Info.Capabilities, hcp.CapUEFI)
			delete(f.Networks[0].On, "b")
			to := &f.Candidates[1]
			to.Maintenance, to.Frozen, to.Claimed, f.Target.Blockers = true, true, to.Limit, []string{"no storage"}
		}, "hardware qemu_img snapshots foreign_disks volumes firmware tpm maintenance frozen no_room networks target guest_drivers",
			"uefi_boot_entries secure_boot"},
	} {
		f := movable()
		c.change(&f)
		if plan := moveplan.Make(f); reasons(plan.Blockers) != c.blockers || reasons(plan.Warnings) != c.warnings {
			t.Errorf("%s: blockers %v and warnings %v, want %q and %q", name, plan.Blockers, plan.Warnings, c.blockers, c.warnings)
		}
	}
}

// PV8: the plan did not say that the VM loses its high availability.
func TestAVMUnderHAGetsAWarning(t *testing.T) {
	f := movable()
	f.VM.Observed = &hcp.Observed{HAManaged: true}
	if got := reasons(moveplan.Make(f).Warnings); got != "ha" {
		t.Errorf("the warnings are %q", got)
	}
}

func TestGuestDrivers(t *testing.T) {
	for _, c := range []struct {
		os     hcp.OSKind
		to     drivers.DiskBus
		hasV2V bool
		in     v1.MoveRequest
		want   string
	}{
		{hcp.OSWindows, drivers.BusPVSCSI, true, v1.MoveRequest{}, ""},
		{hcp.OSWindows, drivers.BusEmulated, true, v1.MoveRequest{}, ""},
		{hcp.OSWindows, drivers.BusVirtio, true, v1.MoveRequest{}, "converted"},
		{hcp.OSWindows, drivers.BusVirtio, false, v1.MoveRequest{}, "blocked"},
		{hcp.OSWindows, drivers.BusVirtio, true, v1.MoveRequest{NoConvert: true}, "blocked"},
		{hcp.OSWindows, drivers.BusHyperV, true, v1.MoveRequest{}, "blocked"},
		{hcp.OSWindows, drivers.BusHyperV, true, v1.MoveRequest{DriversInstalled: true}, ""},
		{hcp.OSWindows, drivers.BusVirtioSCSI, true, v1.MoveRequest{}, "blocked"},
		{hcp.OSLinux, drivers.BusVirtioSCSI, true, v1.MoveRequest{}, "converted"},
		{hcp.OSLinux, drivers.BusVirtio, true, v1.MoveRequest{}, "converted"},
		{hcp.OSLinux, drivers.BusVirtio, false, v1.MoveRequest{}, "warned"},
		{"", drivers.BusHyperV, true, v1.MoveRequest{}, "warned"},
	} {
		f := movable()
		f.VM.VM.Image.OS, f.Source.Hardware.Bus, f.Target.Bus, f.Source.HasV2V, f.Request = c.os, drivers.BusPVSCSI, c.to, c.hasV2V, c.in
		plan := moveplan.Make(f)
		got := strings.Repeat("blocked", len(plan.Blockers)) + strings.Repeat("warned", len(plan.Warnings))
		if plan.Move.ConvertGuest {
			got += "converted"
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestWindowsThatLosesVirtioGetsAWarning(t *testing.T) {
	f := movable()
	f.VM.VM.Image.OS, f.Source.Hardware.Bus, f.Target.Bus = hcp.OSWindows, drivers.BusVirtio, drivers.BusEmulated
	if plan := moveplan.Make(f); len(plan.Blockers) != 0 || len(plan.Warnings) != 1 {
		t.Errorf("got the blockers %v and the warnings %v, want one warning", plan.Blockers, plan.Warnings)
	}
}

func TestTheVMKeepsItsAddressesAndLabels(t *testing.T) {
	f := movable()
	fast := f.Candidates[1]
	fast.Member = hcp.ZoneCluster{Pool: "fast", Labels: map[string]string{"disk": "nvme"}}
	f.Candidates[0].Member.Labels = fast.Member.Labels
	f.Candidates = append(f.Candidates, fast)
	plan := moveplan.Make(f)
	want := hcp.Site{Cluster: "b", Pool: "fast", NICs: []hcp.NIC{{Network: "net", On: "br-b", MAC: mac, Address: "10.0.0.5/24"}}}
	if !reflect.DeepEqual(plan.Move.To, want) || plan.BytesToCopy != 15<<30 || f.VM.VM.NICs[0].On != "br-a" {
		t.Errorf("got %+v and %d bytes, want %+v and 15 GiB", plan.Move.To, plan.BytesToCopy, want)
	}
}

func TestAMissingCapabilityIsNotSupported(t *testing.T) {
	f := movable()
	f.From.Info.Capabilities[hcp.CapDiskExport] = hcp.CapabilityState{Reason: "SSH is not configured"}
	if e := moveplan.Make(f).Refusal(); f.CanAskSource() || e.Code != hcp.CodeFeatureNotSupported || !strings.Contains(e.Message, "SSH is not configured") {
		t.Errorf("got %v", e)
	}
}

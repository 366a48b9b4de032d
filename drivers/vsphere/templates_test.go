package vsphere_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

func keys(pairs ...string) (list []types.BaseOptionValue) {
	for pair := range slices.Chunk(pairs, 2) {
		list = append(list, &types.OptionValue{Key: pair[0], Value: pair[1]})
	}
	return list
}

func (a *adminVM) properties() (m mo.VirtualMachine) {
	a.Helper()
	ok(a, a.vm.Properties(a.Context(), a.vm.Reference(), []string{"config", "snapshot"}, &m))
	return m
}

func (a *adminVM) nics() object.VirtualDeviceList {
	return a.devices().SelectByType((*types.VirtualEthernetCard)(nil))
}

// template returns the name of a new template that prepare has changed.
func (l *lab) template(prepare func(*adminVM)) string {
	l.Helper()
	spec := l.spec()
	admin := l.asAdmin(spec, hcp.ProviderRef{ID: l.oob(simapi.OOBRequest{Verb: "create", Name: spec.Name})[0]})
	prepare(admin)
	ok(l, admin.vm.MarkAsTemplate(l.Context()))
	return spec.Name
}

// cloned creates a VM from an image.
func (l *lab) cloned(image string, change func(*drivers.Spec)) *adminVM {
	l.Helper()
	spec := l.spec()
	if spec.Image = image; change != nil {
		change(&spec)
	}
	ref := l.prepared(spec)
	ok(l, l.create(l.Driver, spec, ref))
	return l.asAdmin(spec, ref)
}

func withoutNetwork(c *drivers.Config) { delete(c.Options, "network") }

// VS2: the clone of an EFI template was switched to BIOS, the default firmware of an image.
func TestAnOperatorsTemplateIsSwitchedOnlyFromBIOSToEFI(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	imported, err := l.imported(make([]byte, 1<<20))
	ok(t, err)
	derived := l.cloned(imported, func(s *drivers.Spec) { s.Firmware = hcp.FirmwareUEFI })
	ok(t, derived.vm.MarkAsTemplate(t.Context()))
	inspector, canInspect := drivers.As[drivers.ArtefactInspector](l.Driver)
	for _, c := range []struct {
		artefact        string
		declared, shown hcp.Firmware
		want            string
	}{
		{l.peer.TemplateUEFI, hcp.FirmwareBIOS, hcp.FirmwareUEFI, "efi"},
		{l.peer.Template, hcp.FirmwareUEFI, hcp.FirmwareBIOS, "efi"},
		{l.peer.Template, hcp.FirmwareBIOS, hcp.FirmwareBIOS, "bios"},
		{derived.spec.Name, hcp.FirmwareBIOS, hcp.FirmwareUEFI, "efi"},
		{imported, hcp.FirmwareUEFI, "", "efi"},
		{imported, hcp.FirmwareBIOS, "", "bios"},
	} {
		if got := l.cloned(c.artefact, func(s *drivers.Spec) { s.Firmware = c.declared }).properties().Config.Firmware; got != c.want {
			t.Errorf("%s, declared as %s: the clone has %s, want %s", c.artefact, c.declared, got, c.want)
		}
		if !canInspect {
			t.Fatal("the driver cannot inspect templates")
		}
		if info, err := inspector.InspectArtefact(t.Context(), c.artefact); err != nil || info.Firmware != c.shown {
			t.Errorf("%s is inspected as %+v: %v", c.artefact, info, err)
		}
	}
}

// VS7: a template's vApp settings reached the clone, and hid the first-boot data from cloud-init.
func TestATemplatesIdentityDoesNotReachItsClones(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, withoutNetwork)
	const mac = "00:50:56:00:00:01"
	template := l.template(func(a *adminVM) {
		property := types.VAppPropertySpec{Info: &types.VAppPropertyInfo{Id: "password", Value: "secret"}}
		property.Operation = types.ArrayUpdateOperationAdd
		a.reconfigure(types.VirtualMachineConfigSpec{VAppConfig: &types.VmConfigSpec{Property: []types.VAppPropertySpec{property}},
			ExtraConfig: keys("guestinfo.userdata", "secret", "guestinfo.vendordata", "secret", "GuestInfo.token", "secret",
				"RemoteDisplay.vnc.password", "secret", "hcp.installation", "secret", "sched.cpu.latencySensitivity", "high")})
		nic := a.nics()[0]
		card := nic.(types.BaseVirtualEthernetCard).GetVirtualEthernetCard()
		card.AddressType, card.MacAddress = string(types.VirtualEthernetCardMacTypeManual), mac
		a.change(nic, types.VirtualDeviceConfigSpecOperationEdit, "")
	})
	vm := l.cloned(template, nil)
	config := vm.properties().Config
	settings := object.OptionValueList(config.ExtraConfig).StringMap()
	for key, value := range settings {
		if value == "secret" {
			t.Errorf("the clone has the template's %s", key)
		}
	}
	if config.VAppConfig != nil || settings["sched.cpu.latencySensitivity"] != "high" {
		t.Errorf("the clone has the vApp settings %+v and the advanced settings %q", config.VAppConfig, settings)
	}
	if card := vm.nics()[0].(types.BaseVirtualEthernetCard).GetVirtualEthernetCard(); card.MacAddress == mac {
		t.Error("the clone has the template's MAC address")
	}
}

// VS8: the template's cores per socket stayed even if the vCPUs did not divide by them.
func TestClonesFollowTheTemplatesTopologyAndNICType(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	template := l.template(func(a *adminVM) {
		a.reconfigure(types.VirtualMachineConfigSpec{NumCPUs: 4, NumCoresPerSocket: new(int32(4))})
		old := a.nics()[0]
		nic, err := a.devices().CreateEthernetCard("e1000e", old.GetVirtualDevice().Backing)
		ok(t, err)
		a.change(old, types.VirtualDeviceConfigSpecOperationRemove, "")
		a.change(nic, types.VirtualDeviceConfigSpecOperationAdd, "")
	})
	vm := l.cloned(template, func(s *drivers.Spec) { s.Networks = []string{l.peer.Network, l.peer.Back} })
	if nics := vm.nics(); len(nics.SelectByType(&types.VirtualE1000e{})) != 2 {
		t.Errorf("the NICs are %#v, want two E1000e", nics)
	}
	for _, c := range []struct{ vcpus, cores int }{{1, 1}, {8, 4}, {6, 3}, {5, 1}, {2, 2}, {4, 4}} {
		l.done(l.Resize(t.Context(), tok(vm.spec.VM), vm.ref, c.vcpus, vm.spec.MemoryMiB))
		if got := *vm.properties().Config.Hardware.NumCoresPerSocket; int(got) != c.cores {
			t.Errorf("%d vCPUs have %d cores per socket, want %d", c.vcpus, got, c.cores)
		}
	}
}

// VS9: cloudbase-init reads only public-keys-data, so Windows guests got no SSH keys.
func TestSSHKeysAreWrittenWhereCloudbaseInitReadsThem(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	vm := l.cloned(l.peer.Template, func(s *drivers.Spec) { s.SSHKeys = []string{"ssh-ed25519 AAAA a\n", "ssh-ed25519 BBBB b"} })
	if got := metadataOf(t, vm.properties().Config)["public-keys-data"]; got != "ssh-ed25519 AAAA a\nssh-ed25519 BBBB b" {
		t.Errorf("public-keys-data is %q", got)
	}
}

func metadataOf(t *testing.T, config *types.VirtualMachineConfigInfo) (metadata map[string]any) {
	t.Helper()
	packed, _ := object.OptionValueList(config.ExtraConfig).GetString("guestinfo.metadata")
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	ok(t, err)
	ok(t, json.NewDecoder(unpacked).Decode(&metadata))
	return metadata
}

// cloudbase-init fails on a NIC that is matched by name. It skips an empty network configuration.
func TestWindowsGetsANetworkConfigurationOnlyForStaticAddresses(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	for address, want := range map[string]string{"": "", "10.1.0.5/24": "version: 1"} {
		vm := l.cloned(l.peer.Template, func(s *drivers.Spec) {
			s.OS, s.Networks, s.NICs = hcp.OSWindows, []string{l.peer.Network}, []hcp.NIC{{MAC: "02:00:00:00:00:01", Address: address}}
		})
		network, _ := metadataOf(t, vm.properties().Config)["network"].(string)
		if first, _, _ := strings.Cut(network, "\n"); first != want {
			t.Errorf("the network configuration for the address %q is %q", address, network)
		}
	}
}

// VS10: a port group was the first of its name in the datacenter, even on another cluster's switch.
func TestAPortGroupIsChosenAmongTheClustersOwn(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	l.control("port_group", map[string]any{"name": l.peer.Network, "elsewhere": true})
	l.control("port_group", map[string]any{"name": "foreign", "elsewhere": true})
	l.control("port_group", map[string]any{"name": l.peer.Back})
	qualified := "DVS0/" + l.peer.Back
	if got := l.probe().Networks; slices.Contains(got, "foreign") || !slices.Contains(got, qualified) {
		t.Errorf("the networks are %q", got)
	}
	for _, nic := range l.cloned(l.peer.Template, func(s *drivers.Spec) { s.Networks = []string{l.peer.Network, qualified} }).nics() {
		if _, is := nic.GetVirtualDevice().Backing.(*types.VirtualEthernetCardDistributedVirtualPortBackingInfo); !is {
			t.Errorf("a NIC is on %+v, want the cluster's distributed port group", nic.GetVirtualDevice().Backing)
		}
	}
	for _, name := range []string{"foreign", l.peer.Back} {
		l.refuse(l.open(func(c *drivers.Config) { c.Options["network"] = name }).Check(t.Context()), hcp.CodeProviderUnavailable, "misconfigured")
	}
}

// VS11: an imported image was always a 2.6 Linux with a paravirtual controller, and its VMs
// got no NIC without a word.
func TestAnImportedImageHasItsGuestTypeAndController(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, withoutNetwork)
	raw := make([]byte, 1<<20)
	ova := func(osType, controller string) []byte {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		descriptor := `<Envelope xmlns:vmw="http://www.vmware.com/schema/ovf"><VirtualSystem><OperatingSystemSection vmw:osType="` + osType + `"/>
			<VirtualHardwareSection><System><VirtualSystemType>vmx-15</VirtualSystemType></System>
			<Item><InstanceID>3</InstanceID><ResourceSubType>buslogic</ResourceSubType><ResourceType>6</ResourceType></Item>
			<Item><InstanceID>4</InstanceID><ResourceSubType>` + controller + `</ResourceSubType><ResourceType>6</ResourceType></Item>
			<Item><InstanceID>5</InstanceID><Parent>4</Parent><ResourceType>17</ResourceType></Item>
			</VirtualHardwareSection></VirtualSystem></Envelope>`
		for i, content := range [][]byte{[]byte(descriptor), asVMDK(t, raw)} {
			ok(t, w.WriteHeader(&tar.Header{Name: []string{"d.ovf", "d.vmdk"}[i], Size: int64(len(content)), Format: tar.FormatUSTAR}))
			_, err := w.Write(content)
			ok(t, err)
		}
		ok(t, w.Close())
		return b.Bytes()
	}
	for name, c := range map[string]struct {
		content        []byte
		os             hcp.OSKind
		guest, version string
		controller     types.BaseVirtualDevice
	}{
		"raw Linux":    {raw, "", "other3xLinux64Guest", "vmx-13", &types.ParaVirtualSCSIController{}},
		"raw Windows":  {raw, hcp.OSWindows, "windows9Server64Guest", "vmx-13", &types.ParaVirtualSCSIController{}},
		"OVA":          {ova("windows2019srv_64Guest", "lsilogicsas"), hcp.OSWindows, "windows2019srv_64Guest", "vmx-15", &types.VirtualLsiLogicSASController{}},
		"rejected OVA": {ova("debian10_64Guest", "unheardof"), "", "other3xLinux64Guest", "vmx-13", &types.ParaVirtualSCSIController{}},
	} {
		artefact, err := l.imported(c.content)
		ok(t, err)
		vm := l.cloned(artefact, func(s *drivers.Spec) { s.OS = c.os })
		if got := vm.properties().Config; got.GuestId != c.guest || got.Version != c.version || len(vm.devices().SelectByType(c.controller)) != 1 {
			t.Errorf("%s: the VM is a %s on %s, want a %s on %s with a %T", name, got.GuestId, got.Version, c.guest, c.version, c.controller)
		}
	}
	info, err := l.open(withoutNetwork).Probe(t.Context())
	if err != nil || len(info.Warnings) != 1 || !strings.Contains(info.Warnings[0], "no NIC") {
		t.Errorf("without a default network the warnings are %q: %v", info.Warnings, err)
	}
}

// VS14: a missing MarkAsTemplate privilege was noticed only after the whole upload.
func TestImportNeedsMarkAsTemplate(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	l.control("lack", map[string]any{"privilege": "VirtualMachine.Provisioning.MarkAsTemplate"})
	if c := l.probe().Capabilities[hcp.CapImageImport]; c.Supported || !strings.Contains(c.Reason, "MarkAsTemplate") {
		t.Errorf("the import capability is %+v", c)
	}
}

package proxmox

import (
	"encoding/json"
	"net/url"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The same key comes as text or as a number, whichever call told it.
func TestValuesReadTheSameInEveryForm(t *testing.T) {
	var c config
	if err := json.Unmarshal([]byte(`{"cores":2,"sockets":"2","memory":"current=2048","agent":"enabled=1,type=virtio","template":null,"onboot":true,
		"scsi0":"local-lvm:vm-100-disk-0,iothread=1,size=2252M","scsi1":"nfs:100/d.qcow2,size=32G","ide2":"local:iso/a.iso,media=cdrom,size=4M",
		"ide0":"local-lvm:vm-100-cloudinit,media=cdrom","efidisk0":"local-lvm:vm-100-disk-1,size=4M","boot":"order=scsi1;net0",
		"net0":"virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1","net1":"model=e1000,macaddr=BC:24:11:00:00:02,bridge=vmbr1"}`), &c); err != nil {
		t.Fatal(err)
	}
	if c.vcpus() != 4 || c.memoryMiB() != 2048 || !c.hasAgent() || c.isTemplate() || !c["onboot"].isSet() {
		t.Errorf("read as %d vCPUs, %d MiB, agent %v, template %v, onboot %q", c.vcpus(), c.memoryMiB(), c.hasAgent(), c.isTemplate(), c["onboot"])
	}
	if boot, err := c.bootDisk(); err != nil || boot.key != "scsi1" || boot.storage() != "nfs" {
		t.Errorf("the boot disk is %+v (%v)", boot, err)
	}
	if len(c.disks()) != 2 || c.diskGiB() != 3+32 {
		t.Errorf("the disks are %+v", c.disks())
	}
	if want := []string{"bc:24:11:00:00:01", "bc:24:11:00:00:02"}; !slices.Equal(c.macs(), want) {
		t.Errorf("the MACs are %v", c.macs())
	}
}

// B15: a wait for an address never ended: the guest told of a card without any, of
// docker's bridge and of addresses that nobody else can reach.
func TestReportB15_OnlyReachableAddressesOfOwnCardsCount(t *testing.T) {
	var cards []iface
	if err := json.Unmarshal([]byte(`[{"name":"lo","hardware-address":"00:00:00:00:00:00","ip-addresses":[{"ip-address":"127.0.0.1"}]},
		{"name":"eth1","hardware-address":"bc:24:11:00:00:02"},{"name":"sit0"},
		{"name":"docker0","hardware-address":"02:42:00:00:00:01","ip-addresses":[{"ip-address":"172.17.0.1"}]},
		{"name":"eth0","hardware-address":"bc:24:11:00:00:01","ip-addresses":[{"ip-address":"169.254.3.4"},{"ip-address":"fe80::1"},
			{"ip-address":"10.99.0.50"},{"ip-address":"2001:db8::5"},{"ip-address":"10.99.0.50"},{"ip-address":"rubbish"}]}]`), &cards); err != nil {
		t.Fatal(err)
	}
	got := reachable(cards, []string{"bc:24:11:00:00:01", "bc:24:11:00:00:02"})
	if want := []hcp.Address{{IP: "10.99.0.50", Source: "agent"}, {IP: "2001:db8::5", Source: "agent"}}; !slices.Equal(got, want) {
		t.Errorf("the addresses are %v, want %v", got, want)
	}
}

// B21: keys were refused as "+" stood for a blank.
func TestReportB21_KeysAreEncodedTwice(t *testing.T) {
	keys := []string{"ssh-ed25519 AAAA+/= me@home", " ssh-rsa BBBB x\n"}
	once, err := url.PathUnescape(encodeKeys(keys)) // PathUnescape leaves a "+" as it is
	if want := "ssh-ed25519 AAAA+/= me@home\nssh-rsa BBBB x"; err != nil || once != want {
		t.Errorf("the keys decode to %q (%v), want %q", once, err, want)
	}
}

// What people wrote into the notes stays; what is ours goes without a trace.
func TestTheMarkerLivesBesideThePeoplesNotes(t *testing.T) {
	const vm = hcp.VMID("vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071")
	for _, notes := range []string{"", "a database\nask Ann"} {
		c := config{"description": word(notes), "tags": "prod;web"}
		description, tags := withMarker(c, drivers.Spec{VM: vm, Project: "prj_1"})
		marked := config{"description": word(description + "\n"), "tags": word(tags)}
		if marked.marker() != vm || taggedAs(marked.tags()) != vm {
			t.Errorf("%q with tags %q carries %q", description, tags, marked.marker())
		}
		if d, tg := withMarker(marked, drivers.Spec{}); d != notes || tg != "prod;web" {
			t.Errorf("what is left is %q with tags %q", d, tg)
		}
	}
	// Somebody rewrote the notes: the tag still says it. A copy of another's notes does not.
	if c := (config{"description": "mine", "tags": word(markerTag(vm))}); c.marker() != vm {
		t.Errorf("the tag alone reads as %q", c.marker())
	}
	if c := (config{"tags": word(markerTag(vm) + ";hcp-0193a5b2c4d87e0f9a1b2c3d4e5f6072")}); c.marker() != "" {
		t.Errorf("two tags read as %q", c.marker())
	}
}

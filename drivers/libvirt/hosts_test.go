package libvirt_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// define makes a libvirt object ("net" or "pool") that lasts until the test ends.
func (p peer) define(t testing.TB, kind, name, xml string) {
	t.Helper()
	p.sh(t, "sh", "-c", `printf %s "$1" | virsh -q -c qemu:///system `+kind+"-define /dev/stdin", "sh", xml)
	t.Cleanup(func() {
		p.sh(t, "sh", "-c", "virsh -q "+kind+"-destroy "+name+"; virsh -q "+kind+"-undefine "+name)
	})
}

func (l lab) probe() hcp.ClusterInfo {
	l.Helper()
	info, err := l.Probe(l.Context())
	l.must(err, "probe")
	return info
}

func wantReason(t testing.TB, what string, err error, reason string) {
	t.Helper()
	if err == nil || hcp.AsError(err).Reason != reason {
		t.Errorf("%s gave %v, want %s", what, err, reason)
	}
}

// N7: a host bridge was refused, and a VLAN tag was accepted but failed every create.
func TestBridgesPortgroupsAndVLANs(t *testing.T) {
	one, two := hosts(t)
	l := newLab(t, time.Minute, one, two)
	two.sh(t, "ip", "link", "add", "br7", "up", "type", "bridge")
	t.Cleanup(func() { two.sh(t, "ip", "link", "del", "br7") })
	two.define(t, "net", "ovs", "<network><name>ovs</name><forward mode='bridge'/><bridge name='br7'/><virtualport type='openvswitch'/></network>")
	two.define(t, "net", "groups", "<network><name>groups</name><forward mode='bridge'/><bridge name='br7'/><portgroup name='web'/></network>")
	info := l.probe()
	for name, lacks := range map[string]bool{"br7": false, "ovs:12": false, "groups:web": false, "default:12": true, "groups:db": true, "virbr0": true} {
		if info.LacksNetwork(name) != lacks {
			t.Errorf("LacksNetwork(%q) is %v with %v", name, !lacks, info.Networks)
		}
	}

	s := l.spec(hcp.FirmwareBIOS)
	s.Networks, s.NICs = []string{"br7", "groups:web"}, []hcp.NIC{{MAC: "52:54:00:00:07:01", Address: "10.7.0.5/24"}, {MAC: "52:54:00:00:07:02", Address: "10.8.0.5/24"}}
	ref := l.create(s)
	if ref.Host != two.name {
		t.Fatalf("the VM is on %s, which has no bridge", ref.Host)
	}
	_, _, err := l.Configure(t.Context(), tok(s.VM, "configure"), ref, s)
	l.must(err, "configure")
	l.start(s, ref)
	if ports := two.sh(t, "ls", "/sys/class/net/br7/brif"); len(strings.Fields(ports)) != 2 {
		t.Errorf("the ports of the bridge are %q, want two", ports)
	}
	l.stop(s, ref)

	tagged := l.spec(hcp.FirmwareBIOS)
	tagged.Networks = []string{"ovs:12"}
	if xml := two.virsh(t, "dumpxml", l.create(tagged).ID); !strings.Contains(xml, "<tag id='12'/>") {
		t.Errorf("the NIC has no VLAN tag: %s", xml)
	}
	tagged.Networks = []string{"default:12"}
	_, err = l.Prepare(t.Context(), tok(tagged.VM, "prepare"), tagged, nil)
	wantReason(t, "a tag on a NAT network", err, "network_missing")
}

// LV2: a pool that cannot hold qcow2 files was registered, and failed at the first disk.
func TestBlockPoolIsRefusedAtRegistration(t *testing.T) {
	one, _ := hosts(t)
	one.define(t, "pool", "lvm", "<pool type='logical'><name>lvm</name><source><name>hcp-test</name></source></pool>")
	err := openAt(t, time.Minute, one.uri(), map[string]string{"pool": "lvm"}).(drivers.Checker).Check(t.Context())
	if e := hcp.AsError(err); err == nil || len(e.Fields) != 1 || e.Fields[0].Reason != "pool_unsupported" || !strings.Contains(e.Message, "logical") {
		t.Errorf("the check gave %v", err)
	}
	l := newLab(t, time.Minute, one)
	s := l.spec(hcp.FirmwareBIOS)
	s.Pool = "lvm"
	_, err = l.Prepare(t.Context(), tok(s.VM, "prepare"), s, nil)
	wantReason(t, "a zone with that pool", err, "pool_unsupported")
}

// LV2: a pool that could not start was not reported, and its images counted as lost.
func TestOfflinePoolAffectsOnlyItsHost(t *testing.T) {
	one, two := hosts(t)
	one.define(t, "pool", "flaky", "<pool type='dir'><name>flaky</name><target><path>/dev/null/flaky</path></target></pool>")
	two.define(t, "pool", "flaky", "<pool type='dir'><name>flaky</name><target><path>/var/lib/libvirt/flaky</path></target></pool>")
	options := map[string]string{"pool": "flaky"}
	l := lab{t, openAt(t, time.Minute, one.uri()+","+two.uri(), options)}
	if info := l.probe(); !info.Hosts[0].Reachable || !slices.Equal(info.Warnings, []string{"Storage pool flaky is offline on host lv-one."}) {
		t.Errorf("the probe shows %+v and %q", info.Hosts, info.Warnings)
	}
	l.must(l.Driver.(drivers.Checker).Check(t.Context()), "check with one working host")
	raw := bytes.Repeat([]byte("offline "), 1024)
	artefact, err := l.Driver.(drivers.ImageImporter).ImportImage(t.Context(), "x", sha(raw), int64(len(raw)), bytes.NewReader(raw))
	l.must(err, "import")
	s := l.spec(hcp.FirmwareBIOS)
	s.Image = artefact
	ref := l.create(s)
	if ref.Host != two.name {
		t.Errorf("the VM is on %s", ref.Host)
	}
	l.remove(s, ref)
	s.Host = one.name
	_, err = l.Prepare(t.Context(), tok(s.VM, "prepare"), s, nil)
	if wantReason(t, "a VM pinned to the host", err, drivers.ReasonStorageOffline); !drivers.IsLocal(err) {
		t.Errorf("%v is not a local fault", err)
	}
	alone := openAt(t, time.Minute, one.uri(), options)
	wantReason(t, "the check with no working host", alone.(drivers.Checker).Check(t.Context()), "invalid_option")
	wantReason(t, "the image check", alone.(drivers.ArtefactChecker).CheckArtefact(t.Context(), artefact), drivers.ReasonStorageOffline)
}

// N10: nothing said that guests were emulated.
func TestProbeReportsTheAccelerator(t *testing.T) {
	one, _ := hosts(t)
	for domainType, want := range map[string]hcp.Accelerator{"qemu": hcp.AcceleratorEmulation, "kvm": hcp.AcceleratorKVM} {
		l := lab{t, openAt(t, time.Minute, one.uri(), map[string]string{"domain_type": domainType})}
		if got := l.probe().Hosts[0].Accelerator; got != want {
			t.Errorf("domain type %s is reported as %q", domainType, got)
		}
	}
}

func TestCPUModelIsValidatedAndApplied(t *testing.T) {
	one, _ := hosts(t)
	open := func(model string) lab {
		return lab{t, openAt(t, time.Minute, one.uri(), map[string]string{"cpu_model": model, "domain_type": "qemu"})}
	}
	for _, model := range []string{"NoSuchCPU", "host-passthrough", "Icelake-Server"} { // QEMU cannot emulate the last two.
		l := open(model)
		if err := l.Driver.(drivers.Checker).Check(t.Context()); !hcp.IsCode(err, hcp.CodeInvalidRequest) || !strings.Contains(err.Error(), "Westmere") {
			t.Errorf("the check of %s gave %v, want a list of usable models", model, err)
		}
		s := l.spec(hcp.FirmwareBIOS)
		_, err := l.Prepare(t.Context(), tok(s.VM, "prepare"), s, nil)
		wantReason(t, "a VM with "+model, err, "cpu_unsupported")
	}
	for model, want := range map[string]string{"Westmere": ">Westmere</model>", "maximum": "<cpu mode='maximum'"} {
		l := open(model)
		l.must(l.Driver.(drivers.Checker).Check(t.Context()), "check of "+model)
		if xml := one.virsh(t, "dumpxml", l.create(l.spec(hcp.FirmwareBIOS)).ID); !strings.Contains(xml, want) {
			t.Errorf("the domain lacks %s: %s", want, xml)
		}
	}
}

// The failure of the last host concerns the whole cluster, and must reach the circuit breaker.
func TestFaultIsLocalOnlyWhileAnotherHostAnswers(t *testing.T) {
	one, two := hosts(t)
	first, second := newGate(t, one.socket()), newGate(t, two.socket())
	_, ref := newLab(t, time.Minute, one, two).on(two)
	l := lab{t, openAt(t, time.Minute, socketURI(one.name, first.path)+","+socketURI(two.name, second.path), nil)}
	l.probe()
	second.close()
	_, err := l.Get(t.Context(), ref)
	if wantReason(t, "a get on the dead host", err, "unreachable"); !drivers.IsLocal(err) {
		t.Errorf("%v is not a local fault", err)
	}
	first.close()
	if _, err := l.Probe(t.Context()); err == nil || drivers.IsLocal(err) {
		t.Errorf("a probe of two dead hosts gave %v", err)
	}
}

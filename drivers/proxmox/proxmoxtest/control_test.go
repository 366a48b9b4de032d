package proxmoxtest

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/drivers/sim/simd"
)

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func controlled(t testing.TB, o Options) (*browser, *simctl.Client) {
	b := lab(t, o)
	c := simctl.NewClient(b.s.ControlURL)
	t.Cleanup(c.Close)
	return b, c
}

// Whoever drives a simulated hypervisor can drive this one: tests and hcpctl sim do both.
func TestEveryControlOfTheSimIsHere(t *testing.T) {
	for _, name := range simd.Controls() {
		if controls()[name] == nil {
			t.Errorf("there is no control %s", name)
		}
	}
}

func (b *browser) clone(id string, more ...string) reply {
	b.t.Helper()
	return b.do("POST", "/nodes/pve1/qemu/9000/clone", append([]string{"newid=" + id, "name=m" + id}, more...)...)
}

func (b *browser) made(id string, more ...string) {
	b.t.Helper()
	wants(b.t, "clone "+id, b.exit(b.clone(id, more...)), "OK")
}

func TestEachFaultStrikes(t *testing.T) {
	b, ctl := controlled(t, Options{})
	ctx := t.Context()
	status := func(id string) int { return b.do("GET", "/nodes/pve1/qemu/"+id+"/config").status }
	// settled is 0 while a clone is locked: its config appears before its effect is counted.
	settled := func(id string) int {
		r := b.do("GET", "/nodes/pve1/qemu/"+id+"/config")
		if strings.Contains(r.body, `"lock"`) {
			return 0
		}
		return r.status
	}

	ok(t, ctl.Fail(ctx, simapi.OpClone, "500", 1))
	wants(t, "fail", b.clone("200").status, 500)
	ok(t, ctl.Fail(ctx, simapi.OpClone, "400", 1))
	wants(t, "fail 400", b.clone("200").status, 400)
	ok(t, ctl.FailInTask(ctx, simapi.OpClone, "no_capacity", 1))
	wants(t, "fail in task", b.exit(b.clone("200")), "clone failed: unable to create image: No space left on device")
	wants(t, "what a failed clone left", status("200"), 500)

	ok(t, ctl.Drop(ctx, simapi.OpClone, 1))
	if _, err := b.try("POST", "/nodes/pve1/qemu/9000/clone", "newid=201"); err == nil {
		t.Error("a dropped call was answered")
	}
	wants(t, "what a dropped clone did", status("201"), 500)
	ok(t, ctl.CommitThenDrop(ctx, simapi.OpClone, 1))
	if _, err := b.try("POST", "/nodes/pve1/qemu/9000/clone", "newid=202"); err == nil {
		t.Error("a call cut after its effect was answered")
	}
	b.eventually("the cut clone is there", func() bool { return settled("202") == 200 })

	ok(t, ctl.CommitNoop(ctx, simapi.OpClone, 1))
	wants(t, "noop", b.exit(b.clone("203")), "OK")
	wants(t, "what a noop did", status("203"), 500)

	for when, want := range map[string]int{"before": 500, "after": 200} {
		id := map[string]string{"before": "204", "after": "205"}[when]
		ok(t, ctl.LoseTask(ctx, simapi.OpClone, when, 1))
		upid := b.clone(id).text()
		r := b.do("GET", "/nodes/pve1/tasks/"+upid+"/status")
		wants(t, "a lost task", r.Errors["upid"], "no such task")
		b.eventually("a clone lost "+when+" is as it should", func() bool { return settled(id) == want })
	}

	ok(t, ctl.HangTask(ctx, simapi.OpClone, 1))
	hung := b.clone("206")
	ok(t, ctl.Hang(ctx, simapi.OpPowerOn, 1))
	answered := make(chan reply)
	go func() { r, _ := b.try("POST", "/nodes/pve1/qemu/202/status/start"); answered <- r }()
	b.eventually("two hang", func() bool {
		s, err := ctl.Status(ctx)
		ok(t, err)
		return len(slices.DeleteFunc(s.Running, func(t simapi.Task) bool { return t.ID != "hung" })) == 2
	})
	n, err := ctl.Release(ctx, "")
	ok(t, err)
	wants(t, "released", n, 2)
	wants(t, "the hung task", b.exit(hung), "OK")
	wants(t, "the hung call", b.exit(<-answered), "OK")

	c, err := ctl.Count(ctx, simapi.OpClone)
	ok(t, err)
	wants(t, "clones counted", c, simapi.Count{Calls: 9, Effects: 3})

	ok(t, ctl.Down(ctx, "refuse"))
	wants(t, "down", b.do("GET", "/version").status, 595)
	ok(t, ctl.Down(ctx, "cut"))
	if _, err := b.try("GET", "/version"); err == nil {
		t.Error("a cluster that cuts its calls answered")
	}
	ok(t, ctl.Clear(ctx))
	wants(t, "up", b.do("GET", "/version").status, 200)
}

// A client that gave up does not take its change back: it comes late.
func TestAHungChangeComesLateWhenTheCallerHasGone(t *testing.T) {
	b, ctl := controlled(t, Options{})
	ok(t, ctl.Hang(t.Context(), simapi.OpClone, 1))
	ctx, giveUp := context.WithCancel(t.Context())
	req, err := http.NewRequestWithContext(ctx, "POST", b.s.URL+"/api2/json/nodes/pve1/qemu/9000/clone", strings.NewReader("newid=200"))
	ok(t, err)
	req.Header.Set("Authorization", "PVEAPIToken="+b.token)
	ended := make(chan error, 1)
	go func() { _, err := b.send(req); ended <- err }()
	b.eventually("it hangs", func() bool {
		s, err := ctl.Status(t.Context())
		return err == nil && len(s.Running) == 1
	})
	giveUp()
	if <-ended == nil {
		t.Fatal("a hung call was answered")
	}
	n, err := ctl.Release(t.Context(), "")
	ok(t, err)
	wants(t, "released", n, 1)
	b.eventually("the late clone is there", func() bool { return b.do("GET", "/nodes/pve1/qemu/200/config").status == 200 })
}

func TestTheListIsTheTruthAndMarksWhatIsOurs(t *testing.T) {
	b, ctl := controlled(t, Options{})
	const vm = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	ok(t, ctl.Delay(t.Context(), simapi.OpClone, time.Minute))
	r := b.clone("200", "description=hcp-vm: "+vm)
	var m simapi.ListedEntry
	b.eventually("a clone that runs shows whose it will be", func() bool {
		l, err := ctl.List(t.Context())
		ok(t, err)
		if len(l.Machines) == 1 {
			m = l.Machines[0]
		}
		return m.Marker == vm
	})
	if !m.Ours || m.Lock == nil || m.Lock.Op != simapi.OpClone || m.Host != "pve1" {
		t.Errorf("got %+v", m)
	}
	b.do("DELETE", "/nodes/pve1/tasks/"+r.text())
	wants(t, "the stopped clone", b.exit(r), "clone failed: received interrupt")
	ok(t, ctl.Delay(t.Context(), simapi.OpClone, 0))
	ids, err := ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "theirs", Marker: vm, Power: simapi.Running, N: 2})
	ok(t, err)
	wants(t, "made", len(ids), 2)
	for _, verb := range []simapi.OOBRequest{{Verb: "add_disk", GiB: 3}, {Verb: "set_cpu", VCPUs: 4}, {Verb: "migrate", Host: "pve3"}, {Verb: "unmark"}, {Verb: "stop"}} {
		verb.VM = ids[0]
		_, err := ctl.OOB(t.Context(), verb)
		ok(t, err)
	}
	l, err := ctl.List(t.Context())
	ok(t, err)
	i := slices.IndexFunc(l.Machines, func(m simapi.ListedEntry) bool { return m.ID == ids[0] })
	m = l.Machines[i]
	if m.Ours || m.VCPUs != 4 || m.Host != "pve3" || m.Power != simapi.Stopped || !slices.Equal(m.VolumeGiB, []int{3}) {
		t.Errorf("got %+v", m)
	}
	wants(t, "volumes apart from boot disks", len(l.Volumes), 1)
}

// A test of the whole system that counted the calls of an adoption found those
// that finish a copy, or take a disc out before a delete.
func TestPartsOfACloneAndADeleteAreNotCounted(t *testing.T) {
	b, ctl := controlled(t, Options{})
	count := func(want int64) {
		t.Helper()
		c, err := ctl.Count(t.Context(), simapi.OpConfigure)
		ok(t, err)
		wants(t, "calls of configure", c, simapi.Count{Calls: want, Effects: want})
	}
	const id = "0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	b.made("200", "description=hcp-vm: vm_"+id)
	put := func(form ...string) { t.Helper(); wants(t, form[0], b.do("PUT", vm200+"/config", form...).status, 200) }
	put("tags=hcp-"+id, "memory=1024")
	put("delete=ide2")
	count(0)
	put("memory=2048")
	count(1)
	ok(t, ctl.Fail(t.Context(), simapi.OpConfigure, "locked", 1))
	wants(t, "a fault strikes all the same", b.do("PUT", vm200+"/config", "ide2=none,media=cdrom").reason, "VM is locked (backup)")
}

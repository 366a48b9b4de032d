package e2e

import (
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

var update = flag.Bool("update", false, "write the golden files")

// stuck is one way in which a VM does not get on.
type stuck struct {
	name string
	env  map[string]string
	// make brings the VM "web" there.
	make func(t *testing.T, w *harness.World)
	// after undoes what the books would not bear.
	after func(t *testing.T, w *harness.World)
	// cause is what the first line must name.
	cause string
}

const cluster = "/v1/ops/clusters/local-sim"

// done fails the test unless the operator's call worked.
func done(t *testing.T, r harness.Response) {
	t.Helper()
	if r.Err != nil || r.Status/100 != 2 {
		t.Fatal(r)
	}
}

func patch(t *testing.T, w *harness.World, options map[string]string) {
	t.Helper()
	done(t, w.Ops.Do(w.Context(), harness.Request{Method: http.MethodPatch, Path: cluster, Body: map[string]any{"options": options}}))
}

// hangs makes a VM whose create is out at the hypervisor when it returns.
func hangs(t *testing.T, w *harness.World, name string) {
	t.Helper()
	w.P.Create(t, name)
	calls(t, w, name, "create")
}

// calls waits until the call is out for the VM, or was the last.
func calls(t *testing.T, w *harness.World, name, op string) {
	t.Helper()
	harness.Eventually(t, 20*time.Second, "the call "+op+" is out", func() string {
		var e hcp.Explanation
		r := w.P.Get("/vms/" + name + "/explain")
		if r.Into(&e) == nil && (e.InFlight != nil && e.InFlight.Op == op || e.LastCall != nil && e.LastCall.Op == op) {
			return ""
		}
		return r.String()
	})
}

// queues waits until the VM's job is in the hypervisor's queue. Jobs of different VMs can get there in any order.
func queues(t *testing.T, w *harness.World, name string) {
	t.Helper()
	harness.Eventually(t, 20*time.Second, name+" is in the queue", func() string {
		_, out, errOut := hcpctl(t, w, "vm", "explain", name)
		if strings.Contains(out, "in the hypervisor's queue") {
			return ""
		}
		return out + errOut
	})
}

var situations = []stuck{
	{name: "the hypervisor is away during a create", cause: "the hypervisor is unreachable", make: func(t *testing.T, w *harness.World) {
		ok(t, w.Sim.HangTask(t.Context(), simapi.OpClone, 1))
		w.P.Create(t, "web")
		calls(t, w, "web", "poll")
		ok(t, w.Sim.Down(t.Context(), "refuse"))
	}},
	{name: "a call hangs", cause: "the hypervisor call create has been running for", make: func(t *testing.T, w *harness.World) {
		ok(t, w.Sim.Hang(t.Context(), simapi.OpClone, 0))
		w.P.Create(t, "web")
	}},
	{name: "others are in front", cause: "the hypervisor's only concurrency slot is in use; 1 job is ahead of it", make: func(t *testing.T, w *harness.World) {
		patch(t, w, map[string]string{"concurrency": "1"})
		ok(t, w.Sim.Hang(t.Context(), simapi.OpClone, 0))
		hangs(t, w, "first")
		w.P.Create(t, "second")
		queues(t, w, "second")
		w.P.Create(t, "web")
	}},
	{name: "as many of the kind run as may", cause: "concurrency limit of 1 for this kind of job", make: func(t *testing.T, w *harness.World) {
		patch(t, w, map[string]string{"concurrency.create": "1"})
		ok(t, w.Sim.Hang(t.Context(), simapi.OpClone, 0))
		hangs(t, w, "first")
		w.P.Create(t, "web")
	}},
	{name: "the cluster is in maintenance", cause: "the hypervisor is in maintenance", make: func(t *testing.T, w *harness.World) {
		w.P.Made(t, "web", harness.With("power", "stopped"))
		done(t, w.Ops.Post(cluster+"/maintenance", "m", map[string]any{"enabled": true}))
		done(t, w.P.Post("/vms/web/start", "s", nil))
	}},
	{name: "an operator froze the cluster", cause: "(attempt N); the operator has frozen operations in this part of the zone", make: func(t *testing.T, w *harness.World) {
		ok(t, w.Sim.HangTask(t.Context(), simapi.OpClone, 1))
		w.P.Create(t, "web")
		calls(t, w, "web", "poll")
		done(t, w.Ops.Post("/v1/ops/freezes", "f", map[string]any{"scope": "cluster", "target": "local-sim", "reason": "the storage is being moved"}))
	}},
	{name: "the hypervisor does not let HCP in", cause: "rejected HCP's credentials", make: func(t *testing.T, w *harness.World) {
		w.P.Made(t, "web", harness.With("power", "stopped"))
		ok(t, w.Sim.Password(t.Context(), "changed"))
		ok(t, w.Sim.ExpireSessions(t.Context()))
		done(t, w.P.Post("/vms/web/start", "s", nil))
	}},
	{name: "a delete that did nothing", cause: "delete", make: func(t *testing.T, w *harness.World) {
		w.P.Made(t, "web")
		ok(t, w.Sim.CommitNoop(t.Context(), simapi.OpDelete, simapi.Forever))
		done(t, w.P.Delete("/vms/web"))
	}},
	{name: "an undo that cannot", cause: "is rolling back step create (attempt N); the last attempt failed", make: func(t *testing.T, w *harness.World) {
		ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, "400", simapi.Forever))
		ok(t, w.Sim.Fail(t.Context(), simapi.OpDelete, "500", simapi.Forever))
		w.P.Create(t, "web")
	}},
	{name: "the hypervisor refused the create", cause: "its last job vm.create failed", make: func(t *testing.T, w *harness.World) {
		ok(t, w.Sim.Fail(t.Context(), simapi.OpClone, "400", simapi.Forever))
		a := w.P.Create(t, "web")
		w.P.Ends(t, a.JobID, 60*time.Second)
	}},
	{name: "the hypervisor is away and the VM at rest", cause: "the VM was last seen running", make: func(t *testing.T, w *harness.World) {
		w.P.Made(t, "web")
		ok(t, w.Sim.Down(t.Context(), "refuse"))
	}},
	{name: "the machine is gone", cause: "the VM no longer exists on the hypervisor", make: func(t *testing.T, w *harness.World) {
		a := w.P.Made(t, "web")
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: string(a.ID)})
		ok(t, err)
	}, after: func(t *testing.T, w *harness.World) { done(t, w.P.Delete("/vms/web")) }},
	{name: "behind another job of the VM", cause: "1 more queued behind it", make: func(t *testing.T, w *harness.World) {
		w.P.Made(t, "web", harness.With("power", "stopped"))
		ok(t, w.Sim.Hang(t.Context(), simapi.OpPowerOn, 0))
		done(t, w.P.Post("/vms/web/start", "a", nil))
		done(t, w.P.Post("/vms/web/stop", "b", map[string]any{"mode": "force"}))
	}},
	{name: "the rate of calls is used up", cause: "rate limit has been reached", env: map[string]string{"HCP_PROVIDER__PROBE_INTERVAL": "60s", "HCP_PROVIDER__INVENTORY_INTERVAL": "60s"},
		make: func(t *testing.T, w *harness.World) {
			patch(t, w, map[string]string{"rate": "0.02", "burst": "1"})
			w.P.Create(t, "web")
		}},
}

// Operators left control planes that were stuck without a word. In each of these
// hcpctl names the real cause, to the tenant and, with the provider's words, to
// the operator.
func TestExplainNamesTheCause(t *testing.T) {
	for _, s := range situations {
		t.Run(strings.ReplaceAll(s.name, " ", "_"), func(t *testing.T) {
			w := system(t, harness.Options{Env: s.env})
			t.Cleanup(func() {
				letGo(t, w)
				if s.after != nil {
					s.after(t, w)
				}
			})
			s.make(t, w)
			path := filepath.Join("testdata", "explain", strings.ReplaceAll(s.name, " ", "-")+".txt")
			var want []byte
			if !*update {
				var err error
				if want, err = os.ReadFile(path); err != nil {
					t.Fatal(err)
				}
			}
			var got string
			harness.Eventually(t, 30*time.Second, "the explanation is the golden one", func() string {
				_, tenant, errOut := hcpctl(t, w, "vm", "explain", "web")
				vm := vmID.FindString(tenant)
				_, operator, opsErr := asOps(t, w, "vm", "explain", vm)
				got = "# what the tenant sees\n" + still(tenant+errOut) + "\n# what the operator sees\n" + still(operator+opsErr)
				first, _, _ := strings.Cut(tenant, "\n")
				first = attempt.ReplaceAllString(first, "$1 N")
				switch {
				case !strings.Contains(first, s.cause):
					return "the summary does not name " + s.cause + ":\n" + tenant + errOut
				case !*update && got != string(want):
					return cmp.Diff(string(want), got)
				}
				return ""
			})
			if *update {
				ok(t, os.MkdirAll(filepath.Dir(path), 0o755))
				ok(t, os.WriteFile(path, []byte(got), 0o644))
			}
			for _, secret := range []string{"127.0.0.1", "local-sim", "storage is being moved"} {
				if tenant, _, _ := strings.Cut(got, "# what the operator sees"); strings.Contains(tenant, secret) {
					t.Errorf("a tenant reads %q:\n%s", secret, tenant)
				}
			}
		})
	}
}

// letGo ends all that a situation has done, so that the books can be checked.
func letGo(t *testing.T, w *harness.World) {
	ctx := w.Context()
	ok(t, w.Sim.Clear(ctx))
	ok(t, w.Sim.Up(ctx))
	ok(t, w.Sim.Password(ctx, ""))
	for _, op := range []simapi.Op{simapi.OpClone, simapi.OpPowerOn} {
		_, err := w.Sim.Release(ctx, op)
		ok(t, err)
	}
	patch(t, w, map[string]string{})
	done(t, w.Ops.Post(cluster+"/maintenance", "end", map[string]any{"enabled": false}))
	var freezes v1.Page[hcp.Freeze]
	ok(t, w.Ops.Get("/v1/ops/freezes").Into(&freezes))
	for _, f := range freezes.Items {
		done(t, w.Ops.Delete("/v1/ops/freezes/"+string(f.ID)))
	}
}

// asOps runs hcpctl as the operator.
func asOps(t *testing.T, w *harness.World, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	ops := *w
	ops.Ready.Token, ops.Ready.Project = w.Ready.OpsToken, ""
	return hcpctl(t, &ops, args...)
}

var (
	vmID    = regexp.MustCompile(`vm_[0-9a-f]{32}`)
	anyID   = regexp.MustCompile(`\b(vm|job|cl|prj|frz)_[0-9a-f]{32}`)
	moment  = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z`)
	length  = regexp.MustCompile(`\b(\d+h)?(\d+m)?\d+(\.\d+)?(ms|s|µs|m|h)\b`)
	attempt = regexp.MustCompile(`(attempt|attempts:) \d+`)
	address = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	hour    = regexp.MustCompile(`\b\d\d:\d\d:\d\d\b`)
	suffix  = regexp.MustCompile(`\bweb-[0-9a-f]{8}\b`)
	simRef  = regexp.MustCompile(`\(\d+\)`)
)

// still takes out what differs from run to run.
func still(text string) string {
	text = anyID.ReplaceAllString(text, "${1}_ID")
	text = moment.ReplaceAllString(text, "TIME")
	text = length.ReplaceAllString(text, "TIME")
	text = attempt.ReplaceAllString(text, "$1 N")
	text = address.ReplaceAllString(text, "ADDRESS")
	text = hour.ReplaceAllString(text, "TIME")
	text = suffix.ReplaceAllString(text, "web-SUFFIX")
	return simRef.ReplaceAllString(text, "(REF)")
}

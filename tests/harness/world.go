package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

// Options of a World.
type Options struct {
	Env     map[string]string // more configuration, by environment
	Libvirt *Host             // a real hypervisor to register as well, as zone libvirt
	// OnProxmox puts zone local on a made-up Proxmox VE cluster in place of the simulated
	// hypervisor.
	OnProxmox bool
	// OnVSphere puts it on a made-up vCenter.
	OnVSphere bool
	// OnHyperV puts it on a fake Hyper-V failover cluster.
	OnHyperV bool
	Machines int // that the made-up vCenter has before, none of them ours
	// Valve routes the calls to the hypervisor through World.Valve.
	Valve bool
	// SimURL is a simulated hypervisor that the test runs itself.
	SimURL string
}

// Ready is what hcpd writes once it serves.
type Ready struct {
	URL          string `json:"url"`
	AdminURL     string `json:"admin_url"`
	Token        string `json:"token"`
	OpsToken     string `json:"ops_token"`
	Project      string `json:"project"`
	OtherToken   string `json:"other_token"`
	OtherProject string `json:"other_project"`
	SimURL       string `json:"sim_url"`
}

// World is one hcpd over one simulated hypervisor, each a process of its own.
// Killing hcpd never touches the hypervisor.
type World struct {
	T     testing.TB
	Dir   string
	Ready Ready
	Sim   *simctl.Client
	PVE   *proxmoxtest.Facts // of the Proxmox cluster, with OnProxmox
	VC    *VCenter           // with OnVSphere
	HV    *hypervtest.Facts  // with OnHyperV
	Valve *Valve             // with Options.Valve
	// P is the tenant of project demo, Q the one of project other, Ops the operator.
	P, Q, Ops *Client

	opt     Options
	simURL  string
	hcpd    *process
	sim     *process
	calls   *callLog
	earlier []*output // of killed hcpds
}

// Start brings both up. They end with the test, after the sums were checked.
func Start(t testing.TB, opt Options) *World {
	t.Helper()
	w := &World{T: t, Dir: t.TempDir(), opt: opt, calls: &callLog{}}
	if opt.Valve {
		w.Valve = &Valve{}
	}
	switch {
	case opt.OnProxmox:
		w.startProxmox()
	case opt.OnVSphere:
		w.startVSphere()
	case opt.OnHyperV:
		w.startHyperV()
	case opt.SimURL != "":
		w.useSim(opt.SimURL)
	default:
		w.startSim()
	}
	w.P, w.Q, w.Ops = newClient(nil, w.calls, w.Context, true), newClient(nil, w.calls, w.Context, true), newClient(nil, w.calls, w.Context, false)
	t.Cleanup(w.finish)
	w.Restart()
	if opt.OnProxmox || opt.OnVSphere || opt.OnHyperV {
		w.moveThere()
	}
	return w
}

func (w *World) startSim() {
	w.T.Helper()
	ready := filepath.Join(w.Dir, "sim.url")
	var err error
	if w.sim, err = spawn(nil, "hcpd", "sim", "--listen", "127.0.0.1:0", "--data", filepath.Join(w.Dir, "sim"), "--ready-file", ready); err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { w.sim.stop() })
	url, err := w.sim.awaitFile(ready)
	if err != nil {
		w.T.Fatal(err)
	}
	w.useSim(strings.TrimSpace(string(url)))
}

func (w *World) useSim(direct string) {
	w.simURL, w.Sim = w.Valve.proxy(w.T, direct), simctl.NewClient(direct)
	w.T.Cleanup(w.Sim.Close)
}

// Restart starts hcpd on the same data; Kill or Stop came before.
func (w *World) Restart() {
	w.T.Helper()
	if err := w.TryRestart(); err != nil {
		w.T.Fatal(err)
	}
}

// TryRestart is Restart for goroutines that are not the test's.
func (w *World) TryRestart() error {
	ready := filepath.Join(w.Dir, "ready.json")
	if err := os.Remove(ready); err != nil && !os.IsNotExist(err) {
		return err
	}
	args := []string{"--dev", "--data", filepath.Join(w.Dir, "data"), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--ready-file", ready}
	if w.simURL != "" {
		args = append(args, "--sim", w.simURL)
	}
	if w.opt.Libvirt != nil {
		args = append(args, "--libvirt", w.opt.Libvirt.endpoint())
	}
	env := []string{"HCP_LOG__LEVEL=debug", "HCP_LOG__FORMAT=json", "HCP_PROVIDER__PROBE_INTERVAL=1s", "HCP_PROVIDER__INVENTORY_INTERVAL=1s",
		"HCP_ACTORS__SCAN=1s", "HCP_API__RATE=100000", "HCP_API__BURST=100000", "HCP_API__PROJECT_RATE=100000", "HCP_API__PROJECT_BURST=100000"}
	for k, v := range w.opt.Env {
		env = append(env, k+"="+v)
	}
	p, err := spawn(env, "hcpd", args...)
	if err != nil {
		return err
	}
	if w.hcpd != nil {
		w.earlier = append(w.earlier, w.hcpd.output)
	}
	w.hcpd = p
	raw, err := p.awaitFile(ready)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, &w.Ready); err != nil {
		return fmt.Errorf("the ready file is no JSON: %w", err)
	}
	w.P.aim(w.Ready.URL, w.Ready.Token, w.Ready.Project)
	w.Q.aim(w.Ready.URL, w.Ready.OtherToken, w.Ready.OtherProject)
	w.Ops.aim(w.Ready.URL, w.Ready.OpsToken, "")
	return nil
}

// Kill is kill -9 of hcpd; the hypervisor lives on.
func (w *World) Kill() { w.hcpd.kill() }

// Stop asks hcpd to end and reports whether it did within 20 seconds.
func (w *World) Stop() bool { return w.hcpd.stop() }

// Log is what the present hcpd has said.
func (w *World) Log() string { return w.hcpd.output.String() }

// Context outlives the test's own, which ends before the sums are checked.
func (w *World) Context() context.Context { return context.WithoutCancel(w.T.Context()) }

func (w *World) finish() {
	if w.Valve != nil {
		w.Valve.Open()
	}
	if w.hcpd == nil {
		return
	}
	if !w.T.Failed() {
		w.CheckSums()
	}
	if !w.hcpd.hasEnded() && !w.hcpd.stop() {
		w.T.Error("hcpd did not end within 20 s of SIGTERM")
	}
	if w.T.Failed() {
		w.T.Logf("hcpd said last:\n%s", w.hcpd.output.tail(60))
	}
	for _, o := range append(w.earlier, w.hcpd.output) {
		for _, sign := range []string{"panic:", "DATA RACE", "fatal error:"} {
			if strings.Contains(o.String(), sign) {
				w.T.Errorf("hcpd said %q:\n%s", sign, o.tail(60))
			}
		}
	}
}

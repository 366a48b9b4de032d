package load

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/tests/harness"
)

const terraformFleet = `terraform {
  required_providers {
    lotuscloud = { source = "hcp.internal/lotuscloud/lotuscloud" }
  }
}

variable "vms" { type = number }

resource "lotuscloud_vm" "fleet" {
  count  = var.vms
  name   = "vm-${count.index}"
  image  = "tiny"
  flavor = "tiny"
  zone   = "local"
  labels = { tier = "web" }
}
`

// tofuRun is the cost of one OpenTofu command.
type tofuRun struct {
	took, clientCPU, serverCPU time.Duration
	requests, limited          float64
}

// terraformPlans runs OpenTofu with the packaged provider on 100 and on 1,000 VMs.
func terraformPlans(b *bench) {
	const lowRate, rounds = 25, 3
	harness.NeedTofu(b)
	dir := b.TempDir()
	cliConfig, err := harness.PackageProvider(dir)
	if err != nil {
		b.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "main.tf"), []byte(terraformFleet), 0o600); err != nil {
		b.Fatal(err)
	}
	defaults := config.Default("")
	w := start(b, "--api.rate", fmt.Sprint(defaults.APIRate), "--api.burst", fmt.Sprint(defaults.APIBurst),
		"--api.project-rate", fmt.Sprint(defaults.Access.ProjectRate), "--api.project-burst", fmt.Sprint(defaults.Access.ProjectBurst))
	tofu := func(vms int, args ...string) tofuRun {
		cmd := exec.Command("tofu", args...)
		cmd.Dir, cmd.Env = dir, append(harness.CleanEnv(), "TF_CLI_CONFIG_FILE="+cliConfig, "TF_INPUT=0", "TF_CLI_ARGS=-no-color",
			fmt.Sprint("TF_VAR_vms=", vms), "HCP_SERVER="+w.URL, "HCP_PROJECT="+w.Project, "HCP_TOKEN="+w.Token)
		return w.measureTofu(b, cmd)
	}
	report := func(what string, vms int, r tofuRun) {
		b.say("%-20s %5d %7.1f s %10.1f s %7.2f s %9.0f %5.0f", what, vms, r.took.Seconds(), r.clientCPU.Seconds(), r.serverCPU.Seconds(), r.requests, r.limited)
	}

	tofu(0, "init")
	b.say("%-20s %5s %9s %12s %9s %9s %5s", "", "VMs", "time", "client CPU", "hcpd CPU", "requests", "429s")
	var plans []tofuRun
	for _, vms := range []int{100, 1000} {
		report("apply", vms, tofu(vms, "apply", "-auto-approve"))
		runs := make([]tofuRun, rounds)
		for i := range runs {
			runs[i] = tofu(vms, "plan", "-detailed-exitcode") // This fails unless the plan is empty.
		}
		slices.SortFunc(runs, func(a, b tofuRun) int { return cmp.Compare(a.took, b.took) })
		plans = append(plans, runs[rounds/2])
		report("plan", vms, runs[rounds/2])
	}

	stop(b, w.hcpd)
	w.serve(b, "--dev", "--sim", w.sims[0].url, "--api.rate", fmt.Sprint(lowRate), "--api.burst", fmt.Sprint(lowRate))
	limited := tofu(1000, "plan", "-detailed-exitcode")
	report(fmt.Sprintf("plan at api.rate %d", lowRate), 1000, limited)
	if limited.limited == 0 {
		b.Error("no request was rate-limited, so the run proves nothing; lower the limit")
	}

	small, large := plans[0], plans[1]
	took := large.took.Seconds() / small.took.Seconds()
	cpu := (large.clientCPU + large.serverCPU).Seconds() / (small.clientCPU + small.serverCPU).Seconds()
	requests := large.requests / small.requests
	b.say("plan of 1,000 relative to 100: time %.1fx, CPU %.1fx, requests %.1fx", took, cpu, requests)
}

func (w *world) measureTofu(b *bench, cmd *exec.Cmd) tofuRun {
	requests, limited := w.requestCounts(b)
	cpu, began := w.cpu(b), now()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", cmd, err, out[max(0, len(out)-4000):])
	}
	// OpenTofu waits for the provider's processes, so its CPU time includes theirs.
	r := tofuRun{took: now().Sub(began), clientCPU: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), serverCPU: w.cpu(b) - cpu}
	r.requests, r.limited = w.requestCounts(b)
	r.requests, r.limited = r.requests-requests, r.limited-limited
	return r
}

// requestCounts returns how many API requests hcpd has received, and how many of them it has rate-limited.
func (w *world) requestCounts(b *bench) (all, limited float64) {
	for line := range strings.Lines(string(w.admin(b, "/metrics"))) {
		if !strings.HasPrefix(line, "hcp_http_requests_total{") {
			continue
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
		if err != nil {
			b.Fatal(err)
		}
		if all += n; strings.Contains(line, `status="429"`) {
			limited += n
		}
	}
	return all, limited
}

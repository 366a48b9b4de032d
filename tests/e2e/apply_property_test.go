package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// S1, S2, S5: for random manifests, spellings and folder layouts, apply does exactly what diff and its plan
// show, a second apply changes nothing, and prune deletes only the labelled VMs that no document refers to.
// The effect is measured through the API, without the planner.
func TestApplyDoesWhatItPlans(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	g := newManifestGenerator(t, w, rand.New(rand.NewPCG(testenv.Seed(t), 1))) //nolint:gosec // The run must be repeatable.
	plan := func(args ...string) (changes []manifest.Change) {
		t.Helper()
		code, out, errOut := hcpctl(t, w, append(args, "--prune", "-l", "app=x", "-o", "json")...)
		if code != hcp.ExitOK {
			t.Fatalf("hcpctl %q exits with %d:\n%s\n%s", args, code, errOut, g.log.String())
		}
		var page struct{ Items []manifest.Change }
		ok(t, json.Unmarshal([]byte(out), &page))
		return slices.DeleteFunc(page.Items, func(c manifest.Change) bool { return c.Verb == manifest.Keep })
	}
	counts := map[string]int{}
	for round := range 30 {
		before := liveVMs(t, g.api)
		wanted := g.declare(before)
		files := g.write(wanted, before)
		shown := plan(append([]string{"diff"}, files...)...)
		apply := []string{"apply", "--yes", "--allow-destructive", "--allow-stop"}
		check := func(what string, want, got any) {
			t.Helper()
			if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(manifest.Change{})); diff != "" {
				t.Fatalf("round %d: %s (-want +got):\n%s\n%s", round, what, diff, g.log.String())
			}
		}
		check("apply reports another plan than diff", shown, plan(append(apply, files...)...))
		after := liveVMs(t, g.api)
		check("the effect differs from the plan", plannedEffects(shown), observedEffects(before, after))
		for key, vm := range before {
			_, isDeclared := wanted[key]
			check("whether "+key+" still exists", isDeclared || vm.Labels["app"] != "x", after[key].ID == vm.ID)
		}
		for key, want := range wanted {
			for field, value := range want.facts() {
				check(key+" "+field, value, factsOf(after[key])[field])
			}
		}
		// The same declarations, spelled and laid out anew, are no change either.
		for _, files := range [][]string{files, g.write(wanted, after)} {
			check("the second apply has changes", []string(nil), plannedEffects(plan(append(apply, files...)...)))
		}
		for key, vm := range liveVMs(t, g.api) {
			check("the generation of "+key+" after the second apply", after[key].Generation, vm.Generation)
		}
		for _, c := range shown {
			counts[string(c.Verb)+" "+c.Kind]++
		}
	}
	t.Logf("changes: %v", counts)
	for _, change := range []string{"create VM", "update VM", "delete VM", "create Volume"} {
		if counts[change] == 0 {
			t.Errorf("no round planned to %s", change)
		}
	}
}

// liveVMs returns the VMs of both projects by project/name.
func liveVMs(t *testing.T, api *client.Client) map[string]hcp.VMView {
	t.Helper()
	vms := map[string]hcp.VMView{}
	for _, project := range []string{"demo", secondProject} {
		for vm, err := range api.Project(project).AllVMs(t.Context(), client.ListVMs{Lifecycle: hcp.LifecycleActive}) {
			ok(t, err)
			vms[project+"/"+vm.Name] = vm
		}
	}
	return vms
}

// factsOf returns all that apply can change of a VM, by the field names of a plan.
func factsOf(vm hcp.VMView) map[string]string {
	facts := map[string]string{"flavor": vm.Flavor.Name, "disk_gib": strconv.Itoa(vm.Flavor.DiskGiB), "power": string(vm.Power),
		"description": vm.Description, "expires_at": "never", "reconcile.power": string(vm.Reconcile.OfPower())}
	if vm.ExpiresAt != nil {
		facts["expires_at"] = vm.ExpiresAt.UTC().Format(time.RFC3339Nano)
	}
	for key, value := range vm.Labels {
		facts["labels."+key] = strconv.Quote(value)
	}
	for _, v := range vm.Volumes {
		facts["volumes."+v.Name+".size_gib"] = strconv.Itoa(v.SizeGiB)
		facts["volumes."+v.Name+".detached"] = strconv.FormatBool(v.State != hcp.VolumeAttached)
	}
	return facts
}

func observedEffects(before, after map[string]hcp.VMView) []string {
	effects := map[string]bool{}
	for key, vm := range before {
		if after[key].ID != vm.ID {
			effects["delete "+key] = true
		}
	}
	for key, vm := range after {
		if before[key].ID != vm.ID {
			effects["create "+key] = true
			continue
		}
		was, is := factsOf(before[key]), factsOf(vm)
		for _, field := range slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is)) {
			if was[field] == is[field] {
				continue
			}
			if strings.HasPrefix(field, "volumes.") && was[field] == "" { // A new volume is one effect.
				field = field[:strings.LastIndex(field, ".")]
			}
			effects[key+" "+field] = true
		}
	}
	return slices.Sorted(maps.Keys(effects))
}

func plannedEffects(changes []manifest.Change) []string {
	effects := map[string]bool{}
	for _, c := range changes {
		key, prefix := c.Project+"/"+c.Name, ""
		if c.Kind == "Volume" { // The generator names a volume after its VM.
			key, prefix = strings.TrimSuffix(key, "-log"), "volumes."+c.Name+"."
		}
		switch {
		case c.Kind == "VM" && c.Verb != manifest.Update:
			effects[fmt.Sprint(c.Verb, " ", key)] = true
		case c.Verb == manifest.Create && !effects["create "+key]:
			effects[key+" volumes."+c.Name] = true
		case c.Verb == manifest.Update:
			for _, f := range c.Fields {
				effects[key+" "+prefix+f.Name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(effects))
}

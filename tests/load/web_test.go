package load

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/web"
)

// listLoad is what api/web/tests/bench/vm-list.bench.ts measures of one installation.
type listLoad struct {
	Requests             int
	Gzipped, Transferred float64 // bytes
	Milliseconds         []float64
}

// consoleLoads opens the web console's VM list with an empty browser cache. It alternates between two installations,
// so that a change in the machine's speed affects both alike.
func consoleLoads(b *bench) {
	web.NeedBrowser(b)
	const rounds = 15
	sizes := []int{100, 10_000}
	var worlds []*world
	for _, size := range sizes {
		w := start(b)
		w.grow(b, newModel(b, w), size-1) // The model is a VM too.
		w.awaitFirstLooks(b)
		worlds = append(worlds, w)
	}
	loads := b.loadLists(worlds, rounds)

	b.say("%6s %9s %9s %12s %11s %14s", "VMs", "requests", "gzipped", "transferred", "usable p50", "p25 to p75")
	for i, l := range loads {
		b.say("%6d %9d %6.0f kB %9.0f kB %8.0f ms %4.0f to %3.0f ms", sizes[i], l.Requests, l.Gzipped/1000, l.Transferred/1000,
			quantile(l.Milliseconds, .5), quantile(l.Milliseconds, .25), quantile(l.Milliseconds, .75))
	}
}

func (b *bench) loadLists(worlds []*world, rounds int) (loads []listLoad) {
	var lists []map[string]string
	for _, w := range worlds {
		lists = append(lists, map[string]string{"link": b.signInLink(w), "url": w.URL + "/ui/projects/" + w.Project + "/vms"})
	}
	output := filepath.Join(b.TempDir(), "loads.json")
	plan, err := json.Marshal(map[string]any{"rounds": rounds, "lists": lists, "output": output})
	check(b, err)
	cmd := web.Playwright("--config", "tests/bench")
	cmd.Env = append(cmd.Env, "HCPTEST_PLAN="+string(plan))
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("Playwright failed: %v\n%s", err, out)
	}
	raw, err := os.ReadFile(output)
	check(b, err)
	check(b, json.Unmarshal(raw, &loads))
	return loads
}

func (b *bench) signInLink(w *world) string {
	bin, err := harness.Bin()
	check(b, err)
	cmd := exec.Command(filepath.Join(bin, "hcpctl"), "web")
	cmd.Env = []string{"HOME=" + b.TempDir(), "HCP_SERVER=" + w.URL, "HCP_TOKEN=" + w.Token}
	out, err := cmd.CombinedOutput()
	link := regexp.MustCompile(`http\S+#link=\S+`).Find(out)
	if err != nil || link == nil {
		b.Fatalf("hcpctl web printed no link: %v\n%s", err, out)
	}
	return string(link)
}

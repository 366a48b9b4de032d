package load

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// labSamples runs a benchmark in the test binary of another package, which has the lab for it.
func labSamples(b *bench, dir, test string) map[string][]float64 {
	out, err := exec.CommandContext(b.Context(), "go", "test", "-count=1", "-vet=off", "-v", "-timeout=30m", "-run=^"+test+"$",
		dir).CombinedOutput()
	if err != nil {
		b.Fatalf("%v:\n%s", err, out)
	}
	samples := map[string][]float64{}
	for line := range strings.Lines(string(out)) {
		var name string
		var value float64
		if _, err := fmt.Sscanf(line, "sample: %s %f", &name, &value); err == nil {
			samples[name] = append(samples[name], value)
		}
	}
	if len(samples) == 0 {
		b.Skipf("%s", out)
	}
	return samples
}

func (b *bench) sayPair(format string, ours, base []float64) {
	ratio, rounds := compare(base, ours)
	b.say(format+": %.2fx (quartiles of %d ratios: %.2f and %.2f)", quantile(ours, .5), quantile(base, .5),
		ratio.median, rounds, ratio.low, ratio.high)
}

func clusterCosts(b *bench) {
	samples := labSamples(b, "../services", "TestClusterStartTime")
	b.sayPair("start  %.1f s managed, %.1f s with kubeadm by hand", samples["managed"], samples["by-hand"])
}

func databaseCosts(b *bench) {
	samples := labSamples(b, "../services", "TestDatabaseCosts")
	b.sayPair("pgbench   %.0f tps managed, %.0f tps set up by hand", samples["managed"], samples["by-hand"])
	b.sayPair("failover  %.1f s at the endpoint, %.1f s for Patroni", samples["endpoint"], samples["patroni"])
	b.say("hcp-agent %.1f MiB resident at peak", slices.Max(samples["agent"]))
}

func engineCosts(engine string) func(*bench) {
	return func(b *bench) {
		samples := labSamples(b, "../../internal/services/databases/"+engine+"/guest/enginetest", "TestThroughput")
		b.sayPair("inserts   %.0f a second managed, %.0f set up by hand", samples["managed"], samples["by-hand"])
		b.say("hcp-agent %.1f MiB resident at peak", slices.Max(samples["agent"]))
	}
}

func edgeCosts(b *bench) {
	samples := labSamples(b, "../../internal/services/edge/enginetest", "TestRequestCosts")
	b.sayPair("proxy  %.1f µs managed, %.1f µs configured by hand", samples["managed"], samples["by-hand"])
	b.say("cache  %.0f µs for a hit, in HAProxy and Varnish", quantile(samples["cache"], .5))
	b.say("WAF    %.0f µs for a GET, in HAProxy and the WAF", quantile(samples["waf"], .5))
}

func containerCosts(b *bench) {
	samples := labSamples(b, "../services", "TestContainerCosts")
	b.say("first deployment  %.0f s", samples["first"][0])
	b.sayPair("cold start        %.2f s to the response, %.2f s for the pod with kubectl", samples["cold"], samples["kubectl"])
	b.sayPair("empty request     %.0f µs through the gateway, %.0f µs direct", samples["gateway-0"], samples["direct-0"])
	b.sayPair("network alone     %.0f µs to the gateway and back, %.0f µs for the direct request", samples["crossing"], samples["direct-0"])
	b.sayPair("request of 5 ms   %.0f µs through the gateway, %.0f µs direct", samples["gateway-0.005"], samples["direct-0.005"])
}

package cli

import (
	"slices"
	"strings"
	"sync"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	subscriptions "github.com/lotuscloud/hcp/internal/services/subscriptions/commands"
)

// The tests that walk all commands get those of the registered kinds by rule, so a new kind needs no edit here.

// walkedKinds are the kinds that the tests' runs have. The load balancer stands for the kinds with jobs,
// whose commands come from the same code, so that a new one does not slow every test.
var walkedKinds = sync.OnceValue(func() []v1.Kind { return slices.Clip(slices.DeleteFunc(v1.Kinds(), isLeftOut)) })

func isLeftOut(k v1.Kind) bool { return k.HasJobs() && k.Name != "load-balancer" }

// isOfKindLeftOut reports whether a route belongs to a kind that is not one of the walkedKinds.
func isOfKindLeftOut(path string) bool {
	return slices.ContainsFunc(v1.Kinds(), func(k v1.Kind) bool {
		return isLeftOut(k) && strings.HasPrefix(path+"/", "/v1/projects/{project}/"+k.Plural+"/") ||
			isLeftOut(k) && path == "/v1/projects/{project}/"+k.Name+"-key"
	})
}

// withKindArgs adds the commands of the registered kinds to commandArgs.
func withKindArgs(all map[string][]string) map[string][]string {
	all["kinds"] = nil
	for _, k := range walkedKinds() {
		name := "my-" + k.Name
		for _, verb := range []string{"get", "explain", "history"} {
			all[k.Name+" "+verb] = []string{name}
		}
		for _, verb := range k.Verbs {
			all[k.Name+" "+verb.Name] = []string{name}
		}
		if k.KeepsDeleted {
			all[k.Name+" list-deleted"], all[k.Name+" undelete"] = nil, []string{name}
		}
		for _, read := range k.Reads {
			all[k.Name+" "+read.Name] = []string{name}
		}
		all[k.Name+" list"] = nil
		flags := strings.Join(command.Kind{Kind: k}.ExampleFlags(false), " ")
		fromStdin := strings.NewReplacer("./value.txt", "-", "./archive.txt", "-")
		all[k.Name+" create"] = append([]string{name}, shellWords(fromStdin.Replace(flags))...)
		all[k.Name+" update"] = []string{name, "--label", "a=b"}
		all[k.Name+" delete"] = []string{name, "--yes"}
	}
	for _, verb := range strings.Fields("status resume test deliveries secret rotate-secret") {
		all["subscription "+verb] = []string{"hook"}
		all["operator-subscription "+verb] = []string{"hook"}
	}
	for _, verb := range strings.Fields("delivery redeliver") {
		all["operator-subscription "+verb] = []string{"hook", subscriptions.ExampleDelivery}
	}
	all["subscription delivery"], all["subscription redeliver"] = []string{"hook", subscriptions.ExampleDelivery},
		[]string{"hook", subscriptions.ExampleDelivery}
	for _, verb := range strings.Fields("encrypt decrypt rewrap data-key sign versions") {
		all["key "+verb] = []string{"my-key"}
	}
	all["function-source append"] = []string{"code", "--offset", "0", "--archive-file", "-"}
	all["alarm silence"] = []string{"busy", "--until", "2h"}
	all["key verify"] = []string{"my-key", "--signature", "vault:v1:c2ln"}
	all["key restored"], all["key acknowledge-restore"] = nil, []string{"--yes"}
	all["secret value"], all["secret put"] = []string{"db"}, []string{"db", "--value-file", "-"}
	for _, verb := range strings.Fields("delete-version undelete-version") {
		all["secret "+verb] = []string{"db", "--version", "1"}
	}
	all["queue send"], all["topic publish"] = []string{"jobs", "hello"}, []string{"orders", "hello"}
	all["queue receive"], all["queue peek"], all["queue redrive"] = []string{"jobs"}, []string{"jobs"}, []string{"jobs"}
	all["queue ack"], all["queue extend"] = []string{"jobs", "receipt"}, []string{"jobs", "receipt", "--visibility-timeout", "1m"}
	all["queue credentials"] = nil
	all["queue purge"], all["queue orphans"], all["queue adopt"] = []string{"jobs", "--yes"}, nil, []string{"queue_1"}
	all["secret destroy-version"] = []string{"db", "--version", "1", "--yes"}
	return all
}

// addKindEmptyCases classifies the flags of the registered kinds. Every field's flag refuses an empty value.
func addKindEmptyCases(cases map[string]emptyCase) {
	quota := cases["quota set"]
	for _, k := range walkedKinds() {
		refused := projectFlags + "filter if-match label name unset"
		for _, f := range k.Fields {
			refused += " " + command.Kind{Kind: k}.FlagOf(f)
		}
		for _, verb := range k.Verbs {
			cases[k.Name+" "+verb.Name] = emptyCase{refused: refused, harmless: "description remove-label"}
		}
		if k.KeepsDeleted {
			cases[k.Name+" undelete"] = emptyCase{refused: refused}
		}
		for _, r := range k.Quota {
			quota.harmless += " " + strings.ReplaceAll(string(r), "_", "-")
		}
	}
	cases["quota set"] = quota
	cases["alarm silence"] = emptyCase{refused: projectFlags + "filter label until"}
	for _, verb := range strings.Fields("encrypt decrypt rewrap data-key sign acknowledge-restore") {
		cases["key "+verb] = emptyCase{refused: projectFlags + "associated-data file"}
	}
	for _, verb := range strings.Fields("send receive ack extend purge redrive") {
		cases["queue "+verb] = emptyCase{refused: projectFlags + "attribute deduplication-id file group to"}
	}
	cases["queue adopt"] = emptyCase{refused: projectFlags + "into name"}
	cases["topic publish"] = emptyCase{refused: projectFlags + "attribute deduplication-id file group subject"}
	for _, verb := range strings.Fields("resume test redeliver rotate-secret") {
		cases["operator-subscription "+verb] = emptyCase{refused: projectFlags}
		cases["subscription "+verb] = emptyCase{refused: projectFlags}
	}
}

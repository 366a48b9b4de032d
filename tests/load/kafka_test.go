package load

import "github.com/lotuscloud/hcp/tests/harness"

// deadBrokerCosts compares a node without Kafka with one whose broker refuses connections.
func deadBrokerCosts(b *bench) {
	nodes := [2]*world{start(b), start(b, "--kafka.brokers", harness.FreePort(b))}
	cpu := b.createSideBySide(nodes)
	m := nodes[1].metrics(b)
	if m["hcp_kafka_failing"] != 1 || m["hcp_kafka_lag_events"] < sideBySideRounds*sideBySideCreates {
		b.Fatalf("the node does not wait for Kafka: failing is %v, and the lag %v", m["hcp_kafka_failing"], m["hcp_kafka_lag_events"])
	}
	ratio, _ := compare(cpu[0], cpu[1])
	b.say("CPU per create without Kafka:      %.2f ms", quantile(cpu[0], .5))
	b.say("CPU per create with a dead broker: %.2f ms", quantile(cpu[1], .5))
	b.say("ratio: median %.2f, quartiles %.2f to %.2f", ratio.median, ratio.low, ratio.high)
	if ratio.median >= 1.05 {
		b.Error("a dead broker adds 5% or more to the CPU time of a create")
	}
}

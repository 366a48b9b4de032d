package services_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

func (a *apps) enqueue(t *testing.T, queue string, bodies ...string) {
	var messages []object
	for _, body := range bodies {
		messages = append(messages, object{"body": body})
	}
	send(t, a.P, "POST", "/queues/"+queue+"/send", object{"messages": messages})
}

func (a *apps) peek(t *testing.T, queue string) []v1.Message {
	var got v1.Messages
	must(t, a.P.Get("/queues/"+queue+"/peek").Into(&got))
	return got.Messages
}

func (a *apps) runTriggers(t *testing.T, _ string) {
	const path = "/functions/python"
	a.run(t, "hcpctl queue create jobs")
	a.run(t, "hcpctl queue create failed")
	a.run(t, "hcpctl function deploy "+pythonFolder+" --runtime python --env COLLECTOR="+collectorAddress+" --timeout-seconds 3"+
		" --queue jobs --event-types resource.created --dead-letter-queue failed --max-attempts 2 --schedule", "* * * * *")
	url := a.status(t, path).URL
	equal(t, "its zombies", a.ask(t, url+"?orphan")[0], "0")
	before := a.ask(t, url)[2]
	_, err := a.post(url + "?sleep=30")
	equal(t, fmt.Sprint(err), err != nil && strings.Contains(err.Error(), "504"), true)
	equal(t, "its replica was replaced", a.ask(t, url)[2] != before, true)

	a.enqueue(t, "jobs", "first", "poison")
	send(t, a.P, "POST", "/ssh-keys",
		object{"name": "laptop", "public_key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"})
	texts := map[string]string{workload.TriggerQueue: "first", workload.TriggerEvent: "laptop", workload.TriggerSchedule: ":00Z"}
	for trigger, text := range texts {
		await(t, "the trigger "+trigger+" has run it", func() bool {
			return slices.ContainsFunc(a.reportsOf(trigger), func(in workload.Invocation) bool { return strings.Contains(in.Body, text) })
		})
	}
	await(t, "the poison is a dead letter", func() bool { return len(a.peek(t, "failed")) == 1 && len(a.peek(t, "jobs")) == 0 })
	await(t, "the log has both attempts", func() bool {
		return strings.Count(a.run(t, "hcpctl function logs python"), "ValueError: this") == 2
	})

	a.images.push("node", "20", layerOf(t, "/usr/bin/node", nodeFolders()...), nil)
	a.operate(t, "POST", "/function-runtimes", object{"name": "nodejs", "language": "nodejs", "image": "registry.test/node:20"})
	a.run(t, "hcpctl function deploy testdata/functions/nodejs --runtime nodejs")
	equal(t, "the answer of Node.js", a.ask(t, a.status(t, "/functions/nodejs").URL)[0], `{"method":"POST","body":"ping"}`)
	a.run(t, "hcpctl function delete nodejs python --force --yes")
}

// nodeFolders has what Debian's Node.js loads at its start.
func nodeFolders() []string {
	found, _ := run(nil, "find", "/usr/share/nodejs", "-maxdepth", "1", "-regex", `.*/\(acorn.*\|cjs-module-lexer\|undici\|minimatch\)`)
	return strings.Fields(found)
}

func (a *apps) killConsumers(t *testing.T, _ string) {
	const messages = 60
	a.run(t, "hcpctl queue create work")
	a.run(t, "hcpctl function deploy "+pythonFolder+" --name worker --runtime python --queue work --max 2 --concurrency 3"+
		" --env WORK_SECONDS=1.5 --env COLLECTOR="+collectorAddress)
	var bodies []string
	for i := range messages {
		bodies = append(bodies, "work-"+strconv.Itoa(i))
	}
	done := func() (all []workload.Invocation) {
		isOther := func(in workload.Invocation) bool { return !slices.Contains(bodies, in.Body) }
		return slices.DeleteFunc(a.reportsOf(workload.TriggerQueue), isOther)
	}
	a.enqueue(t, "work", bodies...)
	for _, after := range []int{5, 20, 35} {
		await(t, "it is at work", func() bool { return len(done()) >= after })
		// The node has its own PID namespace, in which only this function runs that server.
		const kill = `for p in /proc/[0-9]*; do grep -qs 'hcp/pytho[n].py' $p/cmdline && kill -9 ${p#/proc/}; done; true`
		must(t, a.nodes()[0].do("exec", "sh", "-c", kill))
	}
	await(t, "the queue is empty", func() bool { return len(a.peek(t, "work")) == 0 })
	handled, repeated := map[string]bool{}, 0
	for _, in := range done() {
		handled[in.Body] = true
		if in.Attempt > 1 {
			repeated++
		}
	}
	equal(t, "the messages that were handled", len(handled), messages)
	equal(t, "the kills have interrupted some", repeated > 0, true)
	a.change(t, "DELETE", "/functions/worker", nil)
}

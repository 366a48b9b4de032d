package compat

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

const queues = project + "/queues/"

// waitingBodies returns the bodies of the messages that populateMessages leaves in each queue, oldest first.
func waitingBodies() map[string][]string {
	return map[string][]string{
		"jobs":    {"in flight", "Café order"},
		"orders":  {"created", "paid", "shipped"},
		"failed":  {"poison"},
		"billing": {"published"},
	}
}

// populateMessages returns the waiting messages by queue.
func (s *site) populateMessages() map[string][]any {
	s.create("queues", `{"name": "failed"}`)
	s.create("queues", `{"name": "jobs", "visibility_timeout_seconds": 300, "dead_letter_queue": "failed", "max_receives": 2}`)
	s.sendMessages("jobs", `{"body": "poison"}`)
	for range 3 { // The third receive moves it to the dead-letter queue.
		s.call("POST "+queues+"jobs/receive", `{"visibility_timeout_seconds": 0}`)
	}
	s.sendMessages("jobs", `{"body": "acknowledged"}`)
	s.call("POST "+queues+"jobs/ack", fmt.Sprintf(`{"receipts": [%q]}`, text(s.receive("jobs"), "0.receipt")))
	// Its visibility timeout outlasts the recording, and has ended when a check begins.
	s.sendMessages("jobs", `{"body": "in flight"}`)
	s.receive("jobs")
	s.sendMessages("jobs", `{"body": "Café order", "attributes": {"total": {"type": "Number", "value": "17"}}}`)

	s.create("queues", `{"name": "orders", "fifo": true, "content_deduplication": true}`)
	s.sendMessages("orders", `{"body": "created", "group": "17"}, {"body": "paid", "group": "17"}, {"body": "shipped", "group": "17"}`)

	s.create("queues", `{"name": "billing"}`)
	s.create("topics", `{"name": "sales"}`)
	s.create("topic-subscriptions", `{"name": "billing", "topic": "sales", "queue": "billing", "filter": "{\"kind\": [\"paid\"]}"}`)
	s.publish("published")

	waiting := map[string][]any{}
	for queue := range waitingBodies() {
		waiting[queue], _ = field(s.call("GET "+queues+queue+"/peek?max=10", ""), "messages").([]any)
	}
	return waiting
}

func (s *site) sendMessages(queue, messages string) {
	s.call("POST "+queues+queue+"/send", `{"messages": [`+messages+`]}`)
}

func (s *site) publish(body string) {
	message := fmt.Sprintf(`{"body": %q, "attributes": {"kind": {"value": "paid"}}}`, body)
	s.call("POST "+project+"/topics/sales/publish", `{"messages": [`+message+`]}`)
}

func (s *site) receive(queue string) []any {
	messages, _ := field(s.call("POST "+queues+queue+"/receive", `{"max": 10}`), "messages").([]any)
	return messages
}

// checkMessages receives every message that was waiting, with all that the release showed of it.
func (s *site) checkMessages(waiting map[string][]any) {
	for queue, want := range waitingBodies() {
		received := s.receive(queue)
		if field(received, "0.group") == nil { // Only a FIFO queue promises an order.
			slices.SortFunc(received, func(a, b any) int { return cmp.Compare(sequence(a), sequence(b)) })
		}
		var bodies []string
		for _, message := range received {
			bodies = append(bodies, text(message, "body"))
		}
		if !slices.Equal(bodies, want) || len(waiting[queue]) != len(want) {
			s.t.Errorf("the queue %s had %v, and delivers %q; want %q", queue, waiting[queue], bodies, want)
			continue
		}
		for i, message := range received {
			recorded := maps.Clone(waiting[queue][i].(map[string]any))
			receives, _ := recorded["receives"].(float64)
			recorded["receives"] = receives + 1
			for _, difference := range differences(fmt.Sprintf("message %d of %s", i, queue), recorded, message) {
				s.t.Error(difference)
			}
		}
	}
}

func sequence(message any) float64 {
	number, _ := field(message, "sequence").(float64)
	return number
}

// checkTopic publishes through the recorded subscription.
func (s *site) checkTopic() {
	s.publish("after the upgrade")
	if got := s.receive("billing"); len(got) != 1 || text(got, "0.body") != "after the upgrade" {
		s.t.Errorf("the subscribed queue delivers %v", got)
	}
}

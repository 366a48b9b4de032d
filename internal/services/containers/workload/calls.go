package workload

import "time"

// The names of the gateways' calls.
const (
	CallSource    = "containers/source"    // A SourcePart gets its bytes.
	CallTelemetry = "containers/telemetry" // It sends a Telemetry for each app, by its ID.
	CallReceive   = "containers/receive"   // A Receive gets a list of Delivery, after waiting up to 20 seconds for one.
	CallSettle    = "containers/settle"    // It sends a Settle.
)

// SourcePart names a part of a Source. The first is 0.
type SourcePart struct {
	ID   string `json:"id"`
	Part int    `json:"part"`
}

// KeptLines is how many log lines HCP keeps of each app, and MaxLineBytes the length at which one is cut.
const KeptLines, MaxLineBytes = 1000, 2048

// Telemetry has an app's new log lines, and its current metrics.
type Telemetry struct {
	Lines   []Line           `json:"lines,omitempty"`
	Metrics map[string]int64 `json:"metrics,omitempty"`
}

// Line is a line of a replica's output. One without a replica is from the gateway.
type Line struct {
	Time    time.Time `json:"time"`
	Replica string    `json:"replica,omitempty"`
	Text    string    `json:"text"`
}

// The metrics of an app. The last four are totals since the start of the gateway.
const (
	MetricReplicas = "replicas"
	MetricRunning  = "running_requests"
	MetricWaiting  = "waiting_requests"

	MetricRequests = "requests"
	MetricErrors   = "errors"
	MetricRejected = "rejected_requests"
	MetricMillis   = "request_milliseconds"
)

// The values of Invocation.Trigger.
const TriggerQueue, TriggerSchedule, TriggerEvent = "queue", "schedule", "event"

// Inbox is a function's hidden queue, which has the runs of its schedule and its events.
const Inbox = "inbox"

// Receive asks for messages from one of App.Queues.
type Receive struct {
	Function string `json:"function"`
	Queue    string `json:"queue"`
	Max      int    `json:"max"`
}

// Delivery is a message that is hidden from other consumers until it is settled, or until the function's time is up.
type Delivery struct {
	Invocation Invocation `json:"invocation"`
	Receipt    string     `json:"receipt"`
}

// Invocation is the body of the request that a function gets for a message.
type Invocation struct {
	Trigger    string            `json:"trigger"`
	ID         string            `json:"id"`
	Attempt    int               `json:"attempt"`
	Body       string            `json:"body"`
	Attributes map[string]string `json:"attributes,omitempty"`
}

// Settle is the outcome of a Delivery.
type Settle struct {
	Function string `json:"function"`
	Queue    string `json:"queue"`
	Receipt  string `json:"receipt"`
	Attempt  int    `json:"attempt"`
	// IsDone says that the function has succeeded, and HasRun that a replica got the request.
	IsDone bool `json:"done,omitempty"`
	HasRun bool `json:"run,omitempty"`
}

// Settled is the response to a Settle.
type Settled struct {
	// IsDropped says that the message was deleted after its last attempt.
	IsDropped bool `json:"dropped,omitempty"`
}

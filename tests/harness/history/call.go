package history

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Kind is what a call asks for.
type Kind string

const (
	Create Kind = "create"
	Stop   Kind = "stop"
	Start  Kind = "start"
	Reboot Kind = "reboot"
	Delete Kind = "delete"
	Cancel Kind = "cancel" // of a job that runs
	Update Kind = "update" // of the description; done when it is acknowledged
)

// Call is one mutation that a caller wanted, from its first try to the answer that
// ended it. All tries carry one idempotency key. Moments are counted from the
// begin of the history.
type Call struct {
	Caller       string // makes one call at a time
	Kind         Kind
	Name         string // of the VM; a name is given to one create only
	Cluster      string // name of the provider cluster
	Value        string // of an update
	Key          string
	Began, Ended time.Duration
	Tries        []Try
	Status       int // of the answer that ended the call; 0: the caller gave up, the outcome is not known
	VM           hcp.VMID
	Job          hcp.JobID
}

// Try is one request of a call.
type Try struct {
	Node         string
	Began, Ended time.Duration
	Status       int // 0: no answer
	Code         hcp.Code
	Reason       string
	Retryable    bool
	RetryAfter   bool   // the answer says when to come back
	Broken       string // why there is no answer
}

// Acknowledged: the caller was told that it holds.
func (c Call) Acknowledged() bool { return c.Status >= 200 && c.Status < 300 }

// Unknown: no answer ended it; it may have been accepted.
func (c Call) Unknown() bool { return c.Status == 0 }

// Log collects calls of many callers.
type Log struct {
	mu    sync.Mutex
	calls []Call
}

// Add keeps a call that has ended.
func (l *Log) Add(c Call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, c)
}

// Calls are all so far, in the order of their ends.
func (l *Log) Calls() []Call {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]Call(nil), l.calls...)
}

package harness

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// Caller is a client of a control plane of several nodes, as a good SDK is: it
// stays with a node while that one answers, goes to the next when it does not or
// says that it cannot just now, and repeats under the same idempotency key. It is
// safe for concurrent use.
type Caller struct {
	Name string
	// Patience is how long it repeats a request. After that the outcome is not known.
	Patience time.Duration

	plane *ControlPlane
	began time.Time    // what moments count from
	at    atomic.Int64 // index of the node it stays with
	log   *history.Log
}

// tryFor is how long one request of a Caller may take.
const tryFor = 3 * time.Second

// NewCaller makes one that stays with the node of that index first.
func (p *ControlPlane) NewCaller(name string, node int, began time.Time, log *history.Log) *Caller {
	c := &Caller{Name: name, Patience: time.Minute, plane: p, began: began, log: log}
	c.at.Store(int64(node))
	return c
}

// Aim makes the node of that index the one it stays with.
func (c *Caller) Aim(node int) { c.at.Store(int64(node)) }

// moves goes on from a node that failed, unless somebody has moved already.
func (c *Caller) moves(from int64) { c.at.CompareAndSwap(from, (from+1)%int64(len(c.plane.Nodes))) }

// Mutate makes one call: it fills in what the answer says, logs it, and returns it
// with the answer that ended it.
func (c *Caller) Mutate(ctx context.Context, call history.Call, q Request) (history.Call, Response) {
	call.Caller, call.Began = c.Name, time.Since(c.began)
	header := map[string]string{"Idempotency-Key": call.Key}
	for k, v := range q.Header {
		header[k] = v
	}
	q.Header = header
	r := c.repeat(ctx, q, cmp.Or(c.plane.opt.TryFor, tryFor), func(t history.Try) { call.Tries = append(call.Tries, t) })
	call.Ended = time.Since(c.began)
	if r.Err == nil && !retryable(r) {
		call.Status = r.Status
	}
	var accepted struct {
		VM  hcp.VMID  `json:"resource_id"`
		Job hcp.JobID `json:"job_id"`
	}
	if r.Status == http.StatusAccepted && r.Into(&accepted) == nil {
		call.VM, call.Job = accepted.VM, accepted.Job
	}
	c.log.Add(call)
	return call, r
}

// Read is a GET that is repeated at the next node while one does not answer.
func (c *Caller) Read(ctx context.Context, path string, tryFor time.Duration) Response {
	return c.repeat(ctx, Request{Method: http.MethodGet, Path: path}, tryFor, func(history.Try) {})
}

func (c *Caller) repeat(ctx context.Context, q Request, tryFor time.Duration, record func(history.Try)) (r Response) {
	until := time.Now().Add(c.Patience)
	for i := 0; ; i++ {
		at := c.at.Load()
		node := c.plane.Nodes[at]
		try := history.Try{Node: node.Name, Began: time.Since(c.began)}
		r = c.once(ctx, node, q, tryFor)
		try.Ended, try.Status, try.Code, try.Reason, try.Retryable = time.Since(c.began), r.Status, r.Code(), r.Reason(), retryable(r)
		try.RetryAfter = r.Header.Get("Retry-After") != ""
		if r.Err != nil {
			try.Broken = r.Err.Error()
		}
		record(try)
		if r.Err == nil && !retryable(r) || ctx.Err() != nil || time.Now().After(until) {
			return r
		}
		c.moves(at)
		// Once around at full speed, then slower: whoever is out needs a moment.
		if i%len(c.plane.Nodes) == len(c.plane.Nodes)-1 {
			Pause(50*time.Millisecond + rand.N(100*time.Millisecond))
		}
	}
}

func (c *Caller) once(ctx context.Context, n *Node, q Request, tryFor time.Duration) Response {
	ctx, cancel := context.WithTimeout(ctx, tryFor)
	defer cancel()
	one := Client{ctx: c.plane.Context, tenant: true, unlogged: true, http: n.P.http, url: n.URL, token: c.plane.Ready.Token, project: c.plane.Ready.Project}
	return one.Do(ctx, q)
}

// retryable: the same call may be repeated, here or elsewhere.
func retryable(r Response) bool {
	if r.Err != nil {
		return true
	}
	var p v1.Problem
	return r.Status >= 400 && r.Into(&p) == nil && p.Retryable
}

// NotTaken reports whether a try ended before anybody could have seen it: no
// connection was made.
func NotTaken(broken string) bool { return strings.Contains(broken, "connection refused") }

package api

import (
	"net/http"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// bulkNamed finds a bulk of the caller's project by id or LRN.
func (s *Server) bulkNamed(c *call, value string) (r row[hcp.Bulk], err error) {
	ref, err := c.ref(value, "bulk")
	if err != nil {
		return r, err
	}
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordBulk, ref)
	if err == nil {
		r.Value, err = decoded[hcp.Bulk](rec)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && r.Value.Project != c.project.ID {
		return row[hcp.Bulk]{}, hcp.NotFound("bulk operation")
	}
	return r, err
}

func (c *call) theBulk() (hcp.Bulk, error) {
	r, err := c.s.bulkNamed(c, c.params["bulk"])
	if err == nil {
		c.target = lrnOfBulk(r.Value)
	}
	return r.Value, err
}

// viewOfBulk adds up what the jobs of the items say.
func viewOfBulk(b hcp.Bulk, jobOf func(hcp.BulkItem) (hcp.BulkItemState, *hcp.Fault)) v1.Bulk {
	v := v1.Bulk{ID: b.ID, LRN: lrnOfBulk(b), Verb: b.Verb, Total: len(b.Items), Items: make([]v1.BulkItem, len(b.Items)), RequestedBy: b.By, CreatedAt: b.CreatedAt}
	states := make([]hcp.BulkItemState, len(b.Items))
	for i, it := range b.Items {
		out := v1.BulkItem{Name: it.Name, VM: it.VM, JobID: it.Job, State: hcp.BulkItemAsked, Error: it.Fault}
		switch {
		case it.Fault != nil && it.Fault.Reason == "already_in_state":
			out.State = hcp.BulkItemUnchanged
		case it.Fault != nil:
			out.State = hcp.BulkItemRefused
		default:
			out.State, out.Error = jobOf(it)
		}
		v.Items[i], states[i] = out, out.State
	}
	v.State, v.Succeeded, v.Failed = hcp.BulkStateOf(states)
	return v
}

// bulkView reads the jobs. An item that HCP could not tell about may have been accepted.
func (s *Server) bulkView(c *call, b hcp.Bulk) (v1.Bulk, error) {
	for i := range b.Items {
		it := &b.Items[i]
		if it.Job != "" || it.Fault != nil && it.Fault.Code != hcp.CodeUnavailable {
			continue
		}
		if _, err := s.answeredItem(c, new(itemKey(b, pathOfBulk(b), i)), it); err != nil {
			return v1.Bulk{}, err
		}
	}
	isCut := b.AskedAt.IsZero() && c.now().After(b.CreatedAt.Add(s.Limits.Command))
	var trouble error
	v := viewOfBulk(b, func(it hcp.BulkItem) (hcp.BulkItemState, *hcp.Fault) {
		if it.Job == "" {
			if isCut {
				return hcp.BulkItemNotAsked, nil
			}
			return hcp.BulkItemAsked, nil
		}
		j, err := s.Store.GetJob(c.ctx, b.Project, it.Job)
		if err != nil {
			trouble = err
		}
		return hcp.BulkItemState(j.State), j.Error
	})
	return v, trouble
}

func (s *Server) getBulk(c *call) (answer, error) {
	b, err := c.theBulk()
	if err != nil {
		return answer{}, err
	}
	v, err := s.bulkView(c, b)
	if err != nil {
		return answer{}, err
	}
	return ok(v)
}

// waitBulk waits for one job after the other: the last to end is waited for whatever the order.
func (s *Server) waitBulk(c *call) (answer, error) {
	timeout, err := c.duration("timeout", 30*time.Second, 0, maxWait)
	if err != nil {
		return answer{}, err
	}
	var over <-chan struct{}
	mayGo := s.permission(c)
	for {
		if err := mayGo(c.ctx); err != nil {
			return answer{}, err
		}
		b, err := c.theBulk()
		if err != nil {
			return answer{}, err
		}
		v, err := s.bulkView(c, b)
		if err != nil || v.State != hcp.BulkRunning || timeout == 0 {
			return answer{status: http.StatusOK, body: v}, err
		}
		if over == nil {
			var end func()
			if over, end, err = s.beginWait(c, timeout); err != nil {
				return answer{}, err
			}
			defer end()
		}
		for _, it := range v.Items {
			if isFinal, _ := it.State.Outcome(); isFinal {
				continue
			}
			if isOver, err := s.awaitItem(c, it.JobID, over); isOver || err != nil {
				if v, err = s.bulkView(c, b); err != nil {
					return answer{}, err
				}
				return ok(v)
			}
		}
	}
}

// awaitItem returns when the job is final, or after a while if there is none yet.
func (s *Server) awaitItem(c *call, job hcp.JobID, over <-chan struct{}) (isOver bool, err error) {
	woken, stop := s.Wakes.WaitJob(job)
	defer stop()
	ticks, stopTicks := s.Clock.NewTicker(s.Limits.Reread)
	defer stopTicks()
	for {
		if job != "" {
			if j, err := s.Store.GetJob(c.ctx, c.project.ID, job); err != nil || j.State.Final() {
				return false, err
			}
		}
		c.suspendRead()
		select {
		case <-woken:
		case <-ticks:
		case <-over:
			isOver = true
		case <-s.drain.begun:
			isOver = true
		case <-c.ctx.Done():
			return true, c.ctx.Err()
		}
		if err := c.resumeRead(); err != nil || isOver || job == "" {
			return isOver, err
		}
	}
}

// cancelBulk asks each job that has not ended; one that cannot stop any more goes on.
func (s *Server) cancelBulk(c *call) (answer, error) {
	b, err := c.theBulk()
	if err != nil {
		return answer{}, err
	}
	v, err := s.bulkView(c, b)
	if err != nil {
		return answer{}, err
	}
	for _, it := range v.Items {
		if isFinal, _ := it.State.Outcome(); isFinal || it.JobID == "" {
			continue
		}
		j, err := s.Store.GetJob(c.ctx, c.project.ID, it.JobID)
		if err != nil {
			return answer{}, err
		}
		one := c.item()
		_, err = s.do(&one, hcp.Command{Verb: hcp.VerbCancel, Cluster: j.Cluster, VM: j.VM, Job: j.ID})
		if err != nil && !hcp.IsCode(err, hcp.CodeConflict) {
			return answer{}, err
		}
	}
	if v, err = s.bulkView(c, b); err != nil {
		return answer{}, err
	}
	return s.commit(c, change{subject: c.target, status: http.StatusAccepted, body: v})
}

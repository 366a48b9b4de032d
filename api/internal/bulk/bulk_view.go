package api

import (
	"context"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/bulk"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *Server) bulkReader(c *call) bulk.Reader {
	return bulk.Reader{Store: s.Store, Clock: s.Clock, Timeout: s.Limits.Command,
		FindKey: func(_ context.Context, key *hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
			return s.findKey(c, key)
		}}
}

// bulkNamed finds a bulk of the caller's project by id or LRN.
func (s *Server) bulkNamed(c *call, value string) (hcp.Bulk, error) {
	ref, err := c.ref(value, "bulk")
	if err != nil {
		return hcp.Bulk{}, err
	}
	return s.bulkReader(c).Find(c.ctx, c.project.ID, ref)
}

// bulkProgress reads the bulk operation in the path.
func (s *Server) bulkProgress(c *call) (bulk.Progress, error) {
	b, err := s.bulkNamed(c, c.params["bulk"])
	if err != nil {
		return bulk.Progress{}, err
	}
	c.target = bulk.LRN(b)
	return s.bulkReader(c).Read(c.ctx, b)
}

func (s *Server) getBulk(c *call) (answer, error) {
	progress, err := s.bulkProgress(c)
	return answer{status: http.StatusOK, body: progress.View}, err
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
		progress, err := s.bulkProgress(c)
		if err != nil || progress.View.State != hcp.BulkRunning || timeout == 0 {
			return answer{status: http.StatusOK, body: progress.View}, err
		}
		if over == nil {
			var end func()
			if over, end, err = s.beginWait(c, timeout); err != nil {
				return answer{}, err
			}
			defer end()
		}
		for _, item := range progress.Items {
			if item.State.Final() {
				continue
			}
			if isOver, err := s.awaitItem(c, item.Job, over); isOver || err != nil {
				return s.getBulk(c)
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

func (s *Server) cancelBulk(c *call) (answer, error) {
	progress, err := s.bulkProgress(c)
	if err != nil {
		return answer{}, err
	}
	err = progress.Items.Cancel(func(cancel hcp.Command) error {
		_, err := s.do(c.item(id[hcp.RequestID](s, hcp.KindRequest)), cancel)
		return err
	})
	if err != nil {
		return answer{}, err
	}
	if progress, err = s.bulkProgress(c); err != nil {
		return answer{}, err
	}
	return s.commit(c, change{subject: c.target, status: http.StatusAccepted, body: progress.View})
}

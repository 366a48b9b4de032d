package bulk

import (
	"context"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/bulk"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func bulkReader(s *rest.Server, c *rest.Call) bulk.Reader {
	return bulk.Reader{Store: s.Store, Clock: s.Clock, Timeout: s.Limits.Command,
		FindKey: func(_ context.Context, key *hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
			return s.FindKey(c, key)
		}}
}

// bulkNamed finds a bulk of the caller's project by id or LRN.
func bulkNamed(s *rest.Server, c *rest.Call, value string) (hcp.Bulk, error) {
	ref, err := c.Ref(value, "bulk")
	if err != nil {
		return hcp.Bulk{}, err
	}
	return bulkReader(s, c).Find(c.Ctx, c.Project.ID, ref)
}

// bulkProgress reads the bulk operation in the path.
func bulkProgress(s *rest.Server, c *rest.Call) (bulk.Progress, error) {
	b, err := bulkNamed(s, c, c.Params["bulk"])
	if err != nil {
		return bulk.Progress{}, err
	}
	c.Target = bulk.LRN(b)
	return bulkReader(s, c).Read(c.Ctx, b)
}

func getBulk(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	progress, err := bulkProgress(s, c)
	return rest.Answer{Status: http.StatusOK, Body: progress.View}, err
}

// waitBulk waits for one job after the other: the last to end is waited for whatever the order.
func waitBulk(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	timeout, err := c.Duration("timeout", 30*time.Second, 0, rest.MaxWait)
	if err != nil {
		return rest.Answer{}, err
	}
	var over <-chan struct{}
	mayGo := s.Permission(c)
	for {
		if err := mayGo(c.Ctx); err != nil {
			return rest.Answer{}, err
		}
		progress, err := bulkProgress(s, c)
		if err != nil || progress.View.State != hcp.BulkRunning || timeout == 0 {
			return rest.Answer{Status: http.StatusOK, Body: progress.View}, err
		}
		if over == nil {
			var end func()
			if over, end, err = s.BeginWait(c, timeout); err != nil {
				return rest.Answer{}, err
			}
			defer end()
		}
		for _, item := range progress.Items {
			if item.State.Final() {
				continue
			}
			if isOver, err := awaitItem(s, c, item.Job, over); isOver || err != nil {
				return getBulk(s, c)
			}
		}
	}
}

// awaitItem returns when the job is final, or after a while if there is none yet.
func awaitItem(s *rest.Server, c *rest.Call, job hcp.JobID, over <-chan struct{}) (isOver bool, err error) {
	woken, stop := s.Wakes.WaitJob(job)
	defer stop()
	ticks, stopTicks := s.Clock.NewTicker(s.Limits.Reread)
	defer stopTicks()
	for {
		if job != "" {
			if j, err := s.Store.GetJob(c.Ctx, c.Project.ID, job); err != nil || j.State.Final() {
				return false, err
			}
		}
		c.SuspendRead()
		select {
		case <-woken:
		case <-ticks:
		case <-over:
			isOver = true
		case <-s.Draining():
			isOver = true
		case <-c.Ctx.Done():
			return true, c.Ctx.Err()
		}
		if err := c.ResumeRead(); err != nil || isOver || job == "" {
			return isOver, err
		}
	}
}

func cancelBulk(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	progress, err := bulkProgress(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	err = progress.Items.Cancel(func(cancel hcp.Command) error {
		_, err := s.Do(c.Item(rest.NewID[hcp.RequestID](s, hcp.KindRequest)), cancel)
		return err
	})
	if err != nil {
		return rest.Answer{}, err
	}
	if progress, err = bulkProgress(s, c); err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{Subject: c.Target, Status: http.StatusAccepted, Body: progress.View})
}

func explainBulk(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	progress, err := bulkProgress(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	x, item := progress.Explain()
	if err := s.Descend(c, &x, item, rest.MaxExplainDepth); err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(c.Sight(x))
}

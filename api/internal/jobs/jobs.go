package api

import (
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// maxWait is the longest timeout that /wait accepts.
	maxWait = 60 * time.Second
	// maxHold is the longest that /wait holds a request. Gateways commonly time out after 60 seconds.
	maxHold = 55 * time.Second
)

func (c *call) theJob() (hcp.Job, error) {
	ref, err := c.paramRef("job", "job")
	if err != nil {
		return hcp.Job{}, err
	}
	j, err := c.s.Store.GetJob(c.ctx, c.project.ID, hcp.JobID(ref))
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return j, hcp.NotFound("job")
	case err != nil:
		return j, err
	}
	c.target = hcp.LRNOfJob(j.Region, j.Project, j.ID)
	return j, nil
}

func (s *Server) getJob(c *call) (answer, error) {
	j, err := c.theJob()
	if err != nil {
		return answer{}, err
	}
	return ok(j.View())
}

func (s *Server) listJobs(c *call) (answer, error) {
	f, filter, err := s.jobFilter(c)
	if err != nil {
		return answer{}, err
	}
	rows, err := s.Store.ListJobs(c.ctx, f)
	if err != nil {
		return answer{}, err
	}
	return paged(c, filter, rows, f.Page.Limit, jobPosition, hcp.Job.View)
}

// jobFilter is what the caller asks for; filter is the same in canonical form.
func (s *Server) jobFilter(c *call) (f persistence.JobFilter, filter string, err error) {
	filter = c.filter()
	f = persistence.JobFilter{Kind: hcp.JobKind(c.query.Get("kind")), State: hcp.JobState(c.query.Get("state"))}
	if err := c.idsOf(map[string]*string{"vm": (*string)(&f.VM), "project": (*string)(&f.Project), "cluster": (*string)(&f.Cluster)}); err != nil {
		return f, "", err
	}
	if c.project.ID != "" {
		f.Project = c.project.ID
	}
	fields, err := c.selectJobTargets(&f)
	if err != nil {
		return f, "", err
	}
	if f.Where, f.Order, err = c.search(fields); err != nil {
		return f, "", err
	}
	f.Page, err = c.page(filter)
	return f, filter, err
}

func jobPosition(j hcp.Job) persistence.Position {
	return persistence.Position{CreatedAt: j.CreatedAt, ID: string(j.ID)}
}

func jobVerb(v hcp.Verb) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		j, err := c.theJob()
		if err != nil {
			return answer{}, err
		}
		if action, has := actionOfRetry(j.Kind); has && v == hcp.VerbRetry && !c.grants.Allow(action) {
			return answer{}, hcp.Errorf(hcp.CodeForbidden, "missing_role", "none of your roles allows %s, which a retry of this job also requires", action)
		}
		return s.accept(c, hcp.Command{Verb: v, Cluster: j.Cluster, VM: j.VM, Job: j.ID})
	}
}

// actionOfRetry is what job.retry does not suffice for: a retry would expose or replace the content of a boot disk.
func actionOfRetry(kind hcp.JobKind) (action auth.Action, has bool) {
	action, has = map[hcp.JobKind]auth.Action{hcp.JobCapture: auth.VMCapture, hcp.JobInsertISO: auth.VMInsertISO, hcp.JobRebuild: auth.VMRebuild}[kind]
	return action, has
}

// waitJob costs nothing while it waits: it reads when it is woken, and every
// Reread in case the hint was lost.
func (s *Server) waitJob(c *call) (answer, error) {
	timeout, err := c.duration("timeout", 30*time.Second, 0, maxWait)
	if err != nil {
		return answer{}, err
	}
	id, err := c.paramRef("job", "job")
	if err != nil {
		return answer{}, err
	}
	inTime := !s.isDraining()
	woken, stop := s.Wakes.WaitJob(hcp.JobID(id))
	defer stop()
	// Read after WaitJob: what was committed before it has no hint any more.
	j, err := c.theJob()
	if err != nil || j.State.Final() || timeout == 0 {
		return jobAnswer(j, err)
	}
	if !inTime { // the caller would come back at once, and here
		return answer{}, refuseDraining()
	}
	over, end, err := s.beginWait(c, timeout)
	if err != nil {
		return answer{}, err
	}
	defer end()
	ticks, stopTicks := s.Clock.NewTicker(s.Limits.Reread)
	defer stopTicks()
	mayGo := s.permission(c)
	for {
		c.suspendRead()
		select {
		case <-woken:
		case <-ticks:
		case <-over:
			return jobAnswer(j, nil)
		case <-s.drain.begun:
			return jobAnswer(j, nil)
		case <-c.ctx.Done():
			return answer{}, c.ctx.Err()
		}
		if err := c.resumeRead(); err != nil {
			return answer{}, err
		}
		if err := mayGo(c.ctx); err != nil {
			return answer{}, err
		}
		if j, err = c.theJob(); err != nil || j.State.Final() {
			return jobAnswer(j, err)
		}
	}
}

func jobAnswer(j hcp.Job, err error) (answer, error) {
	if err != nil {
		return answer{}, err
	}
	return ok(j.View())
}

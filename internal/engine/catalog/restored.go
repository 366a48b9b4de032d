package catalog

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// Resume records when an operator last ended observe mode. It is zero if that has never happened.
type Resume struct {
	hcp.Judged
	// Jobs could still run then. They are listed because a wrong clock makes their age meaningless. It is nil in the
	// record of an earlier release.
	Jobs []hcp.JobID `json:"jobs,omitzero"`
	// NoticedAt stands in for At while that lies in the future.
	NoticedAt time.Time `json:"noticed_at,omitzero"`

	version int64
}

// LastResume reads the record.
func LastResume(ctx context.Context, store persistence.Catalogue) (r Resume, _ error) {
	record, err := store.GetRecord(ctx, persistence.RecordJudged, hcp.JudgedID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	r.version = record.Version
	err = json.Unmarshal(record.Body, &r)
	return r, err
}

// NextResume returns the change that records a new resume. A clock that is behind cannot date it before the newest job,
// so whatever the store has was created before At.
func NextResume(ctx context.Context, store persistence.Store, reviewed hcp.Judged) (none persistence.RecordChange, _ error) {
	last, err := LastResume(ctx, store)
	if err != nil {
		return none, err
	}
	reviewed.Marker = max(reviewed.Marker, last.Marker)
	newest, err := store.ListJobs(ctx, persistence.JobFilter{Page: persistence.Page{Limit: 1}})
	if err != nil {
		return none, err
	}
	if len(newest) > 0 && !newest[0].CreatedAt.Before(reviewed.At) {
		reviewed.At = newest[0].CreatedAt.Add(time.Millisecond)
	}
	jobs, err := openJobs(ctx, store)
	return Resume{Judged: reviewed, Jobs: jobs, version: last.version}.change(), err
}

// openJobs lists the jobs that have not ended, and those whose rollback can be retried.
func openJobs(ctx context.Context, store persistence.JobReader) ([]hcp.JobID, error) {
	ids := []hcp.JobID{}
	var isOpen filter.Or
	for _, state := range hcp.JobStates() {
		if !state.Final() || state == hcp.JobNeedsAttention {
			isOpen = append(isOpen, filter.Test{Field: "state", Kind: filter.Word, Op: filter.Is, Text: string(state)})
		}
	}
	for page := (persistence.Page{Limit: persistence.MaxLimit}); ; {
		jobs, err := store.ListJobs(ctx, persistence.JobFilter{Where: isOpen, Page: page})
		for _, job := range jobs {
			ids, page.After = append(ids, job.ID), &persistence.Position{CreatedAt: job.CreatedAt, ID: string(job.ID)}
		}
		if err != nil || len(jobs) < page.Limit {
			return ids, err
		}
	}
}

func (r Resume) change() persistence.RecordChange {
	body, _ := json.Marshal(r) // Strings and times always encode.
	return persistence.RecordChange{
		Record: persistence.Record{Kind: persistence.RecordJudged, ID: hcp.JudgedID, Version: r.version, Body: body},
	}
}

// Found reports whether the job was in the restored store.
func (r Resume) Found(job hcp.Job, now time.Time) bool {
	if r.Jobs != nil {
		return slices.Contains(r.Jobs, job.ID)
	}
	return !r.At.IsZero() && !clock.IsFuture(r.At, now) && !job.CreatedAt.After(r.At)
}

// RestoredAt returns the time of the last resume, for deadlines that count from it. If a clock that was ahead has dated
// it, they count from the first call, so that they neither pass at once nor wait for that date.
func RestoredAt(ctx context.Context, store persistence.Store, now time.Time) (time.Time, error) {
	r, err := LastResume(ctx, store)
	if err != nil || !clock.IsFuture(r.At, now) {
		return r.At, err
	}
	if r.NoticedAt.IsZero() || clock.IsFuture(r.NoticedAt, now) {
		r.NoticedAt = now
		err = store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{r.change()}})
	}
	return r.NoticedAt, err
}

package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// faultLabel is the label of a group that has the first of its demands that HCP cannot meet.
const faultLabel = "fault"

// Provisioner gives clusters their load balancers and volumes. It is no job of the cluster, because volumes must move
// while that waits for a lost member. It decides from the store and the reports, so any node can take over.
// It also withdraws a restore that a job has left behind.
type Provisioner struct {
	Service
	Hub *servicevms.Hub

	clusters map[string]*memory
	skips    int // rounds until the next look for a first cluster
}

// unusedSkips is how many rounds are left out while there is no cluster. A new one takes longer to boot.
const unusedSkips = 4

// memory only spaces out the work on one cluster.
type memory struct {
	attempts map[string]attempt // by the key of the demand
	// settled is the leader's status at settledAt, when there was nothing to do.
	settled   json.RawMessage
	settledAt time.Time
}

// attempt is the last request toward a demand.
type attempt struct {
	subject  string // what users call the demand, if not by its key
	job      hcp.JobID
	fault    string
	failures int
	retryAt  time.Time
	// blockedAt is since when it has waited for a job that this node has not started.
	blockedAt time.Time
}

func (a *attempt) fail(r kind.Child, f *hcp.Fault, now time.Time) {
	a.fault = strings.TrimSuffix(f.Message+"; "+f.Hint, "; ")
	if r.Verb == resource.Delete && f.Reason == "in_use" {
		a.fault = fmt.Sprintf("the %s cannot be deleted while other resources refer to it; see hcpctl graph %s --direction in",
			strings.ReplaceAll(r.Kind, "-", " "), r.Target)
	}
	body, _ := r.Body.(kind.Body)
	a.subject, _ = body["description"].(string)
	a.retryAt = now.Add(time.Second << min(a.failures, 7))
	a.failures++
}

// Step does what can be done now for every cluster. It implements worker.Step.
func (p *Provisioner) Step(ctx context.Context) (more bool, _ error) {
	if p.skips > 0 {
		p.skips--
		return false, nil
	}
	clusters, err := list(ctx, p.Store, "", KindCluster, func(Cluster) bool { return true })
	if err == nil && len(clusters) == 0 {
		p.skips = unusedSkips
	}
	clusters = slices.DeleteFunc(clusters, func(c Cluster) bool { return c.ObservedGeneration == 0 || !c.AcceptsReferences() })
	before := p.clusters
	p.clusters = map[string]*memory{}
	for _, c := range clusters {
		p.clusters[c.ID] = cmp.Or(before[c.ID], &memory{})
		if failure := p.serve(ctx, c, p.clusters[c.ID]); !errors.Is(failure, kind.Pending{}) {
			err = errors.Join(err, failure)
		}
	}
	return false, err
}

func (p *Provisioner) serve(ctx context.Context, c Cluster, m *memory) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	now := p.Clock.Now()
	view, err := servicevms.Look(ctx, p.Store, c.ID, now)
	if err == nil {
		err = p.dropAbandonedRestore(ctx, c.ID, view)
	}
	if err == nil {
		err = p.releaseBackups(ctx, c.ID, view)
	}
	if err != nil || bytes.Equal(m.settled, view.Leader().Status) && now.Sub(m.settledAt).Abs() < servicevms.ObserveEvery {
		return err
	}
	if isObserving, err := p.IsObserving(ctx); err != nil || isObserving || view.IsAhead() || view.Leader().Name == "" {
		return err
	}
	has, err := readInventory(ctx, p.Store, c)
	if err != nil {
		return err
	}
	// The cluster hears of every change before HCP acts on its demands again.
	view, err = role().Edit(ctx, p.Hub, c.ID, func(to *desired) { m.tell(to, has) })
	report := currentReport(view)
	if err != nil || report == nil {
		return err
	}
	attempts := map[string]attempt{}
	for _, r := range has.requests(report.Demands) {
		attempts[r.Slot] = p.try(ctx, c, r, m.attempts[r.Slot])
	}
	if len(attempts)+len(m.attempts) == 0 {
		m.settled, m.settledAt = view.Leader().Status, now
	}
	m.attempts = attempts
	return nil
}

func (m *memory) tell(to *desired, has inventory) {
	to.Config.Cloud = has.answer()
	faults := to.Config.Cloud.Faults
	for key, a := range m.attempts {
		if a.fault != "" {
			faults[key] = a.fault
		}
	}
	delete(to.Labels, faultLabel)
	for _, key := range firstKeys(faults, 1) {
		to.Labels[faultLabel] = servicevms.Printable(cmp.Or(m.attempts[key].subject, key) + ": " + faults[key])
	}
}

// try sends a request, unless the last one toward its demand is running or has just failed.
func (p *Provisioner) try(ctx context.Context, c Cluster, r kind.Child, last attempt) attempt {
	now := p.Clock.Now()
	if last.job != "" { // The request may rest on what was read before this job ended.
		if job, err := p.Store.GetJob(ctx, "", last.job); err == nil && !job.State.Final() {
			if now.Sub(job.CreatedAt) > time.Minute {
				last.fault = "it has been waiting for over a minute; see hcpctl job explain " + string(job.ID)
			}
			return last
		} else if job.Error != nil {
			last.fail(r, job.Error, now)
		}
		last.job = ""
		return last
	}
	if r.Verb == "" {
		last.blockedAt = cmp.Or(last.blockedAt, now)
		if now.Sub(last.blockedAt) > time.Minute {
			last.fault = "it has been waiting for another job for over a minute; see hcpctl job list"
		}
		return last
	}
	last.blockedAt = time.Time{}
	if now.Before(last.retryAt) {
		return last
	}
	request := p.request(c.Meta, r)
	key := "worker " + string(request.Call.RequestID) // The key of a client has no spaces.
	request.Key = &hcp.IdempotencyKey{
		Principal: journal.System, Project: c.Project, Method: http.MethodPost, Path: c.ID, Key: key, Fingerprint: key,
	}
	answer, err := p.Submitter().Submit(ctx, request)
	if err != nil {
		last.fail(r, hcp.AsError(err).Fault(), now)
	}
	last.job = answer.Job
	return last
}

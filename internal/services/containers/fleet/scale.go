package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// maxCreates bounds the pods that one pass starts for a revision, so that the others get their turn.
const maxCreates = 10

// revision is what the fleet remembers of one.
type revision struct {
	// lookup is the last result for its image. It is nil until the first.
	lookup      atomic.Pointer[workload.RevisionStatus]
	isLookingUp bool
	// problem outlasts the replica that had it.
	problem   workload.Problem
	problemAt time.Duration
	// failedAt is when a replica was last given up.
	failedAt time.Duration
}

// scale retires the replicas that are not needed, and with mayWrite also creates and deletes pods.
func (f *Fleet) scale(ctx context.Context, d *document, mayWrite bool) (statuses map[string]workload.RevisionStatus, err error) {
	byKey := map[string][]*replica{}
	for _, name := range slices.Sorted(maps.Keys(f.replicas)) {
		r := f.replicas[name]
		byKey[r.key] = append(byKey[r.key], r)
	}
	statuses = map[string]workload.RevisionStatus{}
	for id, app := range d.apps {
		for key, spec := range app.Revisions {
			if f.revisions[key] == nil {
				f.revisions[key] = &revision{}
			}
			if spec.Digest == "" {
				statuses[key] = f.lookUp(ctx, f.revisions[key], spec)
				continue
			}
			var missing int
			statuses[key], missing = f.balance(id, app, key, byKey[key])
			for i := 0; mayWrite && i < min(missing, maxCreates); i++ {
				f.isStale = true
				pod := manifest(key+"-"+f.NewSuffix(), id, key, app.App, f.Links)
				if createErr := f.cluster.api.Do(ctx, http.MethodPost, podsPath, pod, nil); createErr != nil {
					err = errors.Join(err, fmt.Errorf("a replica of %s cannot be created: %w", app.Name, createErr))
					break
				}
			}
		}
	}
	maps.DeleteFunc(f.revisions, func(key string, _ *revision) bool {
		_, isListed := statuses[key]
		return !isListed
	})
	if mayWrite {
		err = errors.Join(err, f.deleteRetired(ctx, d))
	}
	return statuses, err
}

// balance returns the status of a revision, and how many pods it lacks.
func (f *Fleet) balance(appID string, app App, key string, all []*replica) (status workload.RevisionStatus, missing int) {
	memory, spec, now := f.revisions[key], app.Revisions[key], f.Clock.Mono()
	var kept []*replica
	var current workload.Problem
	for _, r := range all {
		if r.pod.Metadata.DeletionGracePeriodSeconds != nil {
			r.retire()
		}
		if r.state().IsRetired && !r.pod.wasEvicted() { // An eviction has drained it before its status tells why.
			continue
		}
		s := r.examine(now)
		problem := diagnose(s, spec, app.Limits, f.Clock.Now())
		if current.Reason == "" || problem.IsFinal {
			current = problem
		}
		if isBeyondHope(s, problem, app.Limits) && !f.activeSince.IsZero() {
			r.retire()
			memory.failedAt = now
			continue
		}
		kept = append(kept, r)
		if s.isHealthy {
			status.Ready++
		} else if r.pod.Spec.NodeName != "" && problem.Reason == "" {
			status.Starting++
		}
	}
	status.Problem = f.remember(appID, spec, memory, current, status.Ready > 0)
	if f.activeSince.IsZero() || f.Report().Cluster == "" {
		app.Activator.Keep(key, len(kept))
		return status, 0
	}
	wanted := app.Activator.Wanted(key)
	slices.SortStableFunc(kept, func(a, b *replica) int { return cmp.Compare(worth(b), worth(a)) })
	for _, r := range kept[min(wanted, len(kept)):] {
		r.retire()
	}
	if memory.failedAt != 0 && now-memory.failedAt < time.Second { // A node that refuses pods must not get them without pause.
		return status, 0
	}
	return status, wanted - len(kept)
}

// isBeyondHope does not wait for the kubelet's further tries, whose pauses grow to five minutes.
func isBeyondHope(s symptoms, problem workload.Problem, limits workload.Limits) bool {
	isOverdue := problem.IsFinal && s.downFor >= time.Duration(limits.StartSeconds)*time.Second
	return s.pod.hasEnded() || isOverdue || s.wasHealthy && s.downFor >= replaceAfter
}

// worth is lowest for the replica that should go first.
func worth(r *replica) int {
	switch state := r.state(); {
	case r.pod.Spec.NodeName == "":
		return 0
	case !state.IsHealthy:
		return 1
	default:
		return 2 + state.Running
	}
}

// remember returns the problem to report. One whose replica is gone lasts until another replica is healthy. An exit is
// reported for some time even then, because it has cost requests.
func (f *Fleet) remember(appID string, spec workload.Revision, memory *revision, current workload.Problem, isServing bool,
) workload.Problem {
	now, last := f.Clock.Mono(), memory.problem.Reason
	isExit := last == workload.OutOfMemory || last == workload.Crashed || last == workload.Evicted
	switch {
	case current.Reason != "":
		if current.Reason != last && !f.activeSince.IsZero() {
			f.Log(appID, workload.Line{Time: f.Clock.Now(), Text: fmt.Sprintf("revision %d: %s", spec.Number, current.Message)})
		}
		if current.Reason != last || !isServing {
			memory.problemAt = now
		}
		memory.problem = current
	case last == workload.NoCapacity, isServing && (!isExit || now-memory.problemAt >= rememberFor):
		memory.problem = workload.Problem{}
	}
	return memory.problem
}

// deleteRetired also deletes the pods of revisions that are no longer listed. Only those of a deleted app lose their requests.
func (f *Fleet) deleteRetired(ctx context.Context, d *document) (err error) {
	for name, r := range f.replicas {
		app, isListed := d.apps[r.appID]
		if _, isKnown := app.Revisions[r.key]; !isKnown {
			r.retire()
		}
		if !isListed {
			r.disconnect()
		}
		state, grace := r.state(), r.pod.Metadata.DeletionGracePeriodSeconds
		if grace == nil && !r.pod.hasEnded() && f.Clock.Mono() < time.Duration(r.keptUntil.Load()) {
			continue
		}
		if state.IsRetired && state.Running == 0 && (grace == nil || *grace > stopSeconds) {
			f.isStale = true
			err = errors.Join(err, f.cluster.remove(ctx, podsPath+"/"+name, object{"gracePeriodSeconds": stopSeconds}))
		}
	}
	return err
}

// lookUp resolves a revision's image in the background. It tries a registry that does not answer three times.
func (f *Fleet) lookUp(ctx context.Context, memory *revision, spec workload.Revision) workload.RevisionStatus {
	if c := f.cluster; !memory.isLookingUp && !f.activeSince.IsZero() {
		memory.isLookingUp = true
		go func() {
			defer f.Wake()
			for attempt := 1; ; attempt++ {
				digest, problem := resolve(ctx, registryClient(f.Dial, c.DNSServers), c.RegistryMirror, spec)
				problem.IsFinal = problem.IsFinal || digest == "" && attempt == 3
				memory.lookup.Store(&workload.RevisionStatus{Digest: digest, Problem: problem})
				if digest != "" || problem.IsFinal {
					return
				}
				Pause(ctx, f.Clock, 2*time.Second, nil)
			}
		}()
	}
	return *cmp.Or(memory.lookup.Load(), &workload.RevisionStatus{})
}

// Package verification is the operator-scope kind whose job has the owner of a cluster run the checks of package verify,
// and clean up after them. Start reading at follow.
package verification

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/verify"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Name is the name of the kind.
const Name = "cluster-verification"

const pollEvery = 500 * time.Millisecond

// Spec says which cluster to verify, and how.
type Spec struct {
	Cluster hcp.ClusterID `json:"cluster" doc:"The ID of the cluster"`
	Write   bool          `json:"write,omitempty" doc:"Whether temporary VMs and volumes are created"`
	Pool    string        `json:"pool,omitempty" doc:"The pool of the temporary VMs"`
	Network string        `json:"network,omitempty" doc:"The hypervisor's network for their NICs"`
}

type status struct {
	Report   v1.VerificationReport `json:"report,omitzero"`
	HasAsked bool                  `json:"has_asked,omitempty"`
	// IsClean is set once a cleanup has succeeded, and FailedCleanUps counts those of the undo that have not.
	IsClean        bool `json:"is_clean,omitempty"`
	FailedCleanUps int  `json:"failed_clean_ups,omitempty"`
}

type object = kind.Object[Spec, status]

// Kind returns the kind.
func Kind() kind.Kind {
	return kind.Define(kind.Definition[Spec, status]{
		Name: Name, Summary: "Proves a driver on its cluster", Ops: true, Example: Spec{Cluster: "cl_1", Write: true},
		Create: []kind.Step[Spec, status]{{Name: "verify", Do: follow, Undo: cleanUp}},
	})
}

// name lets a cluster have one verification of each mode at a time.
func (s Spec) name() string {
	mode := "read-"
	if s.Write {
		mode = "write-"
	}
	return mode + strings.TrimPrefix(string(s.Cluster), "cl_")
}

// Body returns the body of the request to verify a cluster.
func (s Spec) Body() (json.RawMessage, error) {
	return json.Marshal(struct {
		Name string `json:"name"`
		Spec
	}{s.name(), s})
}

// CheckJoin refuses a request that would join a verification with other options.
func (s Spec) CheckJoin(ctx context.Context, store persistence.Store) error {
	rows, err := persistence.ResourcesOf(store).ListResources(ctx,
		persistence.ResourceFilter{Kind: Name, Page: persistence.Page{Limit: persistence.MaxLimit}})
	for _, r := range rows {
		var running Spec
		if r.Name == s.name() && (json.Unmarshal(r.Spec, &running) != nil || running != s) {
			return hcp.Errorf(hcp.CodeConflict, "job_running", "the cluster is being verified with another pool or network").
				WithHint("wait for that job, or cancel it")
		}
	}
	return err
}

// Report returns the results of a verification's job so far.
func Report(job hcp.Job) (v1.VerificationReport, error) {
	var s status
	if job.Result == nil {
		return s.Report, nil
	}
	err := json.Unmarshal(*job.Result, &s)
	return s.Report, err
}

// poll starts the work if the cluster's owner does not know it, as after a restart.
func poll(ctx context.Context, o *object, cleanUp int) (p verify.Progress, err error) {
	call := hcp.VerifyCall{Write: o.Spec.Write, Pool: o.Spec.Pool, Network: o.Spec.Network, CleanUp: cleanUp}
	call.IsRepeat, o.Status.HasAsked = o.Status.HasAsked || o.Job.Intent.Attempt > 1, true
	answer, err := o.Job.Submitter.Submit(ctx, resource.Request{Call: hcp.Call{TraceID: o.Job.TraceID},
		Command: &hcp.Command{Verb: hcp.VerbClusterVerify, Cluster: o.Spec.Cluster, Job: o.Job.ID, Verify: &call}})
	if err != nil {
		return p, err
	}
	return p, json.Unmarshal(answer.Body, &p)
}

// follow stores the results of the checks, and fails if one has.
func follow(ctx context.Context, o *object) error {
	p, err := poll(ctx, o, 0)
	if err != nil {
		return err
	}
	hasAdvanced := len(p.Checks) != len(o.Status.Report.Checks)
	o.Status.Report = p.VerificationReport
	if !p.IsDone {
		return kind.Pending{After: pollEvery, Progress: p.Percent, Renew: hasAdvanced}
	}
	var failed []string
	for _, c := range p.Checks {
		if c.Result == v1.CheckFailed {
			failed = append(failed, c.Name)
		}
	}
	o.Status.IsClean = !slices.Contains(failed, verify.CheckCleanUp)
	if len(failed) > 0 {
		return hcp.Errorf(hcp.CodeConflict, "checks_failed", "these checks failed: %s", strings.Join(failed, ", "))
	}
	return nil
}

// cleanUp stops the checks, and deletes what they have left.
func cleanUp(ctx context.Context, o *object) error {
	s := &o.Status
	if !o.Spec.Write || s.IsClean {
		return nil
	}
	p, err := poll(ctx, o, s.FailedCleanUps+1)
	if err != nil {
		return err
	}
	if !p.IsDone {
		return kind.Pending{After: pollEvery}
	}
	if s.FailedCleanUps > 0 { // Only the last attempt is kept.
		s.Report.Checks = s.Report.Checks[:len(s.Report.Checks)-1]
	}
	s.Report.Checks, s.Report.Left = append(s.Report.Checks, p.Checks...), p.Left
	s.IsClean = len(p.Left) == 0
	if s.IsClean {
		return nil
	}
	s.FailedCleanUps++
	return hcp.Errorf(hcp.CodeProviderUnavailable, "not_cleaned_up", "these may be left on the cluster: %s", strings.Join(p.Left, ", "))
}

// Package drain is the operator-scope kind whose job cordons a host and migrates its VMs to other hosts.
// It changes nothing itself, and admission chooses each target host. Start reading at evacuate.
package drain

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// Name is the name of the kind.
const Name = "host-drain"

const (
	stepCordon      = "cordon_host"
	stepMigrate     = "migrate_vms"
	defaultParallel = 2
)

// Spec says which host to drain.
type Spec struct {
	Cluster  hcp.ClusterID `json:"cluster" doc:"The ID of the host's cluster"`
	Host     string        `json:"host" doc:"The name of the host"`
	Parallel int           `json:"parallel,omitempty" doc:"How many VMs migrate at a time"`
}

type status struct {
	// Tried are the VMs that were chosen for a migration. Each is stored before its request is sent, and gets only one job.
	Tried []v1.DrainVM `json:"tried,omitempty"`
	// Rest is everything else on the host.
	Rest []v1.DrainVM `json:"rest,omitempty"`
	// Recheck is set if a VM found no capacity during other migrations, whose targets may have counted them twice.
	Recheck bool `json:"recheck,omitempty"`
	// Cordons is how many of the job's requests have cordoned the host.
	Cordons int `json:"cordons,omitempty"`
	// IdleSince is when the drain began to wait with no migration running.
	IdleSince time.Time `json:"idle_since,omitzero"`
}

type object = kind.Object[Spec, status]

// Kind returns the kind.
func Kind() kind.Kind {
	return kind.Define(kind.Definition[Spec, status]{
		Name: Name, Summary: "Migrates all VMs off a host", Ops: true, Example: Spec{Cluster: "cl_1", Host: "kvm1"},
		Admit: func(o *object) error {
			o.Spec.Parallel = cmp.Or(o.Spec.Parallel, defaultParallel)
			return nil
		},
		Create: []kind.Step[Spec, status]{{Name: stepCordon, Do: cordon}, {Name: stepMigrate, Do: evacuate, Undo: stop}},
	})
}

// Body returns the body of the request to create the drain. Its name is the same for all drains of a host.
func (s Spec) Body() (json.RawMessage, error) {
	sum := sha256.Sum256([]byte(string(s.Cluster) + "/" + s.Host))
	name := fmt.Sprintf("%.100s-%x", s.Host, sum[:4])
	if hcp.CheckName(name) != nil { // The hypervisor chooses host names.
		name = fmt.Sprintf("host-%x", sum[:8])
	}
	return json.Marshal(struct {
		Name string `json:"name"`
		Spec
	}{name, s})
}

// cordon acts once for each request of the job, because the host may have been uncordoned before one joined.
func cordon(ctx context.Context, o *object) error {
	requests := len(o.Job.Requests)
	if requests == o.Status.Cordons {
		return nil
	}
	r := request(o, stepCordon, "")
	r.Key.Key += fmt.Sprint(requests)
	r.Call.Action = "ops.host.cordon"
	r.Command = &hcp.Command{Verb: hcp.VerbClusterCordon, Cluster: o.Spec.Cluster, Enable: true, Cordon: &hcp.Cordon{Host: o.Spec.Host}}
	if _, err := o.Job.Submitter.Submit(ctx, r); err != nil {
		return err
	}
	o.Status.Cordons = requests
	return nil
}

// Result returns what a drain's job has done so far, and what is left.
func Result(job hcp.Job) ([]v1.DrainVM, error) {
	var s status
	if job.Result != nil {
		if err := json.Unmarshal(*job.Result, &s); err != nil {
			return nil, err
		}
	}
	return s.all(), nil
}

func (s status) all() []v1.DrainVM { return slices.Concat(s.Tried, s.Rest) }

// Running returns the hosts that are being drained, as specs without Parallel.
func Running(ctx context.Context, store persistence.Store) (map[Spec]bool, error) {
	rows, err := persistence.ResourcesOf(store).ListResources(ctx,
		persistence.ResourceFilter{Kind: Name, Page: persistence.Page{Limit: persistence.MaxLimit}})
	running := map[Spec]bool{}
	for _, r := range rows {
		var s Spec
		err = cmp.Or(err, json.Unmarshal(r.Spec, &s))
		running[Spec{Cluster: s.Cluster, Host: s.Host}] = true
	}
	return running, err
}

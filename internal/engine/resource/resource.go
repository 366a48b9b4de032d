// Package resource is the stored form of a resource of any registered kind, and the request that changes one.
// It knows no kind; see package kind for those. Start reading at Resource.
package resource

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Meta has the fields that all kinds share.
type Meta struct {
	ID          string            `json:"id"`
	Kind        string            `json:"kind"`
	Name        string            `json:"name"`
	Description string            `json:"description,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Org         hcp.OrgID         `json:"org"`
	Project     hcp.ProjectID     `json:"project"`
	Owner       string            `json:"owner"`            // the subject that created it
	Parent      string            `json:"parent,omitempty"` // the resource that owns it
	// Service and Region are set at creation for the LRN. A kind with a legacy LRN has neither.
	Service string `json:"service,omitempty"`
	Region  string `json:"region,omitempty"`
	// LRNType is set at creation if the LRN has another type than the kind.
	LRNType string `json:"lrn_type,omitempty"`

	State              hcp.ResourceState `json:"state"`
	Activity           hcp.JobKind       `json:"activity,omitempty"`
	LastJob            *hcp.LastJob      `json:"last_job,omitempty"`
	Generation         int64             `json:"generation"`
	ObservedGeneration int64             `json:"observed_generation"`
	CreatedAt          time.Time         `json:"created_at"`
	UpdatedAt          time.Time         `json:"updated_at"`

	Phase      string          `json:"phase,omitempty"`
	Conditions []hcp.Condition `json:"conditions,omitempty"`
}

// Resource is one row. Its maps and slices are replaced and never changed, so copies may share them.
type Resource struct {
	Meta
	Spec   json.RawMessage        `json:"spec"`   // what the user asked for
	Status json.RawMessage        `json:"status"` // what HCP derived or observed
	Edges  []Edge                 `json:"edges,omitempty"`
	Usage  map[hcp.Resource]int64 `json:"usage,omitempty"` // what it counts toward the quota
	// Suspended has the temporary edges of a create that has failed, which its retry gets back.
	Suspended []Edge `json:"suspended,omitempty"`
	// Meters are the amounts of the spec that last took effect.
	Meters map[hcp.Meter]int64 `json:"meters,omitempty"`
	// Claims and Addresses are reserved until the row is removed, or an update drops a claim.
	Claims    []Claim   `json:"claims,omitempty"`
	Addresses []Address `json:"addresses,omitempty"`
	// Disk is what it takes of a cluster's disk capacity.
	Disk Disk `json:"disk,omitzero"`
	// RecordOnly is true if it is in a project, has no jobs and holds no data, so that it goes with its project.
	RecordOnly bool `json:"record_only,omitempty"`
	// OpsScope is that of its kind. Any other resource without a project exists only while its job runs.
	OpsScope bool `json:"ops_scope,omitempty"`
	// Forced is the Force of the last delete that was accepted.
	Forced bool `json:"forced,omitempty"`

	// NameScope is the ID of the resource within which the name is unique. It is empty if that is the project, and in a
	// resource that has not been updated since hcp.FormatScopedNames was enabled.
	NameScope string `json:"name_scope,omitempty"`

	// Parts are in the order of their creation.
	Parts []Part `json:"parts,omitempty"`
	// Secrets names what the store has sealed under SecretName: the values of fields, and the lists of their former values.
	Secrets []string `json:"secrets,omitempty"`
	// NewSecrets has the secrets that a create or an update sets, or nil to delete one. Only a command has them, and never a row.
	NewSecrets map[string]hcp.Sealed `json:"new_secrets,omitempty"`
	// FormerSecrets has the values that updates have replaced, by field. Only the result of Kind.Reveal has them.
	FormerSecrets map[string][]string `json:"-"`
	// Warnings are for the sender of a request. A stored resource has none.
	Warnings []string `json:"-"`
}

// Edge is a stored reference from one resource to another. It prevents the deletion of its target,
// unless the target owns the source or is a VM, or its type is hcp.EdgeBacksUp.
type Edge struct {
	Type   hcp.EdgeType `json:"type"`
	Target string       `json:"target"`
	Owned  bool         `json:"owned,omitempty"`
	// Temporary edges end when the resource's create or update has succeeded.
	Temporary bool `json:"temporary,omitempty"`
}

// Disk is an amount of a cluster's disk capacity.
type Disk struct {
	Cluster hcp.ClusterID `json:"cluster"`
	GiB     int64         `json:"gib"`
}

// LRN names the resource.
func (m Meta) LRN() string {
	service, typ := cmp.Or(m.Service, hcp.ServiceCompute), cmp.Or(m.LRNType, m.Kind)
	return hcp.LRN{Service: service, Region: m.Region, Project: m.Project, Type: typ, ID: m.ID}.String()
}

// AcceptsReferences reports whether a new edge may point to the resource.
func (m Meta) AcceptsReferences() bool {
	return m.State != hcp.ResourceDeleting && m.State != hcp.ResourceDeleted
}

// HasFailedUpdate reports whether the resource is in the state error only because its spec has not taken effect.
func (m Meta) HasFailedUpdate() bool {
	return m.State == hcp.ResourceError && 0 < m.ObservedGeneration && m.ObservedGeneration < m.Generation && !m.HasFailedDelete()
}

// HasFailedDelete reports whether the last job was a delete, which has then left the resource.
func (m Meta) HasFailedDelete() bool { return m.LastJob != nil && m.LastJob.Kind.Word() == Delete }

// SecretName returns the name under which the store has a secret field, which is also the context of its seal.
func (m Meta) SecretName(field string) string { return "resource/" + m.ID + "/" + field }

// MetaView returns the shared fields as a response shows them.
func (m Meta) MetaView() hcp.ResourceView {
	labels := m.Labels
	if labels == nil {
		labels = map[string]string{}
	}
	return hcp.ResourceView{ID: m.ID, LRN: m.LRN(), Kind: m.Kind, Name: m.Name, Project: m.Project, Description: m.Description,
		Labels: labels, State: m.State, Activity: m.Activity, LastJob: m.LastJob, Parent: m.Parent, Owner: m.Owner,
		Generation: m.Generation, ObservedGeneration: m.ObservedGeneration, CreatedAt: m.CreatedAt, UpdatedAt: m.UpdatedAt,
		Phase: m.Phase, Conditions: m.Conditions}
}

// View returns the resource as one flat JSON object: the shared fields, the spec and the status.
func (r Resource) View() json.RawMessage { return r.ViewWith(r.MetaView()) }

// ViewWith is View with other shared fields.
func (r Resource) ViewWith(shared hcp.ResourceView) json.RawMessage {
	view, _ := json.Marshal(shared) // Strings, numbers and times always encode.
	for _, object := range []json.RawMessage{r.Spec, withoutPrivate(r.Status)} {
		if fields := bytes.TrimPrefix(object, []byte("{")); len(fields) > 1 {
			view[len(view)-1] = ','
			view = append(view, fields...)
		}
	}
	return view
}

// Shown returns the resource as a 202 response has it.
func (r Resource) Shown() *hcp.ShownResource { return &hcp.ShownResource{ID: r.ID, View: r.View()} }

// PrivateField is the name of the status field that no response has.
const PrivateField = "private"

func withoutPrivate(status json.RawMessage) json.RawMessage {
	var fields map[string]json.RawMessage
	if !bytes.Contains(status, []byte(`"`+PrivateField+`":`)) || json.Unmarshal(status, &fields) != nil {
		return status
	}
	delete(fields, PrivateField)
	status, _ = json.Marshal(fields) // They were just decoded.
	return status
}

// shards is the number of units in which nodes own resources. Stored jobs name their shard, so it cannot change.
const shards = 64

// Shard returns what stands for the cluster in the commands and jobs of a resource. Nodes divide the shards
// among themselves as they do the clusters.
func Shard(id string) hcp.ClusterID {
	h := fnv.New32a()
	_, _ = h.Write([]byte(id)) // A hash never fails.
	return hcp.ClusterID(fmt.Sprintf("shard-%02d", h.Sum32()%shards))
}

// The verbs of every kind.
const (
	Create = "create"
	Update = "update"
	Delete = "delete"
)

// Undelete is the verb of a kind that keeps deleted resources. Its target is one of those, and its body a v1.Undelete.
const Undelete = "undelete"

// Request asks for one change of one resource. The caller has been authenticated and authorized.
type Request struct {
	Call    hcp.Call
	Org     hcp.OrgID
	Project hcp.ProjectID
	Key     *hcp.IdempotencyKey // required, except in a dry run
	DryRun  bool
	Force   bool // A delete may destroy the data that the resource holds.

	Kind   string // "vm" or a registered kind
	Verb   string // "create", "stop"
	Target string // name, ID or LRN; empty for a create
	// Body is the body of the equivalent API request. In an update, each field that is present replaces the stored one.
	Body         json.RawMessage
	IfGeneration int64 // 0: any
	// Ahead is for a dry run of several equal VM creates: it counts those before this one, which use capacity and quota.
	Ahead int
	// Command replaces Kind, Verb, Target and Body if an operator-scope job addresses a cluster or another job.
	Command *hcp.Command
	// Shown replaces the resource in the 202 response.
	Shown *hcp.ShownResource

	// Origin tells the kind's Prepare and Guard why HCP itself makes the request. It is nil in a client's request.
	Origin any
	// ID is the ID that a create gives the resource, if that had one before or its owner has chosen it.
	ID string
	// Owner is the subject whose quota a create counts toward. It defaults to the caller.
	Owner string
}

// Creator returns the subject that owns what the request creates.
func (r Request) Creator() string { return cmp.Or(r.Owner, r.Call.Actor) }

// Submitter admits requests. The error is the refusal, or UNAVAILABLE if the outcome is unknown; repeating the
// request with its key is then safe. Answer.VM is the ID of the resource, whatever its kind.
type Submitter interface {
	Submit(ctx context.Context, r Request) (hcp.Answer, error)
}

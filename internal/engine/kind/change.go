package kind

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// ErrRace refuses a request that admission must start over.
var ErrRace = hcp.Errorf(hcp.CodeUnavailable, "changed_meanwhile", "the resource was modified by another request at the same time")

// Command returns the command for a verb on r, which is the result of Resolve for a create or an update.
// The command is refused unless the stored resource has generation ifGeneration, or that is 0.
func (k Kind) Command(verb string, r resource.Resource, ifGeneration int64) (hcp.Command, error) {
	cmd := hcp.Command{Verb: hcp.Verb(k.JobKind(verb)), Cluster: resource.Shard(r.ID), VM: hcp.VMID(r.ID), Update: &hcp.UpdateVM{IfGeneration: ifGeneration}}
	var err error
	if verb == resource.Create || verb == resource.Update {
		cmd.Resource = new(json.RawMessage)
		*cmd.Resource, err = json.Marshal(r)
	}
	return cmd, err
}

// Apply returns the resource once a command has been accepted, and adds the checks of its references to the commit.
// It is the same for kinds with and without jobs. current is zero if there is no such resource.
func (k Kind) Apply(w *journal.Writer, current resource.Resource, cmd hcp.Command) (resource.Resource, error) {
	verb, next := hcp.JobKind(cmd.Verb).Word(), current
	var resolved resource.Resource
	if cmd.Resource != nil {
		if err := json.Unmarshal(*cmd.Resource, &resolved); err != nil {
			return next, err
		}
	}
	switch {
	case verb == resource.Create && current.ID != "":
		return next, hcp.Errorf(hcp.CodeConflict, "exists", "the %s already exists", k.Noun)
	case verb == resource.Create:
		next = resolved
		storeSecrets(w, &next, resolved.NewSecrets)
		next.State, next.Generation, next.CreatedAt = hcp.ResourceCreating, 1, w.Now
		if k.HasProject() {
			w.Commit.Needs = append(w.Commit.Needs, persistence.Reference{Kind: persistence.RecordProject, ID: string(next.Project)})
		}
	case current.ID == "":
		return next, hcp.NotFound(k.Noun)
	case cmd.Update != nil && cmd.Update.IfGeneration != 0 && cmd.Update.IfGeneration != current.Generation:
		return next, hcp.Errorf(hcp.CodePreconditionFailed, "generation_moved", "the %s has changed since it was read", k.Noun)
	case verb == resource.Update && k.prepare != nil && (k.HasParts() || k.IsObserved()) && !resolved.UpdatedAt.Equal(current.UpdatedAt):
		return next, ErrRace // Prepare has returned a status that a job or the observer may have changed since.
	case verb == resource.Update:
		storeSecrets(w, &next, resolved.NewSecrets)
		next.Name, next.Description, next.Labels = resolved.Name, resolved.Description, resolved.Labels
		next.NameScope = resolved.NameScope
		next.Spec, next.Edges, next.Usage = resolved.Spec, resolved.Edges, resolved.Usage
		next.Claims, next.Addresses, next.Disk = resolved.Claims, resolved.Addresses, resolved.Disk
		if !k.HasJobs() || k.prepare != nil {
			next.Status = resolved.Status
		}
		next.Generation++
	case verb == resource.Delete:
		if err := cmp.Or(cmd.Call.Parent.CheckOwner(k.Noun, current.Parent), k.CheckUnprotected(current)); err != nil {
			return next, err
		}
		next.State, next.Forced = hcp.ResourceDeleting, cmd.Force || current.Forced && current.State == hcp.ResourceDeleting
		w.Commit.Unused = append(w.Commit.Unused, persistence.Reference{Kind: persistence.RecordResource, ID: next.ID})
	}
	for _, e := range next.Edges {
		if !slices.Contains(current.Edges, e) && e.Type != hcp.EdgeBacksUp { // Its target may be a VM's own volume, or gone.
			w.Commit.Needs = append(w.Commit.Needs, persistence.NeedsOf(e.Target)...)
		}
	}
	for _, a := range next.Addresses {
		if !slices.Contains(current.Addresses, a) {
			w.Commit.Needs = append(w.Commit.Needs, persistence.NeedsOf(string(a.Network))...)
		}
	}
	if verb == resource.Update && len(k.Steps(hcp.JobKind(cmd.Verb))) > 0 && !k.LegacyLRN { // The released kinds let go at once.
		next.Edges = withFormerEdges(next.Edges, current.Edges)
	}
	return next, nil
}

// withFormerEdges holds what a resource no longer refers to until its update has succeeded, because it may use that so long.
func withFormerEdges(edges, former []resource.Edge) []resource.Edge {
	for _, old := range former {
		if !slices.ContainsFunc(edges, func(e resource.Edge) bool { return e.Type == old.Type && e.Target == old.Target }) {
			old.Temporary = true
			edges = append(edges, old)
		}
	}
	return edges
}

// Record adds a resource to the commit, with its quota, its addresses and the event for its change from before.
func Record(w *journal.Writer, before resource.Resource, after *resource.Resource) {
	after.UpdatedAt = w.Now
	dropSecrets(w, after)
	w.Commit.Resource = new(*after)
	if after.Project == "" && !after.OpsScope { // The events of its job describe an operation.
		return
	}
	usage, isDeleted := after.Usage, after.State == hcp.ResourceDeleted
	if isDeleted {
		usage = nil
	}
	for _, a := range after.Addresses {
		if isDeleted || !slices.Contains(before.Addresses, a) {
			w.Commit.Addresses = append(w.Commit.Addresses, persistence.AddressChange{Network: a.Network, IP: a.IP, VM: hcp.VMID(after.ID), Release: isDeleted})
		}
	}
	if !maps.Equal(before.Usage, usage) {
		w.Commit.Holds = append(w.Commit.Holds, persistence.QuotaChange{VM: hcp.VMID(after.ID),
			Subjects: hcp.SubjectsOf(after.Org, after.Project, after.Owner), Amounts: usage})
	}
	if disk := after.Disk; disk != before.Disk || isDeleted && disk.GiB > 0 {
		claim := persistence.CapacityChange{Cluster: disk.Cluster, VM: hcp.VMID(after.ID)}
		if !isDeleted {
			claim.Sizes.DiskGiB = disk.GiB
		}
		w.Commit.Claims = append(w.Commit.Claims, claim)
	}
	add := func(event hcp.EventType) { w.AddEvent(SubjectOf(*after), event, nil, hcp.EventData{Name: after.Name}) }
	switch {
	case isDeleted:
		add(hcp.EventResourceDeleted)
	case before.ObservedGeneration == 0 && after.ObservedGeneration > 0:
		add(hcp.EventResourceCreated)
	case after.ObservedGeneration > before.ObservedGeneration:
		add(hcp.EventResourceUpdated)
	}
	w.RecordMetered(metered(before), metered(*after), func() { add(hcp.EventResourceUpdated) })
}

// SubjectOf returns a resource as the subject of events and audit rows.
func SubjectOf(r resource.Resource) journal.Subject {
	return journal.Subject{ID: r.ID, LRN: r.LRN(), Org: r.Org, Project: r.Project, Owner: r.Owner, Labels: r.Labels}
}

// Decide fills the commit for a command on a kind without jobs, and returns its response.
func (k Kind) Decide(w *journal.Writer, current resource.Resource, cmd hcp.Command) (*hcp.Answer, error) {
	next, err := k.Apply(w, current, cmd)
	if err != nil {
		return nil, err
	}
	if next.State == hcp.ResourceDeleting {
		next.State = hcp.ResourceDeleted
		if k.KeepsDeleted {
			if err := k.keepDeleted(w, current); err != nil {
				return nil, err
			}
			next.Secrets = nil // They stay until the purge.
		}
		Record(w, current, &next)
		k.AddEvents(w, current, next)
		return w.Respond(SubjectOf(next), cmd.Key, "", http.StatusNoContent, nil), nil
	}
	status := http.StatusOK
	if next.State == hcp.ResourceCreating {
		status = http.StatusCreated
	}
	k.Activate(&next)
	k.DerivePhase(&next)
	Record(w, current, &next)
	k.AddEvents(w, current, next)
	return w.Respond(SubjectOf(next), cmd.Key, "", status, next.View()), nil
}

// SuspendEdges lets the sources of a resource be deleted after its create has failed.
func SuspendEdges(r *resource.Resource) {
	var kept []resource.Edge
	for _, e := range r.Edges {
		if e.Temporary {
			r.Suspended = append(slices.Clip(r.Suspended), e)
		} else {
			kept = append(kept, e)
		}
	}
	r.Edges = kept
}

// ResumeEdges reverts SuspendEdges for a retry, whose commit is refused if a source is gone.
func ResumeEdges(w *journal.Writer, r *resource.Resource) {
	for _, e := range r.Suspended {
		w.Commit.Needs = append(w.Commit.Needs, persistence.NeedsOf(e.Target)...)
	}
	r.Edges, r.Suspended = slices.Concat(r.Edges, r.Suspended), nil
}

package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// withoutJob adds the flags of a verb that takes effect at once.
func (k kindCLI) withoutJob(cmd *cobra.Command) runChange {
	a, flag := k.a, keyFlag(cmd)
	return func(ctx context.Context, refs []string, send sendChange) error {
		key := a.key(flag)
		items, err := forEach(ctx, a, refs, func(ctx context.Context, ref string) (v1.Resource, error) {
			resources, err := k.resources(ref)
			if err != nil {
				return v1.Resource{}, err
			}
			result, err := send(ctx, resources, ref, client.WithKey(key))
			if err != nil {
				return v1.Resource{}, a.about(k.Name, ref, cmd.Name()).withKey(key).failed(err)
			}
			if cmd.Name() == "delete" { // The response has no body.
				result.Resource.Name = ref
			}
			return result.Resource, nil
		})
		if cmd.Name() == "create" && err == nil {
			defer k.noteCreated(items[0])
		}
		if cmd.Name() != "delete" {
			return showPartial(a, k.listing(), items, len(refs), err)
		}
		var deleted []removed
		for _, r := range items {
			deleted = append(deleted, a.gone(r.Name))
		}
		return showPartial(a, removedListing, deleted, len(refs), err)
	}
}

// withJob adds the flags of a verb that starts a job.
func (k kindCLI) withJob(cmd *cobra.Command) runChange {
	w := k.a.addWaitFlags(cmd)
	return func(ctx context.Context, refs []string, send sendChange) error {
		return k.a.mutateAndShow(ctx, k.Name, cmd.Name(), w, refs, mapListing(k.listing(), func(m mutation) v1.Resource { return *m.other }),
			func(ctx context.Context, p *client.Project, ref string, opts ...client.CallOption) (client.Accepted, error) {
				result, err := send(ctx, p.Resources(k.Kind), ref, opts...)
				accepted := client.Accepted{Other: &result.Resource, Meta: result.Meta}
				if accepted.ResourceID = hcp.VMID(result.Resource.ID); result.Job != nil {
					accepted.JobID, accepted.Job = result.Job.ID, *result.Job
				}
				return accepted, err
			})
	}
}

// otherAfterwards is afterwards for a resource of a registered kind.
func (a *app) otherAfterwards(ctx context.Context, p *client.Project, m mutation) *v1.Resource {
	k, isKnown := a.kind(m.other.Kind)
	r := *m.other
	if isKnown && (m.Job.Kind.Word() != "delete" || m.Job.State != hcp.JobSucceeded) {
		current, _, err := p.Resources(k.Kind).Get(ctx, r.ID)
		switch {
		case err == nil:
			if secret, isShown := r.Fields[secretAccessKey]; isShown {
				current.Fields[secretAccessKey] = secret
			}
			return &current
		case !isMissing(err):
			a.warn("the job finished, but the " + k.Noun + " could not be fetched afterwards: " + a.about(k.Name, "", "").failed(err).Message)
			return m.other
		}
	}
	if isKnown {
		r.State, r.Activity = hcp.ResourceDeleted, ""
	}
	return &r
}

// name returns the name of the VM or other resource.
func (m mutation) name() string {
	if m.other != nil {
		return m.other.Name
	}
	if m.volume != nil {
		return m.volume.Name
	}
	return m.Resource.Name
}

// MarshalJSON puts a resource of a registered kind in the place of the VM.
func (m mutation) MarshalJSON() ([]byte, error) {
	type plain mutation
	var resource any = m.other
	switch {
	case m.volume != nil:
		resource = m.volume
	case m.other == nil:
		return encodeJSON(plain(m), "")
	}
	return encodeJSON(struct {
		plain
		Resource any `json:"resource"`
	}{plain(m), resource}, "")
}

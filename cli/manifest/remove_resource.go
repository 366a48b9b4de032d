package manifest

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (c *resourceChange) delete() {
	c.Verb = Delete
	c.request("delete", func(ctx context.Context, r client.UntypedResources, opts ...client.CallOption) (client.Result[v1.Resource], error) {
		result, err := r.Delete(ctx, c.now.ID, opts...)
		if hcp.IsCode(err, hcp.CodeNotFound) && !isUnsupported(err) {
			err = nil
		}
		return result, err
	})
}

// remove plans the delete of a resource that is not wanted any more, for delete -f and for a prune alike.
func (c *resourceChange) remove() {
	if slices.ContainsFunc(c.spec.Kind.Fields, c.isProtectedBy) {
		c.refuse(protected(c.Change))
		return
	}
	c.Target = c.now.ID
	c.delete()
	if c.now.Activity != "" {
		c.Busy = hcp.VMID(c.now.ID)
	}
}

func (c *resourceChange) isProtectedBy(f v1.KindField) bool {
	return f.Protects && c.now.Fields[f.Name] == true && !isFailedCreate(c.now.LastJob)
}

// isFailedCreate reports whether a resource's last job has left it without data, and so without deletion protection.
func isFailedCreate(job *hcp.LastJob) bool {
	return job != nil && job.Kind.Word() == "create" && job.State != hcp.JobSucceeded && !isOutdated(job)
}

func removeResource(w *World, d Document) Change {
	c, err := w.resourceChange(d)
	switch {
	case err != nil && !isUnsupported(err):
		c.refuse(err)
	case c.now == nil:
		if others := w.namesakes(c); len(others) > 0 {
			c.Warning = c.Title() + " does not exist; those with the same name are kept: " + strings.Join(others, ", ")
		}
	case skipReason(d, c.now) != "":
		c.Skipped = skipReason(d, c.now)
	case c.now.Parent != "":
		c.refuse(hcp.Errorf(hcp.CodeConflict, "owned", "%s belongs to %s and is deleted only with it", c.Title(), c.now.Parent).
			WithHint("remove the document"))
	default:
		c.remove()
	}
	return c.Change
}

package manifest

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failedjob"
)

// resourceChange plans the change of one document of a registered kind.
type resourceChange struct {
	Change
	spec      *Resource
	inventory *inventory
	now       *v1.Resource // nil if it does not exist
}

func (w *World) resourceChange(d Document) (*resourceChange, error) {
	c := &resourceChange{Change: changeOf(d), spec: d.Spec.(*Resource)}
	p, err := w.project(d)
	if err != nil || p.resources == nil {
		return c, err
	}
	c.inventory = p.resources
	if c.now = p.resources.named(c.spec.Kind, d.identity()); c.now != nil {
		c.uses, c.stored = c.keysOf(c.now.Fields), *c.now
	}
	return c, p.resources.of(c.spec.Kind).err
}

// keysOf returns the keys of the resources that the fields refer to.
func (c *resourceChange) keysOf(fields map[string]any) (keys []string) {
	for _, r := range c.spec.references(fields) {
		keys = append(keys, reference{r.kind, c.inventory.name(r)}.key(c.Project))
	}
	return keys
}

func planResource(w *World, d Document) Change {
	c, err := w.resourceChange(d)
	if isUnsupported(err) {
		return c.refuse(hcp.Errorf(hcp.CodeFeatureNotSupported, "upgrade_incomplete", "the server does not support the kind %s", d.Kind).
			WithHint("ask the operator to upgrade HCP, or remove the document"))
	} else if err != nil {
		return c.refuse(err)
	}
	if c.Skipped = skipReason(d, c.now); c.Skipped != "" {
		return c.Change
	}
	if err := w.checkRelativeNames(d); err != nil {
		return c.refuse(err)
	}
	if others := w.namesakes(c); len(others) > 0 {
		return c.refuseMove(others[0])
	}
	c.needs, c.Warning = append(c.keysOf(c.spec.Fields), c.spec.flavorKeys()...), c.warning()
	switch {
	case c.now == nil:
		c.create()
		if d.InProject() {
			c.ask(c.spec.Kind.Quota[0], 1)
		}
	case c.now.Activity != "":
		c.Busy = hcp.VMID(c.now.ID)
		c.update(w.previews[d.key()], w.compared[d.key()])
		c.Judge = nil
	case failedjob.Verb(*c.now) == "create" && !isOutdated(c.now.LastJob):
		c.delete()
		c.create()
		c.Judge = nil // The name is taken until the delete.
		c.field(Field{Name: "state", Old: string(c.now.State), New: "recreated", Note: "its creation failed, so it is deleted first"})
	case c.now.State == hcp.ResourceError && failedjob.Verb(*c.now) != "update":
		c.refuse(hcp.Errorf(hcp.CodeConflict, "in_error", "%s is in the error state", c.Title()).
			WithHint("see hcpctl " + c.spec.Kind.Name + " explain " + c.now.ID))
	default:
		c.update(w.previews[d.key()], w.compared[d.key()])
	}
	if w.isComing(thing("Project", "", c.Project)) {
		c.Judge = nil
	} else if w.isComing(c.needs...) || slices.ContainsFunc(c.spec.declared(), c.namesComingVolume) {
		if err := w.missing(c.inventory, c.Change, c.changedReferences()); err != nil {
			return c.refuse(err)
		}
		c.validateFieldsOnly()
	}
	return c.Change
}

// warning says what the plan does with the document that its author may not expect.
func (c *resourceChange) warning() string {
	warnings := []string{c.spec.quoteWarning()}
	for _, f := range c.spec.Kind.Fields {
		if f.Once && c.spec.Fields[f.Name] == nil && c.now == nil {
			warnings = append(warnings, "apply does not show the generated "+f.Name+"; to get it, use hcpctl "+c.spec.Kind.Name+" create")
		}
	}
	if c.now != nil { // A resource can match its document and still be broken.
		for _, condition := range c.now.Conditions {
			warnings = append(warnings, c.Title()+" has the condition "+condition.Type+": "+condition.Message)
		}
	}
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), "; ")
}

// validateFieldsOnly limits the dry run of a change that needs an earlier one of the plan. The server validates the
// fields before it reports that a reference is missing, and never gets as far as checks against other resources.
func (c *resourceChange) validateFieldsOnly() {
	dryRun := c.Judge
	if c.Judge = nil; dryRun == nil || !slices.ContainsFunc(c.spec.declared(), func(f v1.KindField) bool { return c.inventory.isPending(c.spec, f) }) {
		return
	}
	c.Judge = func(ctx context.Context, at Clients) error {
		if err := dryRun(ctx, at); hcp.IsCode(err, hcp.CodeInvalidRequest) {
			return err
		}
		return nil
	}
}

// isOutdated reports whether a restore of the database has stopped a job, whose result may be complete and in use.
func isOutdated(job *hcp.LastJob) bool {
	return job.Error != nil && job.Error.Reason == "database_restored"
}

func (c *resourceChange) create() {
	c.Verb = Create
	body := map[string]any{"name": c.Name}
	maps.Copy(body, c.spec.Fields)
	for _, f := range c.spec.declared() {
		c.field(Field{Name: f.Name, New: c.text(f, c.spec.Fields[f.Name])})
	}
	if len(c.spec.Kind.CopyOf) > 0 {
		c.field(Field{Name: "data", New: "as of now", Note: "this takes a new " + c.spec.Kind.Noun + ", and does not bring back an earlier one"})
	}
	if labels := c.Document.Meta.Labels; len(labels) > 0 {
		body["labels"] = labels
		c.field(Field{Name: "labels", New: valueText(v1.KindField{}, labels)})
	}
	c.request("create", func(ctx context.Context, r client.UntypedResources, opts ...client.CallOption) (client.Result[v1.Resource], error) {
		return r.Create(ctx, c.disambiguated(ctx, body), opts...)
	})
}

// update sends the fields that differ once the server has normalized them.
func (c *resourceChange) update(p preview, secrets []v1.ComparedField) {
	c.warnOfOtherSource()
	body := map[string]any{}
	for _, f := range c.inventory.differing(c.spec, *c.now) {
		old, want := c.inventory.stored(*c.now, f), c.spec.Fields[f.Name]
		note := ""
		switch {
		case c.inventory.compares(c.spec, f):
		case p.err == nil:
			if want = storedValue(p.resource, f); reflect.DeepEqual(old, want) {
				continue
			}
		case !isImmutable(p.err):
			if equalButForSpace(old, want) && !hcp.IsCode(p.err, hcp.CodeInvalidRequest) {
				continue
			}
			note = "compared as text, because the dry run failed: " + hcp.AsError(p.err).Message
		case !slices.ContainsFunc(hcp.AsError(p.err).Fields, func(e hcp.FieldError) bool { return e.Pointer == "/"+f.Name }):
			continue // Another field is the cause.
		}
		if f.Immutable && note == "" {
			c.fixed(f.Name, cmp.Or(c.text(f, old), "none"), cmp.Or(c.text(f, want), "none"))
			return
		}
		body[f.Name] = c.spec.Fields[f.Name]
		c.field(Field{Name: f.Name, Old: c.text(f, old), New: c.text(f, want), Note: note})
	}
	if isImmutable(p.err) { // The server derived the value of a field that the document does not change.
		c.refuse(p.err)
		return
	}
	c.updateSecrets(secrets, body)
	if labels := c.Document.Meta.Labels; labels != nil && !maps.Equal(labels, c.now.Labels) {
		body["labels"] = labels
		c.mapping("labels", c.now.Labels, labels)
	}
	if failedjob.Verb(*c.now) == "update" {
		body["name"] = c.Name // An update needs at least one field.
		c.field(Field{Name: "state", Old: string(c.now.State), New: string(hcp.ResourceActive), Note: "its last update failed and is repeated"})
	}
	if len(body) > 0 {
		c.request("update", func(ctx context.Context, r client.UntypedResources, opts ...client.CallOption) (client.Result[v1.Resource], error) {
			return r.Update(ctx, c.now.ID, c.disambiguated(ctx, body), append(opts, client.IfGeneration(c.now.Generation))...)
		})
	}
}

func isImmutable(err error) bool { return err != nil && hcp.AsError(err).Reason == "immutable" }

// equalButForSpace covers the most common normalization, the newline at the end of a YAML block, for callers
// who may not send a dry run.
func equalButForSpace(stored, want any) bool {
	text, isText := want.(string)
	return isText && stored == strings.TrimSpace(text)
}

// differing returns the declared fields that do not have the stored value, except the source of a backup or snapshot,
// and secrets, which World.Compare covers.
func (in *inventory) differing(spec *Resource, now v1.Resource) []v1.KindField {
	return slices.DeleteFunc(spec.declared(), func(f v1.KindField) bool {
		return f.Secret || slices.Contains(spec.Kind.CopyOf, f.Name) || !in.differs(spec, now, f)
	})
}

// differs compares references by identity.
func (in *inventory) differs(spec *Resource, now v1.Resource, f v1.KindField) bool {
	want := spec.Fields[f.Name]
	if id := in.resolvedID(now, f); id != "" && want != "" {
		return in.candidates[f.Names].Differs(want.(string), storedValue(now, f).(string), id)
	}
	// It may be the ID of a deleted VM or source, as an export has it.
	if (f.OrAddress || f.Edge == hcp.EdgeBacksUp) && want == storedValue(now, f) {
		return false
	}
	if want == "" { // This also clears the ID of a deleted VM, which would exclude another source or target.
		return storedValue(now, f) != ""
	}
	return in.isPending(spec, f) || !reflect.DeepEqual(in.withNames(spec, f, in.stored(now, f)), in.withNames(spec, f, want))
}

// isPending reports whether a field refers to a resource that has yet to be created.
func (in *inventory) isPending(spec *Resource, f v1.KindField) bool {
	if in.isComingVolume(spec, f) {
		return true
	}
	return slices.ContainsFunc(spec.references(map[string]any{f.Name: spec.Fields[f.Name]}), func(r reference) bool {
		return in.find(r) == nil && in.of(r.kind).err == nil
	})
}

func (c *resourceChange) text(f v1.KindField, value any) string {
	return valueText(f, c.inventory.withNames(c.spec, f, value))
}

type resourceCall func(context.Context, client.UntypedResources, ...client.CallOption) (client.Result[v1.Resource], error)

// request adds a step, and the same request as the change's dry run.
func (c *resourceChange) request(verb string, send resourceCall) {
	c.step(verb, func(ctx context.Context, at Clients) (client.Accepted, error) {
		return acceptedOf(send(ctx, at.In(c.Project).Resources(c.spec.Kind)))
	})
	c.Judge = func(ctx context.Context, at Clients) error {
		_, err := send(ctx, at.In(c.Project).Resources(c.spec.Kind), client.DryRun())
		if hcp.IsCode(err, hcp.CodePreconditionFailed) || err != nil && hcp.AsError(err).Reason == "name_taken" {
			return nil // Another client was faster. The change is planned again when it runs.
		}
		return err
	}
}

// acceptedOf returns the job of a response, if it has one.
func acceptedOf(result client.Result[v1.Resource], err error) (client.Accepted, error) {
	if err != nil || result.Job == nil {
		return client.Accepted{}, err
	}
	return client.Accepted{AcceptedView: hcp.AcceptedView{JobID: result.Job.ID, Job: *result.Job}}, nil
}

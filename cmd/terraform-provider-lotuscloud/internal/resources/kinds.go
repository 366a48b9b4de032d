package resources

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// refVM is the KindField.Ref of a reference to a VM.
const refVM = "vm"

// registeredKind derives a resource from the descriptor of a kind. No code may depend on which kind it is.
type registeredKind struct {
	v1.Kind
	all []v1.Kind
}

func kindTypes(kinds []v1.Kind) (types []object.Type) {
	for _, descriptor := range kinds {
		k := registeredKind{withCountAttribute(descriptor), kinds}
		scope, _ := k.NameScope()
		parents := []string{"project"}
		if k.OpsScope {
			parents = nil
		}
		types = append(types, object.Type{
			Name: k.typeName(), Noun: k.Noun, Doc: k.Summary + ".", Example: k.example(), Parents: parents,
			Fields: k.attributes(), Plan: k.plan, Read: k.read, Create: k.create, Update: k.update, Delete: k.delete,
			ReviewDelete: k.reviewDelete, PlanDelete: k.planDelete, NameScope: scope.Name,
		})
	}
	return types
}

func (k registeredKind) typeName() string { return strings.ReplaceAll(k.Name, "-", "_") }

// scopeOf returns the client of a project. A resource of an operator-scope kind has none.
func scopeOf(s *session.Session, project string) *client.Project {
	if project == "" {
		return s.Ops().AsProject()
	}
	return s.Project(project)
}

func (k registeredKind) client(s *session.Session, v object.Values) client.UntypedResources {
	return scopeOf(s, v.String("project")).Resources(k.Kind)
}

// explain names the cause of an unknown route.
func (k registeredKind) explain(err error) error {
	if err == nil || hcp.AsError(err).Reason != "no_route" {
		return err
	}
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "upgrade_incomplete", "the server does not support %s", k.PluralNoun()).
		WithHint("the provider is newer than the server; check the server URL, or ask the operator to upgrade HCP").WithCause(err)
}

func (k registeredKind) get(ctx context.Context, s *session.Session, key object.Values) (v1.Resource, error) {
	r, _, err := k.client(s, key).Get(ctx, key.String("id"))
	r.Fields = renamed(r.Fields, countField, countAttribute)
	return r, k.explain(err)
}

func (k registeredKind) read(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
	r, err := k.get(ctx, s, key)
	if err == nil {
		r.Fields, err = k.withoutDeletedVMs(ctx, s, r)
	}
	return object.From(r, err)
}

// followsVM reports whether a field refers to VMs that matter only while they exist, unlike the source of a backup.
func (k registeredKind) followsVM(f v1.KindField) bool {
	return f.Ref == refVM && !slices.Contains(k.CopyOf, f.Name)
}

// withoutDeletedVMs returns the fields of a resource as they take effect. A stored reference outlives its VM, and would
// hide that a new VM of the same name is not attached.
func (k registeredKind) withoutDeletedVMs(ctx context.Context, s *session.Session, r v1.Resource) (map[string]any, error) {
	fields := maps.Clone(r.Fields)
	for _, f := range k.Fields {
		if !k.followsVM(f) || fields[f.Name] == nil || f.IsAddress(fields[f.Name]) {
			continue
		}
		var live []any
		for _, id := range asList(fields[f.Name]) {
			switch _, err := liveVM(ctx, s.Project(string(r.Project)), fmt.Sprint(id)); {
			case err == nil, hcp.IsCode(err, hcp.CodeForbidden):
				live = append(live, id)
			case !hcp.IsCode(err, hcp.CodeNotFound):
				return nil, err
			}
		}
		if len(live) == 0 {
			delete(fields, f.Name)
		} else if f.Type == v1.FieldStrings {
			fields[f.Name] = live
		}
	}
	return fields, nil
}

// settable returns the names of the fields that a request can have.
func (k registeredKind) settable() []string {
	names := []string{"name", "description", "labels"}
	for _, f := range k.Fields {
		if !f.ReadOnly {
			names = append(names, f.Name)
		}
	}
	return names
}

func (k registeredKind) createBody(ctx context.Context, s *session.Session, want object.Values) map[string]any {
	body := map[string]any{}
	for _, name := range k.settable() {
		if want[name] != nil && object.IsKnown(want[name]) { // HCP chooses the value of an omitted one that is computed.
			body[name] = withoutNulls(want[name])
		}
	}
	maps.Copy(body, k.writeOnlyValues(object.Change{New: want}))
	return namedref.Disambiguate(ctx, s.Project(want.String("project")), k.Kind, renamed(body, countAttribute, countField))
}

func (k registeredKind) create(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
	result, err := k.client(s, want).Create(ctx, k.createBody(ctx, s, want))
	k.storeGenerated(want, result.Resource)
	return result.Resource.ID, func(ctx context.Context) error { return awaitResult(ctx, s, want, result) }, k.explain(err)
}

func (k registeredKind) updateOnce(ctx context.Context, s *session.Session, c object.Change) error {
	current, err := k.get(ctx, s, c.Old)
	if err != nil {
		return err
	}
	result, err := k.patch(ctx, s, current, k.changes(c, current))
	if err != nil {
		return err
	}
	k.storeGenerated(c.New, result.Resource)
	return awaitResult(ctx, s, c.Old, result)
}

// storeGenerated completes a plan with the secrets that only this response has.
func (k registeredKind) storeGenerated(planned object.Values, response v1.Resource) {
	for _, f := range k.Fields {
		if f.Once && !object.IsKnown(planned[f.Name]) {
			planned[f.Name] = response.Fields[f.Name]
		}
	}
}

// withoutNulls removes the attributes that a configuration omits from the objects in a value.
func withoutNulls(value any) any {
	switch value := value.(type) {
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = withoutNulls(item)
		}
		return items
	case map[string]any:
		entries := map[string]any{}
		for key, entry := range value {
			if entry != nil {
				entries[key] = withoutNulls(entry)
			}
		}
		return entries
	}
	return value
}

// planDelete fails the plan of a protected resource, because the apply would first destroy what depends on it.
// HCP exempts one whose create has failed, which the state does not tell from another failure.
func (k registeredKind) planDelete(ctx context.Context, s *session.Session, have object.Values) error {
	if !slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Protects && have.Bool(f.Name) }) {
		return nil
	}
	if have["state"] == string(hcp.ResourceError) {
		if _, err := k.client(s, have).Delete(ctx, have.String("id"), client.DryRun()); err == nil {
			return nil
		}
	}
	return errProtected(k.Noun)
}

func errProtected(noun string) error {
	return fmt.Errorf("the %s has deletion protection; first apply deletion_protection = false", noun)
}

// changes returns the fields of an update. It also clears references to deleted VMs, which the state does not have.
func (k registeredKind) changes(c object.Change, current v1.Resource) object.Values {
	fields := c.Only(k.settable()...)
	maps.Copy(fields, k.writeOnlyValues(c))
	for _, f := range k.Fields {
		if k.followsVM(f) && c.New[f.Name] == nil && current.Fields[f.Name] != nil {
			fields[f.Name] = nil
		}
	}
	return fields
}

// patch replaces fields. A merge patch is the only way to clear one, but it keeps the entries of a map unless it names them.
func (k registeredKind) patch(ctx context.Context, s *session.Session, current v1.Resource, fields object.Values,
	opts ...client.CallOption) (client.Result[v1.Resource], error) {
	stored, _ := object.From(current, nil)
	patch := map[string]any{}
	for name, value := range fields {
		patch[name] = withoutNulls(value)
		if entries, isMap := patch[name].(map[string]any); isMap {
			patch[name] = replacingEntries(stored[name], entries)
		}
	}
	if len(patch) == 0 { // A failed update is repeated, and a request needs at least one field.
		patch["name"] = current.Name
	}
	patch = namedref.Disambiguate(ctx, s.Project(string(current.Project)), k.Kind, renamed(patch, countAttribute, countField))
	result, err := k.client(s, stored).Patch(ctx, current.ID, patch, append(opts, client.IfGeneration(current.Generation))...)
	result.Resource.Fields = renamed(result.Resource.Fields, countField, countAttribute)
	return result, err
}

// replacingEntries returns the merge patch that turns a stored map or object into entries.
func replacingEntries(stored any, entries map[string]any) map[string]any {
	patch := map[string]any{}
	old, _ := stored.(map[string]any)
	for key := range old {
		patch[key] = nil
	}
	for key, entry := range entries {
		patch[key] = entry
		if nested, isObject := entry.(map[string]any); isObject {
			patch[key] = replacingEntries(old[key], nested)
		}
	}
	return patch
}

func (k registeredKind) delete(ctx context.Context, s *session.Session, have object.Values) error {
	result, err := k.client(s, have).Delete(ctx, have.String("id"))
	if err != nil {
		return k.explain(err)
	}
	return awaitResult(ctx, s, have, result)
}

func awaitResult(ctx context.Context, s *session.Session, v object.Values, result client.Result[v1.Resource]) error {
	if result.Job == nil {
		return nil
	}
	return session.Await(ctx, scopeOf(s, v.String("project")), *result.Job)
}

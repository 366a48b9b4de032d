// Package object turns the declaration of an HCP object, a Type, into a Terraform resource and a data source.
//
// A declaration has the attributes and the API calls. Everything that must be the same for all resources is here:
// plans, drift, import, timeouts, write-only secrets, interrupted creates and errors. Attributes are named like the
// fields of the API, so that Values convert to and from its types through JSON. Start reading at Type and Field.
package object

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Type declares a resource.
type Type struct {
	Name string // without the prefix lotuscloud_
	Noun string // in a sentence, such as "placement group"
	Doc  string
	// Example is a configuration for the reference page. It must be valid by itself.
	Example string
	// Parents are the attributes that locate an object, outermost first. An import ID may begin with their values,
	// separated by slashes. The parent "project" is declared by this package, like the attribute "id".
	Parents []string
	// Shared is true if all regions of a cloud have the same objects.
	Shared bool
	// NameScope is the attribute within whose target a name is unique, if there is one. Read then also takes PARENT/NAME.
	NameScope string
	// IDForm describes the import IDs of a type whose IDs contain slashes. Read then receives an import ID whole.
	IDForm  string
	Fields  []Field
	Timeout time.Duration // The default for create, update and delete. Zero means 30 minutes.

	Read ReadFunc
	// Create sends the request that creates the object, and must return its ID as soon as it exists. An interrupt
	// does not cancel it at once. The rest of the work belongs in finish, which may be nil.
	Create func(ctx context.Context, s *session.Session, want Values) (id string, finish func(context.Context) error, err error)
	// Update may be nil if no attribute can be changed in place.
	Update func(ctx context.Context, s *session.Session, c Change) error
	Delete func(ctx context.Context, s *session.Session, have Values) error

	// Plan may adjust or refuse a plan. Old is nil for a create, and New can contain Unknown.
	Plan func(ctx context.Context, s *session.Session, p *Plan) error
	// PlanDelete may refuse to plan a destroy or a replacement, before anything that depends on the object is destroyed.
	// Terraform hides the state of a tainted object, so its replacement is not checked.
	PlanDelete func(ctx context.Context, s *session.Session, have Values) error
	// ReviewDelete may add warnings to the plan of a destroy, or refuse it.
	ReviewDelete func(ctx context.Context, s *session.Session, have Values) (warnings []string, err error)
	// Find returns the object that prevents a create. The default reads the object that has the same name.
	Find ReadFunc
}

// ReadFunc returns an object's attributes; it may return more. In key, "id" is a name, an ID or an LRN, and parents
// other than the project may be missing. It must fail with hcp.NotFound if, and only if, the object does not exist.
type ReadFunc func(ctx context.Context, s *session.Session, key Values) (Values, error)

// Change is the difference between the state and the plan.
type Change struct {
	Old, New Values
	Fields   []string // the attributes that differ
}

// Has reports whether any of these attributes changes.
func (c Change) Has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(c.Fields, name) })
}

// Only returns the new values of those attributes among names that change. A removed one is nil.
func (c Change) Only(names ...string) Values {
	changed := Values{}
	for _, name := range names {
		if c.Has(name) {
			changed[name] = c.New[name]
		}
	}
	return changed
}

// Plan is a proposed change.
type Plan struct {
	Change
	Config   Values
	Replace  []string // the attributes that force a replacement
	Warnings []string
}

// Attributes returns Fields and the attributes that this package adds.
func (t Type) Attributes() []Field {
	all := []Field{{Name: "id", Use: Computed, Doc: "The ID of the " + t.Noun + "."}}
	if t.inProject() {
		all = append(all, ProjectField())
	}
	for _, f := range t.Fields {
		all = append(all, f)
		if f.WriteOnly && !f.SharesVersion {
			all = append(all, Field{Name: f.Name + "_version", Kind: Int, Replace: f.Replace, Unreadable: true,
				Doc: "Change this number to apply a new `" + f.Name + "`."})
		}
	}
	return all
}

// ProjectField is the attribute "project".
func ProjectField() Field {
	return Field{Name: "project", Use: OptionalComputed, Replace: true, Unreadable: true,
		Doc: "The name, ID or LRN of the project. Defaults to the provider's project.",
		Same: SameRef("project", func(ctx context.Context, s *session.Session, _ Values, ref string) (string, error) {
			return s.ProjectID(ctx, ref)
		})}
}

// nameIn returns the name in v as Read takes it, which is qualified if v has the NameScope.
func (t Type) nameIn(v Values) string {
	parent := v.String(t.NameScope)
	if parent == "" {
		return v.String("name")
	}
	if lrn, err := hcp.ParseLRN(parent); err == nil {
		parent = lrn.ID
	}
	return parent + "/" + v.String("name")
}

func (t Type) inProject() bool { return slices.Contains(t.Parents, "project") }

// project returns the project that contains an object. A role binding only refers to one.
func (t Type) project(v Values) string {
	if !t.inProject() {
		return ""
	}
	return v.String("project")
}

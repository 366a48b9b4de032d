package manifest

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Verb is what a change does to the thing of a document.
type Verb string

const (
	Keep   Verb = "unchanged"
	Create Verb = "create"
	Update Verb = "update"
	Delete Verb = "delete"
	Never  Verb = "impossible"
)

// Risk is what a change of a field costs; it is not done without a consent.
type Risk string

const (
	NoRisk      Risk = ""
	Destructive Risk = "destructive" // takes off, or destroys, what holds data
	Downtime    Risk = "downtime"    // stops a running machine
)

// Field is one field that will be another.
type Field struct {
	Name string `json:"field"`
	Old  string `json:"old,omitempty"` // empty: there was none
	New  string `json:"new"`
	Note string `json:"note,omitempty"`
	Risk Risk   `json:"risk,omitempty"`
}

// Change is what is to be done about one document.
type Change struct {
	Kind    string  `json:"kind"`
	Name    string  `json:"name"`
	Project string  `json:"project,omitempty"`
	At      string  `json:"at,omitempty"` // file:line
	Verb    Verb    `json:"verb"`
	Fields  []Field `json:"fields,omitempty"`
	Why     string  `json:"why,omitempty"` // of what is impossible
	// Unapplied are the fields that differ, but that neither change nor keep the rest of the document from being applied.
	Unapplied []Field `json:"unapplied,omitempty"`
	// Skipped says why a document is ignored, and Warning why a part of it is.
	Skipped string `json:"skipped,omitempty"`
	Warning string `json:"warning,omitempty"`

	// Refused is that reason as an error: the server's own where it gave it.
	Refused  error    `json:"-"`
	Document Document `json:"-"`
	// Steps are the calls, one after the other; each waits for the job of the one before.
	Steps []Step `json:"-"`
	// VM is the existing VM that the document resolved to, or that its volume belongs to.
	VM hcp.VMID `json:"-"`
	// Target is the ID of what a delete removes.
	Target string `json:"-"`
	// Busy is the VM or resource that a job works on: what is to be done shows when that has ended.
	Busy hcp.VMID `json:"-"`
	// Judge asks the server whether it would do it; nil: only the doing tells.
	Judge func(ctx context.Context, c Clients) error `json:"-"`
	// asks is what it will use of the project's quota beyond what is used.
	asks map[hcp.Resource]int64
	// needs and uses are the keys of the resources that a resource of a registered kind will refer to, and refers to now.
	needs, uses []string
	// stored is the resource of a registered kind as the plan found it.
	stored v1.Resource
	// goesToBin says that the VM of a delete will stay in the recycle bin. The delete's dry run sets it.
	goesToBin *bool
}

// Step is one call of a change.
type Step struct {
	Verb string // "resize": what failed when it fails, and the right that it needs
	// Send answers with the job to wait for; without one it is done.
	Send func(ctx context.Context, c Clients) (client.Accepted, error)
}

// Clients are the ways to the server.
type Clients struct {
	Project func(name string) *client.Project // nil: there is no tenant's token
	Ops     *client.Ops                       // nil: there is no operator's token
}

// In returns the client of a project, or that of the operator-scope kinds if project is empty.
func (c Clients) In(project string) *client.Project {
	if project == "" && c.Ops != nil {
		return c.Ops.AsProject()
	}
	return c.Project(project)
}

// changeOf begins the change of a document: there is nothing to do yet.
func changeOf(d Document) Change {
	return Change{Kind: d.Kind, Name: d.Meta.Name, Project: d.Meta.Project, At: d.At(), Verb: Keep, Document: d}
}

// Title is what a person calls it: "VM web-1".
func (c Change) Title() string { return c.Document.String() }

// Noun is the kind as hcpctl commands name it.
func (c Change) Noun() string {
	if spec, ok := c.Document.Spec.(*Resource); ok {
		return spec.Kind.Name
	}
	if c.Document.isAboutIndependentVolume() {
		return "volume"
	}
	return strings.ToLower(c.Kind)
}

// Exists reports whether the change is about an existing resource of a registered kind.
func (c Change) Exists() bool { return c.stored.ID != "" }

// IsUnsupported reports whether the change is impossible only because the server is too old for its kind.
func (c Change) IsUnsupported() bool {
	_, isRegistered := c.Document.Spec.(*Resource)
	return isRegistered && c.Verb == Never && isUnsupported(c.Refused)
}

// key names the thing of a document, and what it needs, in the same form.
func (d Document) key() string { return thing(d.Kind, d.Meta.Project, d.identity()) }

// Needs reports whether the change needs the thing of another one: where that failed,
// this need not be tried.
func (c Change) Needs(other Change) bool {
	k, _ := c.Document.kind()
	needs := slices.Concat(c.Document.referredKeys(), c.needs, []string{thing("Project", "", c.Project)})
	switch spec := c.Document.Spec.(type) {
	case *Volume:
		needs = append(needs, thing("VM", c.Project, spec.VM))
	case *VM:
		needs = append(needs, thing("PlacementGroup", c.Project, spec.PlacementGroup), thing("Flavor", "", spec.Flavor), thing("Zone", "", spec.Zone))
		for _, n := range spec.Networks {
			needs = append(needs, thing("Network", "", n))
		}
	case *Resource:
	case *Project:
		needs = []string{thing("Org", "", spec.Org)}
	case *RoleBinding:
		needs = []string{thing("Org", "", spec.Org), thing("Project", "", spec.Project)}
	case *Quota:
		needs = []string{thing("Org", "", c.Name), thing("Project", "", c.Name)}
	case *Network:
		needs = []string{thing("Zone", "", spec.Zone)}
	default:
		if k.ofOps {
			return false
		}
	}
	return slices.Contains(needs, other.Document.key())
}

// Within reports whether the change does no more than the one that was shown before: what
// somebody else has changed since is not undone unseen.
func (c Change) Within(shown Change) bool {
	return shown.Verb == Create || !slices.ContainsFunc(c.Fields, func(f Field) bool {
		return !slices.ContainsFunc(shown.Fields, func(old Field) bool { return old.Name == f.Name && old.New == f.New })
	})
}

// Risks reports whether the change has fields of that risk.
func (c Change) Risks(r Risk) bool {
	for _, f := range c.Fields {
		if f.Risk == r {
			return true
		}
	}
	return false
}

// Refuse makes the change impossible, for what the server says of it.
func (c Change) Refuse(err error) Change { return c.refuse(err) }

func (c *Change) refuse(err error) Change {
	c.Verb, c.Refused, c.Why, c.Steps, c.Judge = Never, err, hcp.AsError(err).Message, nil, nil
	return *c
}

// fixed refuses to change a field that stays as it was made.
func (c *Change) fixed(field, old, want string) Change {
	c.field(Field{Name: field, Old: old, New: want})
	e := hcp.Errorf(hcp.CodeConflict, "cannot_change", "%s of %s cannot be changed from %s to %s", field, c.Title(), old, want)
	return c.refuse(e.WithHint("put the current value in the manifest, or delete and recreate the resource"))
}

func (c *Change) field(f Field) {
	c.Fields = append(c.Fields, f)
	if c.Verb == Keep {
		c.Verb = Update
	}
}

func (c *Change) step(verb string, send func(ctx context.Context, c Clients) (client.Accepted, error)) {
	c.Steps = append(c.Steps, Step{verb, send})
}

// call adds a step that needs no job.
func (c *Change) call(verb string, send func(ctx context.Context, c Clients) error) {
	c.step(verb, func(ctx context.Context, c Clients) (client.Accepted, error) { return client.Accepted{}, send(ctx, c) })
}

// becomes notes a field that is there in the file and not so; absent ones stay.
func becomes[T any](c *Change, name string, old T, want *T) bool {
	if want == nil || reflect.DeepEqual(old, *want) {
		return false
	}
	c.field(Field{Name: name, Old: fmt.Sprint(old), New: fmt.Sprint(*want)})
	return true
}

// refers reports whether a reference of a file is to the thing: by name, id or LRN.
func refers[ID ~string](ref string, id ID, name string) bool {
	return ref == name || idIn(ref) == string(id)
}

// idIn returns the ID in an LRN, and any other reference unchanged.
func idIn(ref string) string {
	if l, err := hcp.ParseLRN(ref); err == nil {
		return l.ID
	}
	return ref
}

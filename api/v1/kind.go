package v1

import (
	"net/netip"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Kind describes a registered kind of resource. Its routes, commands, manifests and views derive from this description.
type Kind struct {
	Name    string         `json:"name" doc:"The type in LRNs and the hcpctl command, such as ssh-key"`
	Plural  string         `json:"plural" doc:"The collection below /v1/projects/{project}, such as ssh-keys"`
	Noun    string         `json:"noun" doc:"The name in a sentence, such as SSH key"`
	Type    string         `json:"type" doc:"The name in manifests and schemas, such as SSHKey"`
	Service string         `json:"service,omitempty" doc:"The service that it belongs to, such as compute, network or storage"`
	Summary string         `json:"summary"`
	Fields  []KindField    `json:"fields" doc:"The fields in addition to name, description and labels"`
	Verbs   []KindVerb     `json:"verbs" doc:"Create, update, delete, and the kind's own operations"`
	Quota   []hcp.Resource `json:"quota" doc:"What its resources count toward. The first is their number"`
	Meters  []hcp.Meter    `json:"meters,omitempty" doc:"What is metered while one of its resources exists"`
	Example map[string]any `json:"example" doc:"The kind's fields in a valid create request"`

	LegacyLRN bool `json:"legacy_lrn,omitempty" doc:"Responses and events have its LRNs with the service compute and no region"`

	CopyOf        []string `json:"copy_of,omitempty" doc:"The fields that name the source of a kind that keeps data from one instant"`
	ReservedLabel string   `json:"reserved_label,omitempty" doc:"The label of the resources that HCP creates and deletes by itself"`

	Phases []string   `json:"phases,omitempty" doc:"The kind's own states, of which the field phase has one"`
	Reads  []KindRead `json:"reads,omitempty" doc:"What can be read in addition to the resource"`
	Custom bool       `json:"custom,omitempty" doc:"Its routes differ from the generic ones. The OpenAPI document describes them"`

	OpsScope    bool `json:"ops_scope,omitempty" doc:"Operators manage its resources, which have no project, below /v1/ops"`
	TenantsRead bool `json:"tenants_read,omitempty" doc:"Although it has ops_scope, tenants can list and get it below their project"`

	ForcesParts bool `json:"forces_parts,omitempty" doc:"Its delete takes force=true, which also deletes the data that it holds"`

	KeepsDeleted bool `json:"keeps_deleted,omitempty" doc:"A deleted resource is listed in deleted-PLURAL, and can be undeleted for a time"`

	Actions []KindAction `json:"actions,omitempty" doc:"The actions of routes that are neither verbs nor reads"`
}

// DeletedResource is a resource of a kind with KeepsDeleted that can still be undeleted.
type DeletedResource struct {
	ID        string    `json:"id"`
	Name      string    `json:"name" doc:"The name that it had. Another resource may have it now"`
	CreatedAt time.Time `json:"created_at"`
	DeletedAt time.Time `json:"deleted_at"`
	DeletedBy string    `json:"deleted_by"`
	PurgeAt   time.Time `json:"purge_at" doc:"When it is destroyed for good"`
}

// Undelete is the request to undelete a resource.
type Undelete struct {
	Name string `json:"name,omitempty" doc:"A new name, if another resource has taken the old one"`
}

// KindAction is the action of a route that a kind's service adds.
type KindAction struct {
	Name string `json:"name" doc:"The name in roles, policies and the audit log"`
	Role string `json:"role" enum:"project-viewer,project-operator,project-owner" doc:"The least built-in role that has it"`
}

// KindField is one field of a kind.
type KindField struct {
	Name      string       `json:"name"`
	Type      FieldType    `json:"type" enum:"string,integer,number,boolean,strings,map,object,objects"`
	Doc       string       `json:"doc"`
	Enum      []string     `json:"enum,omitempty"`
	Default   any          `json:"default,omitempty" doc:"The string or integer that the field has if it is omitted, empty or 0"`
	Required  bool         `json:"required,omitempty"`
	Immutable bool         `json:"immutable,omitempty" doc:"It can be set only in a create"`
	ReadOnly  bool         `json:"read_only,omitempty" doc:"HCP sets it"`
	Column    bool         `json:"column,omitempty" doc:"Tables show it"`
	File      bool         `json:"file,omitempty" doc:"Users usually have its value in a file"`
	Ref       string       `json:"ref,omitempty" doc:"The kind that it refers to. Requests take a name, ID or LRN; responses have the ID"`
	Edge      hcp.EdgeType `json:"edge,omitempty" doc:"The type of the reference's edge"`

	Names   string   `json:"names,omitempty" doc:"The kind that the text names. Responses have the text as it was given"`
	IDField string   `json:"id_field,omitempty" doc:"The read-only field with the ID that the text was resolved to"`
	Follows []string `json:"follows,omitempty" doc:"The fields whose update changes this read-only field"`
	Sticky  bool     `json:"sticky,omitempty" doc:"Others may set it, and an update cannot always clear it"`

	RelativeTo string `json:"relative_to,omitempty" doc:"For a DNS name, the reference and its field with the domain, such as zone.domain"`
	AssignedIn string `json:"assigned_in,omitempty" doc:"The read-only field with the value that HCP chose if this one was omitted"`

	Label    string      `json:"label,omitempty" doc:"Its name in forms and headings, such as DNS zone"`
	Limits   FieldLimits `json:"limits,omitzero"`
	Fields   []KindField `json:"fields,omitempty" doc:"The fields of an object, or of each object in a list"`
	Secret   bool        `json:"secret,omitempty" doc:"It is stored encrypted, and responses omit it"`
	Once     bool        `json:"once,omitempty" doc:"If HCP generates the secret, the first response to that request has it"`
	Protects bool        `json:"protects,omitempty" doc:"While it is true, the resource cannot be deleted"`

	ScopesName bool `json:"scopes_name,omitempty" doc:"Names are unique only within its target, and can be given as PARENT/NAME"`
	CommaList  bool `json:"comma_list,omitempty" doc:"The string is a list whose items are separated by commas"`
	OrAddress  bool `json:"or_address,omitempty" doc:"The reference can be an IP address instead, which responses have as it is"`
	Money      bool `json:"money,omitempty" doc:"The string is an exact amount of money, which tables round to two decimal places"`

	WriteOnly bool   `json:"write_only,omitempty" doc:"Clients send the secret byte for byte, and keep no copy of it"`
	Base64Of  string `json:"base64_of,omitempty" doc:"The write-only field that this one replaces if the value is not UTF-8"`
}

// IsAddress reports whether the value of a reference field is an IP address, which refers to nothing.
func (f KindField) IsAddress(value any) bool {
	text, _ := value.(string)
	_, err := netip.ParseAddr(text)
	return f.OrAddress && err == nil
}

// FieldLimits are the bounds of a field's value, with the meaning that they have in JSON Schema.
type FieldLimits struct {
	Minimum   *int64 `json:"minimum,omitempty"`
	Maximum   *int64 `json:"maximum,omitempty"`
	MinLength *int64 `json:"min_length,omitempty"`
	MaxLength *int64 `json:"max_length,omitempty"`
	MinItems  *int64 `json:"min_items,omitempty"`
	MaxItems  *int64 `json:"max_items,omitempty"`
	Pattern   string `json:"pattern,omitempty"`
}

// KindRead is a document about a resource that is computed on request. It is a GET of RESOURCE/NAME.
type KindRead struct {
	Name      string      `json:"name"`
	Summary   string      `json:"summary"`
	Fields    []KindField `json:"fields"`
	Sensitive bool        `json:"sensitive,omitempty" doc:"It has secrets, and each read is audited. Only project owners can read it, unless actions says otherwise"`
}

// FieldType is the JSON type of a field.
type FieldType string

// The types of fields.
const (
	FieldString  FieldType = "string"
	FieldInteger FieldType = "integer"
	FieldNumber  FieldType = "number"
	FieldBoolean FieldType = "boolean"
	FieldStrings FieldType = "strings" // an array of strings
	FieldMap     FieldType = "map"     // an object with string values
	FieldObject  FieldType = "object"  // with KindField.Fields
	FieldObjects FieldType = "objects" // an array of such objects
)

// KindVerb is an operation that changes a resource. A kind's own operation is a POST to RESOURCE/NAME.
type KindVerb struct {
	Name    string `json:"name"`
	Summary string `json:"summary"`
	Async   bool   `json:"async" doc:"It responds with 202 and a job"`
	// Operator is true if the role project-operator allows it. The role project-owner always does.
	Operator bool `json:"operator,omitempty" doc:"The role project-operator allows it"`

	// These are pointers so that KindVerb stays comparable.
	Body *VerbBody `json:"body,omitempty" doc:"The arguments of a kind's own operation, if it has any"`
	In   *[]string `json:"in,omitempty" doc:"The states and phases that allow it. Without them, it needs an active resource"`
}

// VerbBody describes the arguments of a verb.
type VerbBody struct {
	Fields  []KindField    `json:"fields"`
	Example map[string]any `json:"example"`
}

// Args returns the fields of the verb's body.
func (v KindVerb) Args() []KindField {
	if v.Body == nil {
		return nil
	}
	return v.Body.Fields
}

// ReadAction returns the action that a read needs.
func (k Kind) ReadAction(r KindRead) string {
	if r.Sensitive {
		return k.Action("read-" + r.Name)
	}
	return k.Action("read")
}

// Action returns the name of a verb in roles, policies, jobs and the audit log, such as "ssh_key.create".
// The action "read" covers get, list and explain. That of a kind with OpsScope begins with "ops.", unlike its job.
func (k Kind) Action(verb string) string {
	if k.OpsScope {
		return "ops." + string(k.JobKind(verb))
	}
	return string(k.JobKind(verb))
}

// JobKind returns the kind of the job of a verb.
func (k Kind) JobKind(verb string) hcp.JobKind {
	return hcp.JobKind(strings.ReplaceAll(k.Name+"."+verb, "-", "_"))
}

// TenantReadAction returns the action with which a tenant lists and gets the kind's resources.
func (k Kind) TenantReadAction() string { return string(k.JobKind("read")) }

// IsHidden reports whether only operators can read the kind's resources.
func (k Kind) IsHidden() bool { return k.OpsScope && !k.TenantsRead }

// Verb finds a verb by name.
func (k Kind) Verb(name string) (KindVerb, bool) {
	for _, v := range k.Verbs {
		if v.Name == name {
			return v, true
		}
	}
	return KindVerb{}, false
}

// NameScope returns the field with ScopesName. Without one, a name is unique in its project.
func (k Kind) NameScope() (KindField, bool) {
	for _, f := range k.Fields {
		if f.ScopesName {
			return f, true
		}
	}
	return KindField{}, false
}

// HasJobs reports whether the kind has a lifecycle. Its create and delete are then asynchronous.
func (k Kind) HasJobs() bool {
	create, _ := k.Verb("create")
	return create.Async
}

// JobKinds returns the kinds of the jobs of its asynchronous verbs.
func (k Kind) JobKinds() (kinds []hcp.JobKind) {
	for _, v := range k.Verbs {
		if v.Async {
			kinds = append(kinds, k.JobKind(v.Name))
		}
	}
	return kinds
}

// PluralNoun returns the plural in a sentence, such as "SSH keys".
func (k Kind) PluralNoun() string {
	if suffix, isRegular := strings.CutPrefix(k.Plural, k.Name); isRegular {
		return k.Noun + suffix
	}
	return strings.ReplaceAll(k.Plural, "-", " ")
}

// Indefinite returns the noun with its article, such as "an SSH key".
func (k Kind) Indefinite() string {
	vowelSounds := "aeio"
	if len(k.Noun) > 1 && k.Noun[:2] == strings.ToUpper(k.Noun[:2]) { // An initialism is spoken letter by letter.
		vowelSounds = "AEFHILMNORSX"
	}
	if strings.IndexAny(k.Noun, vowelSounds) == 0 {
		return "an " + k.Noun
	}
	return "a " + k.Noun
}

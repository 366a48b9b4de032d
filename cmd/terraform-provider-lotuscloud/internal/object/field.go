package object

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Field declares an attribute.
type Field struct {
	Name, Doc string
	Kind      Kind
	Use       Use
	Fields    []Field // The attributes of Object, Objects and ObjectSet.
	// Default applies if the attribute is omitted. An optional Bool defaults to false.
	Default any
	Enum    []string
	// AllowEmpty accepts "", [] or {} in place of omitting the attribute. Leave it unset wherever an unset variable
	// could widen a change.
	AllowEmpty bool
	Replace    bool // A change replaces the object.
	// Historic means that the value says what the object was made from. Plans keep it, whatever is configured later.
	Historic bool
	// Unreadable means that the API does not return the value, so the state keeps what was applied.
	Unreadable bool
	Sensitive  bool
	// Once means that only the response to a change has the value, which Create or Update stores in the planned values.
	// The field must also be Unreadable.
	Once bool
	// WriteOnly keeps a secret out of plans and state. The attribute NAME_version is added to trigger its changes.
	WriteOnly bool
	// SharesVersion marks another form of a WriteOnly attribute, which needs no NAME_version of its own.
	SharesVersion bool
	// Follows lists the attributes whose change makes a computed value unknown. An unknown value replaces whatever
	// takes it in an immutable attribute, so list only those that can change the value.
	Follows []string
	// Same is needed if HCP accepts several spellings of a value, as for references. The state then keeps the
	// configured spelling, and another spelling of the same value is no change.
	Same SameFunc
	// Recheck is needed if the value can have a name, which may have passed to another object since it was applied.
	Recheck RecheckFunc
}

// RecheckFunc returns the attribute's value for a refreshed state: the one in state if it still means what was read,
// and otherwise a spelling with IDs, which differs from the configuration.
type RecheckFunc func(ctx context.Context, s *session.Session, state, read Values) (any, error)

// RecheckRefs is the RecheckFunc of references that are read as IDs. A name that nothing has, or that the caller may not
// look up, hides no other object and stays.
func RecheckRefs(name string, same SameFunc) RecheckFunc {
	return func(ctx context.Context, s *session.Session, state, read Values) (any, error) {
		have, ids := state[name], plain(read[name])
		if have == nil || (Field{Kind: Set}).equal(have, ids) {
			return have, nil
		}
		switch isSame, err := same(ctx, s, state, have); {
		case session.IsNotFound(err), hcp.IsCode(err, hcp.CodeForbidden):
			return have, nil
		case err != nil || isSame:
			return have, err
		}
		return ids, nil
	}
}

// SameFunc reports whether want is another spelling of the attribute's value in have. A not-found error means false.
type SameFunc func(ctx context.Context, s *session.Session, have Values, want any) (bool, error)

// SameRef compares references by the IDs that they resolve to.
func SameRef(name string, resolve func(ctx context.Context, s *session.Session, have Values, ref string) (id string, err error)) SameFunc {
	return func(ctx context.Context, s *session.Session, have Values, want any) (bool, error) {
		old, err := resolve(ctx, s, have, have.String(name))
		if err != nil {
			return false, err
		}
		id, err := resolve(ctx, s, have, want.(string))
		return id == old, err
	}
}

// Kind is the type of an attribute.
type Kind int

// The types of attributes. The elements of List, Set and Map are strings.
const (
	String Kind = iota
	Int
	Float
	Bool
	List
	Set
	Map
	IntMap
	Objects
	ObjectSet
	Object
)

// Use says who sets an attribute.
type Use int

// The uses of attributes.
const (
	Optional         Use = iota // Omitting it clears the value.
	Required                    // It cannot be omitted.
	OptionalComputed            // If it is omitted, HCP chooses the value, and an existing value is kept.
	Computed                    // Only HCP sets it.
)

func (f Field) defaultValue() any {
	if f.Default == nil && f.Kind == Bool && f.Use == Optional {
		return false
	}
	return plain(f.Default)
}

func (f Field) isComputed() bool {
	return f.Use == Computed || f.Use == OptionalComputed || f.defaultValue() != nil
}

// Description returns Doc with the facts that the declaration holds.
func (f Field) Description() string {
	parts := []string{strings.TrimSuffix(f.Doc, ".") + "."}
	if len(f.Enum) > 0 {
		parts = append(parts, "One of `"+strings.Join(f.Enum, "`, `")+"`.")
	}
	if f.Default != nil {
		parts = append(parts, fmt.Sprintf("Defaults to `%v`.", f.Default))
	}
	if f.WriteOnly {
		parts = append(parts, "It is write-only, and is not stored in plans or state.")
	} else if f.Historic {
		parts = append(parts, "It is used only by the create, and a change never forces a replacement.")
	} else if f.Replace {
		parts = append(parts, "A change forces a replacement.")
	}
	return strings.Join(parts, " ")
}

// attributes builds a schema. The framework accepts these attribute types for data sources too.
func attributes(fields []Field, isNested bool) map[string]schema.Attribute {
	all := map[string]schema.Attribute{}
	for _, f := range fields {
		all[f.Name] = f.attribute(isNested)
	}
	return all
}

func (f Field) attribute(isNested bool) schema.Attribute {
	required, optional := f.Use == Required, f.Use == Optional || f.Use == OptionalComputed
	computed := f.Use == Computed || f.isComputed() && !isNested // Plans treat a nested value as a whole.
	secret, doc := f.Sensitive || f.WriteOnly, f.Description()
	switch f.Kind {
	case Int:
		return schema.Int64Attribute{Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case Float:
		return schema.NumberAttribute{Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case Bool:
		return schema.BoolAttribute{Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case List:
		return schema.ListAttribute{ElementType: types.StringType, Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case Set:
		return schema.SetAttribute{ElementType: types.StringType, Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case IntMap:
		return schema.MapAttribute{ElementType: types.Int64Type, Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case Map:
		return schema.MapAttribute{ElementType: types.StringType, Required: required, Optional: optional, Computed: computed,
			Sensitive: secret, WriteOnly: f.WriteOnly, MarkdownDescription: doc}
	case Object:
		return schema.SingleNestedAttribute{Attributes: attributes(f.Fields, true),
			Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case Objects:
		return schema.ListNestedAttribute{NestedObject: schema.NestedAttributeObject{Attributes: attributes(f.Fields, true)},
			Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	case ObjectSet:
		return schema.SetNestedAttribute{NestedObject: schema.NestedAttributeObject{Attributes: attributes(f.Fields, true)},
			Required: required, Optional: optional, Computed: computed, MarkdownDescription: doc}
	}
	return schema.StringAttribute{Required: required, Optional: optional, Computed: computed,
		Sensitive: secret, WriteOnly: f.WriteOnly, MarkdownDescription: doc}
}

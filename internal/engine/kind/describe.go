package kind

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

var kindName = regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)

var fieldName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// checkAttribute refuses a name that the Terraform resource of a kind could not have as an attribute.
func checkAttribute(name string) error {
	reserved := []string{"connection", "count", "depends_on", "for_each", "lifecycle", "locals", "provider", "provisioner", "timeouts"}
	switch {
	case !fieldName.MatchString(name):
		return errors.New("its name must be lowercase words with underscores")
	case slices.Contains(reserved, name):
		return fmt.Errorf("the name %s is reserved in Terraform resources", name)
	}
	return nil
}

// typeName joins the words of a noun: "SSH key" becomes "SSHKey".
func typeName(noun string) (name string) {
	for _, word := range strings.Fields(noun) {
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	return name
}

func (k *Kind) describeFields() error {
	taken := map[string]bool{}
	for f := range reflect.TypeFor[hcp.ResourceView]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		taken[name] = true
	}
	k.Fields = []v1.KindField{}
	types := []reflect.Type{k.SpecType, k.StatusType}
	if k.Ops {
		types = types[:1]
	}
	for i, t := range types {
		for f := range t.Fields() {
			if i == 1 && f.Index[0] == t.NumField()-1 && f.Tag.Get("json") == resource.PrivateField {
				break
			}
			field, err := describeField(f, i == 1)
			if err == nil && taken[field.Name] {
				err = errors.New("another field has its name")
			}
			if err == nil && !k.Ops {
				err = checkAttribute(field.Name)
			}
			if err != nil {
				return fmt.Errorf("field %s: %w", f.Name, err)
			}
			taken[field.Name] = true
			k.Fields = append(k.Fields, field)
		}
	}
	return k.linkFields()
}

// linkFields checks the properties that name other fields, and lets an ID follow the text that it was resolved from.
func (k *Kind) linkFields() error {
	find := func(name string, isReadOnly bool) int {
		return slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == name && f.ReadOnly == isReadOnly })
	}
	inputs := slices.Clone(k.CopyOf)
	for _, f := range k.Fields {
		inputs = append(inputs, f.Follows...)
		switch id := find(f.IDField, true); {
		case f.Names == "":
		case id < 0:
			return fmt.Errorf("field %s: the status has no field %q for its ID", f.Name, f.IDField)
		case !f.Immutable && !slices.Contains(k.Fields[id].Follows, f.Name):
			k.Fields[id].Follows = append(k.Fields[id].Follows, f.Name)
		}
	}
	for _, name := range inputs {
		if find(name, false) < 0 {
			return fmt.Errorf("the spec has no field %q", name)
		}
	}
	return nil
}

func describeField(f reflect.StructField, isStatus bool) (v1.KindField, error) {
	name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
	flags := strings.Split(f.Tag.Get("kind"), ",")
	field := v1.KindField{Name: name, Type: fieldType(f.Type), Doc: f.Tag.Get("doc"), Ref: f.Tag.Get("ref"),
		Required: !isStatus && options == "", ReadOnly: isStatus,
		Immutable: slices.Contains(flags, "immutable"), Column: slices.Contains(flags, "column"), File: slices.Contains(flags, "file")}
	if enum := f.Tag.Get("enum"); enum != "" {
		field.Enum = strings.Split(enum, ",")
	}
	if follows := f.Tag.Get("follows"); follows != "" {
		field.Follows = strings.Split(follows, ",")
	}
	field.Sticky = slices.Contains(flags, "sticky")
	field.RelativeTo = f.Tag.Get("relative_to")
	field.Names, field.IDField, _ = strings.Cut(f.Tag.Get("names"), ",")
	if field.Ref != "" {
		field.Edge = cmp.Or(hcp.EdgeType(f.Tag.Get("edge")), hcp.EdgeBelongsTo)
	}
	switch {
	case field.Name == "" || field.Doc == "":
		return field, errors.New("it needs the tags json and doc")
	case field.Type == "":
		return field, fmt.Errorf("the type %s is not supported", f.Type)
	case field.Ref != "" && (isStatus || field.Type != v1.FieldString && field.Type != v1.FieldStrings):
		return field, errors.New("only a string or []string of the spec can be a reference")
	case field.Ref != "" && !slices.Contains(hcp.EdgeTypes(), field.Edge):
		return field, fmt.Errorf("there is no edge type %s", field.Edge)
	case field.Names != "" && (isStatus || field.Ref != "" || field.Type != v1.FieldString):
		return field, errors.New("only a string of the spec that is not a reference can have the tag names")
	case !slices.Contains([]string{"", "volume", "zone"}, field.Names):
		return field, errors.New("the tag names is for a volume or a zone; use ref for other kinds")
	case field.Follows != nil && (!isStatus || field.Immutable):
		return field, errors.New("only a field of the status that is not immutable can have the tag follows")
	}
	var err error
	for _, flag := range flags {
		if text, isDefault := strings.CutPrefix(flag, "default="); isDefault {
			field.Default, err = parseDefault(field, text)
		}
	}
	return field, err
}

func parseDefault(f v1.KindField, text string) (any, error) {
	switch {
	case f.Required || f.ReadOnly || f.Ref != "" || f.Type != v1.FieldString && f.Type != v1.FieldInteger:
		return nil, errors.New("only an optional string or integer of the spec that is not a reference can have a default")
	case f.Type == v1.FieldInteger:
		return strconv.Atoi(text)
	case f.Enum != nil && !slices.Contains(f.Enum, text):
		return nil, errors.New("its default is not in its enum")
	}
	return text, nil
}

func fieldType(t reflect.Type) v1.FieldType {
	switch kind := t.Kind(); {
	case kind == reflect.String:
		return v1.FieldString
	case kind == reflect.Bool:
		return v1.FieldBoolean
	case kind == reflect.Int, kind == reflect.Int64:
		return v1.FieldInteger
	case t == reflect.TypeFor[[]string]():
		return v1.FieldStrings
	case t == reflect.TypeFor[map[string]string]():
		return v1.FieldMap
	}
	return ""
}

func (k *Kind) validate() error {
	if _, _, isBuiltIn := hcp.ParseID(hcp.FormatID(k.IDKind(), [16]byte{6: 0x70})); isBuiltIn && !k.Custom || !kindName.MatchString(k.Name) {
		return errors.New("its name must be lowercase words with hyphens, and not that of a built-in kind")
	}
	if err := k.validateService(); err != nil {
		return err
	}
	if k.Summary == "" {
		return errors.New("it needs a summary")
	}
	if slices.ContainsFunc(k.Quota, func(r hcp.Resource) bool { return r == hcp.ResourceVMs || r == hcp.ResourceRunningVMs }) {
		return errors.New("it cannot count as a VM")
	}
	if k.Ops && (!k.HasJobs() || len(k.Verbs) > 1) {
		return errors.New("an operator-scope kind needs Create steps, and has no other verbs")
	}
	for _, verb := range k.Verbs {
		isStandard := slices.Contains([]string{resource.Create, resource.Update, resource.Delete}, verb.Name)
		if verb.Async && !k.HasJobs() || !verb.Async && !isStandard {
			return fmt.Errorf("verb %s: a kind with jobs needs Create steps, and its own verbs need steps", verb.Name)
		}
		steps := k.Steps(k.JobKind(verb.Name))
		for i, s := range steps {
			if slices.ContainsFunc(steps[:i], func(other JobStep) bool { return other.Name == s.Name }) {
				return fmt.Errorf("verb %s: two steps have the name %q", verb.Name, s.Name)
			}
			if !s.DeletesChildren && (s.Name == "" || (s.Do == nil) == (s.Children == nil) || s.Do == nil && s.Undo != nil) {
				return fmt.Errorf("verb %s: a step needs a name, and either Do or Children", verb.Name)
			}
			if verb.Name == resource.Delete && s.Children != nil && !s.Independent {
				return errors.New("a delete cannot create owned children")
			}
		}
	}
	return nil
}

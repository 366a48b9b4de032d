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
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// place is where a field is, which decides about the tags that it can have.
type place struct {
	name       string
	isReadOnly bool
	// tags are those in addition to commonTags, and flags the words of the tag kind.
	tags, flags string
}

const commonTags = "json doc label kind enum minimum maximum minLength maxLength minItems maxItems pattern"

var (
	inSpec = place{"a spec", false, "ref edge names relative_to assigned_in base64_of",
		"immutable column file sticky default secret write_only once protects scopes_name comma_list or_address money"}
	inStatus = place{"a status", true, "follows", "immutable column secret once money"}
	inArgs   = place{"the arguments of a verb", false, "ref base64_of", "file default secret write_only"}
	inResult = place{"the result of a read", true, "", "secret"}
)

// nested is the place of the fields of an object that is in p.
func (p place) nested() place { return place{"an object", p.isReadOnly, "", "column"} }

var (
	fieldName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	tagPair   = regexp.MustCompile(`(\w+):"(?:[^"\\]|\\.)*"`)
)

// describeStruct describes the fields of a struct, except the private one at the end of a status.
func describeStruct(t reflect.Type, in place) ([]v1.KindField, error) {
	if t.Kind() != reflect.Struct {
		return nil, fmt.Errorf("%s must be a struct", in.name)
	}
	fields := []v1.KindField{}
	for f := range t.Fields() {
		if in == inStatus && f.Index[0] == t.NumField()-1 && f.Tag.Get("json") == resource.PrivateField {
			break
		}
		field, err := describeField(f, in)
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", f.Name, err)
		}
		fields = append(fields, field)
	}
	return fields, nil
}

func describeField(f reflect.StructField, in place) (field v1.KindField, err error) {
	flags, err := flagsOf(f.Tag, in)
	if err != nil {
		return field, err
	}
	has := func(flag string) bool { _, has := flags[flag]; return has }
	name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
	field = v1.KindField{Name: name, Type: fieldType(f.Type), Doc: f.Tag.Get("doc"), Label: cmp.Or(f.Tag.Get("label"), spelling.Label(name)),
		Ref: f.Tag.Get("ref"), Enum: listOf(f.Tag.Get("enum")), Follows: listOf(f.Tag.Get("follows")),
		Required: !in.isReadOnly && options == "", ReadOnly: in.isReadOnly,
		Immutable: has("immutable"), Column: has("column"), File: has("file"), Sticky: has("sticky"),
		Secret: has("secret"), Once: has("once"), Protects: has("protects"), RelativeTo: f.Tag.Get("relative_to"),
		AssignedIn: f.Tag.Get("assigned_in"), ScopesName: has("scopes_name"), CommaList: has("comma_list"), OrAddress: has("or_address")}
	field.Money = has("money")
	field.WriteOnly, field.Base64Of = has("write_only"), f.Tag.Get("base64_of")
	field.Names, field.IDField, _ = strings.Cut(f.Tag.Get("names"), ",")
	if field.Ref != "" && in == inSpec {
		field.Edge = cmp.Or(hcp.EdgeType(f.Tag.Get("edge")), hcp.EdgeBelongsTo)
	}
	if field.Limits, err = limitsOf(f.Tag); err != nil {
		return field, err
	}
	if err := checkField(field); err != nil {
		return field, err
	}
	switch object := f.Type; {
	case has("default"):
		field.Default, err = parseDefault(field, flags["default"])
	case field.Type == v1.FieldObject, field.Type == v1.FieldObjects:
		if object.Kind() != reflect.Struct {
			object = object.Elem()
		}
		field.Fields, err = describeStruct(object, in.nested())
	}
	return field, err
}

// flagsOf returns the words of the tag kind with their values. It refuses every tag and word that would have no effect.
func flagsOf(tag reflect.StructTag, in place) (map[string]string, error) {
	if rest := strings.TrimSpace(tagPair.ReplaceAllString(string(tag), "")); rest != "" {
		return nil, fmt.Errorf("its tags are malformed at %q", rest)
	}
	for _, pair := range tagPair.FindAllStringSubmatch(string(tag), -1) {
		if known := strings.Fields(commonTags + " " + in.tags); !slices.Contains(known, pair[1]) {
			return nil, fmt.Errorf("the tag %s is unknown in %s, which can have %s", pair[1], in.name, strings.Join(known, ", "))
		}
	}
	flags := map[string]string{}
	for _, flag := range listOf(tag.Get("kind")) {
		word, value, hasValue := strings.Cut(flag, "=")
		if known := strings.Fields(in.flags); !slices.Contains(known, word) || hasValue != (word == "default") {
			return nil, fmt.Errorf("kind:%q is unknown in %s, which can have %s", flag, in.name, strings.Join(known, ", "))
		}
		flags[word] = value
	}
	return flags, nil
}

func listOf(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

func limitsOf(tag reflect.StructTag) (v1.FieldLimits, error) {
	l := v1.FieldLimits{Pattern: tag.Get("pattern")}
	for name, limit := range map[string]**int64{"minimum": &l.Minimum, "maximum": &l.Maximum, "minLength": &l.MinLength,
		"maxLength": &l.MaxLength, "minItems": &l.MinItems, "maxItems": &l.MaxItems} {
		if text, isSet := tag.Lookup(name); isSet {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return l, fmt.Errorf("its %s is not an integer", name)
			}
			*limit = &n
		}
	}
	_, err := regexp.Compile(l.Pattern)
	return l, err
}

func checkField(f v1.KindField) error {
	isText := f.Type == v1.FieldString && f.Ref == ""
	switch {
	case f.Name == "" || f.Doc == "":
		return errors.New("it needs the tags json and doc")
	case !fieldName.MatchString(f.Name):
		return errors.New("its name must be lowercase words with underscores")
	case f.Type == "":
		return errors.New("its type is not supported")
	case f.Ref != "" && f.Type != v1.FieldString && f.Type != v1.FieldStrings:
		return errors.New("only a string or []string can be a reference")
	case f.OrAddress && (f.Ref != VM || f.Type != v1.FieldString):
		return errors.New("only a reference to one VM can be an address instead")
	case f.Edge != "" && !slices.Contains(hcp.EdgeTypes(), f.Edge):
		return fmt.Errorf("there is no edge type %s", f.Edge)
	case f.Names != "" && !isText:
		return errors.New("only a string that is not a reference can have the tag names")
	case !slices.Contains([]string{"", "volume", "zone"}, f.Names):
		return errors.New("the tag names is for a volume or a zone; use ref for other kinds")
	case f.CommaList && (!isText || f.File || f.Secret || f.Enum != nil):
		return errors.New("only a plain string can be a comma_list")
	case f.Money && !isText:
		return errors.New("only a plain string can be money")
	case f.Follows != nil && f.Immutable:
		return errors.New("only a field that is not immutable can have the tag follows")
	case f.Secret && (!isText || f.Names != "" || f.Column), f.Once && !f.Secret:
		return errors.New("only a plain string that is no column can be a secret, and only a secret can be shown once")
	case f.WriteOnly && (!f.Secret || f.Once || f.Immutable), f.Base64Of != "" && !f.WriteOnly:
		return errors.New("only a mutable secret that is never shown can be write-only, and only such a field can have base64_of")
	case f.Protects && (f.Name != "deletion_protection" || f.Type != v1.FieldBoolean || f.Required || f.Immutable):
		return errors.New("only the optional and mutable boolean deletion_protection can protect")
	case f.ScopesName && (f.Type != v1.FieldString || f.Edge != hcp.EdgeBelongsTo || f.Ref == VM || !f.Required || !f.Immutable):
		return errors.New("only a required and immutable reference to the one resource that it belongs to can scope the name")
	}
	return nil
}

func parseDefault(f v1.KindField, text string) (any, error) {
	switch {
	case f.Required || f.Secret || f.Ref != "" || f.Type != v1.FieldString && f.Type != v1.FieldInteger:
		return nil, errors.New("only an optional string or integer that is neither a reference nor a secret can have a default")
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
	case kind == reflect.Float64:
		return v1.FieldNumber
	case t == reflect.TypeFor[[]string]():
		return v1.FieldStrings
	case t == reflect.TypeFor[map[string]string]():
		return v1.FieldMap
	case kind == reflect.Struct, kind == reflect.Pointer && t.Elem().Kind() == reflect.Struct:
		return v1.FieldObject
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		return v1.FieldObjects
	}
	return ""
}

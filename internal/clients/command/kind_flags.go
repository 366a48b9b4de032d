package command

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// sharedFlags are the flags of create and update commands, besides the global ones and those of fields.
const sharedFlags = "label remove-label unset if-match idempotency-key dry-run no-wait wait-timeout progress help"

// reservedFlags returns the names of the shared and global flags.
var reservedFlags = sync.OnceValue(func() []string {
	names := strings.Fields(sharedFlags)
	var global pflag.FlagSet
	new(App).AddGlobalFlags(&global)
	global.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return names
})

// FlagOf returns the name of a field's flag. If another flag has the field's name, the kind's name is its prefix.
func (k Kind) FlagOf(f v1.KindField) string {
	name := strings.ReplaceAll(f.Name, "_", "-")
	if f.Secret { // Other users of the machine can read a command line.
		name += "-file"
	}
	if slices.Contains(reservedFlags(), name) {
		return k.Name + "-" + name
	}
	return name
}

// Settable returns the fields that a create or an update can set.
func (k Kind) Settable(verb string) []v1.KindField {
	return slices.DeleteFunc(slices.Clone(k.Fields), func(f v1.KindField) bool { return f.ReadOnly || f.Immutable && verb != "create" })
}

// AddFieldFlags adds a flag for each field that cmd, a create or an update, can set.
func (k Kind) AddFieldFlags(cmd *cobra.Command) {
	for _, f := range withFlags(k.Settable(cmd.Name())) {
		k.addFlag(cmd, f, k.FlagOf(f))
	}
}

func (k Kind) addFlag(cmd *cobra.Command, f v1.KindField, name string) {
	help := fieldHelp(f, cmd.Name() != "update")
	switch f.Type {
	case v1.FieldInteger:
		cmd.Flags().Int64(name, 0, help)
	case v1.FieldNumber:
		cmd.Flags().Float64(name, 0, help)
	case v1.FieldBoolean:
		cmd.Flags().Bool(name, false, help)
	case v1.FieldStrings, v1.FieldMap:
		cmd.Flags().StringArray(name, nil, help)
	default:
		cmd.Flags().String(name, "", help)
	}
	if f.Type != v1.FieldBoolean && f.Type != v1.FieldStrings && f.Type != v1.FieldMap {
		flag := cmd.Flags().Lookup(name)
		flag.Value = &repeated{Value: flag.Value, app: k.App, name: name, isList: f.CommaList}
	}
	if target, isKind := k.App.Kind(f.Ref); isKind {
		k.App.CompleteFlag(cmd, name, target.Names)
	} else if !takesFile(f) {
		k.App.CompleteFlag(cmd, name, func(context.Context, string) ([]string, error) { return f.Enum, nil })
	}
}

func fieldHelp(f v1.KindField, isCreate bool) string {
	help := strings.ReplaceAll(f.Doc, "`", "'") // pflag would take a word in backquotes for the name of the value.
	if len(help) > 1 && help[1:2] == strings.ToLower(help[1:2]) {
		help = strings.ToLower(help[:1]) + help[1:]
	}
	var notes []string
	note := func(applies bool, text string) {
		if applies {
			notes = append(notes, text)
		}
	}
	note(len(f.Enum) > 0, "one of "+strings.Join(f.Enum, ", "))
	note(f.Ref != "", "name, ID or LRN")
	note(f.Secret, "a file, or - for standard input")
	note(f.WriteOnly, "taken byte for byte")
	note(f.File && !f.Secret, "the text, a file, or - for standard input")
	note(isNested(f), shapeOf(f)+" as JSON or YAML; the text, a file, or - for standard input")
	note(f.Type == v1.FieldObject && !isCreate, "omitted fields are kept")
	note(f.Type == v1.FieldMap, "key=value; repeatable")
	note(f.Type == v1.FieldStrings || f.CommaList, "repeatable")
	note((f.Type == v1.FieldStrings || f.CommaList || f.Type == v1.FieldObjects) && !isCreate, "replaces the list")
	note(f.Type == v1.FieldBoolean && !isCreate, "=false turns it off")
	note(f.Required && isCreate, "required")
	if len(notes) > 0 {
		help += " (" + strings.Join(notes, "; ") + ")"
	}
	return help
}

// Body returns the request for the flags that were given to a create or an update. Maps have the type map[string]any.
func (k Kind) Body(cmd *cobra.Command) (map[string]any, error) {
	body := map[string]any{}
	for _, name := range []string{"name", "description"} {
		if cmd.Flags().Changed(name) {
			body[name] = cmd.Flag(name).Value.String()
		}
	}
	labels, err := ParseLabels("label", flagItems(cmd.Flag("label")))
	if err != nil {
		return body, err
	}
	if len(labels) > 0 {
		body["labels"] = anyValues(labels)
	}
	return body, k.readFlags(cmd, k.Settable(cmd.Name()), k.FlagOf, body)
}

// readFlags adds the fields whose flags were given to a body.
func (k Kind) readFlags(cmd *cobra.Command, fields []v1.KindField, flagOf func(v1.KindField) string, body map[string]any) (err error) {
	var fromStdin []string
	for _, f := range withFlags(fields) {
		if takesFile(f) && slices.Contains(flagItems(cmd.Flag(flagOf(f))), "-") {
			fromStdin = append(fromStdin, "--"+flagOf(f))
		}
	}
	if len(fromStdin) > 1 {
		return failure.Usage("conflicting_flags", "only one of %s can read standard input; use a file for the others",
			strings.Join(fromStdin, " and "))
	}
	for _, f := range withFlags(fields) {
		switch flag := flagOf(f); {
		case err != nil:
		case cmd.Flags().Changed(flag) && f.WriteOnly:
			err = k.App.readWriteOnly(f, fields, flag, cmd.Flag(flag).Value.String(), body)
		case cmd.Flags().Changed(flag):
			body[f.Name], err = k.fieldValue(f, cmd.Flags(), flag)
		case (f.Required || f.WriteOnly && cmd.Name() != "create") && cmd.Name() != "update":
			err = failure.Usage("missing_flag", "%s requires --%s", cmd.CommandPath(), flag)
		}
	}
	return err
}

func (k Kind) fieldValue(f v1.KindField, flags *pflag.FlagSet, flag string) (value any, err error) {
	items := flagItems(flags.Lookup(flag))
	if f.Secret {
		return k.App.secretFrom(f, flag, items[0])
	}
	switch f.Type {
	case v1.FieldObject, v1.FieldObjects:
		return k.App.nestedValue(f, flag, items[0])
	case v1.FieldInteger:
		return flags.GetInt64(flag)
	case v1.FieldNumber:
		n, err := flags.GetFloat64(flag)
		if math.IsNaN(n) || math.IsInf(n, 0) {
			return nil, failure.Usage("invalid_flag", "--%s must be a finite number, such as 90 or 0.5", flag)
		}
		return n, err
	case v1.FieldBoolean:
		return flags.GetBool(flag)
	case v1.FieldMap:
		pairs, err := ParsePairs(flag, items)
		return anyValues(pairs), err
	}
	for i, item := range items {
		if len(f.Enum) > 0 && !slices.Contains(f.Enum, item) {
			choice := slices.IndexFunc(f.Enum, func(word string) bool { return strings.EqualFold(word, item) })
			if choice < 0 {
				return nil, failure.Usage("invalid_flag", "--%s must be one of %s, not %q", flag, strings.Join(f.Enum, ", "), item)
			}
			items[i] = f.Enum[choice]
		}
		if f.File {
			if items[i], err = k.App.textOrFile(flag, item); err != nil {
				return nil, err
			}
		}
	}
	if f.Type == v1.FieldString {
		return items[0], nil
	}
	return items, nil
}

func flagItems(f *pflag.Flag) []string {
	if list, isList := f.Value.(pflag.SliceValue); isList {
		return list.GetSlice()
	}
	return []string{f.Value.String()}
}

func anyValues(pairs map[string]string) map[string]any {
	object := map[string]any{}
	for key, value := range pairs {
		object[key] = value
	}
	return object
}

// Optional returns the names of the fields that --unset accepts.
func (k Kind) Optional() (names []string) {
	for _, f := range k.Settable("update") {
		if !f.Required && !f.Secret {
			names = append(names, f.Name)
		}
	}
	return names
}

// Unset adds one value of --unset, which is FIELD or FIELD.KEY, to a merge patch.
func (k Kind) Unset(patch map[string]any, path string) error {
	name, key, hasKey := strings.Cut(path, ".")
	for _, f := range k.Settable("update") {
		_, isSet := patch[f.Name]
		switch {
		case name != f.Name && name != k.FlagOf(f), f.Secret: // The server would keep a secret.
		case hasKey && key != "" && (f.Type == v1.FieldMap || f.Type == v1.FieldObject):
			RemoveKey(patch, f.Name, key)
			return nil
		case !hasKey && !f.Required && isSet && patch[f.Name] != nil:
			return failure.Usage("invalid_flag", "--unset %s cannot be combined with another change of that field", name)
		case !hasKey && !f.Required:
			patch[f.Name] = nil
			return nil
		}
	}
	return failure.Usage("invalid_flag", "--unset must be an optional field (%s), or FIELD.KEY for an entry of a map, not %q",
		strings.Join(k.Optional(), ", "), path)
}

// RemoveKey makes a merge patch remove one entry of a map.
func RemoveKey(patch map[string]any, field, key string) {
	if _, isSet := patch[field]; !isSet {
		patch[field] = map[string]any{}
	}
	if object, isObject := patch[field].(map[string]any); isObject { // Otherwise the patch removes the whole map.
		object[key] = nil
	}
}

// ExampleFlags returns the kind's example as flags. File fields come from files if that is wanted or necessary.
func (k Kind) ExampleFlags(fromFiles bool) []string {
	return exampleFlags(k.Settable("create"), k.Example, k.FlagOf, fromFiles)
}

func exampleFlags(fields []v1.KindField, example map[string]any, flagOf func(v1.KindField) string, fromFiles bool) (words []string) {
	for _, f := range fields {
		items := FieldItems(example[f.Name])
		if i := slices.IndexFunc(fields, func(other v1.KindField) bool { return other.Name == f.Base64Of }); i >= 0 {
			f = fields[i] // Its flag takes any bytes.
		}
		flag := "--" + flagOf(f)
		if isNested(f) && len(items) > 0 {
			items = []string{itemText(example[f.Name])}
		}
		for _, item := range items {
			switch {
			case f.Type == v1.FieldBoolean:
				words = append(words, strings.TrimSuffix(flag+"="+item, "=true"))
			case f.Secret:
				words = append(words, fmt.Sprintf("%s ./%s.txt", flag, f.Name))
			case f.File && (fromFiles || strings.Contains(item, "\n")):
				words = append(words, fmt.Sprintf("%s ./%s.txt", flag, flagOf(f)))
			case item != "":
				words = append(words, flag+" "+display.ShellQuote(item))
			}
		}
	}
	return words
}

// FieldItems returns a decoded JSON value as the values of its flag.
func FieldItems(value any) (items []string) {
	switch v := value.(type) {
	case nil:
	case []any:
		for _, item := range v {
			items = append(items, itemText(item))
		}
	case map[string]any:
		for key, item := range v {
			items = append(items, key+"="+itemText(item))
		}
		slices.Sort(items)
	case float64:
		items = []string{fmt.Sprintf("%.0f", v)}
	default:
		items = []string{fmt.Sprint(v)}
	}
	return items
}

// itemText writes a list or an object as JSON.
func itemText(value any) string {
	switch value.(type) {
	case []any, map[string]any:
		text, _ := json.Marshal(value) // It was decoded from JSON.
		return string(text)
	}
	return fmt.Sprint(value)
}

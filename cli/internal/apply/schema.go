package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func notThere(args []string) error {
	return hcp.Errorf(hcp.CodeNotFound, "not_found", "%s not found", strings.Join(args, ", "))
}

func SchemaCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "schema [KIND[.FIELD]]", Short: "Show the manifest schema (works offline)", Args: a.WantArgs(0, 1, "kind"),
		Long: "Show the manifest schema for a kind or for one of its fields. With no kind, or with -o json, print a JSON Schema for use in editors.\n\n" +
			"Kinds: " + kindsText(a) + ".",
		Example: command.Examples(command.Example("List the fields of a VM manifest", "schema vm.spec"),
			command.Example("Save the JSON Schema for an editor", "schema > hcp.schema.json")),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return wordsBelow(manifests(a).Kinds()), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return a.PrintJSON(manifests(a).FileSchema())
			}
			return ShowSchema(a, args[0])
		},
	}
}

// ShowSchema shows a kind of document, or a field of one.
func ShowSchema(a *command.App, path string) error {
	s, err := schemaNamed(a, path)
	if err != nil {
		return err
	}
	if a.IsForPeople() {
		return a.Write([]byte(schemaText(path, s)))
	}
	return command.ShowOne(a, command.Listing[*manifest.Schema]{Noun: "schemas", Name: func(*manifest.Schema) string { return path }}, s)
}

// schemaNamed finds what vm.spec.volumes names: a kind in any spelling, and fields below it.
func schemaNamed(a *command.App, path string) (*manifest.Schema, error) {
	word, field, _ := strings.Cut(path, ".")
	if err := checkKinds(a, []string{word}); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(manifests(a).Kinds(), func(k string) bool { return kindWord(k) == kindWord(word) })
	s, known := manifests(a).SchemaAt(manifests(a).Kinds()[i], field)
	if !known {
		return nil, notThere([]string{path})
	}
	return s, nil
}

// schemaText is a schema for people: what it is, and the fields below it.
func schemaText(path string, s *manifest.Schema) string {
	var b strings.Builder
	b.WriteString(strings.TrimSpace(path+"  "+schemaType(s)) + "\n")
	if s.Description != "" {
		b.WriteString("  " + s.Description + "\n")
	}
	if s.Items != nil {
		s = s.Items
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		field := s.Properties[name]
		needed := ""
		if slices.Contains(s.Required, name) {
			needed = ", required"
		}
		b.WriteString("\n  " + name + "  " + schemaType(field) + needed + "\n")
		if field.Description != "" {
			b.WriteString("      " + field.Description + "\n")
		}
	}
	return b.String()
}

func schemaType(s *manifest.Schema) string {
	switch {
	case s.Const != "":
		return s.Const
	case len(s.Enum) > 0:
		return strings.Join(s.Enum, " | ")
	case s.Items != nil:
		return "list of " + schemaType(s.Items)
	case len(s.OneOf) > 0:
		parts := make([]string, len(s.OneOf))
		for i, one := range s.OneOf {
			parts[i] = schemaType(one)
		}
		return strings.Join(parts, " | ")
	}
	return s.Type
}

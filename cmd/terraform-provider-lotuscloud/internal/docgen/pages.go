package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/provider"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/resources"
)

const prefix = "lotuscloud_"

// pages returns the text of each page by its path.
func pages() map[string]string {
	all := map[string]string{}
	var resourceRows, queryRows, ephemeralRows []string
	add := func(rows *[]string, folder, name, doc, text string) {
		path := folder + "/" + name + ".md"
		summary, _, _ := strings.Cut(doc, ". ")
		all[path] = text
		*rows = append(*rows, row("[`"+prefix+name+"`]("+path+")", strings.TrimSuffix(summary, ".")+"."))
	}
	for _, t := range resources.Types(v1.Kinds()) {
		add(&resourceRows, "resources", t.Name, t.Doc, resourcePage(t))
	}
	for _, q := range resources.Queries(v1.Kinds()) {
		add(&queryRows, "data-sources", q.Name, q.Doc, queryPage(q))
	}
	for _, q := range resources.Ephemerals() {
		add(&ephemeralRows, "ephemeral-resources", q.Name, q.Doc, ephemeralPage(q))
	}
	slices.Sort(resourceRows)
	slices.Sort(queryRows)
	all["README.md"] = indexPage(resourceRows, queryRows, ephemeralRows)
	return all
}

func indexPage(resourceRows, queryRows, ephemeralRows []string) string {
	var settings []string
	for _, s := range provider.Settings() {
		settings = append(settings, row("`"+s.Name+"`", "`"+s.Variable()+"`", s.Doc))
	}
	p := newPage("Terraform provider reference")
	p.paragraph("The provider `lotuscloud` manages HCP from OpenTofu or Terraform. [The guide](../users/terraform.md) explains how to " +
		"install it, authenticate and apply a first configuration.")
	p.code("hcl", fmt.Sprintf(`terraform {
  required_providers {
    lotuscloud = { source = %q }
  }
}

provider "lotuscloud" {
  server  = "https://hcp.example.org"
  project = "shop"
}`, provider.Address))
	p.table("Provider arguments", settings, "Name", "Default", "Description")
	p.table("Resources", resourceRows, "Name", "Description")
	p.table("Data sources", queryRows, "Name", "Description")
	p.table("Ephemeral resources", ephemeralRows, "Name", "Description")
	return p.String()
}

func resourcePage(t object.Type) string {
	p := newPage(prefix + t.Name + " (resource)")
	p.describe(t.Doc, t.Example, t.Attributes())
	var timeouts []string
	for _, operation := range []string{"create", "read", "update", "delete"} {
		timeouts = append(timeouts, row("`"+operation+"`", fmt.Sprintf("%g minutes", t.DefaultTimeout(operation).Minutes())))
	}
	p.table("Timeouts", timeouts, "Operation", "Default")
	p.paragraph("To change a timeout, add a block such as `timeouts { create = \"1h\" }`.")

	text := "The import ID has the form `" + t.ImportForm() + "`."
	if has(t.Fields, "name") {
		text += " A name can take the place of an ID."
	}
	if t.NameScope != "" {
		text += " If several have the same name, use `" + strings.ToUpper(strings.Join(t.Parents, "/")+"/"+t.NameScope) + "/NAME`."
	}
	if has(t.Fields, "lrn") {
		text += " The LRN of the " + t.Noun + " is an import ID too."
	}
	var unreadable []string
	for _, f := range t.Fields {
		if f.Unreadable || f.WriteOnly {
			unreadable = append(unreadable, "`"+f.Name+"`")
		}
	}
	if unreadable != nil {
		text += " An import cannot read " + strings.Join(unreadable, ", ") + "."
	}
	p.heading("Import")
	p.paragraph(text)
	p.code("sh", "tofu import "+prefix+t.Name+".example "+strings.NewReplacer("[", "", "]", "").Replace(t.ImportForm()))
	return p.String()
}

func queryPage(q object.Query) string {
	p := newPage(prefix + q.Name + " (data source)")
	p.describe(q.Doc, cmp.Or(q.Example, lookupExample(q)), q.Fields)
	return p.String()
}

func ephemeralPage(q object.Query) string {
	p := newPage(prefix + q.Name + " (ephemeral resource)")
	p.describe(q.Doc, q.Example, q.Fields)
	return p.String()
}

// lookupExample sets the required arguments and, if the data source takes a name, the name and its parents.
func lookupExample(q object.Query) string {
	isByName := slices.ContainsFunc(q.Fields, func(f object.Field) bool { return f.Name == "name" && f.Use == object.OptionalComputed })
	var names []string
	width := 0
	for _, f := range q.Fields {
		if f.Use == object.Required || isByName && f.Use == object.OptionalComputed && f.Name != "id" && f.Name != "project" {
			names, width = append(names, f.Name), max(width, len(f.Name))
		}
	}
	body := ""
	for _, name := range names {
		body += fmt.Sprintf("  %-*s = \"example\"\n", width, name)
	}
	if body != "" {
		body = "\n" + body
	}
	return fmt.Sprintf("data %q \"example\" {%s}", prefix+q.Name, body)
}

func has(fields []object.Field, name string) bool {
	return slices.ContainsFunc(fields, func(f object.Field) bool { return f.Name == name })
}

// describe writes the sections that resources and data sources share.
func (p *page) describe(doc, example string, fields []object.Field) {
	var required, optional, computed []string
	for _, f := range fields {
		switch f.Use {
		case object.Required:
			required = append(required, fieldRows("", f)...)
		case object.Computed:
			computed = append(computed, fieldRows("", f)...)
		default:
			optional = append(optional, fieldRows("", f)...)
		}
	}
	p.paragraph(doc)
	p.heading("Example")
	p.code("hcl", example)
	p.table("Arguments", append(required, optional...), "Name", "Type", "Description")
	p.table("Attributes", computed, "Name", "Type", "Description")
}

// fieldRows returns the row of an attribute, followed by those of its nested attributes.
func fieldRows(parent string, f object.Field) []string {
	kind := map[object.Kind]string{object.String: "string", object.Int: "number", object.Float: "number", object.Bool: "bool",
		object.List: "list of strings", object.Set: "set of strings", object.Map: "map of strings", object.IntMap: "map of numbers",
		object.Object: "object", object.Objects: "list of objects", object.ObjectSet: "set of objects"}[f.Kind]
	if f.Use == object.Required {
		kind += ", required"
	}
	if f.Sensitive || f.WriteOnly {
		kind += ", sensitive"
	}
	rows := []string{row("`"+parent+f.Name+"`", kind, f.Description())}
	path := parent + f.Name + "[*]."
	if f.Kind == object.Object {
		path = parent + f.Name + "."
	}
	for _, nested := range f.Fields {
		rows = append(rows, fieldRows(path, nested)...)
	}
	return rows
}

package command

import (
	"maps"
	"net/http"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// APIDocument returns the built-in API description, with the main routes of any kind that it does not have.
func (a *App) APIDocument() (*APIDocument, error) {
	builtIn, err := ReadAPIDocument()
	if err != nil {
		return nil, err
	}
	d := &APIDocument{Paths: map[string]map[string]*APIOperation{}, Components: builtIn.Components}
	for path, methods := range builtIn.Paths {
		d.Paths[path] = maps.Clone(methods)
	}
	for _, k := range a.Kinds {
		collection := "/v1/projects/{project}/" + k.Plural
		if k.OpsScope {
			collection = "/v1/ops/" + k.Plural
		}
		if d.Paths[collection] == nil {
			d.addKind(Kind{k, a}, collection)
		}
	}
	return d, nil
}

func (d *APIDocument) addKind(k Kind, collection string) {
	item := collection + "/{" + strings.ReplaceAll(k.Name, "-", "_") + "}"
	add := func(method, path, verb, action, summary string) *APIOperation {
		op := &APIOperation{Command: k.Name + " " + verb, Summary: summary, Action: k.Action(action), Method: method, Path: path}
		if d.Paths[path] == nil {
			d.Paths[path] = map[string]*APIOperation{}
		}
		d.Paths[path][strings.ToLower(method)] = op
		return op
	}
	add(http.MethodGet, collection, "list", "read", "List "+k.PluralNoun())
	add(http.MethodGet, item, "get", "read", "Get "+k.Indefinite()).
		Responses = map[string]struct{ Content APIContent }{"200": {contentOf(k.Fields)}}
	for _, v := range k.Verbs {
		switch v.Name {
		case "create":
			add(http.MethodPost, collection, v.Name, v.Name, v.Summary).RequestBody.Content = contentOf(k.Settable(v.Name))
		case "update":
			add(http.MethodPatch, item, v.Name, v.Name, v.Summary).RequestBody.Content = contentOf(k.Settable(v.Name))
		case "delete":
			add(http.MethodDelete, item, v.Name, v.Name, v.Summary)
		default:
			if op := add(http.MethodPost, item+"/"+v.Name, v.Name, v.Name, v.Summary); v.Body != nil {
				op.RequestBody.Content = APIContent{"application/json": {schemaOfFields(v.Args())}}
			}
		}
	}
	for _, r := range k.Reads {
		op := add(http.MethodGet, item+"/"+r.Name, r.Name, "read", r.Summary)
		op.Action = k.ReadAction(r)
		op.Responses = map[string]struct{ Content APIContent }{"200": {APIContent{"application/json": {schemaOfFields(r.Fields)}}}}
	}
}

func contentOf(fields []v1.KindField) APIContent {
	shared := []v1.KindField{{Name: "name"}, {Name: "description"}, {Name: "labels", Type: v1.FieldMap}}
	return APIContent{"application/json": {schemaOfFields(append(shared, fields...))}}
}

func schemaOfFields(fields []v1.KindField) *APISchema {
	object := &APISchema{Type: "object", Properties: map[string]*APISchema{}}
	for _, f := range fields {
		s := &APISchema{Type: string(f.Type), Description: f.Doc, Enum: f.Enum}
		switch f.Type {
		case v1.FieldStrings:
			s.Type, s.Items = "array", &APISchema{}
		case v1.FieldObject:
			s.Properties = schemaOfFields(f.Fields).Properties
		case v1.FieldObjects:
			s.Type, s.Items = "array", schemaOfFields(f.Fields)
		case v1.FieldMap:
			s.Type, s.AdditionalProperties = "object", []byte("{}")
		}
		object.Properties[f.Name] = s
	}
	return object
}

package kinds

import (
	"fmt"
	"reflect"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// kindBodies has samples of a kind's request and response bodies. Their types are built at run time, so that the
// route table, request validation and the OpenAPI document treat them like those in api/v1.
type kindBodies struct{ create, update, view, page, Accepted any }

// View is the sample of a resource.
func (b kindBodies) View() any { return b.view }

// createFields are the fields that the creates of all kinds share.
type createFields struct {
	Name        string            `json:"name" minLength:"1" doc:"Unique among the project's resources of this kind"`
	Description string            `json:"description,omitempty" maxLength:"1024"`
	Labels      map[string]string `json:"labels,omitempty" doc:"Up to 64 labels"`
}

// updateFields are the fields that the updates of all kinds share.
type updateFields struct {
	Name        *string            `json:"name,omitempty"`
	Description *string            `json:"description,omitempty" reset:"" maxLength:"1024"`
	Labels      *map[string]string `json:"labels,omitempty" reset:"{}"`
}

// Bodies returns samples of the kind's request and response bodies.
func (k Collection) Bodies() kindBodies {
	create, update, view := fieldsOf[createFields](), fieldsOf[updateFields](), fieldsOf[hcp.ResourceView]()
	view = slices.DeleteFunc(view, func(f reflect.StructField) bool {
		return f.Type == reflect.TypeFor[hcp.Health]() && f.Tag.Get("json") != k.HealthField()+",omitempty"
	})
	if k.OpsScope {
		create[0].Tag = `doc:"Unique among the resources of this kind" ` + create[0].Tag
	}
	if scope, isScoped := k.NameScope(); isScoped {
		create[0].Tag = reflect.StructTag(`doc:"Unique among those with the same `+scope.Name+`" `) + create[0].Tag
	}
	for i, f := range slices.Concat(slices.Collect(k.SpecType.Fields()), slices.Collect(k.StatusType.Fields()))[:len(k.Fields)] {
		field, name := k.Fields[i], fmt.Sprint("Field", i)
		// A response may have any value, such as an empty status or one from before a rule became stricter.
		if !field.Secret || field.Once {
			view = append(view, viewField(k.Type, f, field))
		}
		if field.ReadOnly {
			continue
		}
		f.Type = schemaType(k.Type+"Input", f.Type, field, true)
		// Of two tags with the same key, the first counts.
		create = append(create, structField(name, f.Type, `nullable:"false" %s`, f.Tag))
		reset := `reset:"null"`
		if field.Required || field.WriteOnly {
			reset = ""
		}
		update = append(update, structField(name, pointerTo(f.Type),
			`json:"%s,omitempty" nullable:"false" %s %s`, field.Name, reset, f.Tag))
	}

	viewType := wire.NamedStruct(k.Type, view)
	page := fieldsOf[v1.Page[any]]()
	page[0].Type = reflect.SliceOf(viewType)
	accepted := []reflect.StructField{
		structField("ResourceID", reflect.TypeFor[string](), `json:"resource_id"`),
		structField("JobID", reflect.TypeFor[hcp.JobID](), `json:"job_id"`),
		structField("Resource", viewType, `json:"resource"`),
		structField("Job", reflect.TypeFor[hcp.JobView](), `json:"job"`),
	}
	sample := func(name string, fields []reflect.StructField) any {
		return reflect.Zero(wire.NamedStruct(name+k.Type, fields)).Interface()
	}
	return kindBodies{create: sample("Create", create), update: sample("Update", update), view: sample("", view),
		page: sample("Page", page), Accepted: sample("Accepted", accepted)}
}

// viewField returns a field as a response has it, which is without limits.
func viewField(owner string, f reflect.StructField, field v1.KindField) reflect.StructField {
	tag := f.Tag.Get("json")
	if field.Secret {
		tag = field.Name + ",omitempty"
	}
	isNullable := field.Type == v1.FieldStrings || field.Type == v1.FieldMap || field.Type == v1.FieldObjects
	return structField("Own"+spelling.GoName(field.Name), schemaType(owner, f.Type, field, false),
		`json:%q doc:%q nullable:"%t"`, tag, field.Doc, isNullable)
}

// schemaType names the objects in a field after their owner, because the Go types of two services can have the same name.
func schemaType(owner string, t reflect.Type, field v1.KindField, isRequest bool) reflect.Type {
	switch {
	case field.Fields == nil:
		return t
	case t.Kind() == reflect.Slice:
		return reflect.SliceOf(schemaType(owner, t.Elem(), field, isRequest))
	case t.Kind() == reflect.Pointer:
		return reflect.PointerTo(schemaType(owner, t.Elem(), field, isRequest))
	}
	name := owner + spelling.GoName(field.Name)
	fields := slices.Collect(t.Fields())
	for i, f := range fields {
		if isRequest {
			fields[i] = structField("Own"+f.Name, schemaType(name, f.Type, field.Fields[i], true), `nullable:"false" %s`, f.Tag)
		} else {
			fields[i] = viewField(name, f, field.Fields[i])
		}
	}
	return wire.NamedStruct(name, fields)
}

// sampleOf returns a sample of the arguments of a verb, or of the result of a read.
func (k Collection) sampleOf(name string, t reflect.Type, fields []v1.KindField) any {
	_, isVerb := k.Verb(name)
	return reflect.Zero(schemaType(k.Type, t, v1.KindField{Name: name, Fields: fields}, isVerb)).Interface()
}

func pointerTo(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t
	}
	return reflect.PointerTo(t)
}

// acceptedBodies returns a sample of the 202 response of each kind with jobs.
func acceptedBodies(kinds kind.Registry) (samples []any) {
	for _, k := range kinds {
		if k.HasJobs() {
			samples = append(samples, Collection{Kind: k}.Bodies().Accepted)
		}
	}
	return samples
}

func fieldsOf[T any]() []reflect.StructField { return slices.Collect(reflect.TypeFor[T]().Fields()) }

func structField(name string, t reflect.Type, tagFormat string, args ...any) reflect.StructField {
	return reflect.StructField{Name: name, Type: t, Tag: reflect.StructTag(fmt.Sprintf(tagFormat, args...))}
}

package kinds

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
)

// customKinds describes VMs and the kinds with routes of their own. Fields and verbs come from those routes, so that they
// cannot differ from them.
func customKinds(s *rest.Server) (all []v1.Kind) {
	all = append(all, v1.Kind{Name: kind.VM, Plural: "vms", Noun: "VM", Type: "VM", Summary: "A virtual machine", Custom: true,
		Service: hcp.ServiceCompute, Quota: hcp.QuotaResources(), Example: map[string]any{"image": "debian-12", "flavor": "small"}})
	for _, k := range s.Kinds.OfProjects() {
		if k.Custom {
			all = append(all, k.Kind)
		}
	}
	var routes []rest.Route
	for _, area := range s.Areas {
		routes = append(routes, area.Routes...)
	}
	operator, _ := s.Access.Roles.Named(auth.ProjectOperator)
	for i := range all {
		describeRoutes(&all[i], routes, auth.Grants{{Role: operator}})
	}
	return all
}

func describeRoutes(k *v1.Kind, routes []rest.Route, operator auth.Grants) {
	many := rest.TenantPath + "/" + k.Plural
	one := many + "/{" + k.Name + "}"
	var create, update, view []v1.KindField
	k.Verbs = nil
	for _, r := range routes {
		verb := v1.KindVerb{Summary: r.Summary, Async: r.Async, Operator: operator.Allow(r.Action)}
		name, isBelow := strings.CutPrefix(r.Path, one+"/")
		switch r.Method + " " + r.Path {
		case "GET " + one:
			view = fieldsIn(r.Answer)
		case "POST " + many:
			verb.Name, create = resource.Create, fieldsIn(r.Body)
		case "PATCH " + one:
			verb.Name, update = resource.Update, fieldsIn(r.Body)
		case "DELETE " + one:
			verb.Name = resource.Delete
		}
		if r.Method == "POST" && isBelow && !strings.Contains(name, "/") {
			verb.Name = name
			if r.Body != nil {
				verb.Body = &v1.VerbBody{Fields: fieldsIn(r.Body), Example: map[string]any{}}
			}
		}
		if verb.Name != "" {
			k.Verbs = append(k.Verbs, verb)
		}
	}
	k.Fields = mergeFields(create, update, view)
}

func fieldsIn(sample any) []v1.KindField { return kind.DescribeBody(reflect.TypeOf(sample)) }

// mergeFields returns each field once, without those that all kinds have.
func mergeFields(create, update, view []v1.KindField) (all []v1.KindField) {
	shared := fieldsIn(hcp.ResourceView{})
	for _, f := range slices.Concat(create, update, view) {
		isIn := func(fields []v1.KindField) bool {
			return slices.ContainsFunc(fields, func(other v1.KindField) bool { return other.Name == f.Name })
		}
		if isIn(all) || isIn(shared) {
			continue
		}
		f.Required, f.Immutable, f.ReadOnly = f.Required && isIn(create), isIn(create) && !isIn(update), !isIn(create) && !isIn(update)
		f.Protects = f.Name == "deletion_protection"
		all = append(all, f)
	}
	return all
}

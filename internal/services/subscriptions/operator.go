package subscriptions

import (
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
)

// OperatorName is the name of the operators' kind.
const OperatorName = "operator-subscription"

// OperatorKind returns the operators' kind. It differs from a project's only in the events that it can select.
func OperatorKind() kind.Kind {
	return kind.Define(kind.Definition[Spec, Status]{
		Name: OperatorName,
		Summary: "An operator subscription sends security alerts and the events of clusters and all projects to a webhook, " +
			"an email address or a phone number",
		OpsScope:  true,
		Actions:   actions("ops.operator_subscription."),
		Example:   Spec{Target: "https://hooks.example.org/hcp", EventTypes: []string{"security.alert", "cluster.*"}},
		Admit:     admit,
		Grants:    grants,
		AlsoNeeds: func(_, _ Spec) []string { return []string{"ops.event.read"} },
	})
}

func actions(prefix string) []v1.KindAction {
	return []v1.KindAction{
		{Name: prefix + "read_deliveries", Role: "project-viewer"},
		{Name: prefix + "test", Role: "project-operator"},
		{Name: prefix + "redeliver", Role: "project-operator"},
		{Name: prefix + "resume", Role: "project-operator"},
		{Name: prefix + "read_secret", Role: "project-owner"},
		{Name: prefix + "rotate_secret", Role: "project-owner"},
	}
}

// Selectable returns the types that a subscription of that kind can select. Operators get no custom events, with which a
// tenant could write to their pagers.
func Selectable(kindName string, all eventcatalog.Catalog) eventcatalog.Catalog {
	return slices.DeleteFunc(slices.Clone(all), func(t eventcatalog.Type) bool {
		if kindName == OperatorName {
			return t.Transient || t.Name == hcp.EventCustom
		}
		return t.Transient || !t.Tenant
	})
}

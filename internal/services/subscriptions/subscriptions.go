// Package subscriptions has the kinds that send events to a webhook, an email address or a phone.
// It only describes and validates them; package notify delivers.
package subscriptions

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
)

// Name is the name of the kind.
const Name = "subscription"

const webhook = "webhook"

const grants = "events for its target"

// Spec is what users set.
type Spec struct {
	Channel    string            `json:"channel,omitempty" kind:"immutable,column,default=webhook" enum:"webhook,email,sms" doc:"How notifications are delivered. Defaults to webhook"`
	Target     string            `json:"target" kind:"column" minLength:"1" maxLength:"2048" doc:"The URL, email address or phone number to notify"`
	EventTypes []string          `json:"event_types" kind:"column" minItems:"1" maxItems:"64" doc:"The event types to send, such as job.failed or vm.*. A webhook can also use * for all"`
	Selector   map[string]string `json:"selector,omitempty" doc:"Send only the events of resources that have all of these labels"`
	Disabled   bool              `json:"disabled,omitempty" kind:"column" doc:"Send nothing, and discard the events that are waiting"`
}

// Status is what HCP sets. How the deliveries are going is stored apart, so that it does not change the ETag.
type Status struct {
	EnabledGeneration int64 `json:"enabled_generation,omitempty" follows:"disabled" doc:"The generation that created or last enabled the subscription. Earlier events are not sent"`
}

// Kind returns the kind.
func Kind() kind.Kind {
	return kind.Define(kind.Definition[Spec, Status]{
		Name:         Name,
		Summary:      "A subscription sends the project's events to a webhook, an email address or a phone number",
		Actions:      actions("subscription."),
		Example:      Spec{Target: "https://hooks.example.org/hcp", EventTypes: []string{"vm.*", "job.failed"}},
		DefaultLimit: 20,
		Admit:        admit,
		Grants:       grants,
	})
}

func admit(o *kind.Object[Spec, Status]) error {
	s := &o.Spec
	if s.Disabled {
		o.Status.EnabledGeneration = 0
	} else if o.Status.EnabledGeneration == 0 {
		o.Status.EnabledGeneration = o.Generation + 1
	}
	if len(s.EventTypes) == 0 {
		return hcp.InvalidField("/event_types", "required", "event_types must have at least one type, such as job.failed or vm.*")
	}
	if slices.Contains(s.EventTypes, "*") && s.Channel != webhook {
		return hcp.InvalidField("/event_types", "too_broad", "only a webhook can receive all event types; name the types, such as job.failed")
	}
	if err := hcp.CheckLabels(s.Selector); err != nil {
		return hcp.InvalidField("/selector", "invalid_selector", "selector: "+hcp.AsError(err).Message)
	}
	return nil
}

// CheckTypes refuses a pattern that selects nothing.
func (s Spec) CheckTypes(all eventcatalog.Catalog) error {
	for _, pattern := range s.EventTypes {
		if len(Spec{EventTypes: []string{pattern}}.Types(all)) == 0 {
			message := fmt.Sprintf("%.80q matches no type of event that this subscription can receive", pattern)
			hint := "use a prefix such as vm.*, or one of " + strings.Join(names(Spec{EventTypes: []string{"*"}}.Types(all)), ", ")
			if strings.Contains(pattern, ",") {
				hint = "give each type as an item of its own; in hcpctl, repeat --event-types"
			}
			return hcp.AsError(hcp.InvalidField("/event_types", "unknown_event_type", message)).WithHint(hint)
		}
	}
	return nil
}

func names(types []hcp.EventType) (all []string) {
	for _, t := range types {
		all = append(all, string(t))
	}
	return all
}

// Types returns the types of events that EventTypes selects from the result of Selectable, as entries of a filter.
func (s Spec) Types(all eventcatalog.Catalog) (types []hcp.EventType) {
	for _, t := range all {
		if slices.ContainsFunc(s.EventTypes, func(pattern string) bool { return matches(pattern, t.Name) }) {
			types = append(types, t.Name)
		}
	}
	for _, pattern := range s.EventTypes {
		if t := hcp.EventType(pattern); t.IsCustom() {
			if _, isSelectable := all.Find(t); isSelectable {
				types = append(types, t)
			}
		}
	}
	return types
}

func matches(pattern string, t hcp.EventType) bool {
	if prefix, isPrefix := strings.CutSuffix(pattern, ".*"); isPrefix {
		return strings.HasPrefix(string(t), prefix+".")
	}
	return pattern == "*" || pattern == string(t)
}

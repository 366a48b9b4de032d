package resources

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
)

// A write-only field is the attribute NAME_wo. A create sends it, and an update only if NAME_wo_version has a new number.

func writeOnlyName(field string) string { return field + "_wo" }

// triggerOf returns the attribute whose change sends a write-only field. A twin in base64 shares that of its field.
func triggerOf(f v1.KindField) string { return writeOnlyName(cmp.Or(f.Base64Of, f.Name)) + "_version" }

func writeOnlyAttribute(a object.Field, f v1.KindField) object.Field {
	a.Name, a.WriteOnly, a.SharesVersion = writeOnlyName(f.Name), true, f.Base64Of != ""
	a.Doc += ". An existing resource gets it only when `" + triggerOf(f) + "` changes"
	return a
}

func (k registeredKind) writeOnlyFields() []v1.KindField {
	return slices.DeleteFunc(slices.Clone(k.Fields), func(f v1.KindField) bool { return !f.WriteOnly })
}

// triggers returns the attributes that stand for these fields in a plan.
func (k registeredKind) triggers(fields []string) []string {
	names := slices.Clone(fields)
	for _, f := range k.writeOnlyFields() {
		if i := slices.Index(names, f.Name); i >= 0 {
			names[i] = triggerOf(f)
		}
	}
	return names
}

// writeOnlyValues returns the write-only fields that a change sends.
func (k registeredKind) writeOnlyValues(c object.Change) object.Values {
	values := object.Values{}
	for _, f := range k.writeOnlyFields() {
		isDue := c.Old == nil || c.Has(triggerOf(f)) && c.New[triggerOf(f)] != nil
		if value := c.New[writeOnlyName(f.Name)]; isDue && value != nil {
			values[f.Name] = value
		}
	}
	return values
}

// withWriteOnly returns the change of a plan as its apply will see it, for a dry run. The plan itself has no such values.
func (k registeredKind) withWriteOnly(p *object.Plan) (object.Change, error) {
	c := object.Change{Old: p.Old, New: maps.Clone(p.New), Fields: p.Fields}
	hasValue := map[string]bool{}
	for _, f := range k.writeOnlyFields() {
		name := writeOnlyName(f.Name)
		c.New[name] = p.Config[name]
		hasValue[triggerOf(f)] = hasValue[triggerOf(f)] || c.New[name] != nil
	}
	for _, f := range k.writeOnlyFields() {
		if trigger := triggerOf(f); !hasValue[trigger] && c.New[trigger] != nil && (c.Old == nil || c.Has(trigger)) {
			return c, fmt.Errorf("%s is new, but there is no value to send; set %s", trigger, writeOnlyName(f.Name))
		}
	}
	return c, nil
}

package object

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// validate checks the known values of a configuration. Terraform repeats it when the others become known.
func validate(fields []Field, config Values) (diags diag.Diagnostics) {
	for _, f := range fields {
		if problem := f.check(config[f.Name]); problem != "" {
			diags.AddAttributeError(path.Root(f.Name), "Invalid attribute value", problem)
		}
	}
	return diags
}

func (f Field) check(value any) (problem string) {
	if value != nil && isZero(value) && f.Kind != Int && f.Kind != Float && f.Kind != Bool && !f.AllowEmpty {
		if f.Use == Required {
			return f.Name + " must not be empty."
		}
		return f.Name + " must not be empty. To leave it unset, omit it or use null."
	}
	for _, item := range append([]any{value}, elements(value)...) {
		if s, ok := item.(string); ok && s != "" && f.Enum != nil && !slices.Contains(f.Enum, s) {
			return fmt.Sprintf("%s is %q, but must be one of: %s.", f.Name, s, strings.Join(f.Enum, ", "))
		}
	}
	items := elements(value)
	if f.Kind == Object && value != nil {
		items = []any{value}
	}
	for _, item := range items {
		if item == nil || item == "" && f.Kind != Map {
			return f.Name + " has a null or empty element. Remove the element, or give it a value."
		}
		object, _ := item.(map[string]any)
		for _, nested := range f.Fields {
			if problem := nested.check(object[nested.Name]); problem != "" {
				return "In " + f.Name + ", " + problem
			}
		}
	}
	return ""
}

package manifest

import (
	"strings"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// checkRelativeNames checks the fields with v1.KindField.RelativeTo whose domain the same plan creates. The server's dry
// run cannot, because it does not know that domain yet.
func (w *World) checkRelativeNames(d Document) error {
	spec := d.Spec.(*Resource)
	for _, f := range spec.declared() {
		refField, domainField, _ := strings.Cut(f.RelativeTo, ".")
		for _, r := range spec.references(map[string]any{refField: spec.Fields[refField]}) {
			key := thing(r.kind.Type, d.Meta.Project, r.ref)
			if parent := w.declared[key]; parent != nil && w.isComing(key) {
				domain, _ := parent.Fields[domainField].(string)
				if err := checkRelativeName(f.Name, spec.Fields[f.Name].(string), domain); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// checkRelativeName follows zone files, in which a name with a trailing dot is complete.
func checkRelativeName(field, text, domain string) error {
	name, isAbsolute := strings.CutSuffix(strings.ToLower(strings.TrimSpace(text)), ".")
	domain = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(domain)), ".")
	relative, isBelow := strings.CutSuffix(name, "."+domain)
	refuse := func(why, hint string) error {
		return hcp.AsError(hcp.InvalidField("/"+field, "invalid_host", field+" "+why)).WithHint(hint)
	}
	const repeats = "is relative to the zone, and must not repeat its domain"
	isASCII := utf8.RuneCountInString(name+domain) == len(name+domain) // Other names have two spellings.
	switch {
	case name == domain:
		return refuse(repeats, "use @")
	case isBelow && !isAbsolute:
		return refuse(repeats, "use "+relative)
	case isAbsolute && !isBelow && isASCII:
		return refuse("has a trailing dot, so it must be below "+domain, "omit the dot for a name relative to the zone")
	}
	return nil
}

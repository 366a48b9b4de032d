package object

import (
	"context"
	"fmt"
	"maps"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// plan computes the next state from the configuration. state is nil for a create.
func (t Type) plan(ctx context.Context, s *session.Session, config, state Values, wasImported bool) (*Plan, error) {
	fields := t.Attributes()
	p := &Plan{Change: Change{Old: state, New: maps.Clone(config)}, Config: config}
	for _, f := range fields {
		value, err := f.planned(ctx, s, config[f.Name], state)
		if err != nil {
			return nil, err
		}
		p.New[f.Name] = value
		if state == nil || f.equal(value, state[f.Name]) {
			continue
		}
		p.Fields = append(p.Fields, f.Name)
		switch {
		case f.Replace && f.Unreadable && wasImported && state[f.Name] == nil:
			p.Warnings = append(p.Warnings, fmt.Sprintf("HCP does not return %s, so the import could not read it. "+
				"The configured value is recorded in the state, and is not applied to the %s.", f.Name, t.Noun))
		case f.Replace:
			p.Replace = append(p.Replace, f.Name)
		}
	}
	for _, f := range fields {
		if config[f.Name] == nil && p.Has(f.Follows...) {
			p.New[f.Name] = Unknown{}
		}
	}
	if state == nil && t.inProject() && config["project"] == nil {
		if err := useDefaultProject(s, p.New); err != nil {
			return nil, err
		}
	}
	if t.Plan == nil {
		return p, nil
	}
	return p, t.Plan(ctx, s, p)
}

func (f Field) planned(ctx context.Context, s *session.Session, want any, state Values) (any, error) {
	have := state[f.Name]
	switch {
	case f.WriteOnly:
		return nil, nil
	case want == nil && have == nil && state != nil && f.defaultValue() == false:
		return nil, nil // The attribute is newer than the state, which has not been refreshed.
	case want == nil && f.defaultValue() != nil:
		return f.defaultValue(), nil
	case want == nil && f.isComputed() && state == nil:
		return Unknown{}, nil
	case want == nil && f.isComputed():
		return have, nil
	case f.Historic && want != nil && have != nil:
		return have, nil
	case f.Same == nil || want == nil || have == nil || !IsKnown(want) || f.equal(want, have):
		return want, nil
	}
	// Terraform lets a provider plan the prior value in place of an equivalent configured one.
	switch isSame, err := f.Same(ctx, s, state, want); {
	case err == nil && isSame:
		return have, nil
	case err == nil || session.IsNotFound(err):
		return want, nil
	default:
		return nil, err
	}
}

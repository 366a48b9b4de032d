package kind

import (
	"context"
	"crypto/subtle"
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Difference is the result of comparing a value with a secret field. It is zero if they are equal.
type Difference struct {
	Differs bool
	// Fixed is a clause that says why an update cannot set the value, and what to do instead. It is empty if one can.
	Fixed string
}

// CompareAction returns the action that allows Compare.
func (k Kind) CompareAction() string {
	if k.compareNeeds != "" {
		return k.compareNeeds
	}
	return k.Action(resource.Update)
}

// Compare says which values differ from the secret fields of a resource. Only Store and Sealer of env are needed.
func (k Kind) Compare(ctx context.Context, env Env, r resource.Resource, values map[string]string) (v1.Comparison, error) {
	out := v1.Comparison{Fields: []v1.ComparedField{}}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		i := slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == name && f.Secret && !f.ReadOnly })
		if i < 0 {
			return out, hcp.InvalidField("/secrets", "unknown_field", "secrets has an entry that is no secret field of "+k.Indefinite())
		}
		d, err := k.compareField(ctx, env, r, k.Fields[i], values[name])
		if err != nil {
			return out, err
		}
		compared := v1.ComparedField{Name: name, Result: v1.CompareEqual}
		if d.Differs && d.Fixed != "" {
			compared.Result, compared.Reason = v1.CompareFixed, d.Fixed
		} else if d.Differs {
			compared.Result = v1.CompareUpdatable
		}
		out.Fields = append(out.Fields, compared)
	}
	return out, nil
}

func (k Kind) compareField(ctx context.Context, env Env, r resource.Resource, f v1.KindField, value string) (d Difference, err error) {
	if f.WriteOnly && k.compare == nil {
		return d, hcp.Errorf(hcp.CodeFeatureNotSupported, "not_comparable", "%s of %s cannot be compared", f.Name, k.Indefinite())
	}
	if f.WriteOnly {
		return k.compare(ctx, env, r, f.Name, value)
	}
	var stored []byte
	if slices.Contains(r.Secrets, f.Name) {
		if stored, err = Unseal(ctx, env.Store, env.Sealer, r.Meta, f.Name); err != nil {
			return d, err
		}
	}
	d.Differs = subtle.ConstantTimeCompare(stored, []byte(value)) == 0
	if d.Differs && f.Immutable {
		d.Fixed = "it cannot be changed; create a new " + k.Noun + " instead"
	}
	return d, nil
}

func (d Definition[S, T]) compare(ctx context.Context, env Env, r resource.Resource, field, value string) (Difference, error) {
	o, err := Decode[S, T](r)
	if err != nil {
		return Difference{}, err
	}
	if err := convert(map[string]string{field: value}, &o.Spec); err != nil {
		return Difference{}, err
	}
	return d.Compare(ctx, o, env)
}

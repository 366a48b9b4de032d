package kind

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// The value of a secret field is never in a row. Admission moves it into a sealed secret of the store, which a change of
// the data keys covers. Steps and sensitive reads get a copy of the resource that has it again.

// HasSecrets reports whether the kind has a secret field.
func (k Kind) HasSecrets() bool {
	return slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Secret })
}

// TakeSecrets removes the secret fields from a resource, and returns those that are not empty.
func (k Kind) TakeSecrets(r *resource.Resource) map[string]string {
	taken := map[string]string{}
	for _, f := range k.Fields {
		if !f.Secret {
			continue
		}
		editFields(r, f, func(fields map[string]json.RawMessage) {
			var value string
			if json.Unmarshal(fields[f.Name], &value) == nil && value != "" {
				taken[f.Name] = value
			}
			delete(fields, f.Name)
		})
	}
	return taken
}

// editFields changes the spec or the status, whichever has the field.
func editFields(r *resource.Resource, f v1.KindField, change func(map[string]json.RawMessage)) {
	object, fields := &r.Spec, map[string]json.RawMessage{}
	if f.ReadOnly {
		object = &r.Status
	}
	_ = json.Unmarshal(*object, &fields) // admit encoded it from a struct.
	change(fields)
	*object, _ = json.Marshal(fields) // They were just decoded.
}

// SealSecrets prepares the result of a create or an update for its command. It returns the secrets that the response
// shows, which are those with Once that the request's body did not set.
func (k Kind) SealSecrets(ctx context.Context, store persistence.Store, sealer persistence.Sealer, r *resource.Resource,
	body json.RawMessage,
) (shown map[string]string, err error) {
	if !k.HasSecrets() {
		return nil, nil
	}
	var given map[string]any
	_ = json.Unmarshal(body, &given) // Resolve has decoded it.
	shown = k.TakeSecrets(r)
	for _, f := range k.Fields {
		value, isSet := shown[f.Name]
		if !isSet || f.WriteOnly {
			delete(shown, f.Name)
			continue
		}
		if err := k.keepFormer(ctx, store, sealer, r, f.Name, value); err != nil {
			return nil, err
		}
		if err := seal(sealer, r, f.Name, []byte(value)); err != nil {
			return nil, err
		}
		if !f.Once || given[f.Name] == value {
			delete(shown, f.Name)
		}
	}
	return shown, nil
}

func seal(sealer persistence.Sealer, r *resource.Resource, name string, plain []byte) error {
	sealed, err := sealer.Seal(plain, r.SecretName(name))
	if err != nil {
		return hcp.Errorf(hcp.CodeInternal, "seal", "%s could not be encrypted", name).WithCause(err)
	}
	changeSecret(r, name, sealed)
	return nil
}

// changeSecret makes the resource's command store a secret, or delete it if sealed is nil.
func changeSecret(r *resource.Resource, name string, sealed hcp.Sealed) {
	if r.NewSecrets == nil {
		r.NewSecrets = map[string]hcp.Sealed{}
	}
	r.NewSecrets[name] = sealed
}

// Keep stores a secret of the resource in the request's commit, or replaces it. No field may have its name.
func (e Env) Keep(name string, plain []byte) error { return seal(e.Sealer, e.next, name, plain) }

// Drop deletes a secret that Keep has stored, in the request's commit.
func (e Env) Drop(name string) { changeSecret(e.next, name, nil) }

// Unseal returns a secret field of a resource, or what Env.Keep has stored.
func Unseal(ctx context.Context, store persistence.Store, sealer persistence.Sealer, r resource.Meta, name string) ([]byte, error) {
	sealed, err := store.Secret(ctx, r.SecretName(name))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "%s could not be read", name).WithCause(err)
	}
	plain, err := sealer.Open(sealed, r.SecretName(name))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "unseal", "%s could not be decrypted", name).WithCause(err)
	}
	return plain, nil
}

// DeriveFunc returns secrets by the names of their fields.
type DeriveFunc func(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer, id string) (map[string]string, error)

// DeriveSecrets adds those of Definition.Derive to the result of SealSecrets.
func (k Kind) DeriveSecrets(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer, id string,
	shown map[string]string,
) error {
	if k.derive == nil {
		return nil
	}
	if !k.HasSecrets() {
		return fmt.Errorf("the kind %s has Derive and no secret field", k.Name)
	}
	derived, err := k.derive(ctx, keys, sealer, id)
	maps.Copy(shown, derived)
	return err
}

// storeSecrets adds the secrets of a command to its commit.
func storeSecrets(w *journal.Writer, r *resource.Resource, sealed map[string]hcp.Sealed) {
	r.NewSecrets = nil
	for _, field := range slices.Sorted(maps.Keys(sealed)) {
		w.Commit.Secrets = append(w.Commit.Secrets, persistence.SecretChange{Name: r.SecretName(field), Sealed: sealed[field]})
		if sealed[field] == nil {
			r.Secrets = slices.DeleteFunc(slices.Clone(r.Secrets), func(name string) bool { return name == field })
		} else if !slices.Contains(r.Secrets, field) {
			r.Secrets = append(slices.Clip(r.Secrets), field)
		}
	}
}

// Reveal returns a copy of a resource that has its secrets.
func (k Kind) Reveal(ctx context.Context, store persistence.Store, sealer persistence.Sealer,
	r resource.Resource,
) (resource.Resource, error) {
	r.FormerSecrets = map[string][]string{}
	for _, f := range k.Fields {
		if !slices.Contains(r.Secrets, f.Name) {
			continue
		}
		plain, err := Unseal(ctx, store, sealer, r.Meta, f.Name)
		if err != nil {
			return r, err
		}
		if r.FormerSecrets[f.Name], err = readFormer(ctx, store, sealer, r, f.Name); err != nil {
			return r, err
		}
		editFields(&r, f, func(fields map[string]json.RawMessage) { fields[f.Name], _ = json.Marshal(string(plain)) })
	}
	return r, nil
}

// Conceal returns a status from a step or an observer without its secrets. Only Admit and Prepare can change those.
func (k Kind) Conceal(status json.RawMessage) json.RawMessage {
	r := resource.Resource{Status: status}
	k.TakeSecrets(&r)
	return r.Status
}

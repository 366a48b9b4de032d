package kind

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// formerSuffix follows a field's name in the name of the secret that has its former values, as a JSON list.
const formerSuffix = "/former"

// MaxFormerSecrets is how many values of a secret field can be replaced before an update succeeds.
const MaxFormerSecrets = 16

// FormerSecrets returns the values that a secret field has had since a create or an update last succeeded, the oldest
// first. A service may still use any of them, because an update can fail halfway. Only steps and sensitive reads get them.
func (o Object[S, T]) FormerSecrets(field string) []string { return o.formerSecrets[field] }

// keepFormer adds the value that an update replaces to the field's former ones.
func (k Kind) keepFormer(ctx context.Context, store persistence.Store, sealer persistence.Sealer, r *resource.Resource,
	field, value string,
) error {
	if !slices.Contains(r.Secrets, field) || len(k.Steps(k.JobKind(resource.Update))) == 0 {
		return nil
	}
	replaced, err := Unseal(ctx, store, sealer, r.Meta, field)
	if err != nil || string(replaced) == value {
		return err
	}
	former, err := readFormer(ctx, store, sealer, *r, field)
	if err != nil || slices.Contains(former, string(replaced)) {
		return err
	}
	if len(former) >= MaxFormerSecrets {
		return hcp.Errorf(hcp.CodeConflict, "secret_not_applied", "%s has been changed %d times without a successful update", field, len(former)).
			WithHint("correct what makes the update fail, and send it without " + field)
	}
	list, _ := json.Marshal(append(former, string(replaced))) // Strings always encode.
	return seal(sealer, r, field+formerSuffix, list)
}

func readFormer(ctx context.Context, store persistence.Store, sealer persistence.Sealer, r resource.Resource,
	field string,
) (former []string, _ error) {
	if !slices.Contains(r.Secrets, field+formerSuffix) {
		return nil, nil
	}
	list, err := Unseal(ctx, store, sealer, r.Meta, field+formerSuffix)
	if hcp.IsCode(errors.Unwrap(err), hcp.CodeNotFound) { // An update has succeeded since r was read.
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	err = json.Unmarshal(list, &former)
	return former, err
}

// dropSecrets deletes all secrets of a deleted resource, and the former ones of one whose spec has taken effect.
func dropSecrets(w *journal.Writer, r *resource.Resource) {
	var kept []string
	for _, name := range r.Secrets {
		if r.State == hcp.ResourceDeleted || r.ObservedGeneration == r.Generation && strings.HasSuffix(name, formerSuffix) {
			w.Commit.Secrets = append(w.Commit.Secrets, persistence.SecretChange{Name: r.SecretName(name)})
		} else {
			kept = append(kept, name)
		}
	}
	r.Secrets = kept
}

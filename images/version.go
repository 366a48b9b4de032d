package images

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// takeName gives the image's name to its record r, and returns the change that renames the
// record that has the name now, if there is one. Both belong in one commit, that one first.
func (k *Keeper) takeName(ctx context.Context, r *persistence.Record, i hcp.Image) ([]persistence.RecordChange, error) {
	holder, err := k.deps.Store.GetRecord(ctx, persistence.RecordImage, i.Name)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && holder.ID == r.ID {
		r.Name = i.Name
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	current, err := decode(holder)
	if err != nil || current.State.IsUsable() && current.CreatedAt.After(i.CreatedAt) {
		return nil, err // A later version finished first, and keeps the name.
	}
	holder.Name = current.VersionedName()
	switch _, err := k.deps.Store.GetRecord(ctx, persistence.RecordImage, holder.Name); {
	case err == nil: // Another image is literally called that, so this one keeps only its ID.
		holder.Name = ""
	case !hcp.IsCode(err, hcp.CodeNotFound):
		return nil, err
	}
	r.Name = i.Name
	return []persistence.RecordChange{{Record: holder}}, nil
}

package images

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// Each version of an image is a record of its own, and all have the same Name in their body.
// The record of the current version is stored under that name, and any other under
// NAME@VERSION. The keeper swaps the two when a new version is ready.

// imageRef addresses a version that its name does not refer to. It is empty for the current one.
func imageRef(r rest.Row[hcp.Image]) string {
	switch {
	case r.Name == r.Value.Name:
		return ""
	case hcp.CheckName(r.Name) != nil:
		return r.ID
	}
	return r.Name
}

// storedImage returns the record with exactly that name, or a zero row.
func storedImage(s *rest.Server, ctx context.Context, name string) (rest.Row[hcp.Image], error) {
	r, err := s.Store.GetRecord(ctx, persistence.RecordImage, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return rest.Row[hcp.Image]{}, nil
	}
	if err != nil {
		return rest.Row[hcp.Image]{}, err
	}
	return s.Catalog.Images.Decode(r)
}

// nameImage reads what planImage needs.
func nameImage(s *rest.Server, ctx context.Context, i hcp.Image, isNewVersion bool) (rest.Row[hcp.Image],
	[]persistence.RecordChange, error) {
	current, err := storedImage(s, ctx, i.Name)
	if err != nil {
		return current, nil, err
	}
	sameVersion, err := storedImage(s, ctx, i.VersionedName())
	if err != nil {
		return current, nil, err
	}
	return planImage(i, isNewVersion, current, sameVersion)
}

// planImage decides how a new image is stored, given the records that have its name and its
// versioned name. It also returns the deletions of failed imports that are in the way.
func planImage(i hcp.Image, isNewVersion bool, current, sameVersion rest.Row[hcp.Image]) (r rest.Row[hcp.Image],
	drops []persistence.RecordChange, err error) {
	for _, other := range []*rest.Row[hcp.Image]{&current, &sameVersion} {
		if other.Value.State == hcp.ImageFailed && other.Value.Name == i.Name {
			drops = append(drops, rest.DropRecord(persistence.RecordImage, other.ID, other.Name, other.Version))
			*other = rest.Row[hcp.Image]{}
		}
	}
	name, old := i.Name, current.Value
	switch {
	case isNewVersion && i.File == nil:
		return r, nil, rest.BadField("/new_version", "no_file", "new_version requires size_bytes or url")
	case current.ID != "" && (!isNewVersion || old.Name != i.Name):
		return r, nil, hcp.Errorf(hcp.CodeConflict, "name_taken", "an image named %q already exists", i.Name).
			WithHint("choose another name, or import the file as a new version (--new-version, or new_version in the API)")
	case current.ID != "" && old.Version == i.Version, sameVersion.Value.Name == i.Name:
		return r, nil, hcp.Errorf(hcp.CodeConflict, "version_taken", "image %q already has a version %q", i.Name, i.Version).
			WithHint("choose another version")
	case current.ID != "":
		name, i.ClaimsName = i.VersionedName(), true
		i.Firmware, i.OS, i.MinMemory = cmp.Or(i.Firmware, old.Firmware), cmp.Or(i.OS, old.OS), cmp.Or(i.MinMemory, old.MinMemory)
		if len(i.Orgs) == 0 { // A new version must not make a private image public.
			i.Orgs = old.Orgs
		}
	}
	i.DetectFirmware = i.Firmware == "" && i.File == nil
	i.Firmware = cmp.Or(i.Firmware, hcp.FirmwareBIOS)
	return rest.Row[hcp.Image]{Value: i, ID: string(i.ID), Name: name}, drops, nil
}

package catalog

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// IsPublished reports whether the image is an operator's, and a project may know of it. A system project knows of all.
func IsPublished(i hcp.Image, to hcp.Project) bool {
	return i.Owner == nil && i.State.IsUsable() && (i.SeenBy(to.Org) || to.ID.IsSystem())
}

// Image finds an image that a project can use, given its name, ID or LRN.
func (c *Catalog) Image(ctx context.Context, project hcp.Project, value string) (Row[hcp.Image], error) {
	r, err := c.VisibleImage(ctx, project, value)
	if err == nil && r.Value.IsCapturing() {
		return Row[hcp.Image]{}, StillCapturing()
	}
	return r, err
}

// StillCapturing is the error of a request about an image whose capture has not finished.
func StillCapturing() error {
	return hcp.Errorf(hcp.CodeConflict, "image_importing", "the image is still being captured").WithHint("wait for the capture job, or cancel it")
}

// VisibleImage is Image, but also finds an image that is being captured. A published image wins over the project's own,
// so that a name cannot be redirected.
func (c *Catalog) VisibleImage(ctx context.Context, project hcp.Project, value string) (Row[hcp.Image], error) {
	r, err := c.PublishedImage(ctx, project, value)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return c.OwnImage(ctx, project.ID, value)
	}
	return r, err
}

// PublishedImage finds an operator's image that is visible to a project.
func (c *Catalog) PublishedImage(ctx context.Context, project hcp.Project, value string) (Row[hcp.Image], error) {
	ref, err := Ref(ctx, c.Images.store, project.ID, value, "image")
	if err != nil {
		return Row[hcp.Image]{}, err
	}
	r, err := c.Images.Find(ctx, ref)
	if err != nil || IsPublished(r.Value, project) {
		return r, err
	}
	// An image that does not exist is looked up in the store, so a hidden one must take as long.
	if _, err := c.Images.Fresh(ctx, ref); err != nil {
		return Row[hcp.Image]{}, err
	}
	return Row[hcp.Image]{}, hcp.NotFound("image")
}

// OwnImage finds an image that a project has captured. It reads the store, because a job on any node changes the record.
func (c *Catalog) OwnImage(ctx context.Context, project hcp.ProjectID, value string) (Row[hcp.Image], error) {
	ref, err := Ref(ctx, c.Images.store, project, value, "image")
	if err != nil {
		return Row[hcp.Image]{}, err
	}
	stored := ref
	if !hcp.IsID(hcp.KindImage, ref) {
		name, _, _ := strings.Cut(ref, "@")
		stored = NameInProject(project, name)
	}
	r, err := c.Images.Fresh(ctx, stored)
	if err == nil && (!r.Value.BelongsTo(project) || strings.Contains(ref, "@") && ref != r.Value.VersionedName()) {
		return Row[hcp.Image]{}, hcp.NotFound("image")
	}
	return r, err
}

// OwnImages reads the images that a project has captured from the store.
func (c *Catalog) OwnImages(ctx context.Context, project hcp.ProjectID) (rows []Row[hcp.Image], err error) {
	records, err := c.Images.store.ListRecords(ctx, persistence.RecordImage, string(project))
	for _, record := range records {
		r, err := c.Images.Decode(record)
		if err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, err
}

package image

import (
	"context"
	"slices"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// hasFile reports whether the image was imported from the file of this run, or unpacks to it.
func (i importing) hasFile(image v1.OpsImage) bool {
	if i.in.SHA256 == "" {
		return image.SHA512 == i.in.Checksum
	}
	return image.SHA256 == i.in.SHA256 || image.File != nil && image.File.SHA256 == i.in.SHA256
}

// beginVersion creates a new version of current, or finds the one that an earlier run created.
func (i importing) beginVersion(ctx context.Context, current v1.OpsImage) (image v1.OpsImage, was bool, err error) {
	page, err := i.ops.ListImages(ctx)
	if err != nil {
		return image, false, err
	}
	versions := slices.DeleteFunc(page.Items, func(v v1.OpsImage) bool {
		return v.Name != current.Name || v.Project != "" || v.State == hcp.ImageFailed
	})
	for _, v := range versions {
		// The file of an earlier version is imported again: that is how to roll back.
		isWanted := v.Version == i.in.Version && i.hasVersion || !i.hasVersion && !v.CreatedAt.Before(current.CreatedAt)
		if isWanted && v.File != nil && i.hasFile(v) {
			i.a.Note("Version %s already has this file.", v.Version)
			image, err = i.ops.GetImage(ctx, string(v.ID))
			return image, true, err
		}
	}
	if !i.hasVersion {
		i.in.Version = nextVersion(versions)
	}
	image, err = i.ops.CreateImage(ctx, i.in)
	return image, false, err
}

// nextVersion is one more than the highest numeric version, and at least 2.
func nextVersion(versions []v1.OpsImage) string {
	highest := uint64(1)
	for _, v := range versions {
		if n, err := strconv.ParseUint(v.Version, 10, 63); err == nil {
			highest = max(highest, n)
		}
	}
	return strconv.FormatUint(highest+1, 10)
}

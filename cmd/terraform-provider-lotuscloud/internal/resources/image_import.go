package resources

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	imageTimeout = 2 * time.Hour
	// maxChunk is the server's checkpoint interval.
	maxChunk, minChunk = 64 << 20, 16 << 10
)

func createImage(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
	in, err := imageRequest(ctx, s, want)
	if err != nil {
		return "", nil, err
	}
	trace := newImportTrace()
	image, err := s.Ops().CreateImage(ctx, in, trace.option())
	id := string(image.ID)
	return id, func(ctx context.Context) error {
		err := trace.explain(fillImage(ctx, s, image, want, trace))
		if err == nil {
			return nil
		}
		// An image without content is of no use. One whose copies failed is kept, because they can be retried.
		if now, readErr := s.Ops().GetImage(ctx, id); readErr == nil && now.File == nil && len(now.Artefacts) == 0 {
			_ = s.Ops().DeleteImage(ctx, id) // If this fails, the image is saved as tainted.
		}
		return err
	}, err
}

func imageRequest(ctx context.Context, s *session.Session, want object.Values) (in v1.CreateImage, err error) {
	if err := want.Into(&in); err != nil {
		return in, err
	}
	sum, err := imageChecksum(ctx, want)
	if err != nil {
		return in, err
	}
	in.Checksum = sum.Hex
	if path := want.String("file"); path != "" {
		info, err := os.Stat(path)
		if err != nil {
			return in, err
		}
		if in.SizeBytes = info.Size(); !info.Mode().IsRegular() || in.SizeBytes == 0 {
			return in, fmt.Errorf("%s is empty or is not a regular file", path)
		}
	}
	if !in.NewVersion || len(in.Orgs) > 0 {
		return in, nil
	}
	// The new version would inherit the restriction, and the next apply would lift it.
	switch current, err := s.Ops().GetImage(ctx, in.Name); {
	case len(current.Orgs) > 0:
		return in, errors.New("the current version is restricted to some organizations, but orgs is not set; " +
			"set orgs, or first remove the restriction from the current version")
	case session.IsNotFound(err):
		return in, nil
	default:
		return in, err
	}
}

// fillImage gives a new image its content, and then the attributes that a create cannot set or has inherited.
func fillImage(ctx context.Context, s *session.Session, image v1.OpsImage, want object.Values, trace importTrace) (err error) {
	id := string(image.ID)
	switch {
	case !hasImageFile(want):
		err = registerTemplates(ctx, s, id, nil, want)
	case want["file"] != nil:
		if err = uploadImage(ctx, s, id, want.String("file"), image.File.SizeBytes, trace); err != nil {
			return err
		}
		fallthrough
	default:
		image, err = awaitImage(ctx, s, id, nil)
	}
	if err == nil && image.VersionRef != "" && len(image.Artefacts) > 0 {
		err = pollCatalog(ctx, "the name to move to the new version", func() (bool, error) {
			current, err := s.Ops().GetImage(ctx, image.Name)
			if session.IsNotFound(err) { // The previous version was deleted meanwhile.
				return false, nil
			}
			return !current.CreatedAt.Before(image.CreatedAt), err
		})
	}
	state, memory := hcp.ImageState(want.String("state")), want.Int("min_memory_mib")
	if err == nil && (state != image.State || memory != image.MinMemoryMiB) {
		_, err = s.Ops().UpdateImage(ctx, id, v1.UpdateImage{State: &state, MinMemoryMiB: &memory})
	}
	return err
}

// uploadImage sends chunks from where the server is. A failure halves them, because gateways limit size and duration.
func uploadImage(ctx context.Context, s *session.Session, id, path string, total int64, trace importTrace) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	chunk := int64(maxChunk)
	return pollCatalog(ctx, "the upload", func() (bool, error) {
		image, err := s.Ops().GetImage(ctx, id)
		if err != nil || image.State != hcp.ImageImporting || image.File == nil {
			return true, err
		}
		for offset := image.File.Offset; offset < total; {
			size := min(chunk, total-offset)
			_, err := s.Ops().UploadImage(ctx, id, offset, io.NewSectionReader(file, offset, size), size, trace.option())
			if err == nil {
				offset += size
				continue
			}
			switch e := hcp.AsError(err); {
			case e.Reason == "wrong_offset" && e.Details["offset"] == 0.0 && offset > 0: // The node has lost the partial file.
				offset = 0
				continue
			case isTransient(err), e.Reason == "body_cut", e.Reason == "wrong_offset":
			case e.Code == hcp.CodePayloadTooLarge && size > minChunk:
			default:
				return false, err
			}
			if info, statErr := file.Stat(); statErr != nil || info.Size() != total {
				return false, fmt.Errorf("%s changed during the upload", path)
			}
			chunk = max(size/2, minChunk)
			return false, nil
		}
		return true, nil
	})
}

// awaitImage waits for the import, and for the copies on the clusters with these IDs. nil means all copies.
func awaitImage(ctx context.Context, s *session.Session, id string, clusters []string) (image v1.OpsImage, err error) {
	isOther := func(c v1.ImageCopy) bool { return clusters != nil && !slices.Contains(clusters, string(c.Cluster)) }
	isOpen := func(c v1.ImageCopy) bool { return c.State == hcp.CopyPending || c.State == hcp.CopyCopying }
	err = pollCatalog(ctx, "the import and the copies to the clusters (see hcpctl image get "+id+" -o yaml)", func() (bool, error) {
		image, err = s.Ops().GetImage(ctx, id)
		image.Copies = slices.DeleteFunc(image.Copies, isOther)
		return image.State != hcp.ImageImporting && !slices.ContainsFunc(image.Copies, isOpen), err
	})
	if err != nil {
		return image, err
	}
	if image.State == hcp.ImageFailed {
		return image, imageFault(image.Fault, "the import failed", "correct the cause and apply again")
	}
	for _, c := range image.Copies {
		if c.State == hcp.CopyFailed {
			err := imageFault(c.Fault, "the image could not be copied to cluster "+c.ClusterName, "")
			return image, err.WithDetail("cause", cmp.Or(c.Cause, "unknown")).WithHint("correct the cause, then run hcpctl image distribute " + id)
		}
	}
	if len(image.Artefacts) == 0 {
		return image, hcp.Errorf(hcp.CodeFeatureNotSupported, "image_import", "HCP has stored the image, but no cluster accepts it").
			WithHint("check the capabilities with hcpctl cluster describe; if this apply registers the cluster, list it in clusters")
	}
	return image, nil
}

func imageFault(f *hcp.Fault, what, hint string) *hcp.Error {
	if f == nil {
		return hcp.Errorf(hcp.CodeConflict, "import_failed", "%s", what).WithHint(hint)
	}
	return hcp.Errorf(f.Code, f.Reason, "%s: %s", what, f.Message).WithHint(cmp.Or(f.Hint, hint))
}

// importTrace is the trace ID of the requests that start an import or a copy, whose later failure has none of its own.
type importTrace string

func newImportTrace() importTrace {
	var id [16]byte
	_, _ = rand.Read(id[:]) // It never fails.
	return importTrace(hex.EncodeToString(id[:]))
}

func (t importTrace) option() client.CallOption {
	return client.WithTraceparent("00-" + string(t) + "-" + string(t[:16]) + "-01")
}

func (t importTrace) explain(err error) error {
	if _, hasTrace := errors.AsType[*client.Problem](err); err == nil || hasTrace {
		return err
	}
	return fmt.Errorf("%w\nTrace ID: %s", withCause(err), t)
}

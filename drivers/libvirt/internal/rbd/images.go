package rbd

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/drivers"
)

// While the image NAME is being built, the pool has images named NAME+partialMark+RANDOM and NAME+sourceMark+SOURCE.
const (
	partialMark = ".partial-"
	sourceMark  = ".copy-of-"

	baseSnapshot = "base"
)

// FinalName returns the image that an interrupted build was for, or else the name itself.
func FinalName(image string) string {
	image, _, _ = strings.Cut(image, sourceMark)
	image, _, _ = strings.Cut(image, partialMark)
	return image
}

// build replaces an image with the one that fill creates under a temporary name, so that an image that has its final
// name is always complete. It first removes what an earlier attempt left.
func (p *Pool) build(ctx context.Context, image string, replaces bool, fill func(partial string) error) error {
	names, err := p.List(ctx)
	if err != nil {
		return err
	}
	if err := p.removeLeftovers(ctx, image, names); err != nil {
		return err
	}
	partial := image + partialMark + rand.Text()[:8]
	err = fill(partial)
	if err == nil && replaces && slices.Contains(names, image) {
		err = p.remove(ctx, image)
	}
	if err != nil {
		return err
	}
	if err = p.change(ctx, "rename", p.spec(partial), p.spec(image)); errors.Is(err, errExists) && !replaces {
		return p.remove(ctx, partial) // Another client was first.
	}
	return err
}

func bytesArg(size uint64) string { return fmt.Sprintf("--size=%dB", size) }

// Create makes an empty image. An existing one is replaced if replaces is set, and otherwise kept.
func (p *Pool) Create(ctx context.Context, image string, size uint64, replaces bool) error {
	return p.build(ctx, image, replaces, func(partial string) error { return p.change(ctx, "create", bytesArg(size), p.spec(partial)) })
}

// Resize grows an image that no client has open.
func (p *Pool) Resize(ctx context.Context, image string, size uint64) error {
	return p.change(ctx, "resize", "--no-progress", bytesArg(size), p.spec(image))
}

// clone uses clone format 2, in which Ceph keeps a deleted snapshot or parent until its last clone is gone.
func (p *Pool) clone(ctx context.Context, snapshot, image string) error {
	return p.change(ctx, "clone", "--rbd_default_clone_format=2", snapshot, p.spec(image))
}

// CloneBase replaces an image with a copy-on-write clone of base, which is the POOL/IMAGE of an ImportBase.
func (p *Pool) CloneBase(ctx context.Context, image, base string, baseSize, size uint64) error {
	return p.build(ctx, image, true, func(partial string) error {
		if err := p.clone(ctx, base+"@"+baseSnapshot, partial); err != nil || size <= baseSize {
			return err
		}
		return p.Resize(ctx, partial, size)
	})
}

// Copy makes a copy-on-write clone of source, which may be in use. It treats an existing image as Create does.
func (p *Pool) Copy(ctx context.Context, image, source string, replaces bool) error {
	return p.build(ctx, image, replaces, func(partial string) error {
		// The empty image tells Remove where to find the snapshot of an interrupted copy.
		note, snapshot := image+sourceMark+source, p.spec(source)+"@"+image
		if err := p.change(ctx, "create", bytesArg(0), p.spec(note)); err != nil {
			return err
		}
		if err := p.change(ctx, "snap", "create", snapshot); err != nil {
			return err
		}
		if err := p.clone(ctx, snapshot, partial); err != nil {
			return err
		}
		return p.removeLeftovers(ctx, image, []string{note})
	})
}

// importAs builds an image of what write produces. finish can check or prepare it before it gets its name.
func (p *Pool) importAs(ctx context.Context, image string, replaces bool, write func(io.Writer) error, finish func(partial string) error) error {
	return p.build(ctx, image, replaces, func(partial string) error {
		err := p.run(ctx, command{args: []string{"import", "--no-progress", "-", p.spec(partial)}, writes: true, isTransfer: true, feed: write})
		if err == nil {
			err = finish(partial)
		}
		if err != nil { // It may be large, and there may be no next attempt.
			brief, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.Patience)
			defer cancel()
			_ = p.remove(brief, partial)
		}
		return err
	})
}

// Import replaces an image with the content. If checksum is not nil, the result is read back and must have that SHA-256.
func (p *Pool) Import(ctx context.Context, image string, content io.Reader, checksum func() string) error {
	write := func(to io.Writer) error {
		_, err := io.Copy(to, content)
		return err
	}
	return p.importAs(ctx, image, true, write, func(partial string) error {
		if checksum == nil {
			return nil
		}
		sum := sha256.New()
		if err := p.Export(ctx, partial, drivers.ReportingProgress(ctx, sum)); err != nil {
			return err
		}
		if hex.EncodeToString(sum.Sum(nil)) != checksum() {
			return drivers.ChecksumMismatch()
		}
		return nil
	})
}

// CreateWithHead makes an image that starts with head, and is otherwise empty. An existing one is kept.
func (p *Pool) CreateWithHead(ctx context.Context, image string, head []byte, size uint64) error {
	write := func(to io.Writer) error {
		_, err := to.Write(head)
		return err
	}
	return p.importAs(ctx, image, false, write, func(partial string) error { return p.Resize(ctx, partial, size) })
}

// ImportBase stores an image for CloneBase, with a tag. An error of write is returned as it is.
func (p *Pool) ImportBase(ctx context.Context, image, tag string, write func(io.Writer) error) error {
	return p.importAs(ctx, image, false, write, func(partial string) error {
		if err := p.change(ctx, "snap", "create", p.spec(partial)+"@"+baseSnapshot); err != nil {
			return err
		}
		return p.Tag(ctx, partial, tag)
	})
}

// Snapshot creates a snapshot, which Size and Export take as IMAGE@SNAPSHOT.
func (p *Pool) Snapshot(ctx context.Context, image, snapshot string) error {
	return p.change(ctx, "snap", "create", p.spec(image)+"@"+snapshot)
}

// RemoveSnapshot succeeds if the snapshot or its image does not exist.
func (p *Pool) RemoveSnapshot(ctx context.Context, image, snapshot string) error {
	return ignoreMissing(p.change(ctx, "snap", "rm", "--no-progress", p.spec(image)+"@"+snapshot))
}

// Tag adds a key to the image's metadata.
func (p *Pool) Tag(ctx context.Context, image, tag string) error {
	return p.change(ctx, "image-meta", "set", p.spec(image), tag, "true")
}

// Untag removes a key from the image's metadata.
func (p *Pool) Untag(ctx context.Context, image, tag string) error {
	return ignoreMissing(p.change(ctx, "image-meta", "remove", p.spec(image), tag))
}

// Remove deletes images with their snapshots, and whatever an interrupted call left of them. Their clones stay usable.
func (p *Pool) Remove(ctx context.Context, images ...string) error {
	names, err := p.ListWithRemnants(ctx)
	for _, image := range images {
		if err == nil {
			err = p.removeLeftovers(ctx, image, names)
		}
		if err == nil && slices.Contains(names, image) {
			err = p.remove(ctx, image)
		}
	}
	return err
}

func (p *Pool) removeLeftovers(ctx context.Context, image string, names []string) error {
	for _, name := range names {
		if name == image || FinalName(name) != image {
			continue
		}
		if source, isNote := strings.CutPrefix(name, image+sourceMark); isNote {
			if err := ignoreMissing(p.change(ctx, "snap", "rm", "--no-progress", p.spec(source)+"@"+image)); err != nil {
				return err
			}
		}
		if err := p.remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// remove is not stopped by the end of the call, because a large image can take longer than every attempt.
func (p *Pool) remove(ctx context.Context, image string) error {
	rm := command{args: []string{"rm", "--no-progress", "--rbd_move_parent_to_trash_on_remove=true", p.spec(image)}, writes: true, outlives: true}
	err := p.run(ctx, rm)
	if errors.Is(err, errHasSnapshots) {
		if err = p.change(ctx, "snap", "purge", "--no-progress", p.spec(image)); err == nil {
			err = p.run(ctx, rm)
		}
	}
	return ignoreMissing(err)
}

func ignoreMissing(err error) error {
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

package rbd

import (
	"context"
	"io"
)

// List returns the names of the pool's images.
func (p *Pool) List(ctx context.Context) (names []string, err error) {
	err = p.read(ctx, command{args: []string{"ls", p.Name}}, &names)
	return names, err
}

// ListWithRemnants also returns the images whose removal was interrupted or is still running.
func (p *Pool) ListWithRemnants(ctx context.Context) ([]string, error) {
	names, err := p.List(ctx)
	if err != nil {
		return nil, err
	}
	var trash []struct{ Name, Source string }
	err = p.read(ctx, command{args: []string{"trash", "ls", "--all", "--long", p.Name}, skipsMissing: true}, &trash)
	for _, t := range trash {
		if t.Source == "REMOVING" {
			names = append(names, t.Name)
		}
	}
	return names, err
}

// Size returns the size of an image in bytes.
func (p *Pool) Size(ctx context.Context, image string) (uint64, error) {
	var info struct{ Size uint64 }
	err := p.read(ctx, command{args: []string{"info", p.spec(image)}}, &info)
	return info.Size, err
}

// Sizes returns the size of every image. It has to open each of them.
func (p *Pool) Sizes(ctx context.Context) (map[string]uint64, error) {
	var all []struct {
		Image, Snapshot string
		Size            uint64
	}
	err := p.read(ctx, command{args: []string{"ls", "--long", p.Name}, skipsMissing: true}, &all)
	sizes := map[string]uint64{}
	for _, one := range all {
		if one.Snapshot == "" {
			sizes[one.Image] = one.Size
		}
	}
	return sizes, err
}

// Watchers returns the addresses of the clients that have the image open. One that has crashed stays for 30 seconds.
func (p *Pool) Watchers(ctx context.Context, image string) (addresses []string, err error) {
	var status struct{ Watchers []struct{ Address string } }
	err = p.read(ctx, command{args: []string{"status", p.spec(image)}}, &status)
	for _, w := range status.Watchers {
		addresses = append(addresses, w.Address)
	}
	return addresses, err
}

// HasClones reports whether an image in any pool depends on this one.
func (p *Pool) HasClones(ctx context.Context, image string) (bool, error) {
	var children []struct{}
	err := p.read(ctx, command{args: []string{"children", "--all", p.spec(image)}}, &children)
	return len(children) > 0, err
}

// Tags returns the image's metadata.
func (p *Pool) Tags(ctx context.Context, image string) (tags map[string]string, err error) {
	err = p.read(ctx, command{args: []string{"image-meta", "list", p.spec(image)}}, &tags)
	return tags, err
}

// Export writes the content of an image.
func (p *Pool) Export(ctx context.Context, image string, to io.Writer) error {
	return p.run(ctx, command{args: []string{"export", "--no-progress", p.spec(image), "-"}, isTransfer: true, out: to})
}

// Head returns the first bytes of an image. rbd cannot read a range, so this ends an export, which takes no lock or watch.
func (p *Pool) Head(ctx context.Context, image string, size int) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	head := &headWriter{size: size, onFull: cancel}
	if err := p.Export(ctx, image, head); err != nil && len(head.content) < size {
		return nil, err
	}
	return head.content, nil
}

// headWriter keeps the first bytes that are written to it.
type headWriter struct {
	content []byte
	size    int
	onFull  func()
}

func (w *headWriter) Write(p []byte) (int, error) {
	w.content = append(w.content, p[:min(len(p), w.size-len(w.content))]...)
	if len(w.content) == w.size {
		w.onFull()
	}
	return len(p), nil
}

package main

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	files "github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/transport/peer"
)

// kindFile is the kind of streams that carry a part of an image file to the node that
// keeps it.
const kindFile = "image-file"

// part is the header of such a stream.
type part struct {
	Image  hcp.ImageID `json:"image"`
	Offset int64       `json:"offset"`
	Size   int64       `json:"size"`
}

// openImages prepares the files; they are looked after once the node serves.
func (p *plane) openImages() (err error) {
	p.keptImages, err = files.New(files.Deps{
		Store: p.store, Clock: p.clock, NewID: p.ids.New, Log: p.log, Node: p.cfg.Node, Dir: p.cfg.ImagesDir(),
		Send: func(ctx context.Context, cluster hcp.ClusterID, name, sha256 string, size int64, content io.Reader) (string, error) {
			return p.images().ImportImage(ctx, cluster, name, sha256, size, content)
		},
		SendISO: func(ctx context.Context, cluster hcp.ClusterID, name, sha256 string, size int64, content io.Reader) (string, error) {
			return p.images().send(ctx, importing{Cluster: cluster, Name: name, SHA256: sha256, Size: size, IsISO: true}, content)
		},
		Check:   p.checkArtefact,
		MaySend: func(cluster hcp.ClusterID) bool { return p.node.Freezes().Of(cluster, "", "") == nil },
		// A global freeze includes observe mode, and the time until the node has read the freezes.
		KeepsOrphans: func() bool { return p.node.Freezes().Of("", "", "") != nil },
		Limits: files.Limits{Size: int64(p.cfg.Images.MaxGiB) << 30, Unpacked: int64(p.cfg.Images.MaxUnpackedGiB) << 30,
			Patience: p.cfg.Images.Patience, Networks: p.cfg.Images.Private()},
		Peers: p.imagePeers(),
	})
	return err
}

// checkArtefact asks the cluster's owner.
func (p *plane) checkArtefact(ctx context.Context, cluster hcp.ClusterID, artefact string) error {
	deadline, has := clock.EndOf(ctx, p.clock)
	if !has {
		deadline = p.clock.Now().Add(time.Minute)
	}
	a, err := p.router.Do(ctx, hcp.Command{ID: hcp.CommandID(p.ids.New(hcp.KindCommand)), Verb: hcp.VerbClusterArtefact, Cluster: cluster, Ref: artefact,
		Deadline: deadline})
	if err == nil && a.Fault != nil {
		return a.Fault.Error()
	}
	return err
}

// Expect is as in api.Images.
func (i images) Expect(ctx context.Context, size int64, url string) (hcp.ImageFile, error) {
	return i.keeper.Expect(ctx, size, url)
}

// FetchChecksums downloads a checksum file for the API.
func (i images) FetchChecksums(ctx context.Context, url string) (string, error) {
	return i.keeper.FetchChecksums(ctx, url)
}

// Wake is as in api.Images. Other nodes look by themselves.
func (i images) Wake() { i.keeper.Wake() }

// Append brings a part of the file to the node that keeps it.
func (i images) Append(ctx context.Context, image hcp.Image, offset, size int64, content io.Reader) error {
	if i.dial == nil || image.File == nil || image.File.Node == i.members.Self().Name {
		return i.keeper.Append(ctx, image.ID, offset, size, content)
	}
	_, err := i.exchange(ctx, image.File.Node, kindFile, part{image.ID, offset, size}, content)
	return err
}

// takeFile is the other end.
func (i images) takeFile(ctx context.Context, header []byte, s peer.Stream) error {
	var in part
	err := json.Unmarshal(header, &in)
	if err == nil {
		err = i.keeper.Append(ctx, in.Image, in.Offset, in.Size, s)
	}
	return answer(s, imported{}, err)
}

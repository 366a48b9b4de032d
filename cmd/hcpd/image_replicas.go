package main

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"sync"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	files "github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport/peer"
)

// kindReplica is the kind of streams that ask a node for its copy of an image file.
const kindReplica = "image-replica"

// replicaRequest is the header of such a stream. The response is the file, or with Confirm a frame with an error or null.
type replicaRequest struct {
	Image   hcp.ImageID `json:"image"`
	Confirm bool        `json:"confirm,omitempty"`
}

func (p *plane) imagePeers() *files.Peers {
	if p.peers == nil {
		return nil
	}
	nodes := &runningNodes{members: p.members, rows: p.store}
	return &files.Peers{
		Running: func(ctx context.Context) imagereplica.Nodes {
			if !p.formats.Installation().FormatEnabled(hcp.FormatImageReplicas) {
				return nil
			}
			return nodes.list(ctx)
		},
		Open: func(ctx context.Context, node string, id hcp.ImageID) (io.ReadCloser, error) {
			return p.images().askReplica(ctx, node, replicaRequest{Image: id})
		},
		Confirm: func(ctx context.Context, node string, id hcp.ImageID) error {
			return p.images().confirmReplica(ctx, node, id)
		},
	}
}

// runningNodes reads the member rows only after the membership has changed.
type runningNodes struct {
	members cluster.Membership
	rows    persistence.Members

	mu           sync.Mutex
	incarnations map[string]int64
	nodes        imagereplica.Nodes
}

// list is empty if this node is not sure of the members.
func (r *runningNodes) list(ctx context.Context) imagereplica.Nodes {
	if r.members.MayAct() != nil {
		return nil
	}
	current := map[string]int64{}
	for _, name := range r.members.Nodes() {
		current[name] = r.members.Incarnation(name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if maps.Equal(current, r.incarnations) {
		return r.nodes
	}
	rows, err := r.rows.ListMembers(ctx)
	if err != nil {
		return nil
	}
	r.nodes, r.incarnations = imagereplica.Running(rows), map[string]int64{}
	for _, m := range rows {
		if !m.Gone {
			r.incarnations[m.Node] = m.Incarnation
		}
	}
	return r.nodes
}

// askReplica opens a stream that ends with ctx, or after two minutes without data.
func (i images) askReplica(ctx context.Context, node string, request replicaRequest) (io.ReadCloser, error) {
	addr, err := i.address(ctx, node)
	if err != nil {
		return nil, err
	}
	s, err := i.dial(ctx, addr, node, kindReplica, request)
	if err != nil {
		return nil, err
	}
	return boundStream{s, context.AfterFunc(ctx, func() { _ = s.Close() })}, nil
}

type boundStream struct {
	peer.Stream
	unbind func() bool
}

func (s boundStream) Close() error {
	s.unbind()
	return s.Stream.Close()
}

func (i images) confirmReplica(ctx context.Context, node string, id hcp.ImageID) error {
	s, err := i.askReplica(ctx, node, replicaRequest{Image: id, Confirm: true})
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }()
	var refusal *hcp.WireError
	if err := peer.ReadFrame(s, &refusal); err != nil || refusal == nil {
		return err
	}
	return refusal.Error()
}

// serveReplica is the holder's end.
func (i images) serveReplica(ctx context.Context, header []byte, s peer.Stream) error {
	var in replicaRequest
	if err := json.Unmarshal(header, &in); err != nil {
		return err
	}
	if !in.Confirm {
		return i.keeper.SendFile(ctx, in.Image, s)
	}
	var refusal *hcp.WireError
	if err := i.keeper.ConfirmFile(ctx, in.Image); err != nil {
		refusal = hcp.AsError(err).Wire()
	}
	return peer.WriteFrame(s, refusal)
}

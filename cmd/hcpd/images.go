package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	files "github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport/peer"
)

// kindImport is the kind of streams that carry an image to its cluster's owner.
const kindImport = "image-import"

// importing is the header of such a stream.
type importing struct {
	Cluster hcp.ClusterID `json:"cluster"`
	Name    string        `json:"name"`
	SHA256  string        `json:"sha256"`
	Size    int64         `json:"size"`
	IsISO   bool          `json:"is_iso,omitempty"`
}

// imported is what comes back when the bytes have been taken, or could not be.
type imported struct {
	Artefact string         `json:"artefact,omitempty"`
	Fault    *hcp.WireError `json:"fault,omitempty"`
}

// importer gives an image file to a cluster that its node governs.
type importer interface {
	ImportImage(ctx context.Context, id hcp.ClusterID, use func(drivers.ImageImporter) error) error
}

type importFunc func(ctx context.Context, id hcp.ClusterID, use func(drivers.ImageImporter) error) error

// images brings the API's uploads to the node that keeps the file, or whose cluster wants
// it.
type images struct {
	keeper   *files.Keeper
	local    importer
	localISO importFunc
	members  cluster.Membership
	rows     persistence.Members
	// dial opens a stream to another node; nil: there is none.
	dial func(ctx context.Context, addr, node, kind string, header any) (peer.Stream, error)
}

func (p *plane) images() images {
	i := images{keeper: p.keptImages, local: p.node, localISO: p.node.ImportISO, members: p.members, rows: p.store}
	if p.peers != nil {
		i.dial = p.peers.identity.Dial
	}
	return i
}

// ImportImage reads content to its end, or says why not.
func (i images) ImportImage(ctx context.Context, id hcp.ClusterID, name, sha256 string, size int64, content io.Reader) (string, error) {
	return i.send(ctx, importing{Cluster: id, Name: name, SHA256: sha256, Size: size}, content)
}

func (i images) importerOf(in importing) importFunc {
	if in.IsISO {
		return i.localISO
	}
	return i.local.ImportImage
}

func (i images) send(ctx context.Context, in importing, content io.Reader) (string, error) {
	id, body := in.Cluster, &watchedReader{Reader: content}
	// The content can be read only once, so an import that has started is never repeated.
	mayRetry := func(err error) bool { return !body.wasRead.Load() && isOwnerChange(err) }
	return followOwner(ctx, i.members, mayRetry, func() (string, error) {
		if i.dial == nil || cluster.IsMine(i.members, id) {
			return i.here(ctx, in, body)
		}
		return i.there(ctx, cluster.OwnerOf(i.members, id), in, body)
	})
}

func (i images) here(ctx context.Context, in importing, content io.Reader) (artefact string, err error) {
	err = i.importerOf(in)(ctx, in.Cluster, func(d drivers.ImageImporter) (err error) {
		artefact, err = d.ImportImage(ctx, in.Name, in.SHA256, in.Size, content)
		return err
	})
	return artefact, err
}

func (i images) there(ctx context.Context, owner string, in importing, content io.Reader) (string, error) {
	artefact, err := i.exchange(ctx, owner, kindConfirmedImport, in, content)
	if err != nil && hcp.AsError(err).Reason == "unknown_stream" { // the owner runs an older release
		return i.exchange(ctx, owner, kindImport, in, content)
	}
	return artefact, err
}

// exchange sends content to another node and reads what became of it there.
func (i images) exchange(ctx context.Context, node, kind string, header any, content io.Reader) (string, error) {
	addr, err := i.address(ctx, node)
	if err != nil {
		return "", err
	}
	s, err := i.dial(ctx, addr, node, kind, header)
	if err != nil {
		return "", err
	}
	defer s.Close()
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	defer stop()
	if kind == kindConfirmedImport {
		if err := awaitConfirmation(s); err != nil {
			return "", err
		}
	}
	sent := make(chan error, 1)
	go func() {
		_, err := io.Copy(s, content)
		// Also after a cut: the other end sees that bytes are missing, and keeps what came.
		sent <- errors.Join(err, s.CloseWrite())
	}()
	// The other node may refuse before it has read everything: its answer counts then, not
	// that the rest could not be sent. It comes when the hypervisor has the file, and until
	// then nothing comes back: writes have a bound of their own, and ctx has the last word.
	var out imported
	if err = s.MayRest(); err == nil {
		err = json.NewDecoder(io.LimitReader(s, 1<<20)).Decode(&out)
	}
	_ = s.Close()
	sendErr := <-sent // content is the caller's again
	if err != nil {
		return "", hcp.Errorf(hcp.CodeUnavailable, "owner_lost", "the connection to the node that receives the file was lost during the upload").
			WithHint("retry the upload").WithRetryAfter(time.Second).WithCause(errors.Join(sendErr, err))
	}
	if out.Fault != nil {
		return "", out.Fault.Error()
	}
	return out.Artefact, nil
}

// address is where the owner takes streams.
func (i images) address(ctx context.Context, owner string) (string, error) {
	rows, err := i.rows.ListMembers(ctx)
	if err != nil {
		return "", err
	}
	cause := errOwnerLeft
	for _, m := range rows {
		if m.Node == owner && !m.Gone {
			if m.PeerAddr != "" {
				return m.PeerAddr, nil
			}
			cause = nil
		}
	}
	return "", hcp.Errorf(hcp.CodeUnavailable, "no_peer_address", "node %s is unreachable or has no peer address", owner).
		WithHint("set peer.listen on every node, or upload to that node directly; hcpctl system nodes shows its address").WithCause(cause)
}

// peerHandlers are what this node does with the streams of others.
func (p *plane) peerHandlers() map[string]peer.Handler {
	return map[string]peer.Handler{kindImport: p.images().take, kindConfirmedImport: p.images().takeConfirmed,
		kindFile: p.images().takeFile, kindReplica: p.images().serveReplica, kindConsole: consoles{p}.take}
}

// take is the owner's end. It imports or refuses; it never passes the file on.
func (i images) take(ctx context.Context, header []byte, s peer.Stream) error {
	var in importing
	var out imported
	err := json.Unmarshal(header, &in)
	if err == nil && !cluster.IsMine(i.members, in.Cluster) {
		err = hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the cluster has moved to another owner").
			WithHint("retry the upload").WithRetryAfter(time.Second)
	}
	if err == nil {
		out.Artefact, err = i.here(ctx, in, s)
	}
	return answer(s, out, err)
}

// answer ends a stream that came from another node.
func answer(s peer.Stream, out imported, err error) error {
	if err != nil {
		out.Fault = hcp.AsError(err).Wire()
	}
	if err := json.NewEncoder(s).Encode(out); err != nil {
		return err
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	// A close with bytes unread would destroy the answer on its way.
	_, _ = io.Copy(io.Discard, s)
	return nil
}

package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport/peer"
	"github.com/lotuscloud/hcp/transport/rfb"
)

// kindConsole is the kind of streams that carry a console from its cluster's owner. The
// first frame of the answer is a fault or null; the bytes of the protocol follow.
const kindConsole = "console"

// openWithin is how long a hypervisor may take until a console speaks: some let in
// before they have anything to say.
const openWithin = 25 * time.Second

// viewing is the header of such a stream.
type viewing struct {
	Cluster hcp.ClusterID   `json:"cluster"`
	VM      hcp.VMID        `json:"vm"`
	Ref     hcp.ProviderRef `json:"ref"`
	Type    hcp.ConsoleType `json:"type"`
}

// consoles brings the API the consoles of machines, whichever node governs them.
type consoles struct{ *plane }

// OpenConsole is as in api.Consoles.
func (c consoles) OpenConsole(ctx context.Context, at hcp.ClusterID, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (io.ReadWriteCloser, error) {
	v := viewing{at, vm, ref, typ}
	return followOwner(ctx, c.members, isOwnerChange, func() (io.ReadWriteCloser, error) { return c.openAtOwner(ctx, v) })
}

// openAtOwner makes one attempt to open the console at the cluster's current owner.
func (c consoles) openAtOwner(ctx context.Context, v viewing) (io.ReadWriteCloser, error) {
	if c.peers == nil || cluster.IsMine(c.members, v.Cluster) {
		return c.here(ctx, v)
	}
	owner := cluster.OwnerOf(c.members, v.Cluster)
	images := c.images()
	addr, err := images.address(ctx, owner)
	if err != nil {
		return nil, err
	}
	s, err := images.dial(ctx, addr, owner, kindConsole, v)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	var fault *hcp.WireError
	if err = peer.ReadFrame(s, &fault); err == nil {
		err = s.MayRest()
	}
	if err == nil && fault == nil {
		return s, nil // and it ends with ctx
	}
	stop()
	_ = s.Close()
	if fault != nil {
		return nil, fault.Error()
	}
	return nil, hcp.Errorf(hcp.CodeUnavailable, "owner_lost", "the connection to the node that serves the console was lost").WithRetryAfter(time.Second).WithCause(err)
}

// here opens a console of this node's own cluster, and shows the password that its
// hypervisor wants.
func (c consoles) here(ctx context.Context, v viewing) (io.ReadWriteCloser, error) {
	con, err := c.node.OpenConsole(ctx, v.Cluster, v.VM, v.Ref, v.Type)
	if err != nil || v.Type != hcp.ConsoleVNC {
		return con, err
	}
	opening, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	stop := context.AfterFunc(opening, func() { _ = con.Close() })
	err = rfb.Enter(con, con.Password)
	if stop() && err == nil {
		return con, nil
	}
	_ = con.Close()
	return nil, hcp.Errorf(hcp.CodeProviderUnavailable, "console_silent", "the hypervisor opened the graphical console but did not complete the handshake").
		WithHint("open the console again").WithCause(errors.Join(err, opening.Err()))
}

// take is the owner's end.
func (c consoles) take(ctx context.Context, header []byte, s peer.Stream) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var v viewing
	var con io.ReadWriteCloser
	err := json.Unmarshal(header, &v)
	if err == nil && !cluster.IsMine(c.members, v.Cluster) {
		err = hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the cluster has moved to another node").WithRetryAfter(time.Second)
	}
	if err == nil {
		con, err = c.here(ctx, v)
	}
	if err != nil {
		return peer.WriteFrame(s, hcp.AsError(err).Wire())
	}
	defer con.Close()
	if err := errors.Join(peer.WriteFrame(s, (*hcp.WireError)(nil)), s.MayRest()); err != nil {
		return err
	}
	join(con, s)
	return nil
}

// join carries bytes both ways until one end is gone, and then ends the other.
func join(one, other io.ReadWriteCloser) {
	carry := func(to io.WriteCloser, from io.Reader) {
		_, _ = io.Copy(to, from) // how a console ends is for those who look at it
		_ = to.Close()
	}
	var both sync.WaitGroup
	both.Go(func() { carry(one, other) })
	carry(other, one)
	both.Wait()
}

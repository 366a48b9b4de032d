package main

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// followWithin is how long a stream looks for a cluster's owner. Streams need their own
	// limit because their context lasts as long as the console or the upload.
	followWithin = 10 * time.Second

	firstFollowPause   = 20 * time.Millisecond
	longestFollowPause = 500 * time.Millisecond
)

// errOwnerLeft says that the store no longer lists a node that this node still takes for a member.
var errOwnerLeft = errors.New("the node is no longer a member")

// followOwner does for streams what cluster.Router does for commands: it repeats attempt,
// which looks the owner up each time, while mayRetry accepts its error. It returns the
// result of the last attempt.
func followOwner[T any](ctx context.Context, members cluster.Membership, mayRetry func(error) bool, attempt func() (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, followWithin)
	defer cancel()
	for pause := firstFollowPause; ; pause = min(2*pause, longestFollowPause) {
		changed := members.Changed() // taken first, so that a change during the attempt is not missed
		result, err := attempt()
		if err == nil || !mayRetry(err) {
			return result, err
		}
		paused, stop := context.WithTimeout(ctx, pause)
		select {
		case <-paused.Done():
		case <-changed:
		}
		stop()
		if ctx.Err() != nil {
			return result, err
		}
	}
}

// isOwnerChange reports whether err is one that a hand-over or a failover causes.
func isOwnerChange(err error) bool {
	switch hcp.AsError(err).Reason {
	case hcp.ReasonMoved, hcp.ReasonNotGoverned, "peer_unreachable", "owner_lost":
		return true
	}
	return errors.Is(err, errOwnerLeft)
}

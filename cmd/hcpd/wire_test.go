package main

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/wiretest"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// What follows the opening of a stream may come from a node of the release before, and so
// may hints and the row by which nodes agree on a change of keys.
func TestI10_HeadersOfTheReleaseBeforeAreUnderstood(t *testing.T) {
	wiretest.Check(t, map[string]any{"importing": importing{}, "imported": imported{}, "part": part{}, "viewing": viewing{},
		"replica": replicaRequest{}, "wake": transport.Wake{}, "key_move": persistence.KeyMove{}})
}

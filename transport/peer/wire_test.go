package peer

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/wiretest"
)

// The first frame of a stream may come from a node of the release before.
func TestI10_StreamsOfTheReleaseBeforeAreOpened(t *testing.T) {
	wiretest.Check(t, map[string]any{"opening": opening{}})
}

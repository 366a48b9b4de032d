package consoles

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/wiretest"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
)

// Console records were missing from the compatibility check, although a node of one release
// opens the consoles that a node of another release created.
func TestI10_ConsoleRecordsOfThePreviousReleaseAreUnderstood(t *testing.T) {
	wiretest.Check(t, map[string]any{"console": consoleRecord{}, "event_consumers": eventconsumer.Set{}})
}

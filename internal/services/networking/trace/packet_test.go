package trace_test

import (
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/trace"
)

// Rules see the protocol behind an extension header, so a verdict about the header itself would be wrong.
func TestAnExtensionHeaderIsTracedOnlyInIPv4(t *testing.T) {
	for _, port := range []string{"ah", "51/any", "43/any", "44/any", "60/any"} {
		if _, err := trace.ParsePacket(port, netip.MustParseAddr("fd00::1")); err == nil {
			t.Errorf("%s is accepted in IPv6", port)
		}
		if _, err := trace.ParsePacket(port, netip.MustParseAddr("10.0.0.1")); err != nil {
			t.Errorf("%s in IPv4: %v", port, err)
		}
	}
}

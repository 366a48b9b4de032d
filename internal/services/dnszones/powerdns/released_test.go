package powerdns

import "testing"

// Release 48b4a5ad wrote this account, and a zone without it would be taken for another installation's.
func TestTheMarkerOfAReleaseIsRecognized(t *testing.T) {
	const account, want = "hcp:f4a0cf320b1d:AZOlssTYfg-aGyw9Tl9gcQ", "dnszone_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	if id := markerOf("inst_1").owner(account); id != want {
		t.Errorf("the zone has the ID %q, want %s", id, want)
	}
}

package rbd

import "testing"

func TestOnlyAFixedClientIsTrustedWithDiffs(t *testing.T) {
	for version, want := range map[string]bool{
		"15.2.17": false, "16.2.11": false, "16.2.15": true, "17.2.7": false, "17.2.8": true, "18.2.4-1": true, "19.2.0": true, "dev": false,
	} {
		if got := isFixed("ceph version " + version + " (618f4408) pacific (stable)"); got != want {
			t.Errorf("%s gives %t", version, got)
		}
	}
}

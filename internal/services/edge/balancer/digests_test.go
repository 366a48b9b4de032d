package balancer

import (
	"slices"
	"testing"
)

func TestACertificateIsLackedUnlessSomeIDHasItsChain(t *testing.T) {
	stored := Config{Certificates: map[string]Certificate{"same": {Chain: "a"}, "replaced": {Chain: "b"}, "again": {Chain: "c"}}}
	inForce := Config{RedirectsToHTTPS: true, Certificates: map[string]Certificate{
		"same": {Chain: "a"}, "replaced": {Chain: "newer"}, "uploaded": {Chain: "c"}, "unknown": {Chain: "d"},
	}}
	if got, want := stored.Digests().LackedCertificates(inForce.Digests()), []string{"replaced", "unknown"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

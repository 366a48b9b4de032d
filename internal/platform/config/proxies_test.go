package config

import (
	"fmt"
	"testing"
)

// S1: a trusted proxy that was written as an IPv4-mapped address never matched.
func TestMappedProxiesAreIPv4(t *testing.T) {
	got, err := prefixes("::ffff:10.0.0.1, ::FFFF:10.1.0.0/112")
	if err != nil || fmt.Sprint(got) != "[10.0.0.1/32 10.1.0.0/16]" {
		t.Errorf("got %v, %v", got, err)
	}
}

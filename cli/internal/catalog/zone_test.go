package catalog

import (
	"reflect"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func TestZoneMembers(t *testing.T) {
	for in, want := range map[string]v1.ZoneMember{
		"pve": {Cluster: "pve"}, "pve:fast": {Cluster: "pve", Pool: "fast"}, "pve=3": {Cluster: "pve", Weight: 3}, "pve:fast=3": {Cluster: "pve", Pool: "fast", Weight: 3},
		"lrn:lotuscloud:compute:::cluster/cl_1=2": {Cluster: "lrn:lotuscloud:compute:::cluster/cl_1", Weight: 2},
	} {
		if got, err := parseMember(in); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v %v", in, got, err)
		}
	}
	for _, bad := range []string{"", ":p", "a=0", "a=x", "a="} {
		if m, err := parseMember(bad); err == nil {
			t.Errorf("%q gives %+v", bad, m)
		}
	}
}

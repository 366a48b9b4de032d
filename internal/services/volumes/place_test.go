package volumes

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestChoose(t *testing.T) {
	can := hcp.Capabilities{hcp.CapIndependentVolumes: {Supported: true}}
	clusters := map[hcp.ClusterID]hcp.Cluster{"small": {Options: map[string]string{"storage_class.fast": "ssd"}}, "down": {Options: map[string]string{"storage_class.cold": "tape"}}}
	candidates := func() []hcp.Candidate {
		return []hcp.Candidate{
			{Cluster: "small", Reachable: true, Capabilities: can, Limit: hcp.Sizes{DiskGiB: 500}, Claimed: hcp.Sizes{DiskGiB: 490}},
			{Cluster: "large", Reachable: true, Capabilities: can, Limit: hcp.Sizes{DiskGiB: 100}},
			{Cluster: "down", Capabilities: can, Limit: hcp.Sizes{DiskGiB: 1000}},
			{Cluster: "old", Reachable: true, Capabilities: hcp.Capabilities{}, Limit: hcp.Sizes{DiskGiB: 1000}},
		}
	}
	for spec, want := range map[Spec]string{
		{SizeGiB: 1}:                         "large",
		{SizeGiB: 101}:                       "no_room",
		{SizeGiB: 101, StorageClass: "fast"}: "small",
		{SizeGiB: 1, StorageClass: "cold"}:   "zone_unavailable",
		{SizeGiB: 1, StorageClass: "other"}:  "unknown_storage_class",
	} {
		at, err := choose(candidates(), clusters, spec)
		got := string(at.Cluster)
		if err != nil {
			got = hcp.AsError(err).Reason
		}
		if got != want {
			t.Errorf("%+v: got %s, want %s", spec, got, want)
		}
	}
}

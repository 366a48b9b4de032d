package admission

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestAVMIsPlacedWhereItsVolumeIs(t *testing.T) {
	hosts := []hcp.Host{{Name: "pve1"}, {Name: "pve10"}}
	for storage, host := range map[string]string{"ceph": "", "pve10/local": "pve10"} {
		p := plan{near: &volumePlace{"b", storage}}
		kept := besideVolume(p.near, []hcp.Candidate{{Cluster: "a", Hosts: hosts}, {Cluster: "b", Hosts: hosts}})
		if len(kept) != 1 || kept[0].Cluster != "b" || p.site(kept[0]).Host != host {
			t.Errorf("%s: got %+v, want cluster b and the host %q", storage, kept, host)
		}
	}
}

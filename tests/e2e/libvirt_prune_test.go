package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// N14: copies of deleted images stayed on the hosts, and nothing listed them.
func (l *lab) prunes(t *testing.T, images []string) {
	const legacy = "image-old-0123456789abcdef.raw"
	l.host.Virsh(t, "vol-create-as", "hcp", legacy, "1M")
	var page v1.Page[hcp.UnusedArtefact]
	r := l.w.Ops.Post("/v1/ops/clusters/local-libvirt/prune-images", "", nil)
	if err := r.Into(&page); err != nil || r.Status != http.StatusOK || len(page.Items) != 1 ||
		page.Items[0].Artefact != legacy || !strings.Contains(page.Items[0].KeptBecause, "earlier") {
		t.Errorf("the prune gave %s", r)
	}
	l.host.Virsh(t, "vol-delete", "--pool", "hcp", legacy)
	if have := l.host.Volumes(t); !slices.Equal(have, images) {
		t.Errorf("the pool holds %v, want %v", have, images)
	}
}

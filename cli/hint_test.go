package cli

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestAFailureNamesWhatItIsAboutAndWhatHelps(t *testing.T) {
	// "db-1 was not deleted", it said when a volume of db-1 was not; and what the server
	// advised, to detach it first, was kept back for "hcpctl vm get".
	url := problemServer(t, hcp.Errorf(hcp.CodeConflict, "volume_attached", "the volume is attached").WithHint("detach it first"))
	r := newRun(t)
	r.env["HCP_TOKEN"] = "t"
	got := r.hcpctl("volume", "delete", "db-1", "data", "--yes", "--server", url, "--project", "demo")
	for _, want := range []string{"Error: data was not deleted: the volume is attached\n", "\nHint:  detach it first\n", "\nTry:   hcpctl volume get data"} {
		if !strings.Contains(got.err, want) {
			t.Errorf("%q is not in\n%s", want, got.err)
		}
	}
}

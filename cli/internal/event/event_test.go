package event

import (
	"testing"

	"github.com/lotuscloud/hcp/api/client"
)

// A watched list showed VMs that its filter had not selected.
func TestAWatchAsksTheServerWhatIsSelected(t *testing.T) {
	for filter, want := range map[string]string{"": "id = vm_1", "state = running OR vcpus > 1": "id = vm_1 AND (state = running OR vcpus > 1)"} {
		if got := only(client.ListVMs{Filter: filter}, "vm_1").Filter; got != want {
			t.Errorf("%q becomes %q", filter, got)
		}
	}
}

// Package providerid derives the UUID by which a hypervisor knows a VM from the VM's ID. The
// result must never change, because a create that is repeated has to choose the same one.
//
// Start reading at Free.
package providerid

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Free returns the first candidate UUID of the VM that is not in taken.
func Free(vm hcp.VMID, taken []string) string {
	for n := 0; ; n++ {
		if id := candidate(vm, n); !slices.Contains(taken, id) {
			return id
		}
	}
}

// candidate is the UUID in the VM's ID for n = 0, and otherwise one that is derived from the ID.
func candidate(vm hcp.VMID, n int) string {
	if id := vm.UUID(); n == 0 && id != "" {
		return id
	}
	b := sha256.Sum256(fmt.Appendf(nil, "%s/%d", vm, n))
	b[6], b[8] = b[6]&0x0f|0x80, b[8]&0x3f|0x80 // Version 8 is for custom UUIDs.
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

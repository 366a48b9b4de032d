package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// keptDisks returns the disks that the job left on the provider on purpose. No later
// job removes them, so they stay in the residue when the rest of it is replaced.
func keptDisks(job *hcp.Job) (disks []hcp.Residue) {
	for _, r := range job.Residue {
		if r.Kind == hcp.ResidueDisk {
			disks = append(disks, r)
		}
	}
	return disks
}

// leftMoreThanDisks reports whether the job has residue other than kept disks, such as a
// machine that may still use the VM's addresses.
func leftMoreThanDisks(job *hcp.Job) bool {
	return slices.ContainsFunc(job.Residue, func(r hcp.Residue) bool { return r.Kind != hcp.ResidueDisk })
}

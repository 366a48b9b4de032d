// Package imagereplica decides which hcpd nodes keep a copy of an image file. It has no I/O: package images carries
// the decisions out. Each node decides only about its own copy. Start reading at Next.
package imagereplica

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Copies is how many nodes keep each file.
const Copies = 2

// Action is what a node does next about one image file.
type Action string

// The actions.
const (
	None          Action = ""
	ReportMissing Action = "report"  // Record that the copy is gone.
	Verify        Action = "verify"  // Compare the local file with the checksum, and record the result.
	Fetch         Action = "fetch"   // Copy the file from a holder.
	Release       Action = "release" // Remove a surplus copy, once the retained holders have confirmed theirs.
)

// Situation is what one node knows beside the image's record.
type Situation struct {
	Self    string
	Running Nodes
	// IsPresent says that the node's directory has the file.
	IsPresent bool
	// IsVerified and IsCorrupt are the result of this process's last comparison of that file with its checksum.
	IsVerified, IsCorrupt bool
	// IsUnreadable says that the last read of the file failed. It is replaced if another node can supply it.
	IsUnreadable bool
	// AwaitsHolder says that a holder went down so recently that it may only be restarting.
	AwaitsHolder bool
	// KeepsSurplus says that no file may be removed, because the store may be a restored one.
	KeepsSurplus bool
}

// Next returns the node's next action.
func Next(i hcp.Image, s Situation) Action {
	if !i.File.IsWhole() || !s.Running.Has(s.Self) {
		return None
	}
	isHolder := Holds(i.File, s.Self)
	isReplaceable := s.IsCorrupt || s.IsUnreadable && len(s.Running.Holders(i.File)) > 0
	switch {
	case isHolder && !s.IsPresent:
		return ReportMissing
	case s.IsPresent && !s.KeepsSurplus && IsSurplus(i, s.Self, s.Running):
		return Release
	case isHolder && !s.IsVerified:
		return Verify
	case isHolder:
		return None
	case s.IsPresent && !isReplaceable: // The node was renamed or replaced, or the store was restored.
		return Verify
	case !s.AwaitsHolder && isTarget(i, s.Self, s.Running):
		return Fetch
	}
	return None
}

// IsSurplus reports whether the file is as safe without a copy on the node as with one.
func IsSurplus(i hcp.Image, node string, running Nodes) bool {
	retained := running.Retained(i)
	return len(retained) > 0 && !retained.Has(node) && node != i.File.Node && !running.Candidates(i).Has(node)
}

// HasLostAllCopies reports whether a distributed image is on no running node, and refers to no cluster's copy either.
// An image forgets a copy that went missing and could not be sent again, although that copy can return with its storage.
func HasLostAllCopies(i hcp.Image, running Nodes) bool {
	wasDistributed := i.File.IsWhole() && len(i.Copies) > 0
	return wasDistributed && i.State != hcp.ImageRetired && len(i.Artefacts) == 0 && len(running.Holders(i.File)) == 0
}

// ShouldPromote reports whether the node must take over the distribution of the file.
func ShouldPromote(f *hcp.ImageFile, node string, running Nodes) bool {
	holders := running.Holders(f)
	return len(holders) > 0 && holders[0].Name == node && f.Node != node
}

// isTarget reports whether every better candidate has failed. Those keep trying, so a better place is used once it works.
func isTarget(i hcp.Image, node string, running Nodes) bool {
	candidates := running.Candidates(i)
	at := candidates.index(node)
	return at >= 0 && !slices.ContainsFunc(candidates[:at], func(n Node) bool { return i.File.NodeErrors[n.Name] == "" })
}

package hcp

import "time"

// Installation is what all nodes that share a database have in common. It is one record in the
// store, so it is part of every backup.
type Installation struct {
	// ID is written beside the ownership markers, to tell them from those of another HCP.
	ID string `json:"id"`
	// Formats are the enabled formats and when each was enabled.
	Formats map[Format]time.Time `json:"formats,omitempty"`
	// Nodes are what each node supports. Releases without formats have no entry.
	Nodes map[string]NodeFormats `json:"nodes,omitempty"`
	// LegacyMarkersUntil is a VM ID from the moment at which FormatInstallationID was enabled. It is
	// empty if the installation had no cluster then.
	LegacyMarkersUntil VMID `json:"legacy_markers_until,omitempty"`
}

// NodeFormats is what one process of a node advertises.
type NodeFormats struct {
	// Incarnation ties the entry to the node's membership, so that it does not speak for an older
	// release that is started under the same name. It is 0 until the process has joined.
	Incarnation int64    `json:"incarnation"`
	Version     string   `json:"version"`
	Formats     []Format `json:"formats"`
	// Hold keeps further formats from being enabled.
	Hold      bool      `json:"hold,omitempty"`
	StartedAt time.Time `json:"started_at"`
}

// FormatEnabled reports whether the format may be written.
func (i Installation) FormatEnabled(f Format) bool {
	_, is := i.Formats[f]
	return is
}

// MayOwn reports whether this installation can have written a marker that has the given
// installation ID beside it, or none.
func (i Installation) MayOwn(marker VMID, installation string) bool {
	if installation != "" {
		return installation == i.ID
	}
	return !i.FormatEnabled(FormatInstallationID) || marker <= i.LegacyMarkersUntil
}

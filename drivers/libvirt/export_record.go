package libvirt

import (
	"cmp"
	"context"
	"encoding/xml"
	"regexp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
)

// exportNS is the namespace of the exportRecord. It is in the persistent definition, so it outlasts a shutdown.
const exportNS = "urn:lotuscloud:hcp:export:1"

// The states of an export.
const (
	exportStarting = "starting" // Any part may exist, and none can be trusted.
	exportCopying  = "copying"  // The snapshots exist, and the backup job has started.
	exportListing  = "listing"  // The copies are whole, and a second job is writing the lists of changes.
	exportComplete = "complete"
)

// exportRecord is written before anything that it names is created.
type exportRecord struct {
	XMLName    xml.Name `xml:"export"`
	Name       string   `xml:"name,attr"`
	Host       string   `xml:"host,attr"` // It has the copies.
	State      string   `xml:"state,attr"`
	IsQuiesced bool     `xml:"quiesced,attr,omitempty"`
	// IsPausing is set while the export may have paused the guest.
	IsPausing bool         `xml:"pausing,attr,omitempty"`
	Disks     []exportDisk `xml:"disk"`
	// Point names the bitmaps and the RBD snapshots, if they stay after the export.
	Point string `xml:"point,attr,omitempty"`
	// IsWhole is set if every copy has the whole disk, and the changes are in a list (export_changes.go).
	IsWhole bool `xml:"whole,attr,omitempty"`
}

// exportDisk has either an Image, or a File with its MaxSize.
type exportDisk struct {
	Volume  string `xml:"volume,attr"`
	Target  string `xml:"target,attr"`
	Pool    string `xml:"pool,attr"`
	Image   string `xml:"image,attr,omitempty"` // The RBD image that has the snapshot.
	File    string `xml:"copy,attr,omitempty"`  // The path of the copy.
	MaxSize uint64 `xml:"maxSize,attr,omitempty"`

	// AskedSince is the caller's point. Since is the same if the changes are known, and a copy then has
	// only those, unless the export IsWhole.
	AskedSince string `xml:"askedSince,attr,omitempty"`
	Since      string `xml:"since,attr,omitempty"`
	IsTracked  bool   `xml:"tracked,attr,omitempty"`

	// These are known only while the export starts.
	source   block
	capacity uint64
	tail     qcow2.Tail
}

// copyPrefix starts the file names of a VM's copies.
func copyPrefix(vm hcp.VMID) string { return string(vm) + "-export-" }

var copyForm = regexp.MustCompile(`^vm_[0-9a-f]{32}-export-\w+-\w+\.(qcow2|luks)$`)

// snapshot is the name of the RBD snapshots.
func (r *exportRecord) snapshot() string { return cmp.Or(r.Point, "export-"+r.Name) }

// kept is the point that stays when the export is removed, if any does.
func (r *exportRecord) kept() string {
	if r.State != exportComplete {
		return ""
	}
	return r.Point
}

func (r *exportRecord) isFor(e drivers.Export, ask drivers.RawRead) bool {
	isSame := r.Name == e.Name && r.IsWhole == ask.NeedsWhole
	return isSame && slices.EqualFunc(r.Disks, e.Volumes, func(disk exportDisk, volume string) bool {
		return disk.Volume == volume && disk.AskedSince == ask.Since[volume]
	})
}

func (r *exportRecord) copies() []exportDisk {
	return slices.DeleteFunc(slices.Clone(r.Disks), func(disk exportDisk) bool { return disk.File == "" })
}

// space returns how many bytes the copies can take in each file pool.
func (r *exportRecord) space() map[string]uint64 {
	space := map[string]uint64{}
	for _, disk := range r.copies() {
		space[disk.Pool] += disk.MaxSize
	}
	return space
}

// readExportRecord returns nil if the domain has no export.
func readExportRecord(ctx context.Context, p *place) (*exportRecord, error) {
	return readElement[exportRecord](ctx, p, exportNS)
}

// writeExportRecord removes the record if r is nil.
func writeExportRecord(ctx context.Context, p *place, r *exportRecord) error {
	return writeElement(ctx, p, "hcpexport", exportNS, r)
}

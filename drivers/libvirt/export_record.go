package libvirt

import (
	"context"
	"encoding/xml"
	"regexp"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// exportNS is the namespace of the exportRecord. It is in the persistent definition, so it outlasts a shutdown.
const exportNS = "urn:lotuscloud:hcp:export:1"

// The states of an export.
const (
	exportStarting = "starting" // Any part may exist, and none can be trusted.
	exportCopying  = "copying"  // The snapshots exist, and the backup job has started.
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
}

// exportDisk has either an Image, or a File with its MaxSize.
type exportDisk struct {
	Volume  string `xml:"volume,attr"`
	Target  string `xml:"target,attr"`
	Pool    string `xml:"pool,attr"`
	Image   string `xml:"image,attr,omitempty"` // The RBD image that has the snapshot.
	File    string `xml:"copy,attr,omitempty"`  // The path of the copy.
	MaxSize uint64 `xml:"maxSize,attr,omitempty"`

	// These are known only while the export starts.
	source   block
	capacity uint64
}

// copyPrefix starts the file names of a VM's copies.
func copyPrefix(vm hcp.VMID) string { return string(vm) + "-export-" }

var copyForm = regexp.MustCompile(`^vm_[0-9a-f]{32}-export-\w+-\w+\.(qcow2|luks)$`)

// snapshot is the name of the RBD snapshots.
func (r *exportRecord) snapshot() string { return "export-" + r.Name }

func (r *exportRecord) isFor(e drivers.Export) bool {
	return r.Name == e.Name && slices.EqualFunc(r.Disks, e.Volumes, func(disk exportDisk, volume string) bool { return disk.Volume == volume })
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
	raw, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (string, error) {
		return lv.DomainGetMetadata(p.dom, metaElement, golibvirt.OptString{exportNS}, golibvirt.DomainAffectConfig)
	})
	if isCode(err, codeNoMetadata, codeOperationInvalid) { // A transient domain has no definition.
		return nil, nil
	}
	r := &exportRecord{}
	if err == nil {
		err = xml.Unmarshal([]byte(raw), r)
	}
	if err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	return r, nil
}

// writeExportRecord removes the record if r is nil.
func writeExportRecord(ctx context.Context, p *place, r *exportRecord) error {
	var element golibvirt.OptString
	if r != nil {
		raw, err := xml.Marshal(r)
		if err != nil {
			return fail(err, opChange)
		}
		element = golibvirt.OptString{string(raw)}
	}
	return fail(run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		return lv.DomainSetMetadata(p.dom, metaElement, element, golibvirt.OptString{"hcpexport"}, golibvirt.OptString{exportNS}, golibvirt.DomainAffectConfig)
	}), opChange)
}

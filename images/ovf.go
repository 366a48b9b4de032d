package images

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ovf is what HCP uses of an OVF descriptor.
type ovf struct {
	disk     string       // path in the archive; empty if the descriptor names none
	firmware hcp.Firmware // empty if the descriptor names none
}

// ovfEnvelope matches elements and attributes in any namespace, which covers OVF 1 and 2.
type ovfEnvelope struct {
	Files []struct {
		ID        string `xml:"id,attr"`
		Href      string `xml:"href,attr"`
		ChunkSize string `xml:"chunkSize,attr"`
	} `xml:"References>File"`
	Disks []struct {
		File   string `xml:"fileRef,attr"`
		Parent string `xml:"parentRef,attr"`
	} `xml:"DiskSection>Disk"`
	VMware []struct {
		Key   string `xml:"key,attr"`
		Value string `xml:"value,attr"`
	} `xml:"VirtualSystem>VirtualHardwareSection>Config"`
	VirtualBox struct {
		Type string `xml:"type,attr"`
	} `xml:"VirtualSystem>Machine>Hardware>Firmware"`
}

// parseOVF reads a descriptor that is in the directory dir of its archive.
func parseOVF(text []byte, dir string) (ovf, error) {
	var e ovfEnvelope
	d := xml.NewDecoder(bytes.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // text is UTF-8 by now
	if err := d.Decode(&e); err != nil {
		return ovf{}, badImage("its OVF descriptor is not valid XML").WithCause(err)
	}
	o := ovf{firmware: e.firmware()}
	switch {
	case len(e.Disks) == 0:
		return o, nil
	case len(e.Disks) > 1:
		return o, severalDisks(fmt.Sprintf("the OVA has more than one disk (%d)", len(e.Disks)))
	case e.Disks[0].Parent != "":
		return o, differencingDisk()
	}
	for _, f := range e.Files {
		if f.ID != e.Disks[0].File {
			continue
		}
		if f.ChunkSize != "" {
			return o, badImage("the disk of the OVA is split into chunks").WithHint("join the chunks with cat and import the result")
		}
		name, err := url.PathUnescape(f.Href)
		if err != nil {
			name = f.Href
		}
		o.disk = path.Join(dir, name)
	}
	return o, nil
}

func (e ovfEnvelope) firmware() hcp.Firmware {
	name := e.VirtualBox.Type
	for _, c := range e.VMware {
		if c.Key == "firmware" {
			name = c.Value
		}
	}
	switch name = strings.ToLower(name); {
	case strings.HasPrefix(name, "efi"):
		return hcp.FirmwareUEFI
	case name == "bios":
		return hcp.FirmwareBIOS
	}
	return ""
}

package proxmox

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A note is a line "NAME: VM VALUE" in the description. It records what a call has to undo or
// finish later, so that another HCP node can continue after a crash.
type note string

const (
	noteRetired  note = "hcp-retired"       // the settings to restore, as onboot=1,ha=stopped
	noteReplaced note = "hcp-replaced-disk" // the volume that an import replaces, or nothingReplaced
	noteSeed     note = "hcp-ejected-seed"  // the seed that is out of its drive for a migration, as DRIVE NODE VOLUME
	noteCopying  note = "hcp-copying-disk"  // the drive that a clone replaces, as DRIVE BLANK_VOLUME EXISTING_VOLUME...
	noteMoving   note = "hcp-moving-disk"   // the drive that changes storage, as DRIVE SOURCE NODE STORAGE EXISTING_VOLUME...
	noteCloned   note = "hcp-cloned-disks"  // the drives that have their copy
)

func (c config) note(name note) (value string, ok bool) {
	for line := range strings.Lines(string(c["description"])) {
		if value, ok := strings.CutPrefix(line, string(name)+": "+string(c.marker())+" "); ok {
			return strings.TrimSpace(value), true
		}
	}
	return "", false
}

// withNote returns the change that sets the note, or removes it if the value is empty.
func (c config) withNote(name note, value string) url.Values {
	lines := slices.DeleteFunc(strings.Split(strings.TrimRight(string(c["description"]), "\n"), "\n"), func(line string) bool {
		return strings.HasPrefix(line, string(name)+": ")
	})
	if value != "" {
		lines = append(lines, string(name)+": "+string(c.marker())+" "+value)
	}
	return url.Values{"description": {strings.Join(lines, "\n")}}
}

// update changes the configuration of the VM's own machine, and reads it back into m.
func (d *Driver) update(ctx context.Context, m *machine, vm hcp.VMID, change func(config) url.Values) error {
	if err := d.edit(ctx, m, func(c config) (url.Values, error) { return change(c), m.mustBe(vm) }); err != nil {
		return err
	}
	return d.reload(ctx, m, vm)
}

func (d *Driver) reload(ctx context.Context, m *machine, vm hcp.VMID) error {
	now, err := d.readConfig(ctx, m.node, m.id)
	if err != nil {
		return fail(err, opRead)
	}
	m.conf = now.conf
	return m.mustBe(vm)
}

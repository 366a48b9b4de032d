package proxmox

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// source is where a machine's disk comes from: a template, a file in an import
// storage that is copied each time, or nothing.
type source struct {
	templates []template
	volume    string // local:import/debian-13.qcow2
	// nodes that can have it; nil: all.
	nodes []string
}

// template is one machine that the image's machines are copied from. An image on
// storages that are not shared has one on each node.
type template struct {
	*machine
	disk  disk
	nodes []string // that reach its disk
}

func (s source) canBeOn(node string) bool { return s.nodes == nil || slices.Contains(s.nodes, node) }

// on is the template to copy for a machine on node: the one that lives there, or any
// whose disk is reached from there.
func (s source) on(node string) *template {
	var found *template
	for i := range s.templates {
		t := &s.templates[i]
		if t.node == node {
			return t
		}
		if found == nil && slices.Contains(t.nodes, node) {
			found = t
		}
	}
	return found
}

func noArtefact(why error) error {
	return hcp.Errorf(hcp.CodeNoCapacity, "no_artefact", "the image is not on this cluster").WithCause(why).
		WithHint("ask the operator to import the image again, or to register the template's VMID")
}

// source reads the image's artefact: the numbers of templates, comma-separated, or
// a volume of an import storage.
func (d *Driver) source(ctx context.Context, spec drivers.Spec, list []resource) (source, error) {
	var s source
	if spec.Image == "" {
		return s, nil
	}
	if storage, file, isVolume := strings.Cut(spec.Image, ":"); isVolume {
		if !storageName.MatchString(storage) || !strings.HasPrefix(file, "import/") || strings.ContainsAny(file, ", \x00") || strings.Contains(file, "..") {
			return s, noArtefact(fmt.Errorf("%q is not a file on an import storage", spec.Image))
		}
		s.volume, s.nodes = spec.Image, nodesWith(list, storage)
		return s, nil
	}
	s.nodes = []string{}
	var last error
	for id := range strings.SplitSeq(spec.Image, ",") {
		t, err := d.template(ctx, strings.TrimSpace(id), list, spec)
		if err != nil {
			if !hcp.IsCode(err, hcp.CodeNoCapacity) {
				return s, err
			}
			last = err // one node's copy may be gone, or its node away
			continue
		}
		s.templates = append(s.templates, t)
		s.nodes = append(s.nodes, t.nodes...)
	}
	if len(s.templates) == 0 {
		return s, last
	}
	return s, nil
}

func (d *Driver) template(ctx context.Context, id string, list []resource, spec drivers.Spec) (template, error) {
	at := slices.IndexFunc(list, func(r resource) bool { return r.Type == "qemu" && string(r.VMID) == id })
	if _, ok := checkID(id); !ok || at < 0 {
		return template{}, noArtefact(fmt.Errorf("the cluster has no VM %q", id))
	}
	m, err := d.readConfig(ctx, list[at].Node, id)
	switch {
	case isMissing(err, id), isNodeAway(err):
		return template{}, noArtefact(err)
	case err != nil:
		return template{}, fail(err, opRead)
	case !m.conf.isTemplate():
		return template{}, noArtefact(fmt.Errorf("VM %s is not a template", id))
	}
	boot, err := m.conf.bootDisk()
	if err != nil {
		return template{}, noArtefact(fmt.Errorf("template %s: %w", id, err))
	}
	// The other way round works: Configure gives the copy UEFI firmware.
	if spec.Firmware == hcp.FirmwareBIOS && m.conf.firmware() == hcp.FirmwareUEFI {
		return template{}, hcp.Errorf(hcp.CodeInvalidRequest, "wrong_firmware", "the image's actual firmware type differs from the registered one").
			WithCause(fmt.Errorf("template %s has %s", id, m.conf.firmware()))
	}
	if spec.DiskGiB > 0 && int64(spec.DiskGiB)<<30 < boot.bytes {
		return template{}, hcp.Errorf(hcp.CodeInvalidRequest, "disk_too_small", "the disk is smaller than the image").
			WithDetail("required_gib", boot.gib())
	}
	t := template{machine: m, disk: boot, nodes: []string{m.node}}
	for _, r := range list {
		if r.Type == "node" && r.Node != m.node && m.conf.isReachedFrom(r.Node, list) {
			t.nodes = append(t.nodes, r.Node)
		}
	}
	return t, nil
}

// isReachedFrom reports whether each volume of the machine lies on a storage that it
// shares with the node; a disc is not copied and does not count.
func (c config) isReachedFrom(node string, list []resource) bool {
	for key, value := range c {
		p := parseProperties(string(value))
		storage, _, isVolume := strings.Cut(volumeOf(p), ":")
		isDrive := diskKey.MatchString(key) || key == "efidisk0" || key == "tpmstate0"
		if !isDrive || !isVolume || p.get("media") == "cdrom" && !isCloudInitDrive(volumeOf(p)) {
			continue
		}
		if !slices.ContainsFunc(list, func(r resource) bool {
			return r.Type == "storage" && r.Storage == storage && r.Node == node && r.Shared.isSet()
		}) {
			return false
		}
	}
	return true
}

// nodesWith are the nodes that have a storage.
func nodesWith(list []resource, storage string) []string {
	nodes := []string{}
	for _, r := range list {
		if r.Type == "storage" && r.Storage == storage {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// store is one storage as a node sees it.
type store struct {
	Name    string `json:"storage"`
	Type    string `json:"type"`
	Content string `json:"content"`
	Active  word   `json:"active"`
	Shared  word   `json:"shared"`
	Total   word   `json:"total"`
	Avail   word   `json:"avail"`
}

func (s store) holds(content string) bool {
	return slices.Contains(strings.Split(s.Content, ","), content)
}

func (d *Driver) stores(ctx context.Context, node string) (list []store, err error) {
	return list, d.api.get(ctx, apiPath("nodes", node, "storage"), url.Values{"enabled": {"1"}}, &list)
}

// storeFor is the storage of a node that takes such content: the one that is named,
// or the one with the most room.
func (d *Driver) storeFor(ctx context.Context, node, content, named string) (string, error) {
	list, err := d.stores(ctx, node)
	if err != nil {
		return "", fail(err, opRead)
	}
	s, err := pickStore(list, node, content, named)
	return s.Name, err
}

func pickStore(list []store, node, content, named string) (store, error) {
	var best *store
	for i, s := range list {
		switch {
		case !s.holds(content) || s.Active != "" && !s.Active.isSet():
		case s.Name == named:
			return s, nil
		case named == "" && (best == nil || s.Avail.number() > best.Avail.number()):
			best = &list[i]
		}
	}
	if best == nil {
		return store{}, hcp.Errorf(hcp.CodeNoCapacity, "no_storage", "the cluster has no suitable storage").
			WithCause(errors.New("node " + node + " has no active storage " + named + " with content " + content))
	}
	return *best, nil
}

package proxmox

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The marker is a line of the description, written by the call that makes the
// machine. The tag says the same where only lists are read, and stands in when
// somebody rewrote the notes. The installation has a line and a tag of its own. Its line
// names the VM, because earlier releases leave it in place when they change the marker.
var (
	markerForm       = regexp.MustCompile(`(?m)^hcp-vm: (vm_[0-9a-f]{32})[ \t]*$`)
	ourLines         = regexp.MustCompile(`(?m)^hcp-((vm|project): \S*|installation: \S+ \S+)[ \t]*(\n|$)`)
	installationLine = regexp.MustCompile(`(?m)^hcp-installation: (\S+) ([0-9a-z]{1,32})[ \t]*$`)
	tagForm          = regexp.MustCompile(`^hcp-([0-9a-f]{32})$`)
)

const installationTagStart = "hcp-installation-"

func markerLines(spec drivers.Spec) string {
	lines := fmt.Sprintf("hcp-vm: %s\nhcp-project: %s", spec.VM, spec.Project)
	if spec.Installation != "" {
		lines += fmt.Sprintf("\nhcp-installation: %s %s", spec.VM, spec.Installation)
	}
	return lines
}

func markerTag(vm hcp.VMID) string { return "hcp-" + strings.TrimPrefix(string(vm), "vm_") }

func markerTags(spec drivers.Spec) []string {
	tags := []string{markerTag(spec.VM)}
	if spec.Installation != "" {
		tags = append(tags, installationTagStart+spec.Installation)
	}
	return tags
}

// installation returns the installation that was written with the machine's marker.
func (c config) installation() string {
	vm := markerIn(string(c["description"]))
	if vm == "" {
		return taggedInstallation(c.tags())
	}
	for _, m := range installationLine.FindAllStringSubmatch(string(c["description"]), -1) {
		if hcp.VMID(m[1]) == vm {
			return m[2]
		}
	}
	return ""
}

// taggedInstallation returns the installation that tags name beside a marker.
func taggedInstallation(tags []string) string {
	for _, t := range tags {
		if id, ok := strings.CutPrefix(t, installationTagStart); ok && taggedAs(tags) != "" {
			return id
		}
	}
	return ""
}

// hasMarkerOf reports whether the description and the tags agree with the spec.
func (c config) hasMarkerOf(spec drivers.Spec) bool {
	return c.marker() == spec.VM && taggedAs(c.tags()) == spec.VM &&
		c.installation() == spec.Installation && taggedInstallation(c.tags()) == spec.Installation
}

// markerIn reads the marker of a description; rubbish is none.
func markerIn(description string) hcp.VMID {
	if m := markerForm.FindStringSubmatch(description); m != nil && hcp.IsID(hcp.KindVM, m[1]) {
		return hcp.VMID(m[1])
	}
	return ""
}

// taggedAs is the VM that tags name; none when they name two.
func taggedAs(tags []string) (vm hcp.VMID) {
	for _, t := range tags {
		m := tagForm.FindStringSubmatch(t)
		if m == nil || !hcp.IsID(hcp.KindVM, "vm_"+m[1]) {
			continue
		}
		if vm != "" { // the list holds each tag once
			return ""
		}
		vm = hcp.VMID("vm_" + m[1])
	}
	return vm
}

// splitTags reads a list as Proxmox takes it. They are compared as a set.
func splitTags(s string) []string {
	tags := strings.FieldsFunc(strings.ToLower(s), func(r rune) bool { return r == ';' || r == ',' || r == ' ' })
	slices.Sort(tags)
	return slices.Compact(tags)
}

// withMarker are description and tags of a machine that gets the marker of spec, or,
// with an empty one, loses any. What people wrote stays.
func withMarker(c config, spec drivers.Spec) (description, tags string) {
	description = strings.TrimRight(ourLines.ReplaceAllString(string(c["description"]), ""), "\n")
	list := slices.DeleteFunc(c.tags(), func(t string) bool { return tagForm.MatchString(t) || strings.HasPrefix(t, installationTagStart) })
	if spec.VM != "" {
		if description != "" {
			description += "\n"
		}
		description += markerLines(spec)
		list = append(list, markerTags(spec)...)
		slices.Sort(list)
	}
	return description, strings.Join(list, ";")
}

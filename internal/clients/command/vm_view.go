package command

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// VMListing shows VMs. -o name prints a reference that every command accepts.
var VMListing = Listing[hcp.VMView]{
	Noun: "VMs",
	Name: vmName,
	Columns: []Column[hcp.VMView]{
		{Head: "NAME", Keep: true, room: 16, Cell: shownName},
		{Head: "STATE", State: true, Keep: true, room: len("restarting"), Cell: func(a *App, v hcp.VMView) string { return StateText(v) }},
		{Head: "ADDRESS", room: len("192.168.100.100"), Cell: func(_ *App, v hcp.VMView) string { return addressText(v) }},
		{Head: "ZONE", Cell: func(_ *App, v hcp.VMView) string { return v.Zone }},
		{Head: "FLAVOR", Cell: func(_ *App, v hcp.VMView) string { return v.Flavor.Name }},
		{Head: "IMAGE", Cell: func(_ *App, v hcp.VMView) string { return v.Image.Name }},
		{Head: "AGE", Keep: true, Cell: func(a *App, v hcp.VMView) string { return a.When(v.CreatedAt) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *App, v hcp.VMView) string { return string(v.ID) }},
		{Head: "LAST SEEN", IsWide: true, Cell: lastSeenText},
		{Head: "LAST JOB", IsWide: true, Cell: func(_ *App, v hcp.VMView) string { return LastJobText(v.LastJob) }},
		{Head: "OWNER", IsWide: true, Cell: func(_ *App, v hcp.VMView) string { return v.Owner }},
		{Head: "LABELS", IsWide: true, Cell: func(_ *App, v hcp.VMView) string { return display.LabelText(v.Labels) }},
		{Head: "FLOATING IP", IsWide: true, Keep: true, Cell: func(_ *App, v hcp.VMView) string { return strings.Join(v.FloatingIPs, ",") }},
		HealthColumn("HEALTH", hcp.VMView.Assessment),
	},
}

// vmName is what the VM answers to.
func vmName(v hcp.VMView) string {
	holdsName := v.Lifecycle != hcp.LifecycleBinned && v.Lifecycle != hcp.LifecycleDeleting && v.Lifecycle != hcp.LifecycleDeleted && v.State != hcp.StateDeleting
	if v.Name == "" || !holdsName {
		return string(v.ID)
	}
	return v.Name
}

// shownName is the NAME column. CSV has the ID of a deleted VM there, which scripts rely on.
func shownName(a *App, v hcp.VMView) string {
	isDeleted := v.Lifecycle == hcp.LifecycleDeleted || v.State == hcp.StateDeleted
	if v.Name == "" || isDeleted && !a.IsForPeople() {
		return string(v.ID)
	}
	return v.Name
}

// StateText never claims more than is known: an unknown state tells the last word.
func StateText(v hcp.VMView) string {
	if v.State == hcp.StateUnknown && v.LastSeen != nil && v.LastSeen.Power != hcp.PowerUnknown {
		return "unknown (was " + string(v.LastSeen.Power) + ")"
	}
	return string(v.State)
}

func lastSeenText(a *App, v hcp.VMView) string {
	if v.LastSeen == nil || v.LastSeen.At.IsZero() {
		return ""
	}
	return string(v.LastSeen.Power) + " " + a.When(v.LastSeen.At)
}

func LastJobText(j *hcp.LastJob) string {
	if j == nil {
		return ""
	}
	text := string(j.Kind) + " " + string(j.State)
	if j.Error != nil {
		text += " " + string(j.Error.Code)
	}
	return text
}

func addressText(v hcp.VMView) string {
	var ips []string
	for _, a := range v.Addresses {
		ips = append(ips, a.IP)
	}
	return strings.Join(ips, ",")
}

func SizeText(vcpus, memoryMiB, diskGiB int) string {
	return strconv.Itoa(vcpus) + " vCPU, " + strconv.Itoa(memoryMiB) + " MiB, " + strconv.Itoa(diskGiB) + " GiB"
}

func TimeText(t *time.Time) string {
	if t == nil {
		return ""
	}
	return display.RFC3339(*t)
}

// GPUText describes the GPUs of a flavor. It is empty if there are none.
func GPUText(count int, pool string) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%d x %s", count, pool)
}

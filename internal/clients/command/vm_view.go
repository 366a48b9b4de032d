package cli

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// vmListing shows VMs. -o name prints a reference that every command accepts.
var vmListing = listing[hcp.VMView]{
	noun: "VMs",
	name: vmName,
	columns: []column[hcp.VMView]{
		{head: "NAME", keep: true, room: 16, cell: shownName},
		{head: "STATE", state: true, keep: true, room: len("restarting"), cell: func(a *app, v hcp.VMView) string { return stateText(v) }},
		{head: "ADDRESS", room: len("192.168.100.100"), cell: func(_ *app, v hcp.VMView) string { return addressText(v) }},
		{head: "ZONE", cell: func(_ *app, v hcp.VMView) string { return v.Zone }},
		{head: "FLAVOR", cell: func(_ *app, v hcp.VMView) string { return v.Flavor.Name }},
		{head: "IMAGE", cell: func(_ *app, v hcp.VMView) string { return v.Image.Name }},
		{head: "AGE", keep: true, cell: func(a *app, v hcp.VMView) string { return a.when(v.CreatedAt) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, v hcp.VMView) string { return string(v.ID) }},
		{head: "LAST SEEN", isWide: true, cell: lastSeenText},
		{head: "LAST JOB", isWide: true, cell: func(_ *app, v hcp.VMView) string { return lastJobText(v.LastJob) }},
		{head: "OWNER", isWide: true, cell: func(_ *app, v hcp.VMView) string { return v.Owner }},
		{head: "LABELS", isWide: true, cell: func(_ *app, v hcp.VMView) string { return labelText(v.Labels) }},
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
func shownName(a *app, v hcp.VMView) string {
	isDeleted := v.Lifecycle == hcp.LifecycleDeleted || v.State == hcp.StateDeleted
	if v.Name == "" || isDeleted && !a.isForPeople() {
		return string(v.ID)
	}
	return v.Name
}

// stateText never claims more than is known: an unknown state tells the last word.
func stateText(v hcp.VMView) string {
	if v.State == hcp.StateUnknown && v.LastSeen != nil && v.LastSeen.Power != hcp.PowerUnknown {
		return "unknown (was " + string(v.LastSeen.Power) + ")"
	}
	return string(v.State)
}

func lastSeenText(a *app, v hcp.VMView) string {
	if v.LastSeen == nil || v.LastSeen.At.IsZero() {
		return ""
	}
	return string(v.LastSeen.Power) + " " + a.when(v.LastSeen.At)
}

func lastJobText(j *hcp.LastJob) string {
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

func labelText(labels map[string]string) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, k+"="+labels[k])
	}
	return strings.Join(parts, ",")
}

// vmDetails is everything a person wants to know of one VM.
func vmDetails(a *app, v hcp.VMView) [][2]string {
	d := [][2]string{
		{"Name", v.Name}, {"ID", string(v.ID)}, {"LRN", v.LRN}, {"State", stateText(v)}, {"Desired state", string(v.Desired.Power)},
		{"Activity", v.Activity}, {"Project", a.nameAndID(string(v.Project))}, {"Zone", v.Zone}, {"Hostname", v.Hostname}, {"Networks", strings.Join(v.Networks, ", ")},
	}
	if v.LastSeen != nil && !v.LastSeen.At.IsZero() {
		d = append(d, [2]string{"Last seen", string(v.LastSeen.Power) + ", at " + rfc3339(v.LastSeen.At)})
	}
	for _, f := range v.Drift {
		d = append(d, [2]string{"Drift", f.Field + ": desired " + f.Desired + ", actual " + f.Observed + " (" + string(f.Policy) + ")"})
	}
	d = append(d, nicDetails(v)...)
	for _, a := range v.Addresses {
		d = append(d, [2]string{"IP address", a.IP + " (" + a.Source + ")"})
	}
	d = append(d, [][2]string{
		{"Flavor", v.Flavor.Name + " (" + sizeText(v.Flavor.VCPUs, v.Flavor.MemoryMiB, v.Flavor.DiskGiB) + ")"},
		{"GPUs", gpuText(v.Flavor.GPUs, v.Flavor.GPUPool)},
		{"Snapshots", snapshotText(v.Snapshots)},
		{"Image", strings.TrimSpace(v.Image.Name + " " + v.Image.Version)}, {"Image SHA-256", v.Image.SHA256},
		{"ISO", isoText(v.ISO)},
		{"Labels", labelText(v.Labels)}, {"Owner", v.Owner}, {"Description", v.Description},
		{"Volumes", volumeText(v.Volumes)}, {"Expires", timeText(v.ExpiresAt)}, {"Kept until", timeText(v.BinnedUntil)},
		{"Protected", yesNo(v.DeletionProtection)}, {"Generation", strconv.FormatInt(v.Generation, 10)},
		{"Created", rfc3339(v.CreatedAt)}, {"Updated", rfc3339(v.UpdatedAt)},
	}...)
	if v.SecureBoot || v.TPM {
		d = append(d, [2]string{"Secure Boot", yesNo(v.SecureBoot)}, [2]string{"TPM", yesNo(v.TPM)})
	}
	if v.AutoRestart != nil {
		d = append(d, [2]string{"Auto restart", yesNo(*v.AutoRestart)})
	}
	if j := v.LastJob; j != nil {
		d = append(d, [2]string{"Last job", string(j.ID) + " " + lastJobText(j)})
		if j.Error != nil {
			d = append(d, [2]string{"Error", j.Error.Message}, [2]string{"Hint", j.Error.Hint})
		}
	}
	for _, c := range v.Conditions {
		d = append(d, [2]string{"Condition", c.Type + " (" + c.Reason + ") since " + rfc3339(c.Since) + ": " + c.Message})
	}
	return d
}

func sizeText(vcpus, memoryMiB, diskGiB int) string {
	return strconv.Itoa(vcpus) + " vCPU, " + strconv.Itoa(memoryMiB) + " MiB, " + strconv.Itoa(diskGiB) + " GiB"
}

func timeText(t *time.Time) string {
	if t == nil {
		return ""
	}
	return rfc3339(*t)
}

func rfc3339(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

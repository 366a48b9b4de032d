package vm

import (
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// vmDetails is everything a person wants to know of one VM.
func vmDetails(a *command.App, v hcp.VMView) [][2]string {
	d := [][2]string{
		{"Name", v.Name}, {"ID", string(v.ID)}, {"LRN", v.LRN}, {"State", command.StateText(v)}, {"Desired state", string(v.Desired.Power)},
		{"Health", command.HealthText(v.Assessment())}, {"Activity", v.Activity},
		{"Project", a.NameAndID(string(v.Project))}, {"Zone", v.Zone}, {"Hostname", v.Hostname},
		{"Networks", strings.Join(v.Networks, ", ")},
	}
	if v.LastSeen != nil && !v.LastSeen.At.IsZero() {
		d = append(d, [2]string{"Last seen", string(v.LastSeen.Power) + ", at " + display.RFC3339(v.LastSeen.At)})
	}
	for _, f := range v.Drift {
		d = append(d, [2]string{"Drift", f.Field + ": desired " + f.Desired + ", actual " + f.Observed + " (" + string(f.Policy) + ")"})
	}
	d = append(d, nicDetails(v)...)
	for _, a := range v.Addresses {
		d = append(d, [2]string{"IP address", a.IP + " (" + a.Source + ")"})
	}
	for _, ip := range v.FloatingIPs {
		d = append(d, [2]string{"Floating IP", ip})
	}
	d = append(d, [][2]string{
		{"Flavor", v.Flavor.Name + " (" + command.SizeText(v.Flavor.VCPUs, v.Flavor.MemoryMiB, v.Flavor.DiskGiB) + ")"},
		{"GPUs", command.GPUText(v.Flavor.GPUs, v.Flavor.GPUPool)},
		{"Snapshots", snapshotText(v.Snapshots)},
		{"Image", strings.TrimSpace(v.Image.Name + " " + v.Image.Version)}, {"Image SHA-256", v.Image.SHA256},
		{"ISO", isoText(v.ISO)},
		{"Labels", display.LabelText(v.Labels)}, {"Owner", v.Owner}, {"Description", v.Description},
		{"Volumes", volumeText(v.Volumes)}, {"Expires", command.TimeText(v.ExpiresAt)}, {"Kept until", command.TimeText(v.BinnedUntil)},
		{"Protected", display.YesNo(v.DeletionProtection)}, {"Generation", strconv.FormatInt(v.Generation, 10)},
		{"Created", display.RFC3339(v.CreatedAt)}, {"Updated", display.RFC3339(v.UpdatedAt)},
	}...)
	if v.SecureBoot || v.TPM {
		d = append(d, [2]string{"Secure Boot", display.YesNo(v.SecureBoot)}, [2]string{"TPM", display.YesNo(v.TPM)})
	}
	if v.AutoRestart != nil {
		d = append(d, [2]string{"Auto restart", display.YesNo(*v.AutoRestart)})
	}
	if j := v.LastJob; j != nil {
		d = append(d, [2]string{"Last job", string(j.ID) + " " + command.LastJobText(j)})
		if j.Error != nil {
			d = append(d, [2]string{"Error", j.Error.Message}, [2]string{"Hint", j.Error.Hint})
		}
	}
	for _, c := range v.Conditions {
		d = append(d, [2]string{"Condition", c.Type + " (" + c.Reason + ") since " + display.RFC3339(c.Since) + ": " + c.Message})
	}
	return d
}

func volumeText(all []hcp.VolumeView) string {
	parts := make([]string, len(all))
	for i, v := range all {
		parts[i] = v.Name + " (" + strconv.Itoa(v.SizeGiB) + " GiB, " + string(v.State) + ")"
	}
	return strings.Join(parts, ", ")
}

// serviceText names the managed resource of a VM and its role there, as in "database orders, m1 (primary)".
func serviceText(s *v1.VMService) string {
	switch {
	case s == nil:
		return ""
	case s.Role == "":
		return s.Kind + " " + s.Name + ", " + s.Member
	}
	return s.Kind + " " + s.Name + ", " + s.Member + " (" + s.Role + ")"
}

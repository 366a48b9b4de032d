package resources

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// planVM sends requests only for a VM that is resized or replaced, or whose NICs or addresses can change.
func planVM(ctx context.Context, s *session.Session, p *object.Plan) error {
	if p.Old == nil && hasExpired(p.Config) { // An error would also block tofu destroy once HCP has deleted an expired VM.
		p.Warnings = append(p.Warnings, "expires_at is in the past, so HCP will refuse to create the VM. Set a later time, or remove it.")
	}
	if err := checkVM(p); err != nil || p.Old == nil {
		return err
	}
	if p.Has("port_security") && p.Old["port_security"] != nil { // The state of an earlier release lacks it until a refresh.
		p.Replace = append(p.Replace, "port_security")
	}
	if len(p.Replace) > 0 {
		if err := checkUnprotected(ctx, s, p.Old); err != nil {
			return fmt.Errorf("a change of %s replaces the VM, but %w", strings.Join(p.Replace, ", "), err)
		}
		warnOfUnknownReplacement(p)
		return checkAddressesAreFreed(ctx, s, p)
	}
	if err := checkNotBlocking(s, p); err != nil {
		return err
	}
	// A new order is recorded, although it changes nothing in HCP. Otherwise a later plan that has an unknown value in
	// nics would show the configured order, and its apply would fail by returning to the order of the state.
	if p.Config["nics"] != nil && !slices.EqualFunc(nicsIn(p.Config), nicsIn(p.New), nic.sharesNetwork) {
		p.New["nics"] = p.Config["nics"]
	}
	if p.Has("name") {
		s.Renames.Store("vm/"+p.New.String("name"), p.Old["id"])
	}
	switch state := hcp.State(p.Old.String("state")); {
	case state == hcp.StateError:
		p.Warnings = append(p.Warnings, "The VM is in the error state. Run hcpctl vm explain "+p.Old.String("id")+
			" to see why, or replace the VM with tofu apply -replace=ADDRESS.")
	case state == hcp.StateDeleting:
		p.Warnings = append(p.Warnings, "The VM is being deleted. When it is gone, the next apply creates a new one.")
	case (state == hcp.StatePaused || state == hcp.StateSuspended) && p.Has(hardwareAttributes()...) && p.New["power"] == "running":
		return fmt.Errorf("the VM is %s, so its flavor, disk, NICs and ISO cannot be changed; run hcpctl vm resume %s first",
			state, p.Old.String("id"))
	}
	mayStop := p.New["allow_stopping_for_update"] != false && p.Old["power"] == "running" && p.New["power"] != "stopped"
	if mayStop && p.Has("flavor") || p.Has("expires_at") && hasExpired(p.Old) {
		for _, name := range addressAttributes() {
			p.New[name] = object.Unknown{}
		}
	}
	if err := planNICs(ctx, s, p); err != nil {
		return err
	}
	if mayStop && p.Has("nics", "iso", "iso_boot", "disk_gib") {
		p.Warnings = append(p.Warnings, mayStopWarning)
	}
	return planResize(ctx, s.Project(p.Old.String("project")), p, mayStop)
}

// warnOfUnknownReplacement explains a replacement that only unknown values cause.
func warnOfUnknownReplacement(p *object.Plan) {
	if !slices.ContainsFunc(p.Replace, func(name string) bool { return object.IsKnown(p.New[name]) }) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("The VM will be replaced because %s is unknown until the apply, even if the value "+
			"turns out to be the same. If you do not intend that, first apply the source of the value with -target.", p.Replace[0]))
	}
}

const mayStopWarning = "If the change cannot be applied while the VM runs, the VM will be stopped and started again."

func hardwareAttributes() []string { return []string{"flavor", "disk_gib", "nics", "iso", "iso_boot"} }

func hasExpired(v object.Values) bool {
	expiry, err := time.Parse(time.RFC3339, v.String("expires_at"))
	return err == nil && isPast(expiry)
}

func checkVM(p *object.Plan) error {
	c := p.Config
	userData := slices.DeleteFunc([]string{"user_data", "user_data_base64", "user_data_wo"}, func(name string) bool { return c.String(name) == "" })
	_, timeErr := time.Parse(time.RFC3339, c.String("expires_at"))
	timeout, _ := time.ParseDuration(c.String("wait_for_ip_timeout"))
	switch {
	case len(userData) > 1:
		return fmt.Errorf("set only one of %s", strings.Join(userData, " and "))
	case c["port_security"] == false && c["security_groups"] != nil && len(asList(c["security_groups"])) > 0 && object.IsKnown(c["security_groups"]):
		return errors.New("a VM with port_security = false cannot have security_groups")
	case c.Bool("iso_boot") && c["iso"] == nil:
		return errors.New("iso_boot requires iso")
	case c.String("wait_for_ip_timeout") != "" && timeout <= 0:
		return fmt.Errorf("wait_for_ip_timeout is %q, but must be a positive duration such as 10m", c["wait_for_ip_timeout"])
	case c.String("expires_at") != "" && timeErr != nil:
		return fmt.Errorf("expires_at is %q, but must be an RFC 3339 time such as 2030-01-31T18:00:00Z", c["expires_at"])
	case (len(p.Replace) > 0 || p.Has("expires_at")) && hasExpired(c):
		return fmt.Errorf("expires_at is %s, which is in the past; set a later time, or remove it", c["expires_at"])
	case c["disk_gib"] != nil && object.IsKnown(c["disk_gib"]) && c.Int("disk_gib") < 1:
		return errors.New("disk_gib must be at least 1; omit it to use the flavor's size")
	case object.IsKnown(c["nics"]):
		return checkNICs(nil, nicsIn(c))
	}
	return nil
}

// checkUnprotected fails the plan, because the apply would destroy the VM's volumes before HCP refuses to delete the VM.
func checkUnprotected(_ context.Context, _ *session.Session, have object.Values) error {
	if have.Bool("deletion_protection") {
		return fmt.Errorf("the VM has deletion protection; first apply deletion_protection = false, "+
			"or run hcpctl vm update %s --no-protect", have.String("id"))
	}
	return nil
}

// checkAddressesAreFreed refuses a replacement that would destroy the VM and then fail to create the new one.
func checkAddressesAreFreed(ctx context.Context, s *session.Session, p *object.Plan) error {
	if p.Old.Bool("skip_recycle_bin") || !slices.ContainsFunc(nicsIn(p.Config), nic.isStatic) {
		return nil
	}
	project := s.Project(p.Old.String("project"))
	vm, nics, err := readNICs(ctx, s, p.Old, nicsIn(p.Config))
	if err != nil {
		return ignoreNotFound(err)
	}
	for _, n := range nics {
		if !n.isStatic() || !slices.ContainsFunc(nicsOf(vm), n.isMetBy) {
			continue
		}
		if tried, _ := project.DeleteVM(ctx, p.Old.String("id"), client.DryRun()); tried.Job.Kind == hcp.JobBin {
			return fmt.Errorf("the VM would be replaced, but the old one would keep the address %s in the recycle bin; "+
				"first apply skip_recycle_bin = true, or choose another address", n.Address)
		}
	}
	return nil
}

func planResize(ctx context.Context, project *client.Project, p *object.Plan, mayStop bool) error {
	old, size := p.Old.Int("disk_gib"), p.New.Int("disk_gib")
	if object.IsKnown(p.New["disk_gib"]) && size < old {
		return fmt.Errorf("the boot disk has %d GiB and cannot shrink to %d GiB; set disk_gib to at least %[1]d, "+
			"or replace the VM with tofu taint", old, size)
	}
	if !p.Has("flavor") {
		return nil
	}
	var flavor v1.Flavor
	if ref := p.New.String("flavor"); ref != "" {
		var err error
		if flavor, err = project.GetFlavor(ctx, ref); err != nil && !session.IsNotFound(err) {
			return err
		}
	}
	if p.Config["disk_gib"] == nil && (flavor.ID == "" || flavor.DiskGiB > old) {
		p.New["disk_gib"] = object.Unknown{} // The same apply may replace the flavor.
	}
	warning := mayStopWarning
	if flavor.ID != "" {
		// The limits of a live resize differ from VM to VM. Other refusals, such as for quota, may end during the apply.
		_, err := project.ResizeVM(ctx, p.Old.String("id"), v1.ResizeVM{Flavor: string(flavor.ID), DiskGiB: max(old, size)}, client.DryRun())
		switch {
		case err == nil:
			return nil
		case hasReason(err, "gpu_change"):
			return err
		case hasReason(err, "not_stopped") && mayStop:
			warning = "The VM will be stopped and started again: " + hcp.AsError(err).Message + "."
		case hasReason(err, "not_stopped") && p.Old["power"] == "running" && p.New["power"] == "running":
			return needsStop(err)
		}
	}
	if mayStop && !slices.Contains(p.Warnings, warning) {
		p.Warnings = append(p.Warnings, warning)
	}
	return nil
}

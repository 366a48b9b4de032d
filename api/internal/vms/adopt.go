package vms

import (
	"cmp"
	"fmt"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// adoptRoutes take machines that HCP did not make, and let machines go.
func adoptRoutes() []rest.Route {
	accepted := hcp.AcceptedView{}
	adopt := rest.OpsRoute("ops.clusters.adopt", "POST", "/clusters/{cluster}/adopt", auth.ClusterAdopt, "cluster adopt",
		"Adopt an unmanaged VM into a project", v1.AdoptMachine{}, accepted, adoptMachine)
	unmanage := rest.OpsRoute("ops.vms.unmanage", "POST", "/vms/{vm}/unmanage", auth.OpsVMUnmanage, "vm unmanage",
		"Stop managing a VM without deleting it", v1.UnmanageVM{}, accepted, unmanageVM)
	routes := []rest.Route{adopt, unmanage}
	for i := range routes {
		routes[i].Async, routes[i].Audit, routes[i].Status = true, rest.AuditActor, 0
	}
	return routes
}

// adoptMachine looks at the machine, judges whether it may be taken, and hands a
// record of it to the VM's owner, who accepts or refuses it in one commit.
func adoptMachine(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.AdoptMachine
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if !in.Consent && !c.IsDryRun {
		return rest.Answer{}, rest.BadField("/consent", "consent_needed", "adopting a VM requires its owner's consent; set consent to true")
	}
	vm, err := adoptedVM(s, c, in)
	if err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterInspect, Cluster: vm.Cluster, Ref: in.ProviderRef})
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return rest.Answer{}, rest.BadField("/provider_ref", "not_found", "the cluster has no VM with this provider ID")
	}
	if err != nil {
		return rest.Answer{}, err
	}
	var m hcp.Machine
	if err := rest.UnmarshalAnswer(a, &m); err != nil {
		return rest.Answer{}, err
	}
	if in.Rebind {
		return rebindVM(s, c, in, vm, m)
	}
	if vm.Adoption.Was, err = judgeMarker(s, c, vm.Cluster, m, hcp.VMID(in.TakeOver)); err != nil {
		return rest.Answer{}, err
	}
	fillAdopted(&vm, m, c.Now())
	c.Target = hcp.LRNOfVM(vm.Region, vm.Project, vm.ID)
	out, err := s.Accept(c, hcp.Command{Verb: hcp.VerbAdopt, Cluster: vm.Cluster, VM: vm.ID,
		Create: &hcp.CreateVM{VM: vm, Claim: m.Sizes()}})
	if err != nil && hcp.AsError(err).Reason == "ref_taken" {
		err = alreadyManaged()
	}
	if err == nil && c.IsDryRun {
		return adoptPlan(s, c, vm, m)
	}
	return out, err
}

func alreadyManaged() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "already_managed", "the VM is already managed by HCP or is being adopted")
}

// judgeMarker says whether a machine that bears this marker may be adopted, and as
// whose. Who is not known here is a VM of another HCP.
func judgeMarker(s *rest.Server, c *rest.Call, cluster hcp.ClusterID, m hcp.Machine, takeOver hcp.VMID) (was hcp.VMID, err error) {
	if holder, err := s.Store.VMByRef(c.Ctx, cluster, m.Ref.ID); err == nil {
		return "", alreadyManaged().WithDetail("vm", string(holder.VM.ID))
	} else if !hcp.IsCode(err, hcp.CodeNotFound) {
		return "", err
	}
	if takeOver != "" && takeOver != m.Marker {
		return "", hcp.Errorf(hcp.CodeConflict, "wrong_marker", "the VM does not carry the ownership marker that was named for the takeover").
			WithHint("compare the provider ID and the marker with the list of orphans")
	}
	if m.Marker == "" {
		return "", nil
	}
	k, err := s.Store.GetVM(c.Ctx, "", string(m.Marker))
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return m.Marker, checkUnknownMarker(s, c, m, takeOver != "")
	case err != nil:
		return "", err
	case k.VM.HasCounterpartAt(cluster, m.Ref.ID):
		return "", alreadyManaged().WithDetail("vm", string(k.VM.ID)).WithHint("it is the retired copy of a VM; confirm the move or roll it back")
	case k.VM.IsLate(m.Ref.ID, c.Now()):
		return "", hcp.Errorf(hcp.CodeConflict, "cleanup_pending", "the VM carries the ownership marker of a deleted VM, and cleanup is pending").
			WithDetail("vm", string(k.VM.ID))
	case k.VM.Lifecycle != hcp.LifecycleDeleted && k.VM.Ref == nil: // it may be just what the VM waits for
		return "", alreadyManaged().WithDetail("vm", string(k.VM.ID))
	}
	return m.Marker, nil // left by a deleted VM, or a copy of one that has its own machine
}

// checkUnknownMarker refuses a marker that may be another installation's, unless the request takes it over.
func checkUnknownMarker(s *rest.Server, c *rest.Call, m hcp.Machine, isTakeover bool) error {
	if isTakeover {
		c.Reason = fmt.Sprintf("takeover of the ownership marker %s of installation %s", m.Marker, cmp.Or(m.Installation, "unknown"))
		return nil
	}
	inst, _, err := persistence.ReadInstallation(c.Ctx, s.Store)
	if err != nil || m.Installation != "" && m.Installation == inst.ID { // The VM is newer than a restored backup.
		return err
	}
	refusal := hcp.Errorf(hcp.CodeConflict, "foreign_marker", "the VM carries the ownership marker of another HCP installation").
		WithHint("release it from that installation first; if that installation is lost, use hcpctl cluster adopt --take-over MARKER").
		WithDetail("marker", string(m.Marker))
	if m.Installation != "" {
		refusal = refusal.WithDetail("installation", m.Installation)
	}
	return refusal
}

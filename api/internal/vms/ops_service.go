package vms

import (
	"encoding/json"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// owners has the managed resources whose VMs one response shows, by ID.
type owners map[string]resource.Resource

// serviceOf returns nil for a VM that is no part of a managed resource.
func (o owners) serviceOf(c *rest.Call, vm hcp.VM) (*v1.VMService, error) {
	if !vm.Project.IsSystem() {
		return nil, nil
	}
	k, hasOwner := c.Server.Kinds.OfID(vm.Parent)
	if _, isRead := o[vm.Parent]; hasOwner && !isRead {
		stored, err := persistence.ResourcesOf(c.Server.Store).GetResource(c.Ctx, vm.Project, k.Name, vm.Parent)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		o[vm.Parent] = stored.Resource
	}
	r := o[vm.Parent]
	if r.ID == "" {
		return nil, nil
	}
	service := &v1.VMService{Kind: r.Kind, ID: r.ID, Name: r.Name, Project: r.Project.Tenant()}
	if i := slices.IndexFunc(r.Parts, func(p resource.Part) bool { return p.ID == string(vm.ID) }); i >= 0 {
		service.Member, service.Role = memberIn(r, r.Parts[i].Slot)
	}
	return service, nil
}

// memberIn finds a slot in the members of a status. A member that has moved has a slot such as m1-vm2.
func memberIn(r resource.Resource, slot string) (name, role string) {
	var status struct {
		Members []struct{ Name, Role string } `json:"member_status"`
	}
	_ = json.Unmarshal(r.Status, &status) // Not every kind has members, and not all members have a role.
	for _, m := range status.Members {
		if slot == m.Name || strings.HasPrefix(slot, m.Name+"-") {
			return m.Name, m.Role
		}
	}
	return slot, ""
}

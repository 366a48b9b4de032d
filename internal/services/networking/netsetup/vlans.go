package netsetup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// VLANs returns the mappings in the order of their VLAN IDs.
func (s *Service) VLANs(ctx context.Context) ([]network.VLAN, error) {
	vlans, err := persistence.ReadRecords[network.VLAN](ctx, s.Store, persistence.RecordSubnetVLAN, "")
	slices.SortFunc(vlans, func(a, b network.VLAN) int { return a.ID - b.ID })
	return vlans, err
}

// VLANOf returns the mapping of a subnet, and its record.
func (s *Service) VLANOf(ctx context.Context, subnet string) (v network.VLAN, r persistence.Record, err error) {
	if r, err = s.Store.GetRecord(ctx, persistence.RecordSubnetVLAN, subnet); hcp.IsCode(err, hcp.CodeNotFound) {
		err = hcp.NotFound("VLAN mapping")
	} else if err == nil {
		err = json.Unmarshal(r.Body, &v)
	}
	return v, r, err
}

// Subnet finds a subnet of any project by its ID, or by PROJECT/NAME.
func (s *Service) Subnet(ctx context.Context, ref string) (resource.Resource, error) {
	var st persistence.ResourceState
	var err error = hcp.NotFound("subnet")
	if project, name, isNamed := strings.Cut(ref, "/"); isNamed {
		var r persistence.Record
		if r, err = s.Store.GetRecord(ctx, persistence.RecordProject, project); err == nil {
			st, err = persistence.ResourcesOf(s.Store).GetResource(ctx, hcp.ProjectID(r.ID), networking.KindSubnet, name)
		}
	} else if hcp.IsID(hcp.IDKindOf(networking.KindSubnet), ref) {
		st, err = persistence.ResourcesOf(s.Store).LoadResource(ctx, ref)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = hcp.NotFound("subnet").WithHint("name the subnet by its ID, its LRN or PROJECT/NAME")
	}
	return st.Resource, err
}

// PutVLAN validates a mapping and returns its commit, after which the caller calls Apply. Unless isDryRun, it first
// makes sure that the provider no longer bridges the VLAN to another subnet.
func (s *Service) PutVLAN(ctx context.Context, subnet resource.Resource, v network.VLAN, clusters map[hcp.ClusterID]hcp.Cluster, isDryRun bool) (c persistence.Commit, err error) {
	provider, err := s.providerWith(ctx, optionVLANNetwork, "a VLAN mapping")
	if err != nil {
		return c, err
	}
	if isPublicVLAN(provider, v.ID) {
		return c, conflict("vlan_taken", "choose another VLAN", "VLAN %d is the public network of provider %s", v.ID, provider.Name)
	}
	if err := s.checkZone(ctx, subnet, clusters); err != nil {
		return c, err
	}
	if err := s.checkExclusive(ctx, v); err != nil {
		return c, err
	}
	old, record, err := s.VLANOf(ctx, subnet.ID)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return c, err
	}
	if _, err := s.Use(ctx, network.Service); err != nil {
		return c, err
	}
	if !isDryRun { // The releases are read after the mappings, because deleting a subnet turns the one into the other.
		if err := s.settle(ctx, func(r network.VLAN) bool { return r.ID == v.ID && r.Subnet != v.Subnet }); err != nil {
			return c, conflict("vlan_still_bridged", "check the provider with hcpctl provider list, and repeat the request",
				"VLAN %d may still be bridged to its previous subnet: %s", v.ID, hcp.AsError(err).Message)
		}
	}
	change, err := withBody(persistence.Record{Kind: persistence.RecordSubnetVLAN, ID: v.Subnet, Name: strconv.Itoa(v.ID), Parent: string(v.Project), Version: record.Version}, v)
	c.Records, c.Needs = append(c.Records, change), []persistence.Reference{{Kind: persistence.RecordResource, ID: v.Subnet}}
	for id := range clusters {
		c.Needs = append(c.Needs, persistence.Reference{Kind: persistence.RecordCluster, ID: string(id)})
	}
	if record.Version > 0 && old.ID != v.ID {
		c.Records = append(c.Records, s.releaseOf(record))
	}
	return c, err
}

// DeleteVLAN returns the commit that removes a subnet's mapping, after which the caller calls Apply.
func (s *Service) DeleteVLAN(ctx context.Context, subnet string) (persistence.Commit, error) {
	_, record, err := s.VLANOf(ctx, subnet)
	return persistence.Commit{Records: []persistence.RecordChange{{Record: record, Delete: true}, s.releaseOf(record)}}, err
}

// releaseOf keeps a mapping's VLAN from other subnets until the provider has been updated.
func (s *Service) releaseOf(mapping persistence.Record) persistence.RecordChange {
	id := fmt.Sprintf("%s/%d", mapping.ID, s.Clock.Now().UnixMicro())
	return persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordVLANRelease, ID: id, Parent: mapping.ID, Body: mapping.Body}}
}

// Apply updates a subnet at the provider after its mapping has changed.
func (s *Service) Apply(ctx context.Context, subnet string) error {
	if err := s.Syncer.Sync(ctx, subnet); err != nil {
		return hcp.Errorf(hcp.CodeConflict, "vlan_not_applied", "the change was saved, but the provider has not applied it: %s", hcp.AsError(err).Message).
			WithHint("check the provider with hcpctl provider list; HCP applies the change when it works again").WithCause(err)
	}
	return nil
}

// SettleReleases frees the VLANs of former mappings, after it has updated their subnets at the provider.
func (s *Service) SettleReleases(ctx context.Context) error {
	err := s.settle(ctx, func(network.VLAN) bool { return true })
	if hcp.IsCode(err, hcp.CodeProviderUnavailable) { // The provider's health reports that.
		return nil
	}
	return err
}

func (s *Service) settle(ctx context.Context, selects func(network.VLAN) bool) error {
	releases, err := s.Store.ListRecords(ctx, persistence.RecordVLANRelease, "")
	for _, r := range releases {
		var v network.VLAN
		if err := json.Unmarshal(r.Body, &v); err != nil {
			return err
		}
		if selects(v) {
			err = errors.Join(err, s.settleOne(ctx, r))
		}
	}
	return err
}

func (s *Service) settleOne(ctx context.Context, release persistence.Record) error {
	if err := s.Syncer.Sync(ctx, release.Parent); err != nil && hcp.AsError(err).Reason != backend.ReasonNoProvider {
		return err
	}
	err := s.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: release, Delete: true}}})
	if refusal, isRefused := persistence.RefusalOf(err); isRefused && refusal.Kind == persistence.RefusedVersion {
		return nil // Another caller has done the same.
	}
	return err
}

func isPublicVLAN(p backend.Provider, id int) bool {
	public, _ := strconv.Atoi(p.Options[optionPublicVLAN])
	return public == id && p.Options[optionPublicNetwork] == p.Options[optionVLANNetwork]
}

func (s *Service) checkZone(ctx context.Context, r resource.Resource, clusters map[hcp.ClusterID]hcp.Cluster) error {
	subnet, err := kind.Decode[networking.SubnetSpec, networking.SubnetStatus](r)
	if err != nil {
		return err
	}
	var zone hcp.Zone
	record, err := s.Store.GetRecord(ctx, persistence.RecordZone, subnet.Status.ZoneID)
	if err == nil {
		err = json.Unmarshal(record.Body, &zone)
	}
	for id, cluster := range clusters {
		if err == nil && !slices.ContainsFunc(zone.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == id }) {
			err = hcp.InvalidField("/clusters/"+cluster.Name, "outside_zone", fmt.Sprintf("cluster %s is not in the subnet's zone %s", cluster.Name, zone.Name))
		}
	}
	return err
}

// checkExclusive refuses a mapping that would connect its subnet to another subnet or to an operator's network.
func (s *Service) checkExclusive(ctx context.Context, v network.VLAN) error {
	others, err := s.VLANs(ctx)
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(other network.VLAN) bool { return other.Subnet == v.Subnet })
	if i := slices.IndexFunc(others, func(other network.VLAN) bool { return other.ID == v.ID }); i >= 0 {
		return conflict("vlan_taken", "choose another VLAN; hcpctl vlan list shows those in use", "VLAN %d is mapped to subnet %s", v.ID, others[i].Subnet)
	}
	networks, err := persistence.ReadRecords[hcp.Network](ctx, s.Store, persistence.RecordNetwork, "")
	for cluster, on := range v.On {
		if hcp.CheckName(on) != nil {
			return hcp.InvalidField("/clusters", "invalid_network", "the provider network name for a cluster is not valid")
		}
		if _, tag := splitTag(on); tag != 0 && tag != v.ID {
			return hcp.InvalidField("/clusters", "vlan_mismatch", fmt.Sprintf("provider network %s has the tag %d, but the VLAN is %d", on, tag, v.ID))
		}
		if err := checkUnmapped(others, cluster, on); err != nil {
			return err
		}
		if i := slices.IndexFunc(networks, func(n hcp.Network) bool { return isSameNetwork(n.On[cluster], on) }); i >= 0 {
			return conflict("provider_network_taken", "give the subnet a provider network of its own", "provider network %s is used by network %s", on, networks[i].Name)
		}
	}
	return err
}

func checkUnmapped(vlans []network.VLAN, cluster hcp.ClusterID, on string) error {
	if on == hcp.OnOVN {
		return hcp.InvalidField("/clusters", "invalid_network", "the provider network name "+on+" is reserved")
	}
	for _, v := range vlans {
		if isSameNetwork(v.On[cluster], on) {
			return conflict("provider_network_taken", "choose another provider network; hcpctl vlan list shows those in use",
				"provider network %s is mapped to subnet %s", on, v.Subnet)
		}
	}
	return nil
}

// splitTag splits a provider network such as vmbr0:100. Without a numeric tag, it returns the whole name.
func splitTag(on string) (name string, tag int) {
	name, suffix, _ := strings.Cut(on, ":")
	if tag, err := strconv.Atoi(suffix); err == nil {
		return name, tag
	}
	return on, 0
}

func isSameNetwork(a, b string) bool {
	nameA, tagA := splitTag(a)
	nameB, tagB := splitTag(b)
	return nameA == nameB && tagA == tagB
}

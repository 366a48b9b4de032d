package admission

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// recentOptions lists the cluster options that the first release rejects, by driver.
func recentOptions() map[string][]string {
	return map[string][]string{
		"libvirt": {"connect_timeout", "cpu_model", "hotplug", "migration_addresses", "migration_tls", "migration_uri", "ovn_bridge", "rbd_pools"},
		"proxmox": {"cpu_type", "hotplug", "iso_storage"},
		"sim":     {"ovn_bridge"},
		"vsphere": {"boot_log", "hotplug", "iso_datastore"},
	}
}

// refuseRecentOptions refuses to add an option with which a node that is not upgraded could not open the cluster.
func (s *Service) refuseRecentOptions(ctx context.Context, put *hcp.PutCluster) error {
	if put == nil {
		return nil
	}
	if len(put.Cluster.StorageClasses()) > 0 {
		return s.requireFormat(ctx, volumes.Kind().Format(), "a storage class cannot be set")
	}
	for _, key := range recentOptions()[put.Cluster.Driver] {
		if _, isSet := put.Cluster.Options[key]; isSet && (put.Base == nil || put.Base.Options[key] == "") {
			return s.requireFormat(ctx, hcp.FormatVMDevices, "the option "+key+" cannot be set")
		}
	}
	return nil
}

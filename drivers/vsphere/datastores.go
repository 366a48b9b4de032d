package vsphere

import (
	"slices"

	"github.com/vmware/govmomi/vim25/mo"
)

func (s *site) datastoresOf(c mo.ComputeResource) (list []mo.Datastore) {
	for _, ref := range c.Datastore {
		if ds, ok := s.datastore(ref); ok {
			list = append(list, ds)
		}
	}
	return list
}

func (s *site) datastoreNamed(at home, name string) (mo.Datastore, bool) {
	for _, ds := range s.datastoresOf(at.compute) {
		if ds.Name == name {
			return ds, true
		}
	}
	return mo.Datastore{}, false
}

// isIn reports whether name is the datastore or its datastore cluster.
func (s *site) isIn(ds mo.Datastore, name string) bool {
	return ds.Name == name || ds.Parent != nil && s.parents[*ds.Parent].name == name
}

// homeDatastore returns the datastore of a VM's configuration file. The first of its datastores
// may hold only an ISO image or a volume.
func (s *site) homeDatastore(m mo.VirtualMachine) (mo.Datastore, bool) {
	for _, ref := range m.Datastore {
		if ds, ok := s.datastore(ref); ok && ds.Name == datastoreIn(m.Config.Files.VmPathName) {
			return ds, true
		}
	}
	if len(m.Datastore) == 0 {
		return mo.Datastore{}, false
	}
	return s.datastore(m.Datastore[0])
}

// offlineWarnings names the cluster's datastores that no host can access.
func (s *site) offlineWarnings(at home) (warnings []string) {
	for _, ds := range s.datastoresOf(at.compute) {
		if !ds.Summary.Accessible {
			warnings = append(warnings, "datastore "+ds.Name+" is inaccessible")
		}
	}
	slices.Sort(warnings)
	return warnings
}

package libvirt

import "github.com/lotuscloud/hcp/drivers"

// IsSubscribed reports whether the driver receives the lifecycle events of every host.
func IsSubscribed(d drivers.Driver) bool {
	for _, h := range d.(*Driver).hosts {
		if h.watched.Load() == 0 {
			return false
		}
	}
	return true
}

package canonical

import (
	"cmp"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp"
)

// SameCluster reports whether two registrations reach the same cluster, as far as their endpoints show.
// One vCenter serves several clusters, which the options tell apart.
func SameCluster(a, b hcp.Cluster) bool {
	if a.Driver != b.Driver {
		return false
	}
	if a.Driver == "vsphere" &&
		(a.Options["datacenter"] != b.Options["datacenter"] || a.Options["cluster"] != b.Options["cluster"]) {
		return false
	}
	others := hosts(b)
	return slices.ContainsFunc(hosts(a), func(h string) bool { return slices.Contains(others, h) })
}

// hosts returns what each of the cluster's endpoints connects to: a host, a port and, for libvirt, a socket.
func hosts(c hcp.Cluster) (list []string) {
	for endpoint := range strings.SplitSeq(c.Endpoint, ",") {
		u, err := url.Parse(strings.TrimSpace(endpoint))
		if err != nil || u.Scheme == "" {
			continue
		}
		name := IP(strings.TrimSuffix(strings.ToLower(u.Hostname()), "."))
		host := net.JoinHostPort(name, cmp.Or(strings.TrimLeft(u.Port(), "0"), defaultPort(c.Driver, u.Scheme)))
		if c.Driver == "libvirt" {
			host += path.Clean(cmp.Or(u.Query().Get("socket"), "/run/libvirt/libvirt-sock"))
		}
		list = append(list, host)
	}
	return list
}

func defaultPort(driver, scheme string) string {
	if driver == "proxmox" {
		return "8006"
	}
	return map[string]string{"http": "80", "https": "443", "qemu+ssh": "22", "qemu+tcp": "16509"}[scheme]
}

// Package services registers the services. Each has one folder below this one; see docs/how-to/add-a-service.md.
package services

import (
	"github.com/lotuscloud/hcp/internal/compute/drain"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/compute/verification"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/alarms"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/costs"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/kafka"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	metering "github.com/lotuscloud/hcp/internal/services/metering/settings"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/regions"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	notifications "github.com/lotuscloud/hcp/internal/services/subscriptions/settings"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/internal/services/vpn"
)

// Registration is a service's line in List. Importing it links no driver, route or command.
type Registration struct {
	// Folder is below internal/services. make gen wires in its packages server, routes and commands, and its alerts.yaml.
	Folder   string
	Kinds    kind.Registry
	Settings []config.Setting
	Metrics  []metric.Family
	// Provider is set if the kinds need a provider other than a hypervisor.
	Provider backend.Type
	// Title heads the service's section in the help of hcpctl, and HelpOrder sorts the sections.
	Title     string
	HelpOrder int
}

// List returns the services. List a service after those whose kinds it refers to, and run make gen after a change.
func List() []Registration {
	list := []Registration{
		{
			Folder:    "subscriptions",
			Title:     "Notifications",
			Kinds:     subscriptions.Kinds(),
			Settings:  notifications.All(),
			Metrics:   subscriptions.Metrics(),
			HelpOrder: 60,
		},
		{Folder: "networking", Title: "Networking", Kinds: networking.Kinds(), Provider: network.ProviderType(), HelpOrder: 30},
		{Folder: "dnszones", Title: "DNS", Kinds: dnszones.Kinds(), Provider: dns.ProviderType(), HelpOrder: 40},
		{Folder: "buckets", Title: "Object storage", Kinds: buckets.Kinds(), Provider: objectstore.ProviderType(), HelpOrder: 50},
		{Folder: "keyvault", Title: "Key vault", Kinds: keyvault.Kinds(), Settings: keyvault.Settings(), HelpOrder: 52},
		{Folder: "volumes", Title: "Volumes", Kinds: volumes.Kinds(), HelpOrder: 10},
		{
			Folder:    "servicevms",
			Title:     "Managed services",
			Kinds:     servicevms.Kinds(),
			Settings:  servicevms.Settings(),
			Metrics:   servicevms.Metrics(),
			HelpOrder: 56,
		},
		{Folder: "databases", Title: "Databases", Kinds: databases.Kinds(), HelpOrder: 55},
		{Folder: "kubernetes", Title: "Kubernetes", Kinds: kubernetes.Kinds(), HelpOrder: 54},
		{Folder: "edge", Title: "HTTP load balancing", Kinds: edge.Kinds(), Settings: edge.Settings(), HelpOrder: 35},
		{Folder: "vpn", Title: "VPN", Kinds: vpn.Kinds(), HelpOrder: 36},
		{Folder: "shares", Title: "File shares", Kinds: shares.Kinds(), Provider: filestore.ProviderType(), HelpOrder: 51},
		{
			Folder:    "backups",
			Title:     "Backups",
			Kinds:     backups.Kinds(),
			Settings:  backups.Settings(),
			Metrics:   backups.Metrics(),
			Provider:  backuptarget.ProviderType(),
			HelpOrder: 20,
		},
		{
			Folder:    "servicebus",
			Title:     "Service bus",
			Kinds:     servicebus.Kinds(),
			Settings:  servicebus.Settings(),
			Metrics:   servicebus.Metrics(),
			HelpOrder: 53,
		},
		{Folder: "containers", Title: "Containers and functions", Kinds: containers.Kinds(), Settings: containers.Settings(), HelpOrder: 54},
		{Folder: "regions", Title: "Regions", Settings: regions.Settings(), Metrics: regions.Metrics(), HelpOrder: 65},
		{Folder: "kafka", Title: "Kafka", Settings: kafka.Settings(), Metrics: kafka.Metrics(), HelpOrder: 67},
		{Folder: "metering", Title: "Metering", Settings: metering.All(), HelpOrder: 70},
		{Folder: "costs", Title: "Costs", Kinds: costs.Kinds(), Metrics: costs.Metrics(), HelpOrder: 71},
	}
	var watched kind.Registry
	for _, s := range list {
		watched = append(watched, s.Kinds...)
	}
	return append(list,
		Registration{Folder: "alarms", Title: "Alarms", Kinds: alarms.Kinds(watched), Metrics: alarms.Metrics(), HelpOrder: 59})
}

// All returns the kinds of the services and those of compute, each after the kinds that it refers to.
func All() kind.Registry {
	all := kind.Registry{sshkeys.Kind()}
	for _, s := range List() {
		all = append(all, s.Kinds...)
	}
	return append(all, drain.Kind(), verification.Kind())
}

// Settings returns the configuration keys that the services declare.
func Settings() (all []config.Setting) {
	for _, s := range List() {
		all = append(all, s.Settings...)
	}
	return all
}

// Metrics returns the Prometheus metrics that the services declare, and that of their health.
func Metrics() (all []metric.Family) {
	for _, s := range List() {
		all = append(all, s.Metrics...)
	}
	return append(all, kind.UnhealthyResources)
}

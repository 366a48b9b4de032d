// Package services registers the kinds of resources. Each has its own package below this one.
package services

import (
	"github.com/lotuscloud/hcp/internal/compute/drain"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/compute/verification"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// All returns the registered kinds. List a kind after those that it refers to.
func All() kind.Registry {
	return kind.Registry{
		sshkeys.Kind(),
		subscriptions.Kind(),
		networking.VPCKind(),
		networking.SubnetKind(),
		networking.SecurityGroupKind(),
		networking.RuleKind(),
		networking.LoadBalancerKind(),
		networking.FloatingIPKind(),
		dnszones.ZoneKind(),
		dnszones.RecordKind(),
		buckets.Kind(),
		buckets.KeyKind(),
		volumes.Kind(),
		volumes.SnapshotKind(),
		backups.Kind(),
		backups.ScheduleKind(),
		backups.CheckKind(),
		drain.Kind(),
		verification.Kind(),
	}
}

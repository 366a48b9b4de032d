package main

import (
	"path/filepath"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	vmbackups "github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/rgw"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn"
)

// openBackends sets up the providers that are not hypervisors. It does not connect to them.
func (p *plane) openBackends() (closeAll func()) {
	p.backends = &backend.Registry{Store: p.store, Sealer: p.sealer, Clock: p.clock, Seed: auth.StorageKeySeed(p.store, p.sealer), Drivers: map[string]backend.Driver{
		"ovn":         ovn.Driver(),
		"powerdns":    powerdns.Driver(),
		"sim-dns":     new(simulated.World).Driver(backend.DNS),
		"sim-network": new(simulated.World).Driver(backend.Network),

		"rgw":                rgw.Driver(),
		"sim-object-storage": new(simulated.World).Driver(backend.ObjectStorage),

		"backup-folder": backuptarget.FolderDriver(),
		"backup-s3":     backuptarget.S3Driver(),
		"sim-backup":    backuptarget.SimulatedDriver(filepath.Join(p.cfg.Data, "sim-backups")),
	}}
	p.openVault()
	p.syncer = &netsync.Syncer{Store: p.store, Providers: p.backends}
	return func() { _ = p.backends.Close() }
}

func (p *plane) admissionGuards() map[string]admission.Guard {
	return map[string]admission.Guard{
		buckets.KindBucket:   buckets.Contents{Providers: p.backends}.Guard,
		vmbackups.KindBackup: vmbackups.Service{Store: p.store, Vault: p.vault, Clock: p.clock}.Guard,
	}
}

package fault_test

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (e everything) CheckDiskMigration(context.Context, hcp.VMID, hcp.ProviderRef, string) error {
	e.note("CheckDiskMigration")
	return nil
}

func (e everything) MigrateDisks(context.Context, drivers.Token, hcp.ProviderRef, string) (drivers.Task, error) {
	return e.did("MigrateDisks")
}

func (e everything) AbortDiskMigration(context.Context, drivers.Token, hcp.ProviderRef, string) (drivers.Task, error) {
	return e.did("AbortDiskMigration")
}

func (e everything) CopyVolumeTo(context.Context, drivers.Token, string, string, string) (drivers.Task, error) {
	return e.did("CopyVolumeTo")
}

func (e everything) CheckHA(context.Context, hcp.VMID, hcp.ProviderRef) error {
	e.note("CheckHA")
	return nil
}

func (e everything) SetHA(context.Context, drivers.Token, hcp.ProviderRef, bool) (drivers.Task, error) {
	return e.did("SetHA")
}

func (e everything) SetFirewall(context.Context, hcp.VMID, hcp.ProviderRef, hcp.Firewall) (time.Duration, error) {
	e.note("SetFirewall")
	return 0, nil
}

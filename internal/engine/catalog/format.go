package catalog

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// RequireFormat refuses a request until all nodes support a format. what says what is not possible until then.
func RequireFormat(ctx context.Context, store persistence.Catalogue, f hcp.Format, what string) error {
	installation, _, err := persistence.ReadInstallation(ctx, store)
	if err != nil || installation.FormatEnabled(f) {
		return err
	}
	return UpgradeIncomplete(what)
}

// UpgradeIncomplete is the error of RequireFormat.
func UpgradeIncomplete(what string) error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "upgrade_incomplete", "%s until all HCP nodes have been upgraded", what).
		WithHint("the operator can see with hcpctl system status which nodes are missing")
}

package secrets

import "github.com/lotuscloud/hcp/domain/hcp"

// Secret is the domain's: a string that cannot print.
type Secret = hcp.Secret

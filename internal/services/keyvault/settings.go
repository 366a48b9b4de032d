package keyvault

import "github.com/lotuscloud/hcp/internal/platform/config"

// Settings returns the configuration keys of the service.
func Settings() []config.Setting { return []config.Setting{Listen().Setting} }

// Listen is the address at which hcpd speaks Vault's protocol.
func Listen() config.Option[string] {
	return config.Address("keyvault.listen", "address for clients of HashiCorp Vault, with the API's TLS certificate; off if empty")
}

package servicevms

import "github.com/lotuscloud/hcp/internal/platform/config"

// DefaultListen is the address for agents if Listen is not set.
const DefaultListen = ":7443"

// Settings returns the configuration keys of the service.
func Settings() []config.Setting { return []config.Setting{Listen().Setting} }

// Listen is the address for agents.
func Listen() config.Option[string] {
	return config.Address("agents.listen", "address for the agents of service VMs, opened once a managed service is enabled; "+
		"defaults to "+DefaultListen+", and to none with --dev")
}

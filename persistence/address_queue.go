package persistence

import "github.com/lotuscloud/hcp/domain/hcp"

// QueueOf returns the name under which a holder waits for an address of a network that another one has. The commit that
// releases the address passes it on, so that it is never free in between. A release by the waiting holder ends its wait.
func QueueOf(network hcp.NetworkID) hcp.NetworkID { return "next/" + network }

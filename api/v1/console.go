package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// OpenConsole asks for a console of a running VM.
type OpenConsole struct {
	Type hcp.ConsoleType `json:"type,omitempty" doc:"vnc or spice for a graphical console, or serial for the serial console. Defaults to vnc. The zone's capabilities list the available types"`
}

// Console is the way to one. Token opens it once, and is told once: whoever repeats
// the call with the same key does not see it again.
type Console struct {
	ID        hcp.ConsoleID   `json:"id"`
	Type      hcp.ConsoleType `json:"type"`
	URL       string          `json:"url,omitempty" doc:"URL of the browser console; not available for spice or rdp. The token is in the URL fragment, which browsers do not send to servers"`
	Socket    string          `json:"socket" doc:"WebSocket URL for clients. The subprotocols are binary and hcp.token. followed by the token. For spice, it carries one yamux stream per viewer connection"`
	Token     string          `json:"token,omitempty"`
	ExpiresAt time.Time       `json:"expires_at" doc:"When the token expires if it has not been used"`
	EndsAt    time.Time       `json:"ends_at" doc:"When the session reaches its time limit"`

	PreconnectionBlob string `json:"preconnection_blob,omitempty" doc:"For rdp, the VM ID that the client must send as its preconnection blob"`
}

// ConsoleSession is a console as others see it.
type ConsoleSession struct {
	ID          hcp.ConsoleID   `json:"id"`
	Type        hcp.ConsoleType `json:"type"`
	VM          hcp.VMID        `json:"vm"`
	Name        string          `json:"name" doc:"Name of the VM"`
	Project     hcp.ProjectID   `json:"project"`
	Subject     string          `json:"subject" doc:"The user who opened the session"`
	Source      string          `json:"source,omitempty" doc:"The client's IP address. Omitted if no client is connected"`
	ConnectedAt *time.Time      `json:"connected_at,omitempty"`
	CreatedAt   time.Time       `json:"created_at"`
	EndsAt      time.Time       `json:"ends_at"`
}

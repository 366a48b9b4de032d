// Package protocol is what hcpd and hcp-agent exchange. It does no I/O. Agents of the previous release must keep working,
// so a field never changes its meaning, and one that an agent must not ignore needs a new Version. Start reading at Sync.
package protocol

import (
	"encoding/json"
	"time"
)

const (
	// Version is the newest format of a Document that this release understands.
	Version = 1
	// SyncPath and CallPath are the routes of the listener for agents.
	SyncPath, CallPath = "/agent/v1/sync", "/agent/v1/call"
	// SyncEvery is the pause between two requests of an agent.
	SyncEvery = 2 * time.Second

	// MaxSyncBytes limits a request, and MaxDocumentBytes a response.
	MaxSyncBytes, MaxDocumentBytes = 256 << 10, 1 << 20
	// MaxCallBytes limits a Call, and MaxAnswerBytes its response.
	MaxCallBytes, MaxAnswerBytes = 1 << 20, 16 << 20
	// MaxLogLines limits Report.Log, and MaxTextBytes each line and message.
	MaxLogLines, MaxTextBytes = 100, 512
)

// SeedPrefix starts the user data of a member, and a Seed in JSON follows it. The whole is a valid cloud-config.
const SeedPrefix = "#cloud-config\nhcp_agent: "

// Seed tells a new VM which member it is.
type Seed struct {
	Endpoints []string `json:"endpoints"`  // HOST:PORT of each listener
	ServerKey string   `json:"server_key"` // the Fingerprint of the listeners' key
	Group     string   `json:"group"`
	Member    string   `json:"member"`
	Token     string   `json:"token"`
}

// Sync is the body of a POST to SyncPath. The first request with a member's token binds the member to the client's TLS
// key, and every other key then gets 403. The response is the Document if its generation is not Report.Received, or else 204.
type Sync struct {
	Group  string `json:"group"`
	Member string `json:"member"`
	Token  string `json:"token"`
	Report Report `json:"report"`
}

// Call is the body of a POST to CallPath. A role sends it for data that suits neither a document nor a report, because it is
// large or changes often. Only a member that a Sync has bound to its key may call. A call may be repeated on another node.
type Call struct {
	Group  string          `json:"group"`
	Member string          `json:"member"`
	Token  string          `json:"token"`
	Name   string          `json:"name"`
	Body   json.RawMessage `json:"body"`
}

// Document is all that one member should be.
type Document struct {
	Version int `json:"version"`
	// Generation only grows. An agent ignores an older one than it has received.
	Generation int64  `json:"generation"`
	Group      string `json:"group"`
	Service    string `json:"service"` // selects the role
	Member     string `json:"member"`
	// Peers are all members, including this one. A name stays, but its address changes when its VM is replaced.
	Peers []Peer `json:"peers"`

	Network Network `json:"network"`
	// VolumeSerial identifies the data volume, which is attached after the VM has started and may grow.
	VolumeSerial string `json:"volume_serial"`

	TLS TLS `json:"tls"`
	// Secret is the same for all members, and never changes. Roles derive their internal passwords from it.
	Secret string `json:"secret"`
	// ObjectStore is set if the engines need S3.
	ObjectStore *ObjectStore `json:"object_store,omitempty"`

	Config json.RawMessage `json:"config"` // of the role
}

// Peer is a member on the tenant's subnet.
type Peer struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Network is the NIC on the tenant's subnet, which is IPv4.
type Network struct {
	MAC     string `json:"mac"`
	Address string `json:"address"` // with the length of its prefix
	Gateway string `json:"gateway,omitempty"`
	MTU     int    `json:"mtu,omitempty"`
	// VirtualIPs has the addresses that move between the members, by the names that the role gives them.
	VirtualIPs map[string]string `json:"virtual_ips,omitempty"`
	// Ports are the TCP ports that AllowedCIDRs may connect to. Peers may use every port, and nothing else is accepted.
	Ports        []int    `json:"ports"`
	AllowedCIDRs []string `json:"allowed_cidrs"`
}

// TLS is the member's identity within its group, in PEM. The certificate serves clients and servers. It has the member's
// name and address, the virtual IPs, localhost and 127.0.0.1.
type TLS struct {
	CA          string `json:"ca"`
	Certificate string `json:"certificate"`
	Key         string `json:"key"`
}

// ObjectStore is an S3 endpoint that the service network reaches.
type ObjectStore struct {
	Endpoint string `json:"endpoint"`     // an HTTP or HTTPS URL for path-style requests
	CA       string `json:"ca,omitempty"` // in PEM, in addition to the system's
}

// Report is a member's state. hcpd does not trust it.
type Report struct {
	// Received is the newest generation that the member has stored, and Applied the one that is in force.
	Received int64 `json:"received"`
	Applied  int64 `json:"applied"`
	// Rejection says why Received will never be applied.
	Rejection string `json:"rejection,omitempty"`
	// AllowedCIDRs are those of the newest document that the member has not rejected.
	AllowedCIDRs []string `json:"allowed_cidrs,omitempty"`

	// IsReady says that the engine serves, and that another member could be taken away as far as this one is concerned.
	IsReady bool `json:"ready,omitempty"`
	// IsLeader says that the engine takes writes on this member.
	IsLeader bool `json:"leader,omitempty"`
	// Unreachable names the peers that the engine has lost.
	Unreachable []string    `json:"unreachable,omitempty"`
	Conditions  []Condition `json:"conditions,omitempty"`
	// Status is the role's. Each change of it or of a field above costs a commit, so none may have a counter or the time.
	Status json.RawMessage `json:"status,omitempty"`

	// Metrics and Log are stored only with the next change or heartbeat.
	Metrics map[string]int64 `json:"metrics,omitempty"`
	Log     []string         `json:"log,omitempty"`
}

// The metrics that every agent reports.
const (
	MetricDiskBytes     = "disk_bytes"
	MetricDiskUsedBytes = "disk_used_bytes"
	MetricAgentRSSBytes = "agent_rss_bytes"
)

// MetricProgress is a number that a role raises while its member works toward being ready, as in a restore.
const MetricProgress = "recovery_progress"

// Condition is something that is wrong. Tenants see it, so it must have no secret and no address of the operator's.
type Condition struct {
	Type    string `json:"type"`   // in snake case
	Reason  string `json:"reason"` // in snake case
	Message string `json:"message"`
}

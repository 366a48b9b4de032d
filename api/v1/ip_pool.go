package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// IPPool is a range of public IP addresses, as tenants see it.
type IPPool struct {
	ID        string `json:"id"`
	LRN       string `json:"lrn"`
	Name      string `json:"name"`
	IPVersion int    `json:"ip_version" doc:"4 or 6"`
	Default   bool   `json:"default" doc:"Addresses of its IP version come from it, unless a request names a pool or it is full"`
}

// OpsIPPool is an IP pool as operators see it.
type OpsIPPool struct {
	IPPool
	CIDR      string           `json:"cidr"`
	Gateway   string           `json:"gateway"`
	Range     hcp.AddressRange `json:"range"`
	Used      int              `json:"used" doc:"The number of addresses in use"`
	CreatedAt time.Time        `json:"created_at"`

	Projects *[]hcp.ProjectID `json:"projects,omitempty" doc:"The projects that can see and use it. If omitted, all can"`
}

// CreateIPPool creates an IP pool on the network provider's public network.
type CreateIPPool struct {
	Name    string           `json:"name" minLength:"1"`
	CIDR    string           `json:"cidr" maxLength:"64" doc:"The prefix of the public network, such as 203.0.113.0/24"`
	Gateway string           `json:"gateway" maxLength:"64" doc:"The default gateway on that network"`
	Range   hcp.AddressRange `json:"range" maxLength:"128" doc:"The addresses that HCP may assign, such as 203.0.113.10-203.0.113.250"`

	Default  bool      `json:"default,omitempty" doc:"Make it the default pool of its IP version, for the projects that can use it"`
	Projects *[]string `json:"projects,omitempty" maxItems:"256" doc:"The names or IDs of the projects that can see and use it. If omitted, all can"`
}

// UpdateIPPool changes the fields that are present.
type UpdateIPPool struct {
	Range *hcp.AddressRange `json:"range,omitempty" maxLength:"128" doc:"It must include all addresses that are in use"`

	Default     *bool     `json:"default,omitempty" reset:"false" doc:"Make it the default pool of its IP version, for the projects that can use it"`
	Projects    *[]string `json:"projects,omitempty" maxItems:"256" doc:"Replaces the projects that can see and use it. Others keep the addresses that they have"`
	AllProjects bool      `json:"all_projects,omitempty" doc:"Let all projects see and use it"`
}

// IPPoolAddress is an address that is in use, and the resource that has it.
type IPPoolAddress struct {
	Address  string        `json:"address"`
	Kind     string        `json:"kind" doc:"vpc or floating-ip"`
	Resource string        `json:"resource" doc:"The ID of the resource"`
	Name     string        `json:"name"`
	Project  hcp.ProjectID `json:"project"`
}

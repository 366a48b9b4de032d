package v1

import "github.com/lotuscloud/hcp/domain/hcp"

// CloneVM asks for a copy of a stopped VM and its attached volumes.
type CloneVM struct {
	Name               string            `json:"name" minLength:"1" doc:"Name of the clone, unique among the project's existing VMs"`
	Networks           []string          `json:"networks,omitempty" maxItems:"8" nullable:"false" doc:"Subnets or networks, one per NIC. Defaults to the source's networks, with an automatic address wherever the source has a static one"`
	Addresses          map[string]string `json:"addresses,omitempty" doc:"Static IP addresses by network. The value auto takes the next free address of the network's allocation range"`
	SecurityGroups     *[]string         `json:"security_groups,omitempty" maxItems:"16" nullable:"false" doc:"Names, IDs or LRNs of security groups. Defaults to those of the source"`
	Labels             map[string]string `json:"labels,omitempty" doc:"Up to 64 labels. The source's labels are not copied"`
	Description        string            `json:"description,omitempty" maxLength:"1024"`
	DeletionProtection bool              `json:"deletion_protection,omitempty" doc:"While true, delete requests are rejected"`
	ExpiresAt          string            `json:"expires_at,omitempty" doc:"When the clone expires (RFC 3339). If empty, it never expires"`
	Power              hcp.Power         `json:"power,omitempty" enum:"running,stopped" doc:"Desired power state of the clone. Defaults to running"`
}

// RebuildVM asks for a new boot disk.
type RebuildVM struct {
	Image string `json:"image,omitempty" minLength:"1" doc:"Name, ID or LRN. Defaults to the image version that the VM has"`
}

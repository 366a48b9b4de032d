package k8s

// SeedPrefix starts the user data of a node, and a Seed in JSON follows it. The whole is a valid cloud-config.
const SeedPrefix = "#cloud-config\nhcp_node: "

// Seed is all that a node gets from HCP. Its only NIC is on the tenant's subnet, and it talks only to the API server.
type Seed struct {
	Name     string `json:"name"`
	Version  string `json:"version"`  // the minor version
	Endpoint string `json:"endpoint"` // the IP address of the API server
	CA       string `json:"ca"`       // in PEM
	Token    string `json:"token"`    // Node.Token

	PodCIDR     string `json:"pod_cidr"`
	ServiceCIDR string `json:"service_cidr"`
	// RegistryMirror is the HTTP or HTTPS URL that is tried first for the images of every registry.
	RegistryMirror string `json:"registry_mirror,omitempty"`
}

// JoiningTaint is the key of the taint with which a node registers. It goes once the node has the labels and taints of its pool.
const JoiningTaint = "hcp.lotuscloud/joining"

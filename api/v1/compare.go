package v1

// CompareVM is the request to compare values with those that a VM was created with. An omitted field is not compared.
type CompareVM struct {
	UserData string   `json:"user_data,omitempty" maxLength:"65536" doc:"cloud-init user data. It is compared only for a caller with vm.clone"`
	SSHKeys  []string `json:"ssh_keys,omitempty" maxItems:"32" doc:"OpenSSH public keys, or the names, IDs or LRNs of stored SSH keys"`
}

// CompareSecrets is the request to compare values with the secret fields of a resource.
type CompareSecrets struct {
	Secrets map[string]string `json:"secrets" doc:"The values, by the names of their fields"`
}

// Comparison says which values differ from stored ones that no response has.
type Comparison struct {
	Fields []ComparedField `json:"fields" doc:"One entry for each field of the request"`
}

// ComparedField is the result for one field.
type ComparedField struct {
	Name   string        `json:"name"`
	Result CompareResult `json:"result" enum:"equal,updatable,fixed,unknown" doc:"An update can set an updatable field, but not a fixed one"`
	Reason string        `json:"reason,omitempty" doc:"Why the field is fixed, or why it was not compared"`
}

// CompareResult is the result of comparing a value with the stored one.
type CompareResult string

const (
	CompareEqual     CompareResult = "equal"
	CompareUpdatable CompareResult = "updatable" // It differs, and an update can set it.
	CompareFixed     CompareResult = "fixed"     // It differs, and an update cannot set it.
	CompareUnknown   CompareResult = "unknown"
)

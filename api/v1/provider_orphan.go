package v1

// ProviderOrphan is an object at a network, DNS or object storage provider that the database has no record of.
type ProviderOrphan struct {
	ID       string `json:"id" doc:"The ID that the resource or the VM had"`
	Kind     string `json:"kind" doc:"vm stands for a VM's ports. It is empty if a later release created the object"`
	Provider string `json:"provider" doc:"The name of the provider"`
}

// ProviderOrphans is the result of the last comparison with each provider.
type ProviderOrphans struct {
	Items      []ProviderOrphan `json:"items" nullable:"false"`
	Uncompared []string         `json:"uncompared" nullable:"false" doc:"The providers whose orphans are unknown since the last restore"`
}

package v1

import "time"

// Provider is a registered network, DNS or object storage provider. Only operators see it.
type Provider struct {
	ID              string            `json:"id"`
	LRN             string            `json:"lrn"`
	Name            string            `json:"name"`
	Service         string            `json:"service" doc:"What it provides, such as network, dns or object-storage"`
	Driver          string            `json:"driver"`
	Endpoint        string            `json:"endpoint"`
	Options         map[string]string `json:"options"`
	CredentialNames []string          `json:"credential_names" nullable:"false" doc:"The names of the stored credentials. Their values are never returned"`
	Health          ProviderHealth    `json:"health"`
	CreatedAt       time.Time         `json:"created_at"`
	Repair          *ProviderRepair   `json:"repair,omitempty" doc:"The last repair that an operator has requested"`
}

// ProviderRepair is a requested comparison of a provider with the database.
type ProviderRepair struct {
	RequestedAt time.Time  `json:"requested_at"`
	FinishedAt  *time.Time `json:"finished_at,omitempty" doc:"Absent while the repair runs. What it could not repair is in the warnings of the provider's health"`
	Repaired    int        `json:"repaired" doc:"The number of objects that were restored or removed"`
}

// ProviderHealth is the result of a provider's last check.
type ProviderHealth struct {
	State    string    `json:"state" enum:"unknown,healthy,degraded,failing"`
	Since    time.Time `json:"since" doc:"When the provider entered this state"`
	Version  string    `json:"version,omitempty"`
	Warnings []string  `json:"warnings,omitempty" doc:"Faults that affect only a part of the service"`
	Cause    string    `json:"cause,omitempty" doc:"Why the provider is failing"`
	Hint     string    `json:"hint,omitempty" doc:"Suggested next step"`
}

// AddProvider registers the provider of a service.
type AddProvider struct {
	Name        string            `json:"name" minLength:"1"`
	Driver      string            `json:"driver" minLength:"1" doc:"ovn, powerdns, rgw, cephfs, sim-network, sim-dns, sim-object-storage or sim-file-storage"`
	Endpoint    string            `json:"endpoint,omitempty" doc:"The address of the provider, without credentials. Simulated providers have none"`
	Credentials map[string]string `json:"credentials,omitempty" doc:"Driver-specific credentials. Encrypted at rest and never returned"`
	Options     map[string]string `json:"options,omitempty"`
	Unchecked   bool              `json:"unchecked,omitempty" doc:"Save the provider even if its check fails"`
}

// UpdateProvider changes the fields that are present.
type UpdateProvider struct {
	Endpoint    *string            `json:"endpoint,omitempty"`
	Options     *map[string]string `json:"options,omitempty" reset:"{}"`
	Credentials *map[string]string `json:"credentials,omitempty" doc:"The credentials to set. An empty value removes one, and those that are omitted are kept"`
	Unchecked   bool               `json:"unchecked,omitempty" reset:"false" doc:"Save the change even if the provider's check fails"`
}

// SetProviderCredentials replaces all credentials of a provider.
type SetProviderCredentials struct {
	Credentials map[string]string `json:"credentials" nullable:"false" doc:"Driver-specific credentials. Encrypted at rest and never returned"`
	Unchecked   bool              `json:"unchecked,omitempty" doc:"Save the credentials even if the provider's check fails"`
}

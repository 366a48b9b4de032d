package backend

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// LRN names the provider in events and audit records.
func (p Provider) LRN() string { return hcp.LRNOf("provider", p.ID) }

// Record returns the change that stores the provider over a version of its record.
func (p Provider) Record(version int64) (persistence.RecordChange, error) {
	body, err := json.Marshal(p)
	return persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordProvider, ID: p.ID, Name: p.Name,
		Parent: string(p.Service), Version: version, Body: body}}, err
}

// Vacancy returns the service of a driver, or an error if that service has a provider.
func (r *Registry) Vacancy(ctx context.Context, driverName string) (Service, error) {
	driver, err := r.driver(driverName)
	if err != nil || driver.Service.Type().AllowsMany {
		return driver.Service, err
	}
	other, _, err := Find(ctx, r.Store, driver.Service)
	if err == nil {
		return "", hcp.Errorf(hcp.CodeConflict, "service_taken", "%s is already the %s provider, and there can be only one", other.Name, driver.Service.word()).
			WithHint("change it with hcpctl provider update, or remove it with hcpctl provider delete " + other.Name)
	}
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		err = nil
	}
	return driver.Service, err
}

// Preflight validates a provider's settings, checks it on a connection of its own, and sets its health. A failed check
// is an error unless isForced.
func (r *Registry) Preflight(ctx context.Context, p *Provider, credentials map[string]hcp.Secret, isForced bool) error {
	b, err := r.Open(ctx, *p, credentials)
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }() // It has only read.
	if p.Health, err = r.check(ctx, b, *p); err != nil || isForced || p.Health.State != Failing {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "preflight_failed", "provider %s failed its check, so nothing was saved: %s", p.Name, p.Health.Cause).
		WithHint(p.Health.Hint + "; to save it anyway, pass --unchecked")
}

// Seal returns the change that replaces a provider's credentials, and notes it in the provider.
func (r *Registry) Seal(p *Provider, credentials map[string]hcp.Secret) (change persistence.SecretChange, err error) {
	change.Name, p.Credentials = CredentialContext(p.ID), slices.Sorted(maps.Keys(credentials))
	// Nodes reconnect when this time differs, so it advances even if the clock does not.
	p.CredentialsAt = slices.MaxFunc([]time.Time{r.Clock.Now(), p.CredentialsAt.Add(time.Microsecond)}, time.Time.Compare)
	if len(credentials) == 0 {
		return change, nil
	}
	revealed := map[string]string{}
	for name, value := range credentials {
		revealed[name] = value.Reveal()
	}
	plain, err := json.Marshal(revealed)
	if err == nil {
		change.Sealed, err = r.Sealer.Seal(plain, change.Name)
	}
	if err != nil {
		return change, hcp.Errorf(hcp.CodeInternal, "seal", "the credentials could not be encrypted").WithCause(err)
	}
	return change, nil
}

package routes

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *handlers) providerRoutes() []rest.Route {
	const all, one = "/providers", "/providers/{provider}"
	view := v1.Provider{}
	credentials := rest.OpsRoute("ops.providers.credentials", "POST", one+"/credentials", auth.ProviderWrite, "provider credentials",
		"Replace a provider's credentials",
		v1.SetProviderCredentials{}, view, rest.Bound(s.setProviderCredentials))
	check := rest.OpsRoute("ops.providers.check", "POST", one+"/check", auth.ProviderCheck, "provider check", "Check a provider now", nil,
		view, rest.Bound(s.checkProvider))
	credentials.Status, credentials.Observing, check.Status, check.Observing = http.StatusOK, true, http.StatusOK, true
	check.NoDryRun = "a check only reads from the provider and records the result"
	return []rest.Route{
		rest.OpsRoute("ops.providers.list", "GET", all, auth.ProviderRead, "provider list",
			"List network, DNS, object storage and backup providers", nil, v1.Page[v1.Provider]{}, listServiceProviders),
		rest.OpsRoute("ops.providers.add", "POST", all, auth.ProviderWrite, "provider add",
			"Register a network, DNS, object storage or backup provider", v1.AddProvider{}, view, rest.Bound(s.addProvider)),
		rest.OpsRoute("ops.providers.get", "GET", one, auth.ProviderRead, "provider get", "Show a provider and its health",
			nil, view, getProvider),
		rest.OpsRoute("ops.providers.update", "PATCH", one, auth.ProviderWrite, "provider update",
			"Update a provider's endpoint, options or credentials",
			v1.UpdateProvider{}, view, rest.Bound(s.updateProvider)),
		credentials, check, s.repairRoute(),
		rest.OpsRoute("ops.providers.delete", "DELETE", one, auth.ProviderWrite, "provider delete",
			"Unregister a provider that no resource needs", nil, nil, rest.Bound(s.deleteProvider)),
	}
}

// lockSetup comes before the reads that validate a change of the network setup. If another change commits in
// between, dispatch runs the handler again.
func lockSetup(s *rest.Server, c *rest.Call) error {
	lock, err := persistence.ReadSetupLock(c.Ctx, s.Store)
	c.SetupLock = &lock
	return err
}

// beginSetup decodes the request for a new record of tenant networking.
func beginSetup(s *rest.Server, c *rest.Call, in any) error {
	if err := c.Decode(in); err != nil {
		return err
	}
	if err := s.Admission.RequireNetworkFormat(c.Ctx); err != nil {
		return err
	}
	return lockSetup(s, c)
}

// theSetupRecord reads the record that the path names. A change takes the setup lock first.
func theSetupRecord[T any](c *rest.Call, kind persistence.RecordKind, typ, noun string) (rest.Row[T], error) {
	if c.Route.Mutates() {
		if err := lockSetup(c.Server, c); err != nil {
			return rest.Row[T]{}, err
		}
	}
	return rest.FindFresh(c, catalog.NewTable[T](c.Server.Store, c.Server.Clock, kind, noun), string(kind), typ)
}

func theProvider(c *rest.Call) (rest.Row[backend.Provider], error) {
	return theSetupRecord[backend.Provider](c, persistence.RecordProvider, "provider", "provider")
}

func listServiceProviders(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	providers, err := backend.List(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(providers, netsetup.ProviderView)
}

func getProvider(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := theProvider(c)
	return rest.OKOr(netsetup.ProviderView(r.Value), err)
}

func (s *handlers) addProvider(c *rest.Call) (rest.Answer, error) {
	var in v1.AddProvider
	if err := beginSetup(s.Server, c, &in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	p := backend.Provider{
		ID:        s.IDs.New(hcp.KindProvider),
		Name:      name,
		Driver:    in.Driver,
		Endpoint:  in.Endpoint,
		Options:   in.Options,
		CreatedAt: c.Now(),
	}
	return s.putProvider(c, p, 0, netsetup.ProviderEdit{Credentials: in.Credentials, Unchecked: in.Unchecked})
}

func (s *handlers) updateProvider(c *rest.Call) (rest.Answer, error) {
	r, err := theProvider(c)
	if err != nil {
		return rest.Answer{}, err
	}
	var in v1.UpdateProvider
	current := netsetup.ProviderView(r.Value)
	if err := c.DecodeUpdate(&in, v1.UpdateProvider{Options: &current.Options, Credentials: &map[string]string{}}); err != nil {
		return rest.Answer{}, err
	}
	if in.Endpoint != nil {
		r.Value.Endpoint = *in.Endpoint
	}
	if in.Options != nil {
		r.Value.Options = *in.Options
	}
	// The stored credentials are no part of the merge, so they are taken from the request, where null removes one.
	edit := netsetup.ProviderEdit{Credentials: map[string]string{}, Unchecked: in.Unchecked}
	body, _ := c.Body.(map[string]any)
	named, _ := body["credentials"].(map[string]any)
	for name, value := range named {
		edit.Credentials[name], _ = value.(string)
	}
	return s.putProvider(c, r.Value, r.Version, edit)
}

func (s *handlers) setProviderCredentials(c *rest.Call) (rest.Answer, error) {
	var in v1.SetProviderCredentials
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	r, err := theProvider(c)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.putProvider(c, r.Value, r.Version, netsetup.ProviderEdit{Credentials: in.Credentials, Replace: true, Unchecked: in.Unchecked})
}

func (s *handlers) putProvider(c *rest.Call, p backend.Provider, version int64, edit netsetup.ProviderEdit) (rest.Answer, error) {
	if err := rest.CheckEndpoint(p.Endpoint); err != nil {
		return rest.Answer{}, err
	}
	before := p.Health
	commit, err := s.Setup.PutProvider(c.Ctx, &p, version, edit)
	if err != nil {
		return rest.Answer{}, err
	}
	warnings, err := s.Setup.ProviderWarnings(c.Ctx, p)
	if err != nil {
		return rest.Answer{}, err
	}
	ch := rest.Change{
		Records:  commit.Records,
		Secrets:  commit.Secrets,
		Event:    hcp.EventResourceUpdated,
		Subject:  p.LRN(),
		Data:     hcp.EventData{Name: p.Name},
		Status:   c.Route.Status,
		Body:     netsetup.ProviderView(p),
		Warnings: warnings,
	}
	if version == 0 {
		ch.Event = hcp.EventResourceCreated
	}
	if p.Health.Differs(before) {
		ch.Also = []hcp.Event{p.HealthEvent()}
	}
	return s.Commit(c, ch)
}

func (s *handlers) checkProvider(c *rest.Call) (rest.Answer, error) {
	r, err := theProvider(c)
	if err != nil {
		return rest.Answer{}, err
	}
	p := r.Value
	if p.Health, err = s.Setup.Check(c.Ctx, p, r.Version); err != nil {
		return rest.Answer{}, err
	}
	ch := rest.Change{Subject: p.LRN(), Status: http.StatusOK, Body: netsetup.ProviderView(p)}
	if p.Health.Differs(r.Value.Health) {
		rec, err := p.Record(r.Version)
		if err != nil {
			return rest.Answer{}, err
		}
		ch.Records, ch.Also = []persistence.RecordChange{rec}, []hcp.Event{p.HealthEvent()}
	}
	return s.Commit(c, ch)
}

func (s *handlers) deleteProvider(c *rest.Call) (rest.Answer, error) {
	r, err := theProvider(c)
	if err == nil && r.Value.Service == backuptarget.Service {
		err = backups.CheckRemovable(c.Ctx, s.Store, backuptarget.Target{Provider: r.Value})
	}
	if err != nil {
		return rest.Answer{}, err
	}
	a,
		err := s.Commit(c, rest.Change{Records: []persistence.RecordChange{rest.DropRecord(persistence.RecordProvider, r.ID, r.Name, r.Version)},
		Secrets: []persistence.SecretChange{{Name: backend.CredentialContext(r.ID)}},
		Event:   hcp.EventResourceDeleted, Subject: r.Value.LRN(), Data: hcp.EventData{Name: r.Name}, Status: http.StatusNoContent})
	if err == nil && !c.IsDryRun {
		s.Setup.Disconnect(r.Value.Service)
	}
	return a, err
}

// providerTrouble reports the providers whose last check failed or had warnings.
func providerTrouble(s *rest.Server, ctx context.Context) (list []v1.Attention, err error) {
	providers, err := backend.List(ctx, s.Store)
	for _, p := range providers {
		switch h := p.Health; h.State {
		case backend.Failing:
			list = append(list, v1.Attention{Severity: v1.HealthCritical, Reason: "provider_failing", Subject: p.Name, Since: &h.Since,
				Message: fmt.Sprintf("provider %s is failing: %s", p.Name, h.Cause), Hint: h.Hint})
		case backend.Degraded:
			list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "provider_degraded", Subject: p.Name, Since: &h.Since,
				Message: fmt.Sprintf("provider %s is degraded: %s", p.Name, strings.Join(h.Warnings, "; ")),
				Hint:    "fix the cause, then run hcpctl provider check " + p.Name})
		}
	}
	return list, err
}

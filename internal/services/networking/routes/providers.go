package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/persistence"
)

func providerRoutes() []Route {
	const all, one = "/providers", "/providers/{provider}"
	view := v1.Provider{}
	credentials := opsRoute("ops.providers.credentials", "POST", one+"/credentials", auth.ProviderWrite, "provider credentials", "Replace a provider's credentials",
		v1.SetProviderCredentials{}, view, (*Server).setProviderCredentials)
	check := opsRoute("ops.providers.check", "POST", one+"/check", auth.ProviderCheck, "provider check", "Check a provider now", nil, view, (*Server).checkProvider)
	credentials.Status, credentials.Observing, check.Status, check.Observing = http.StatusOK, true, http.StatusOK, true
	return []Route{
		opsRoute("ops.providers.list", "GET", all, auth.ProviderRead, "provider list", "List network, DNS, object storage and backup providers", nil, v1.Page[v1.Provider]{}, (*Server).listServiceProviders),
		opsRoute("ops.providers.add", "POST", all, auth.ProviderWrite, "provider add", "Register a network, DNS, object storage or backup provider", v1.AddProvider{}, view, (*Server).addProvider),
		opsRoute("ops.providers.get", "GET", one, auth.ProviderRead, "provider get", "Show a provider and its health", nil, view, (*Server).getProvider),
		opsRoute("ops.providers.update", "PATCH", one, auth.ProviderWrite, "provider update", "Update a provider's endpoint, options or credentials",
			v1.UpdateProvider{}, view, (*Server).updateProvider),
		credentials, check,
		opsRoute("ops.providers.delete", "DELETE", one, auth.ProviderWrite, "provider delete", "Unregister a provider that no resource needs", nil, nil, (*Server).deleteProvider),
	}
}

// useSetup builds the setup service unless one was given.
func (s *Server) useSetup() {
	if s.Setup == nil {
		registry := &backend.Registry{Store: s.Store, Sealer: s.Sealer, Clock: s.Clock}
		s.Setup = &netsetup.Service{Registry: registry, Syncer: &netsync.Syncer{Store: s.Store, Providers: registry}}
	}
}

// lockSetup comes before the reads that validate a change of the network setup. If another change commits in
// between, dispatch runs the handler again.
func (s *Server) lockSetup(c *call) error {
	lock, err := persistence.ReadSetupLock(c.ctx, s.Store)
	c.setupLock = &lock
	return err
}

// beginSetup decodes the request for a new record of tenant networking.
func (s *Server) beginSetup(c *call, in any) error {
	if err := c.decode(in); err != nil {
		return err
	}
	if err := s.Admission.RequireNetworkFormat(c.ctx); err != nil {
		return err
	}
	return s.lockSetup(c)
}

// theSetupRecord reads the record that the path names. A change takes the setup lock first.
func theSetupRecord[T any](c *call, kind persistence.RecordKind, typ, noun string) (row[T], error) {
	if c.route.Mutates() {
		if err := c.s.lockSetup(c); err != nil {
			return row[T]{}, err
		}
	}
	return theFresh(c, catalog.NewTable[T](c.s.Store, c.s.Clock, kind, noun), string(kind), typ)
}

func (c *call) theProvider() (row[backend.Provider], error) {
	return theSetupRecord[backend.Provider](c, persistence.RecordProvider, "provider", "provider")
}

func (s *Server) listServiceProviders(c *call) (answer, error) {
	providers, err := backend.List(c.ctx, s.Store)
	if err != nil {
		return answer{}, err
	}
	return all(providers, netsetup.ProviderView)
}

func (s *Server) getProvider(c *call) (answer, error) {
	r, err := c.theProvider()
	return okOr(netsetup.ProviderView(r.Value), err)
}

func (s *Server) addProvider(c *call) (answer, error) {
	var in v1.AddProvider
	if err := s.beginSetup(c, &in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	p := backend.Provider{ID: s.IDs.New(hcp.KindProvider), Name: name, Driver: in.Driver, Endpoint: in.Endpoint, Options: in.Options, CreatedAt: c.now()}
	return s.putProvider(c, p, 0, netsetup.ProviderEdit{Credentials: in.Credentials, Unchecked: in.Unchecked})
}

func (s *Server) updateProvider(c *call) (answer, error) {
	r, err := c.theProvider()
	if err != nil {
		return answer{}, err
	}
	var in v1.UpdateProvider
	current := netsetup.ProviderView(r.Value)
	if err := c.decodeUpdate(&in, v1.UpdateProvider{Options: &current.Options, Credentials: &map[string]string{}}); err != nil {
		return answer{}, err
	}
	if in.Endpoint != nil {
		r.Value.Endpoint = *in.Endpoint
	}
	if in.Options != nil {
		r.Value.Options = *in.Options
	}
	// The stored credentials are no part of the merge, so they are taken from the request, where null removes one.
	edit := netsetup.ProviderEdit{Credentials: map[string]string{}, Unchecked: in.Unchecked}
	body, _ := c.body.(map[string]any)
	named, _ := body["credentials"].(map[string]any)
	for name, value := range named {
		edit.Credentials[name], _ = value.(string)
	}
	return s.putProvider(c, r.Value, r.Version, edit)
}

func (s *Server) setProviderCredentials(c *call) (answer, error) {
	var in v1.SetProviderCredentials
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	r, err := c.theProvider()
	if err != nil {
		return answer{}, err
	}
	return s.putProvider(c, r.Value, r.Version, netsetup.ProviderEdit{Credentials: in.Credentials, Replace: true, Unchecked: in.Unchecked})
}

func (s *Server) putProvider(c *call, p backend.Provider, version int64, edit netsetup.ProviderEdit) (answer, error) {
	if err := checkEndpoint(p.Endpoint); err != nil {
		return answer{}, err
	}
	before := p.Health
	commit, err := s.Setup.PutProvider(c.ctx, &p, version, edit)
	if err != nil {
		return answer{}, err
	}
	ch := change{records: commit.Records, secrets: commit.Secrets, event: hcp.EventResourceUpdated, subject: p.LRN(), data: hcp.EventData{Name: p.Name},
		status: c.route.Status, body: netsetup.ProviderView(p)}
	if version == 0 {
		ch.event = hcp.EventResourceCreated
	}
	if p.Health.Differs(before) {
		ch.also = []hcp.Event{p.HealthEvent()}
	}
	return s.commit(c, ch)
}

func (s *Server) checkProvider(c *call) (answer, error) {
	r, err := c.theProvider()
	if err != nil {
		return answer{}, err
	}
	p := r.Value
	if p.Health, err = s.Setup.Check(c.ctx, p, r.Version); err != nil {
		return answer{}, err
	}
	ch := change{subject: p.LRN(), status: http.StatusOK, body: netsetup.ProviderView(p)}
	if p.Health.Differs(r.Value.Health) {
		rec, err := p.Record(r.Version)
		if err != nil {
			return answer{}, err
		}
		ch.records, ch.also = []persistence.RecordChange{rec}, []hcp.Event{p.HealthEvent()}
	}
	return s.commit(c, ch)
}

func (s *Server) deleteProvider(c *call) (answer, error) {
	r, err := c.theProvider()
	if err == nil && r.Value.Service == backend.Backup {
		err = backups.CheckRemovable(c.ctx, s.Store, backuptarget.Target{Provider: r.Value})
	}
	if err != nil {
		return answer{}, err
	}
	a, err := s.commit(c, change{records: []persistence.RecordChange{dropRecord(persistence.RecordProvider, r.ID, r.Name, r.Version)},
		secrets: []persistence.SecretChange{{Name: backend.CredentialContext(r.ID)}},
		event:   hcp.EventResourceDeleted, subject: r.Value.LRN(), data: hcp.EventData{Name: r.Name}, status: http.StatusNoContent})
	if err == nil && !c.isDryRun {
		s.Setup.Disconnect(r.Value.Service)
	}
	return a, err
}

// providerTrouble reports the providers whose last check failed or had warnings.
func (s *Server) providerTrouble(ctx context.Context) (list []v1.Attention, err error) {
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

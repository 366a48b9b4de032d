package backend

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// State is the result of a provider's last check. It is empty before the first.
type State string

// The states. A degraded provider has warnings.
const (
	Healthy  State = "healthy"
	Degraded State = "degraded"
	Failing  State = "failing"
)

// Health is what Backend.Check reported. Only operators may see it.
type Health struct {
	State    State     `json:"state"`
	Since    time.Time `json:"since"` // when it entered the state
	Version  string    `json:"version,omitempty"`
	Warnings []string  `json:"warnings,omitempty"`
	Cause    string    `json:"cause,omitempty"`
	Hint     string    `json:"hint,omitempty"`
	IsOutage bool      `json:"is_outage,omitempty"` // It is unreachable, rather than set up wrongly.
}

// checkTimeout bounds one check.
const checkTimeout = 10 * time.Second

func isOutage(err error) bool {
	return hcp.IsCode(err, hcp.CodeProviderUnavailable) || hcp.IsCode(err, hcp.CodeProviderTimeout) || errors.Is(err, context.DeadlineExceeded)
}

// next returns the health after a check.
func (h Health) next(now time.Time, version string, warnings []string, err error) Health {
	next := Health{State: Healthy, Since: now, Version: version, Warnings: warnings}
	if err != nil {
		next = Health{State: Failing, Since: now, Version: h.Version, Cause: err.Error(), IsOutage: isOutage(err),
			Hint: "check that the provider is running and that hcpd can reach its endpoint"}
		if e, isKnown := errors.AsType[*hcp.Error](err); isKnown {
			if next.Cause = e.Message; e.Err != nil {
				next.Cause += ": " + e.Err.Error()
			}
			if e.Hint != "" {
				next.Hint = e.Hint
			}
		}
	} else if len(warnings) > 0 {
		next.State = Degraded
	}
	if next.State == h.State {
		next.Since = h.Since
	}
	return next
}

// Differs reports whether the change is worth storing. The numbers in a cause, such as a source port, are not.
func (h Health) Differs(other Health) bool {
	return h.State != other.State || h.IsOutage != other.IsOutage || h.Version != other.Version || !slices.Equal(h.Warnings, other.Warnings) ||
		!slices.Equal(strings.FieldsFunc(h.Cause, unicode.IsDigit), strings.FieldsFunc(other.Cause, unicode.IsDigit))
}

// check returns an error only if ctx has ended, which says nothing about the provider.
func (r *Registry) check(ctx context.Context, b Backend, p Provider) (Health, error) {
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	version, warnings, err := b.Check(limited)
	return p.Health.next(r.Clock.Now(), version, slices.Concat(warnings, p.Unrepaired), err), ctx.Err()
}

// Check returns the health that a registered provider has now.
func (r *Registry) Check(ctx context.Context, p Provider, version int64) (Health, error) {
	c, err := r.connect(ctx, p, version)
	if hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		return p.Health.next(r.Clock.Now(), "", nil, err), nil
	} else if err != nil {
		return p.Health, err
	}
	return r.check(ctx, c, p)
}

// List returns the providers in the order of their names.
func List(ctx context.Context, store persistence.Catalogue) ([]Provider, error) {
	return persistence.ReadRecords[Provider](ctx, store, persistence.RecordProvider, "")
}

// CheckAll checks the providers side by side, and stores each change of health with an event.
func (r *Registry) CheckAll(ctx context.Context, newID func(hcp.IDKind) string) error {
	records, err := r.Store.ListRecords(ctx, persistence.RecordProvider, "")
	if err != nil {
		return err
	}
	errs := make([]error, len(records))
	var wg sync.WaitGroup
	for i, record := range records {
		var p Provider
		if errs[i] = json.Unmarshal(record.Body, &p); errs[i] == nil {
			wg.Go(func() { errs[i] = r.checkAndStore(ctx, p, record.Version, newID) })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (r *Registry) checkAndStore(ctx context.Context, p Provider, version int64, newID func(hcp.IDKind) string) error {
	health, err := r.Check(ctx, p, version)
	if err != nil || !health.Differs(p.Health) {
		return err
	}
	before := p.Health
	p.Health = health
	return StoreState(ctx, r.Store, p, version, before, hcp.EventID(newID(hcp.KindEvent)), r.Clock.Now())
}

// HealthEvent reports the provider's health. The caller adds the ID, the actor and the time.
func (p Provider) HealthEvent() hcp.Event {
	return hcp.Event{Type: hcp.EventProviderHealth, Subject: p.LRN(), Data: hcp.EventData{Name: p.Name, Reason: string(p.Health.State)}}
}

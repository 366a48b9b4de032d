package powerdns

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

const (
	maxRounds   = 32
	maxRefusals = 6
)

// Sync implements backend.Backend. PowerDNS has no conditional write, so a write may be based on an object that another
// node has already replaced. Each write is therefore followed by another round, until one finds nothing to change.
func (p *provider) Sync(ctx context.Context, id string, want backend.Want) (changed bool, err error) {
	account := p.marker.account(id)
	if account == "" {
		return false, hcp.Errorf(hcp.CodeInternal, "unexpected", "%s is not the ID of a DNS zone", id)
	}
	turn := p.turns[crc32.ChecksumIEEE([]byte(id))%uint32(len(p.turns))]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return false, forTenants(ctx.Err())
	}
	refusals := 0
	for range maxRounds {
		o, err := want(ctx)
		if err != nil {
			return changed, err
		}
		var wrote bool
		if o == nil {
			wrote, err = p.remove(ctx, account)
		} else {
			wrote, err = p.update(ctx, account, o.(dns.Zone))
		}
		_, isMissing := errors.AsType[backend.Missing](err)
		switch {
		case err == nil && wrote:
			changed = true
		case err == nil || isMissing || hcp.IsCode(err, hcp.CodeConflict):
			return changed, err
		case mayBeRace(err) && refusals < maxRefusals:
			p.pause(ctx, 10*time.Millisecond<<refusals)
			refusals++
		default:
			return changed, forTenants(err)
		}
	}
	return changed, forTenants(fmt.Errorf("the zone still differs after %d rounds", maxRounds))
}

// mayBeRace reports whether a concurrent write can cause an error. A busy SQLite database responds with 500 or 422.
func mayBeRace(err error) bool {
	return slices.Contains([]int{http.StatusNotFound, http.StatusConflict, http.StatusUnprocessableEntity, http.StatusInternalServerError}, statusOf(err))
}

func (p *provider) pause(ctx context.Context, d time.Duration) {
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	defer p.clock.AfterFunc(d, wake)()
	<-ctx.Done()
}

func (p *provider) remove(ctx context.Context, account string) (wrote bool, err error) {
	zones, err := p.list(ctx)
	if i := slices.IndexFunc(zones, func(z zone) bool { return z.Account == account }); err == nil && i >= 0 {
		return true, p.call(ctx, http.MethodDelete, pathOf(bare(zones[i].Name)), nil, nil)
	}
	return false, err
}

func (p *provider) update(ctx context.Context, account string, z dns.Zone) (wrote bool, err error) {
	have, err := p.get(ctx, z.Domain)
	switch {
	case err != nil:
		return false, fmt.Errorf("the zone %s cannot be read: %w", z.Domain, err)
	case have == nil:
		return true, p.create(ctx, account, z)
	case p.marker.owner(have.Account) == "":
		return false, dns.DomainTaken()
	case have.Account != account: // It is left over from a deleted resource, and syncing that ID removes it.
		return false, backend.Missing{ID: p.marker.owner(have.Account)}
	case !p.hasSettings(have):
		return true, p.call(ctx, http.MethodPut, pathOf(z.Domain), zone{Kind: p.kind, SerialRule: serialRule}, nil)
	}
	p.sample.CompareAndSwap(nil, &z.Domain)
	patch := p.changes(have, z)
	for rest := patch; len(rest) > 0 && err == nil; {
		batch := firstBatch(rest)
		rest, err = rest[len(batch):], p.call(ctx, http.MethodPatch, pathOf(z.Domain), zone{Sets: batch}, nil)
	}
	return len(patch) > 0, err
}

// create leaves the record sets that do not fit its request to the next round.
func (p *provider) create(ctx context.Context, account string, z dns.Zone) error {
	zones, err := p.list(ctx)
	if err != nil {
		return err
	}
	for _, other := range zones {
		if p.marker.owner(other.Account) == "" {
			if err := p.checkOverlap(ctx, z.Domain, other); err != nil {
				return err
			}
		}
	}
	body := zone{Name: z.Domain + ".", Kind: p.kind, Account: account, SerialRule: serialRule, Sets: firstBatch(p.sets(z, p.serial(nil)))}
	return p.call(ctx, http.MethodPost, "/zones?rrsets=false", body, nil)
}

// checkOverlap refuses a domain that overlaps a zone that is not the installation's. A domain may be below such a zone
// if the operator shares out a parent in it, and no record there would be hidden.
func (p *provider) checkOverlap(ctx context.Context, domain string, other zone) error {
	foreign, _, _ := strings.Cut(other.Name, "..") // A zone of a view has a name such as example.com..internal.
	foreign = bare(foreign)
	if !dns.IsWithin(foreign, domain) && !dns.IsBelow(domain, foreign) {
		return nil
	}
	taken := hcp.AsError(dns.DomainTaken()).WithCause(fmt.Errorf("%s overlaps the zone %s, which this installation did not create", domain, other.Name))
	if !slices.ContainsFunc(p.Parents, func(parent string) bool { return dns.IsBelow(domain, parent) && dns.IsWithin(parent, foreign) }) {
		return taken
	}
	above, err := p.read(ctx, "/zones/"+url.PathEscape(other.ID))
	if above == nil {
		return err
	}
	for _, s := range above.Sets {
		isDelegated := bare(s.Name) == domain && s.Type == "NS" && slices.Equal(contents(s), contents(p.delegation(domain)))
		if dns.IsWithin(bare(s.Name), domain) && len(s.Records) > 0 && !isDelegated {
			return taken
		}
	}
	return nil
}

// Drifted implements backend.Backend.
func (p *provider) Drifted(ctx context.Context, all []backend.Object) (ids []string, err error) {
	zones, err := p.list(ctx)
	if err != nil {
		return nil, forTenants(err)
	}
	others := map[string]bool{}
	for _, z := range zones {
		if id := p.marker.owner(z.Account); id != "" {
			others[id] = true
		}
	}
	for _, o := range all {
		z := o.(dns.Zone)
		have, err := p.get(ctx, z.Domain)
		if err != nil { // One record that the server cannot parse makes its whole zone unreadable.
			if _, err := p.find(ctx, z.Domain); err != nil {
				return nil, forTenants(err)
			}
			have = nil
		}
		if have == nil || p.marker.owner(have.Account) != z.ID || !p.hasSettings(have) || len(p.changes(have, z)) > 0 {
			ids = append(ids, z.ID)
		}
		delete(others, z.ID)
	}
	return append(ids, slices.Sorted(maps.Keys(others))...), nil
}

// Permitted implements backend.Enforcer.
func (p *provider) Permitted(ctx context.Context, o backend.Permitting) (permitted []string, err error) {
	z := o.(dns.Zone)
	have, err := p.get(ctx, z.Domain)
	if err != nil { // An unreadable zone must not block the other zones of its project, nor lose all of its records.
		if _, err := p.find(ctx, z.Domain); err != nil {
			return nil, forTenants(err)
		}
		return z.Permissions(), nil
	}
	if have == nil || p.marker.owner(have.Account) != z.ID {
		return nil, nil
	}
	present := map[string]bool{}
	for _, s := range have.Sets {
		present[dns.RecordSet{Name: bare(s.Name), Type: s.Type}.Permission()] = len(s.Records) > 0
	}
	return slices.DeleteFunc(z.Permissions(), func(permission string) bool { return !present[permission] }), nil
}

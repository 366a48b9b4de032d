package powerdns

import (
	"context"
	"net/http"
	"net/url"
	"slices"
)

// MayHaveDrifted implements backend.Watcher. It looks for one zone that the server was known to have, which finds an
// emptied database at a cost that does not depend on the number of zones.
func (p *provider) MayHaveDrifted(ctx context.Context) (bool, error) {
	isOurs := func(z zone) bool { return p.marker.owner(z.Account) != "" }
	domain := p.sample.Load()
	if domain == nil {
		zones, err := p.list(ctx)
		if err != nil {
			return false, forTenants(err)
		}
		if i := slices.IndexFunc(zones, isOurs); i >= 0 {
			p.sample.Store(new(bare(zones[i].Name)))
		}
		return false, nil
	}
	zones, err := p.find(ctx, *domain)
	if err != nil {
		return false, forTenants(err)
	} else if slices.ContainsFunc(zones, isOurs) {
		return false, nil
	}
	p.sample.Store(nil)
	return true, nil
}

// find returns the zone of a domain, if there is one, without its records.
func (a api) find(ctx context.Context, domain string) (zones []zone, err error) {
	err = a.call(ctx, http.MethodGet, "/zones?dnssec=false&zone="+url.QueryEscape(domain+"."), nil, &zones)
	return zones, err
}

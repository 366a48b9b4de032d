// Package dnszones is the kinds dns-zone and dns-record. It validates them and reserves their names; package netsync
// programs the provider. Start reading at ZoneKind.
package dnszones

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

// The names of the kinds.
const (
	KindZone   = "dns-zone"
	KindRecord = "dns-record"
)

// define adds what both kinds share. meter counts the resources.
func define[S, T any](meter hcp.Meter, d kind.Definition[S, T]) kind.Kind {
	d.Create, d.Update, d.Delete = kind.Synced[S, T](resource.Create), kind.Synced[S, T](resource.Update), kind.Synced[S, T](resource.Delete)
	d.Meters = map[hcp.Meter]func(S) int64{meter: func(S) int64 { return 1 }}
	return kind.Define(d)
}

// providerOptions fails if the cloud has no DNS provider.
func providerOptions(ctx context.Context, env kind.Env) (dns.Options, error) {
	provider, _, err := backend.Find(ctx, env.Store, dns.Service)
	if err != nil {
		return dns.Options{}, err
	}
	options, err := dns.ParseOptions(provider.Options)
	if err != nil {
		return options, hcp.Errorf(hcp.CodeProviderUnavailable, "provider_misconfigured", "the provider's registration cannot be used").WithCause(err)
	}
	return options, nil
}

// keyOf returns "com.example.www." for www.example.com, so that the key of a name begins those of all names below it.
// A record's key continues with a space and its type. The space sorts before, and the tilde after, all that a label has.
func keyOf(name string) string {
	labels := strings.Split(name, ".")
	slices.Reverse(labels)
	return strings.Join(labels, ".") + "."
}

// subtree claims a name and all that is below it.
func subtree(scope, name, sharer string) resource.Claim {
	return resource.Claim{Scope: scope, First: keyOf(name), Last: keyOf(name) + "~", Sharer: sharer}
}

// scopeOf returns the scope of the names in the zone of a domain, whether or not that zone exists.
func scopeOf(domain string) string { return "dns-names/" + domain }

func invalid(field, reason, message, hint string) error {
	return hcp.AsError(hcp.InvalidField("/"+field, reason, message)).WithHint(hint)
}

// conflict is the error for a field whose value another resource prevents.
func conflict(field, reason, message, hint string) error {
	e := hcp.Errorf(hcp.CodeConflict, reason, "%s", message).WithHint(hint)
	e.Fields = []hcp.FieldError{{Pointer: "/" + field, Reason: reason, Detail: message}}
	return e
}

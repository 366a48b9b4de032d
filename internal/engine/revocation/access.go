package revocation

import (
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// Disabled is the usual name of the limit that switches an object off.
const Disabled = "disabled"

// The items of the core's records. They are stored in journals, so they cannot change.
const (
	itemEnabled    = "enabled"
	itemExpires    = "expires"
	itemTokensFrom = "tokens_from"
	prefixKey      = "key/"
	prefixToken    = "token/"
	prefixGlass    = "break_glass/"
	prefixMember   = "member/"
	prefixAction   = "action/"
	prefixRegion   = "region/"
)

// AccessSources returns the sources for users, service accounts, groups, roles, role bindings, policies and regions.
func AccessSources() []Source {
	return []Source{
		subjects(persistence.RecordSubject),
		subjects(region.RecordLocalSubject),
		Records(persistence.RecordBinding, describeBinding, narrowBinding),
		Records(persistence.RecordGroup,
			func(g hcp.Group) State { return listState(g.Name, prefixMember, g.Members) },
			func(g *hcp.Group, r Revoked) { g.Members = r.remove(prefixMember, g.Members) }),
		Records(persistence.RecordRole,
			func(role hcp.CustomRole) State { return listState(role.Name, prefixAction, role.Actions) },
			func(role *hcp.CustomRole, r Revoked) { role.Actions = r.remove(prefixAction, role.Actions) }),
		Records(persistence.RecordSelfService, describeSelfService,
			func(s *persistence.SelfService, r Revoked) { s.Enabled = s.Enabled && !r.Has(itemEnabled) }),
		policies(),
		Records(region.RecordState, describeCloud, narrowCloud),
	}
}

func listState(name, prefix string, items []string) State {
	state := State{Object: name, Grants: []string{Exists}}
	for _, item := range items {
		state.Grants = append(state.Grants, prefix+item)
	}
	return state
}

func (r Revoked) remove(prefix string, items []string) []string {
	return slices.DeleteFunc(items, func(item string) bool { return r.Has(prefix + item) })
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// instant returns the value of a limit that is a time.
func (r Revoked) instant(item string) (_ time.Time, has bool) {
	t, err := time.Parse(time.RFC3339Nano, r[item])
	return t, err == nil
}

func describeSelfService(s persistence.SelfService) State {
	state := State{Object: "self-service"}
	if s.Enabled {
		state.Grants = []string{itemEnabled}
	}
	return state
}

// describeBinding identifies a binding by what it grants, because granting that again creates another ID.
func describeBinding(b hcp.RoleBinding) State {
	parts := []string{b.Subject, b.Role, string(b.Org), string(b.Project), b.Resource}
	state := State{Object: strings.Join(parts, "|"), Grants: []string{Exists}}
	if b.ExpiresAt != nil {
		state.Limits = map[string]string{itemExpires: stamp(*b.ExpiresAt)}
	}
	return state
}

func narrowBinding(b *hcp.RoleBinding, r Revoked) {
	if end, has := r.instant(itemExpires); has && (b.ExpiresAt == nil || end.Before(*b.ExpiresAt)) {
		b.ExpiresAt = &end
	}
}

// subjects declares the shared or the local records of subjects. Most users have none until something of theirs is revoked.
func subjects(kind persistence.RecordKind) Source {
	source := Records(kind, func(s hcp.Subject) State {
		state := describeSubject(s)
		if kind == persistence.RecordSubject && s.Kind == hcp.SubjectServiceAccount { // Deleting any other record revokes nothing.
			state.Grants = append(state.Grants, Exists)
		}
		return state
	}, narrowSubject)
	source.records.create = func(id, name string) (persistence.Record, bool) {
		s := hcp.Subject{ID: id, Name: name, Kind: hcp.SubjectUser, CreatedAt: hcp.VMID(id).Time()}
		if strings.HasPrefix(name, hcp.ServiceAccountPrefix) {
			s.Kind = hcp.SubjectServiceAccount
		}
		return region.SaveSubject(kind, s, 0).Record, s.Kind == hcp.SubjectUser || kind == region.RecordLocalSubject
	}
	return source
}

func describeSubject(s hcp.Subject) State {
	state := State{Object: s.Name, Limits: map[string]string{}}
	for _, key := range s.Keys {
		state.Grants = append(state.Grants, prefixKey+key.ID)
	}
	if s.Glass != nil {
		state.Grants = append(state.Grants, prefixGlass+stamp(s.Glass.Since))
	}
	if s.Disabled {
		state.Limits[Disabled] = ""
	}
	if !s.TokensFrom.IsZero() {
		state.Limits[itemTokensFrom] = stamp(s.TokensFrom)
	}
	for _, token := range s.Revoked {
		state.Limits[prefixToken+token.Sum] = stamp(token.Until)
	}
	return state
}

func narrowSubject(s *hcp.Subject, r Revoked) {
	limits := hcp.Subject{Disabled: r.Has(Disabled)}
	limits.TokensFrom, _ = r.instant(itemTokensFrom)
	for _, item := range slices.Sorted(maps.Keys(r)) {
		if sum, isToken := strings.CutPrefix(item, prefixToken); isToken {
			until, _ := r.instant(item)
			limits.Revoked = append(limits.Revoked, hcp.RevokedToken{Sum: sum, Until: until})
		}
	}
	*s = region.Restrict(*s, limits)
	s.Keys = slices.DeleteFunc(s.Keys, func(key hcp.AccessKey) bool { return r.Has(prefixKey + key.ID) })
	if s.Glass != nil && r.Has(prefixGlass+stamp(s.Glass.Since)) {
		s.Glass = nil
	}
}

// policies repeats the last version of each policy that was enforced in the end, because two expressions cannot be compared.
// Any other policy stays as the backup has it. Either way, a restore allows nothing that was forbidden before it.
func policies() Source {
	source := Records(persistence.RecordPolicy, describePolicy, narrowPolicy)
	source.records.create = func(id, name string) (persistence.Record, bool) {
		return persistence.Record{Kind: persistence.RecordPolicy, ID: id, Name: name, Body: encode(hcp.Policy{ID: hcp.PolicyID(id)})}, true
	}
	return source
}

func describePolicy(p hcp.Policy) State {
	state := State{Object: p.Name}
	if p.Mode == hcp.PolicyEnforce {
		state.Limits = map[string]string{itemBody: string(encode(p))}
	}
	return state
}

func narrowPolicy(p *hcp.Policy, r Revoked) {
	var last hcp.Policy
	if json.Unmarshal([]byte(r[itemBody]), &last) == nil {
		last.ID = p.ID // The record keeps its ID if the policy was deleted and created again.
		*p = last
	}
}

// regionItem has the key, because another installation can join under the name of a removed one.
func regionItem(r region.Region) string {
	return prefixRegion + r.Name + "/" + hex.EncodeToString(r.Key)
}

func describeCloud(s region.State) State {
	state := State{Object: "cloud"}
	for _, r := range s.Without(s.Self) {
		state.Grants = append(state.Grants, regionItem(r))
	}
	return state
}

// narrowCloud keeps the name of a removed home, which the state must have until the region learns of the promotion. It
// cannot be reached, and nobody can sign for it.
func narrowCloud(s *region.State, r Revoked) {
	for _, other := range s.Without(s.Self) {
		if !r.Has(regionItem(other)) {
			continue
		}
		s.Regions = s.Without(other.Name)
		if other.Name == s.Term.Home {
			key, _, _ := ed25519.GenerateKey(nil) // The system's source of randomness does not fail.
			s.Regions = s.With(region.Region{Name: other.Name, Key: key, TokenKey: key})
		}
	}
}

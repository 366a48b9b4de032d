package regions

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// recordInvitation has the name of the invited region as its ID.
const recordInvitation persistence.RecordKind = "region_invitation"

const (
	invitationTTL   = time.Hour
	joinTokenPrefix = "hcpjoin."
)

// invitation is what the home region keeps of a join token.
type invitation struct {
	Hash      []byte    `json:"hash"`
	ExpiresAt time.Time `json:"expires_at"`
	// UsedBy is the key of the installation that has joined. It alone may use the token again, to finish its join.
	UsedBy ed25519.PublicKey `json:"used_by,omitempty"`

	version int64
}

// joinToken tells an installation its name, where the home region is, and how to recognize it.
type joinToken struct {
	Name   string        `json:"name"`
	Home   region.Region `json:"home"`
	Secret string        `json:"secret"`
}

func parseJoinToken(text string) (t joinToken, _ error) {
	encoded, hasPrefix := strings.CutPrefix(strings.Join(strings.Fields(text), ""), joinTokenPrefix)
	raw, err := base64.RawURLEncoding.DecodeString(encoded)
	if !hasPrefix || err != nil || json.Unmarshal(raw, &t) != nil || len(t.Home.Key) != ed25519.PublicKeySize || t.Name == t.Home.Name {
		return t, hcp.Errorf(hcp.CodeInvalidRequest, "bad_join_token", "the join token is incomplete or malformed").
			WithHint("copy the whole token that hcpctl region invite printed in the home region")
	}
	return t, checkAddresses(t.Home)
}

// Invite returns a join token, and the record that makes it valid in place of an earlier one for that name.
func (s *Service) Invite(ctx context.Context, name string) (out v1.RegionInvitation, record persistence.RecordChange, _ error) {
	state, err := region.Read(ctx, s.Store)
	if err == nil {
		err = checkHome(state)
	}
	if err != nil {
		return out, record, err
	}
	if _, exists := state.Named(name); exists {
		return out, record, hcp.Errorf(hcp.CodeConflict, "name_taken", "the cloud already has a region %q", name).
			WithHint("choose another name, or first run hcpctl region delete " + name)
	}
	old, err := s.find(ctx, recordInvitation, name)
	token := joinToken{Name: name, Home: state.Home(), Secret: rand.Text()}
	encoded, _ := json.Marshal(token) // It is plain data.
	hash := sha256.Sum256([]byte(token.Secret))
	out = v1.RegionInvitation{Name: name, ExpiresAt: s.Clock.Now().Add(invitationTTL)}
	out.Token = joinTokenPrefix + base64.RawURLEncoding.EncodeToString(encoded)
	return out, region.Put(recordInvitation, name, old.Version, invitation{Hash: hash[:], ExpiresAt: out.ExpiresAt}), err
}

func (s *Service) checkInvitation(ctx context.Context, state region.State, e envelope) (inv invitation, _ error) {
	record, err := s.find(ctx, recordInvitation, e.From)
	if err != nil {
		return inv, err
	}
	refuse := func(reason, why string) error {
		return hcp.Errorf(hcp.CodeConflict, reason, "the join token %s", why).WithHint("run hcpctl region invite in the home region")
	}
	hash := sha256.Sum256([]byte(e.Secret))
	joined, hasJoined := state.Named(e.From)
	switch {
	case json.Unmarshal(record.Body, &inv) != nil || subtle.ConstantTimeCompare(hash[:], inv.Hash) != 1:
		return inv, refuse("join_token_unknown", "is unknown, or a newer one has replaced it")
	case (inv.UsedBy != nil || hasJoined) && (!hasJoined || !joined.Key.Equal(e.Key)):
		return inv, refuse("join_token_used", "has already been used")
	case !s.Clock.Now().Before(inv.ExpiresAt):
		return inv, refuse("join_token_expired", "has expired")
	}
	inv.version = record.Version
	return inv, checkHome(state)
}

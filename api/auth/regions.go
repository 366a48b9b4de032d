package auth

import (
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// RegionWrite allows creating a cloud of several regions, and changing which regions it has and which is the home.
const RegionWrite Action = "ops.region.write"

// forwardingTTL is how long a region can use the token with which it forwards one request.
const forwardingTTL = time.Minute

var errUnknownKey = errors.New("unknown signing key")

// Forwarded says that another region has authenticated the caller, and has sent the request on to the home region.
type Forwarded struct {
	// Resource is the LRN of that region's resource to which the request limits a role.
	Resource string
}

// forwardedClaims are those of the caller's own token, so that its revocation also counts in the home region.
type forwardedClaims struct {
	Caller   Identity `json:"caller"`
	Resource string   `json:"resource,omitempty"`
}

type regionalClaims struct {
	Claims
	Forwarded *forwardedClaims `json:"hcp_forwarded,omitempty"`
}

// TokenKey returns the public key of the installation's tokens.
func TokenKey(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer) (ed25519.PublicKey, error) {
	seed, err := RingKey(ctx, keys, sealer, keyPurpose, keyContext, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey), nil
}

// RegionKey returns the key that signs the installation's messages to other regions. It derives from that of the tokens.
func RegionKey(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer) (ed25519.PrivateKey, error) {
	seed, err := RingKey(ctx, keys, sealer, keyPurpose, keyContext, ed25519.SeedSize)
	if err == nil {
		seed, err = hkdf.Key(sha256.New, seed, nil, "hcp region messages", ed25519.SeedSize)
	}
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

func keyID(key ed25519.PublicKey) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:8])
}

func keyOfRegion(regions []region.Region, kid any) (ed25519.PublicKey, bool) {
	i := slices.IndexFunc(regions, func(r region.Region) bool { return keyID(r.TokenKey) == kid })
	if i < 0 {
		return nil, false
	}
	return regions[i].TokenKey, true
}

// Forward makes the token with which the home region takes one request as the caller's.
func (i *Issuer) Forward(caller Identity, f Forwarded) (string, error) {
	caller.Session, caller.Signer = "", ""
	claims := regionalClaims{Claims: i.claims(caller.Key, caller.Subject, caller.Scope, forwardingTTL)}
	claims.Forwarded = &forwardedClaims{Caller: caller, Resource: f.Resource}
	return i.sign(claims)
}

// Verify is Issuer.Verify, and also accepts the tokens of the cloud's other regions.
func (a *Access) Verify(ctx context.Context, issuer *Issuer, token string) (Identity, error) {
	id, err := issuer.Verify(token)
	if !errors.Is(err, errUnknownKey) {
		return id, err
	}
	cloud, err := a.readRegion(ctx)
	if err != nil {
		return Identity{}, err
	}
	return issuer.verify(token, cloud.Regions)
}

func (a *Access) readRegion(ctx context.Context) (region.State, error) {
	return a.region.get("", a.now(), func() (region.State, error) { return region.Read(ctx, a.store) })
}

// checkSigner refuses the token of another region's admin, and any token of a region that has been removed.
func (a *Access) checkSigner(ctx context.Context, id Identity) error {
	if id.Signer == "" {
		return nil
	}
	if id.Subject == region.Admin {
		return hcp.Errorf(hcp.CodeUnauthorized, "regional_token", "the token of %s works only in the region that issued it", region.Admin).
			WithHint("use a context with this region's endpoint and its own token")
	}
	cloud, err := a.readRegion(ctx)
	if _, isKnown := keyOfRegion(cloud.Regions, id.Signer); err == nil && !isKnown {
		return refused("token_revoked", "the region that issued the token has been removed", nil)
	}
	return err
}

// readInRegion is read with what this region has added on its own. Break-glass access is never taken from another.
func (a *Access) readInRegion(ctx context.Context, name string) (hcp.Subject, error) {
	cloud, err := a.readRegion(ctx)
	if err != nil {
		return hcp.Subject{}, err
	}
	if !cloud.KeepsLocal(name) {
		return a.read(ctx, name)
	}
	// A logout leaves the local record only after it has reached the shared one, so that is read last.
	local, _, err := region.ReadSubject(ctx, a.store, region.RecordLocalSubject, name)
	if err != nil {
		return local, err
	}
	subject, err := a.read(ctx, name)
	subject.Glass = local.Glass
	return region.Restrict(subject, local), err
}

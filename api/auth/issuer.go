package auth

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"time"
	"unicode"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// Leeway is how far clocks of issuer and verifier may differ, unless Config says
// otherwise; MaxLeeway is the most that it may say.
const (
	Leeway    = 30 * time.Second
	MaxLeeway = 300 * time.Second
)

// MaxTTL is the longest life of a token.
const MaxTTL = 365 * 24 * time.Hour

const (
	algorithm   = "EdDSA"
	keyPurpose  = "issuer/ed25519"
	keyContext  = "ring/issuer/ed25519"
	maxTokenLen = 32 << 10 // The API's limit for all headers. A token with 200 GUIDs as groups has about 11 KiB.
)

// Config names the issuer in its tokens.
type Config struct {
	Issuer   string // iss; "hcp" when empty
	Audience string // aud; "hcp" when empty
	Leeway   time.Duration
}

// Issuer makes and verifies HCP's own tokens. Its key is made once, sealed, and
// kept in the store, so that every node has the same.
type Issuer struct {
	cfg    Config
	key    ed25519.PrivateKey
	kid    string
	now    func() time.Time
	parser *jwt.Parser
	cache  *tokenCache
}

// Claims of a token. Nothing in it says what the subject may do.
type Claims struct {
	jwt.RegisteredClaims
	Scope hcp.Scope `json:"hcp_scope"`
	Key   string    `json:"hcp_key,omitempty"` // id of the access key that it was exchanged for
	// At is iat in nanoseconds: in the second of a sign-out it tells what came before from what came after.
	At int64 `json:"hcp_at,omitempty"`
}

// Identity is who a verified token speaks for.
type Identity struct {
	Subject   string
	Scope     hcp.Scope
	IssuedAt  time.Time
	Leeway    time.Duration // how far ahead the issuer's clock may have been
	ExpiresAt time.Time     // without leeway
	Groups    []string      // of the identity provider, as bindings name them
	Key       string        // id of the access key behind the token
	Sum       string        // of the token: what a sign-out names
	Method    string        // how the caller proved it: local (a token that HCP itself made, as the admin's), access_key, or oidc:NAME

	// Session is the ID of the browser session, if the caller sent a cookie instead of a token.
	Session string `json:",omitempty"`

	// Signer is the ID of the key of the region that issued the token, if that is another one.
	Signer string `json:",omitempty"`
	// Forwarded is nil unless another region has forwarded the request.
	Forwarded *Forwarded `json:"-"`

	// GroupsWarning says why Groups lacks some of the user's groups. It is safe to show to the user.
	GroupsWarning string `json:"-"`
}

// Sum names a token without being one.
func Sum(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:16])
}

// NewIssuer loads the key, or makes it if this is the first node ever.
func NewIssuer(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer, now func() time.Time, cfg Config) (*Issuer, error) {
	if cfg.Issuer == "" {
		cfg.Issuer = "hcp"
	}
	if cfg.Audience == "" {
		cfg.Audience = "hcp"
	}
	if cfg.Leeway <= 0 {
		cfg.Leeway = Leeway
	}
	cfg.Leeway = min(cfg.Leeway, MaxLeeway)
	seed, err := RingKey(ctx, keys, sealer, keyPurpose, keyContext, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	return &Issuer{cfg: cfg, key: key, kid: keyID(key.Public().(ed25519.PublicKey)), now: now, cache: newTokenCache(4096, cfg.Leeway, 0),
		parser: jwt.NewParser(jwt.WithValidMethods([]string{algorithm}), jwt.WithIssuer(cfg.Issuer), jwt.WithAudience(cfg.Audience),
			jwt.WithLeeway(cfg.Leeway), jwt.WithExpirationRequired(), jwt.WithIssuedAt(), jwt.WithTimeFunc(now), jwt.WithStrictDecoding())}, nil
}

// RingKey is n random bytes that every node reads alike: made, sealed and stored
// by whoever asks first.
func RingKey(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer, purpose, sealContext string, n int) ([]byte, error) {
	fresh := make([]byte, n)
	rand.Read(fresh)
	return storeRingKey(ctx, keys, sealer, purpose, sealContext, fresh)
}

// storeRingKey returns fresh, unless the store already has a key for the purpose.
func storeRingKey(ctx context.Context, keys persistence.Keys, sealer persistence.Sealer, purpose, sealContext string, fresh []byte,
) ([]byte, error) {
	sealed, err := sealer.Seal(fresh, sealContext)
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal", "the key for %s could not be encrypted", purpose).WithCause(err)
	}
	stored, err := keys.RingKey(ctx, purpose, sealed)
	if err != nil {
		return nil, err
	}
	return openRingKey(sealer, stored, purpose, sealContext, len(fresh))
}

func openRingKey(sealer persistence.Sealer, stored hcp.Sealed, purpose, sealContext string, n int) ([]byte, error) {
	key, err := sealer.Open(stored, sealContext)
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal", "the key for %s could not be decrypted", purpose).
			WithHint("the database was encrypted with a different key file; use the original one").WithCause(err)
	}
	if len(key) != n {
		return nil, hcp.Errorf(hcp.CodeInternal, "seal", "the key for %s has the wrong length", purpose)
	}
	return key, nil
}

// Issue makes a token that lives ttl.
func (i *Issuer) Issue(subject string, scope hcp.Scope, ttl time.Duration) (string, error) {
	return i.IssueFor("", subject, scope, ttl)
}

// IssueFor makes a token that ends with the access key it was exchanged for.
func (i *Issuer) IssueFor(key, subject string, scope hcp.Scope, ttl time.Duration) (string, error) {
	switch {
	case hcp.CheckSubject(subject) != nil:
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "bad_subject", "a token requires a subject of at most 255 bytes of printable characters")
	case scope != hcp.ScopeTenant && scope != hcp.ScopeOps:
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "bad_scope", "a token's scope must be tenant or ops")
	case ttl <= 0 || ttl > MaxTTL:
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "bad_ttl", "a token's lifetime must be positive and at most one year")
	}
	return i.sign(i.claims(key, subject, scope, ttl))
}

func (i *Issuer) claims(key, subject string, scope hcp.Scope, ttl time.Duration) Claims {
	now := i.now()
	return Claims{Scope: scope, Key: key, At: now.UnixNano(), RegisteredClaims: jwt.RegisteredClaims{
		Issuer: i.cfg.Issuer, Audience: jwt.ClaimStrings{i.cfg.Audience}, Subject: subject, IssuedAt: jwt.NewNumericDate(now),
		NotBefore: jwt.NewNumericDate(now), ExpiresAt: jwt.NewNumericDate(now.Add(ttl)),
	}}
}

func (i *Issuer) sign(claims jwt.Claims) (string, error) {
	t := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims)
	t.Header["kid"] = i.kid
	return t.SignedString(i.key)
}

// Known is whom a token speaks for that was verified lately.
func (i *Issuer) Known(token string) (Identity, bool) { return i.cache.get(token, i.now()) }

// Verify says whom the token speaks for, or UNAUTHORIZED with reason
// token_expired, token_not_yet_valid or bad_token.
func (i *Issuer) Verify(token string) (Identity, error) { return i.verify(token, nil) }

func (i *Issuer) verify(token string, regions []region.Region) (Identity, error) {
	now := i.now()
	if id, ok := i.cache.get(token, now); ok {
		return id, nil
	}
	if len(token) > maxTokenLen {
		return Identity{}, refused("bad_token", "the token is not valid", nil)
	}
	var claims regionalClaims
	var signer string
	_, err := i.parser.ParseWithClaims(token, &claims, func(t *jwt.Token) (any, error) {
		if err := understood(t); err != nil {
			return nil, err
		}
		kid, has := t.Header["kid"]
		if !has || kid == i.kid {
			return i.key.Public(), nil
		}
		key, isKnown := keyOfRegion(regions, kid)
		if !isKnown {
			return nil, errUnknownKey
		}
		signer = keyID(key)
		return key, nil
	})
	if err != nil {
		return Identity{}, refusal(err)
	}
	if claims.Scope != hcp.ScopeTenant && claims.Scope != hcp.ScopeOps {
		return Identity{}, refused("bad_token", "the token is not valid", errors.New("no scope"))
	}
	if f := claims.Forwarded; f != nil {
		f.Caller.Signer, f.Caller.Forwarded = signer, &Forwarded{Resource: f.Resource}
		return f.Caller, nil
	}
	id := Identity{Subject: claims.Subject, Scope: claims.Scope, Key: claims.Key, Method: "local", Signer: signer}
	if id.Key != "" {
		id.Method = "access_key"
	}
	if err := id.complete(token, claims.RegisteredClaims); err != nil {
		return Identity{}, err
	}
	if claims.At != 0 {
		id.IssuedAt = time.Unix(0, claims.At).UTC()
	}
	i.cache.put(token, id, now)
	return id, nil
}

// understood refuses a token with extensions that whoever takes it must understand
// (RFC 7515, 4.1.11): HCP knows none.
func understood(t *jwt.Token) error {
	if _, has := t.Header["crit"]; has {
		return errors.New("the token has an unsupported critical extension")
	}
	return nil
}

// complete takes over what every token has.
func (id *Identity) complete(token string, claims jwt.RegisteredClaims) error {
	// One that is not in NFC is refused and not brought there: two people of a provider
	// could become one.
	if err := hcp.CheckSubject(id.Subject); err != nil || !norm.NFC.IsNormalString(id.Subject) {
		return refused("bad_token", "the token is not valid", errors.New("missing or invalid subject"))
	}
	if claims.IssuedAt != nil {
		id.IssuedAt = claims.IssuedAt.UTC()
	}
	id.ExpiresAt, id.Sum = claims.ExpiresAt.UTC(), Sum(token)
	return nil
}

// refusal turns the parser's error into the reason that a caller can act on.
func refusal(err error) error {
	switch {
	case errors.Is(err, jwt.ErrTokenSignatureInvalid), errors.Is(err, jwt.ErrTokenUnverifiable), errors.Is(err, jwt.ErrTokenMalformed):
		return refused("bad_token", "the token is not valid", err)
	case errors.Is(err, jwt.ErrTokenExpired):
		return refused("token_expired", "the token has expired", err)
	case errors.Is(err, jwt.ErrTokenNotValidYet), errors.Is(err, jwt.ErrTokenUsedBeforeIssued):
		return refused("token_not_yet_valid", "the token is not valid yet", err)
	}
	return refused("bad_token", "the token is not valid", err)
}

// Claimed is the subject that an unproven token names, cut to what may stand in
// a log: printable and at most 128 characters.
func Claimed(token string) string {
	if len(token) > maxTokenLen {
		return ""
	}
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil && claims.Subject == "" {
		return ""
	}
	s := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, claims.Subject)
	if r := []rune(s); len(r) > 128 {
		s = string(r[:128])
	}
	return s
}

func refused(reason, message string, cause error) error {
	return hcp.Errorf(hcp.CodeUnauthorized, reason, "%s", message).WithCause(cause)
}

package rest

import (
	"context"
	"sync/atomic"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/facade"
	"github.com/lotuscloud/hcp/internal/engine/signingkey"
)

// signingSeed is the key from which the secrets of signing keys are derived. It is nil until its first use.
type signingSeed = atomic.Pointer[[]byte]

func (s *Server) signingSecret(ctx context.Context, id string) (string, error) {
	seed := s.signingSeed.Load()
	if seed == nil {
		key, err := auth.DerivedKey(ctx, s.Store, s.Sealer, "signing-key/hmac", 32)
		if err != nil {
			return "", err
		}
		seed = &key
		s.signingSeed.Store(seed)
	}
	return signingkey.Secret(*seed, id), nil
}

// SigningKey derives the signing key for the call's project from an access key that is in force.
func (c *Call) SigningKey(accessKey string) (id signingkey.ID, secret string, _ error) {
	bad := hcp.AsError(hcp.InvalidField("/access_key", "bad_access_key", "the access key is not valid")).
		WithHint("use an access key of a service account that has a role in the project")
	owner, isKey := auth.KeyOwner(accessKey)
	if !isKey {
		return id, "", bad
	}
	account, err := c.Server.Access.Account(c.Ctx, owner)
	if err != nil {
		return id, "", err
	}
	key, isValid := auth.CheckKey(account, accessKey, c.Now())
	if !isValid || account.Scope != hcp.ScopeTenant {
		return id, "", bad
	}
	grants, err := c.Server.Access.Of(c.Ctx, c.identityOfKey(account, key.ID))
	switch {
	case hcp.IsCode(err, hcp.CodeUnauthorized): // The caller's own token is valid.
		return id, "", bad.WithHint(hcp.AsError(err).Message)
	case err != nil:
		return id, "", err
	case !isMember(grants, c.Project):
		return id, "", hcp.AsError(hcp.InvalidField("/access_key", "no_role", "the access key's service account has no role in this project")).
			WithHint("bind a role to the service account first")
	}
	id = signingkey.ID{Project: c.Project.ID, Account: account.ID, Key: key.ID}
	secret, err = c.Server.signingSecret(c.Ctx, id.String())
	return id, secret, err
}

// identityOfKey is that of a token for which the access key has just been exchanged.
func (c *Call) identityOfKey(account hcp.Subject, key string) auth.Identity {
	now := c.Now()
	return auth.Identity{
		Subject:   account.Name,
		Scope:     account.Scope,
		IssuedAt:  now,
		ExpiresAt: now.Add(auth.KeyTokenTTL),
		Key:       key,
		Method:    methodAccessKey,
	}
}

const methodAccessKey = "access_key"

// signatureOfCall is the key of the user value that has the signature of a facade's call.
type signatureOfCall struct{}

func (c *Call) signature() *facade.Signature {
	signature, _ := c.HTTP.Context().UserValue(signatureOfCall{}).(*facade.Signature)
	return signature
}

// authenticateSignature leaves it to Access.Of whether the access key is still in force, as for a token.
func (s *Server) authenticateSignature(c *Call, signature *facade.Signature) error {
	err := s.verifySignature(c, signature)
	if hcp.IsCode(err, hcp.CodeUnauthorized) {
		if limited := s.Limiter.TakeStranger(c); limited != nil {
			return limited
		}
	}
	return err
}

// verifySignature reads the account only after a match, so a stranger learns nothing about it and costs no read.
func (s *Server) verifySignature(c *Call, signature *facade.Signature) error {
	id, isID := signingkey.Parse(signature.KeyID)
	if !isID {
		return hcp.Errorf(hcp.CodeUnauthorized, "bad_access_key", "the ID of the signing key is not valid")
	}
	secret, err := s.signingSecret(c.Ctx, signature.KeyID)
	if err != nil {
		return err
	}
	if !signature.Matches(secret) {
		return hcp.Errorf(hcp.CodeUnauthorized, facade.ReasonBadSignature, "the signature does not match the request")
	}
	account, err := s.Access.Account(c.Ctx, id.Account)
	if err != nil {
		return err
	}
	if account.Kind != hcp.SubjectServiceAccount {
		return hcp.Errorf(hcp.CodeUnauthorized, "key_revoked", "the service account of the signing key was deleted")
	}
	c.Identity = c.identityOfKey(account, id.Key)
	return nil
}

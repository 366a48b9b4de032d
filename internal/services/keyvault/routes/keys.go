package routes

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

const keyPath = "/keys/{key}/"

func (s handlers) keyRoutes() []rest.Route {
	versions := rest.ReadRoute("keys.versions", keyPath+"versions", "key.read", "key versions",
		"List the versions of a key, oldest first, with their public keys", v1.KeyVersions{}, rest.Bound(s.versions))
	versions.LimitedTo = keyvault.KindKey
	return []rest.Route{
		versions,
		operation(s, keyvault.ActionEncrypt, "encrypt", "Encrypt data with a key", s.encrypt),
		audited(operation(s, keyvault.ActionDecrypt, "decrypt", "Decrypt what a key has encrypted", s.decrypt)),
		operation(s, keyvault.ActionRewrap, "rewrap", "Encrypt a ciphertext again with the key's latest version", s.rewrap),
		optional(operation(s, keyvault.ActionDataKey, "data-key", "Generate a data key, and encrypt it with a key", s.dataKey)),
		audited(operation(s, keyvault.ActionSign, "sign", "Sign a message with a key", s.sign)),
		operation(s, keyvault.ActionVerify, "verify", "Verify a signature of a key", s.verify),
	}
}

// operation returns a route that computes its response from its body and the key in its path.
func operation[In, Out any](s handlers, action, name, summary string, compute func(*rest.Call, keyvault.Key, In) (Out, error)) rest.Route {
	handle := func(c *rest.Call) (rest.Answer, error) {
		var in In
		k, err := s.key(c)
		if err := cmp.Or(err, c.Decode(&in)); err != nil {
			return rest.Answer{}, err
		}
		withheld, err := s.Access.Withheld(c.Ctx)
		if err == nil {
			err = keyvault.CheckConfirmed(c.Ctx, s.Store, withheld, k.Meta)
		}
		if err != nil {
			return rest.Answer{}, err
		}
		return rest.OKOr(compute(c, k, in))
	}
	return rest.Route{
		ID:        "keys" + action[len(keyvault.KindKey):],
		Method:    http.MethodPost,
		Path:      rest.TenantPath + keyPath + name,
		Action:    auth.Action(action),
		Scope:     hcp.ScopeTenant,
		CLI:       "key " + name,
		Summary:   summary,
		Body:      *new(In),
		Answer:    *new(Out),
		Computes:  true,
		LimitedTo: keyvault.KindKey,
		Handle:    rest.Bound(handle),
	}
}

// audited makes a route respond only once its audit row is stored.
func audited(r rest.Route) rest.Route {
	r.Audit, r.RevealsSecrets = rest.AuditRead, true
	return r
}

func optional(r rest.Route) rest.Route {
	r.BodyOptional = true
	return r
}

func (s handlers) key(c *rest.Call) (keyvault.Key, error) {
	k, err := s.finder.Find(c.Ctx, s.Store, c.Project.ID, c.Params["key"])
	if err == nil {
		c.Target = k.LRN()
	}
	return k, err
}

func (s handlers) versions(c *rest.Call) (rest.Answer, error) {
	k, err := s.key(c)
	if err != nil {
		return rest.Answer{}, err
	}
	versions, err := s.keys.Versions(c.Ctx, k)
	return rest.OKOr(v1.KeyVersions{Versions: versions}, err)
}

func (s handlers) encrypt(c *rest.Call, k keyvault.Key, in v1.Encrypt) (v1.Ciphertext, error) {
	plaintext, err := keyvault.DecodeField("plaintext", in.Plaintext)
	if err != nil {
		return v1.Ciphertext{}, err
	}
	return s.seal(c, k, plaintext, in.AssociatedData)
}

func (s handlers) seal(c *rest.Call, k keyvault.Key, plaintext []byte, associatedData string) (v1.Ciphertext, error) {
	associated, err := keyvault.DecodeField("associated_data", associatedData)
	if err != nil {
		return v1.Ciphertext{}, err
	}
	ciphertext, err := s.keys.Encrypt(c.Ctx, k, plaintext, associated)
	return v1.Ciphertext{Ciphertext: ciphertext, Version: k.Status.LatestVersion}, err
}

func (s handlers) open(c *rest.Call, k keyvault.Key, in v1.Decrypt) (plaintext []byte, version int, _ error) {
	associated, err := keyvault.DecodeField("associated_data", in.AssociatedData)
	if err != nil {
		return nil, 0, err
	}
	return s.keys.Decrypt(c.Ctx, k, in.Ciphertext, associated)
}

func (s handlers) decrypt(c *rest.Call, k keyvault.Key, in v1.Decrypt) (v1.Plaintext, error) {
	plaintext, version, err := s.open(c, k, in)
	return v1.Plaintext{Plaintext: base64.StdEncoding.EncodeToString(plaintext), Version: version}, err
}

func (s handlers) rewrap(c *rest.Call, k keyvault.Key, in v1.Decrypt) (v1.Ciphertext, error) {
	plaintext, _, err := s.open(c, k, in)
	if err != nil {
		return v1.Ciphertext{}, err
	}
	return s.seal(c, k, plaintext, in.AssociatedData)
}

func (s handlers) dataKey(c *rest.Call, k keyvault.Key, in v1.GenerateDataKey) (v1.DataKey, error) {
	bits := cmp.Or(in.Bits, 256)
	if bits != 128 && bits != 256 && bits != 512 {
		return v1.DataKey{}, hcp.InvalidField("/bits", "out_of_range", "bits must be 128, 256 or 512")
	}
	plaintext := make([]byte, bits/8)
	_, _ = rand.Read(plaintext) // It never fails.
	sealed, err := s.seal(c, k, plaintext, in.AssociatedData)
	out := v1.DataKey{Ciphertext: sealed.Ciphertext, Version: sealed.Version}
	if !in.WithoutPlaintext {
		out.Plaintext = base64.StdEncoding.EncodeToString(plaintext)
	}
	return out, err
}

func (s handlers) sign(c *rest.Call, k keyvault.Key, in v1.Sign) (v1.Signature, error) {
	message, err := keyvault.DecodeField("message", in.Message)
	if err != nil {
		return v1.Signature{}, err
	}
	signature, err := s.keys.Sign(c.Ctx, k, message)
	return v1.Signature{Signature: signature, Version: k.Status.LatestVersion}, err
}

func (s handlers) verify(c *rest.Call, k keyvault.Key, in v1.VerifySignature) (v1.SignatureValidity, error) {
	message, err := keyvault.DecodeField("message", in.Message)
	if err != nil {
		return v1.SignatureValidity{}, err
	}
	isValid, err := s.keys.Verify(c.Ctx, k, message, in.Signature)
	return v1.SignatureValidity{Valid: isValid}, err
}

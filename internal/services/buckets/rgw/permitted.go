package rgw

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// Permitted implements backend.Enforcer.
func (g *gateway) Permitted(ctx context.Context, o backend.Permitting) ([]string, error) {
	if k, isKey := o.(objectstore.Key); isKey {
		u, err := g.readUser(ctx, g.userOf(k))
		hasKey := slices.ContainsFunc(u.Keys, func(p keyPair) bool { return p.Access == objectstore.AccessKeyID(k.ID) })
		if !hasKey || u.Suspended != 0 {
			return nil, err
		}
		return k.Permissions(), nil
	}
	want := o.(objectstore.Bucket)
	b, _, err := g.find(ctx, want.Name)
	if objectstore.Is(err, objectstore.ReasonLost) {
		return want.PermittedIfAbsent(), nil
	} else if err != nil {
		return nil, err
	}
	isVersioned, policy, err := b.readSettings(ctx)
	return objectstore.Bucket{IsPublic: isPublic(policy), Versioning: isVersioned}.Permissions(), err
}

// readSettings returns the policy as it was written, or nil if there is none.
func (b bucket) readSettings(ctx context.Context) (isVersioned bool, policy json.RawMessage, err error) {
	var versioning struct{ Status string }
	if err := b.call(ctx, http.MethodGet, subresource("versioning"), nil, &versioning); err != nil {
		return false, nil, err
	}
	err = ignoreAbsent(b.call(ctx, http.MethodGet, subresource("policy"), nil, &policy))
	return versioning.Status == "Enabled", policy, err
}

// isPublic reports whether a policy has the statement with which HCP publishes a bucket.
func isPublic(policy []byte) bool {
	var parsed struct{ Statement []statement }
	return json.Unmarshal(policy, &parsed) == nil && slices.ContainsFunc(parsed.Statement, func(s statement) bool {
		return s.Effect == "Allow" && s.Principal == everyone && s.Condition == nil && slices.Contains(s.Action, "s3:GetObject")
	})
}

package rgw

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// user has the fields of a user's metadata that HCP sets.
type user struct {
	ID         string       `json:"user_id"`
	Name       string       `json:"display_name"`
	Suspended  int          `json:"suspended"`
	MaxBuckets int          `json:"max_buckets"`
	Keys       []keyPair    `json:"keys"`
	Caps       []capability `json:"caps,omitempty"`
	OpMask     string       `json:"op_mask"`
	Attributes []attribute  `json:"attrs,omitempty"`
}

type attribute struct {
	Key   string `json:"key"`
	Value []byte `json:"val"`
}

func (u user) policies() []byte {
	if i := slices.IndexFunc(u.Attributes, func(a attribute) bool { return a.Key == userPolicyAttribute }); i >= 0 {
		return u.Attributes[i].Value
	}
	return nil
}

// setPolicy replaces the user's policies. A nil policy removes them.
func (u *user) setPolicy(policy []byte) {
	u.Attributes = slices.DeleteFunc(u.Attributes, func(a attribute) bool { return a.Key == userPolicyAttribute })
	if policy != nil {
		u.Attributes = append(u.Attributes, attribute{userPolicyAttribute, encodePolicy(policy)})
	}
}

type keyPair struct {
	User   string `json:"user"`
	Access string `json:"access_key"`
	Secret string `json:"secret_key"`
}

type capability struct {
	Type string `json:"type"`
	Perm string `json:"perm"`
}

// The values of max_buckets that are no number.
const (
	anyBuckets = 0
	noBuckets  = -1
)

func newUser(uid, id string, seed []byte, maxBuckets int) user {
	return user{ID: uid, Name: "HCP " + id, MaxBuckets: maxBuckets, OpMask: "read, write, delete",
		Keys: []keyPair{{uid, objectstore.AccessKeyID(id), objectstore.SecretAccessKey(seed, id).Reveal()}}}
}

// usersOf returns how the names of the users of a project's full keys begin.
func (g *gateway) usersOf(project hcp.ProjectID) string {
	return g.owner + "-" + string(project) + "-"
}

// userOf returns the name of a key's user. That of a scoped key does not match the pattern in the buckets' policies.
func (g *gateway) userOf(k objectstore.Key) string {
	if k.IsScoped() {
		return g.owner + "-scoped-" + string(k.Project) + "-" + k.ID
	}
	return g.usersOf(k.Project) + k.ID
}

// readUser returns zero if there is no such user.
func (g *gateway) readUser(ctx context.Context, uid string) (u user, err error) {
	err = g.callAdmin(ctx, http.MethodGet, "user", url.Values{"uid": {uid}}, nil, &u)
	return u, ignoreAbsent(err)
}

// readMetadata is readUser with the attributes.
func (g *gateway) readMetadata(ctx context.Context, uid string) (user, error) {
	var metadata struct{ Data user }
	err := g.callAdmin(ctx, http.MethodGet, "metadata/user", url.Values{"key": {uid}}, nil, &metadata)
	return metadata.Data, ignoreAbsent(err)
}

// writeUser creates or replaces a user in one step. The admin API for users would need the secret in the query.
func (g *gateway) writeUser(ctx context.Context, u user) error {
	return g.callAdmin(ctx, http.MethodPut, "metadata/user", url.Values{"key": {u.ID}},
		map[string]any{"key": "user:" + u.ID, "ver": map[string]any{"tag": rand.Text(), "ver": 1}, "mtime": g.clock.Now().UTC().Format("2006-01-02 15:04:05.000000Z"), "data": u}, nil)
}

// ownerKey returns the key of the buckets' owner. It is zero if the installation has never had a bucket, unless
// mayCreate is set.
func (g *gateway) ownerKey(ctx context.Context, mayCreate bool) (keyPair, error) {
	u, err := g.readUser(ctx, g.owner)
	if err == nil && len(u.Keys) == 0 && (mayCreate || u.ID != "") {
		u = newUser(g.owner, g.owner, []byte(g.admin.Secret), anyBuckets) // Concurrent calls write the same.
		err = g.writeUser(ctx, u)
	}
	if err != nil || len(u.Keys) == 0 {
		return keyPair{}, err
	}
	return u.Keys[0], nil
}

// checkOwner warns of the limits that an operator has put on the buckets' owner, because they affect every project.
func (g *gateway) checkOwner(ctx context.Context) (warnings []string, err error) {
	var owner struct {
		user
		Quota quota `json:"user_quota"`
	}
	if err := g.callAdmin(ctx, http.MethodGet, "user", url.Values{"uid": {g.owner}}, nil, &owner); err != nil {
		return nil, ignoreAbsent(err)
	}
	warn := func(fault, remedy string) {
		warnings = append(warnings, "the user that owns all buckets "+fault+"; run radosgw-admin "+remedy+" --uid "+g.owner)
	}
	if owner.Suspended != 0 {
		warn("is suspended, so no bucket is accessible", "user enable")
	}
	if q := owner.Quota; q.Enabled && (q.MaxSize >= 0 || q.MaxObjects >= 0) {
		warn("has a quota, which one project can use up for all", "quota disable --quota-scope user")
	}
	if owner.MaxBuckets != anyBuckets {
		warn("has a bucket limit, which one project can use up for all", "user modify --max-buckets 0")
	}
	return warnings, nil
}

// compareKey returns the user that a key should have, and whether the gateway has it.
func (g *gateway) compareKey(ctx context.Context, k objectstore.Key) (want user, isSame bool, err error) {
	seed, err := g.seed(ctx)
	if err != nil {
		return want, false, err
	}
	want = newUser(g.userOf(k), k.ID, seed, noBuckets)
	if k.IsReadOnly {
		want.OpMask = "read"
	}
	want.setPolicy(userPolicy(k.Buckets, k.IsScoped()))
	have, err := g.readMetadata(ctx, want.ID)
	isSame = slices.Equal(have.Keys, want.Keys) && have.MaxBuckets == noBuckets && have.Suspended == 0 && len(have.Caps) == 0 &&
		have.OpMask == want.OpMask && slices.Equal(have.policies(), want.policies())
	return want, isSame, err
}

func (g *gateway) putKey(ctx context.Context, k objectstore.Key) (changed bool, err error) {
	want, isSame, err := g.compareKey(ctx, k)
	if err != nil || isSame {
		return false, err
	}
	return true, g.writeUser(ctx, want)
}

func (g *gateway) removeKey(ctx context.Context, id string) (changed bool, err error) {
	users, err := g.listKeys(ctx)
	if err != nil || users[id] == "" {
		return false, err
	}
	return true, ignoreAbsent(g.callAdmin(ctx, http.MethodDelete, "user", url.Values{"uid": {users[id]}}, nil, nil))
}

// listKeys returns the users of the installation's keys, by the ID of the key.
func (g *gateway) listKeys(ctx context.Context) (map[string]string, error) {
	var all []string
	err := g.callAdmin(ctx, http.MethodGet, "metadata/user", nil, nil, &all)
	users := map[string]string{}
	for _, uid := range all {
		if strings.HasPrefix(uid, g.owner+"-") {
			users[uid[strings.LastIndexByte(uid, '-')+1:]] = uid
		}
	}
	return users, err
}

package rgw

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"regexp"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

var (
	anyOwner        = regexp.MustCompile(`^hcp-[0-9a-f]{12}$`)
	projectInPolicy = regexp.MustCompile(`"hcp-[0-9a-f]{12}-(prj_[0-9a-z]+)-\*"`)
	anyKeyUser      = regexp.MustCompile(`^(hcp-[0-9a-f]{12})(-scoped)?-(prj_[0-9a-z]+)-`)
	bucketInPolicy  = regexp.MustCompile(`"arn:aws:s3:::([^"/]+)"`)
)

// Names implements objectstore.Gateway.
func (g *gateway) Names(ctx context.Context, withForeign bool) (names []string, err error) {
	var users []string
	if err := g.callAdmin(ctx, http.MethodGet, "metadata/user", nil, nil, &users); err != nil {
		return nil, err
	}
	for _, uid := range users {
		if uid != g.owner && (!withForeign || !anyOwner.MatchString(uid)) {
			continue
		}
		var owned []string
		if err := g.callAdmin(ctx, http.MethodGet, "bucket", url.Values{"uid": {uid}}, nil, &owned); ignoreAbsent(err) != nil {
			return nil, err
		}
		names = append(names, owned...)
	}
	return names, nil
}

// Inspect implements objectstore.Gateway. It reads the settings with the key of the bucket's owner.
func (g *gateway) Inspect(ctx context.Context, name string) (objectstore.Found, error) {
	s, err := g.readStats(ctx, name)
	if isAbsent(err) || err == nil && !anyOwner.MatchString(s.Owner) {
		return objectstore.Found{}, objectstore.Lost()
	} else if err != nil {
		return objectstore.Found{}, err
	}
	found := objectstore.Found{Name: name, IsForeign: s.Owner != g.owner, Bytes: s.Usage.Main.Bytes, Objects: s.Usage.Main.Objects}
	if s.Quota.Enabled {
		found.QuotaBytes = max(s.Quota.MaxSize, 0)
	}
	owner, err := g.readUser(ctx, s.Owner)
	if owner.Suspended != 0 {
		found.SuspendedOwner = s.Owner
	}
	if err != nil || len(owner.Keys) == 0 || owner.Suspended != 0 {
		found.Versioning = true // The settings cannot be read, so it reports those that lose and expose nothing.
		return found, err
	}
	isVersioned, policy, err := bucket{g, name, owner.Keys[0]}.readSettings(ctx)
	found.Versioning, found.IsPublic, found.Project = isVersioned, isPublic(policy), projectOf(policy)
	return found, err
}

// projectOf returns the project whose keys a bucket's policy admits, or nothing.
func projectOf(policy []byte) hcp.ProjectID {
	if match := projectInPolicy.FindSubmatch(policy); match != nil {
		return hcp.ProjectID(match[1])
	}
	return ""
}

// takeOver makes the installation the owner of another one's bucket.
func (g *gateway) takeOver(ctx context.Context, name string) error {
	found, err := g.Inspect(ctx, name)
	if err := cmp.Or(err, found.CheckOwner()); err != nil {
		return err
	}
	if _, err := g.ownerKey(ctx, true); err != nil {
		return err
	}
	return g.callAdmin(ctx, http.MethodPut, "bucket", url.Values{"bucket": {name}, "uid": {g.owner}}, nil, nil)
}

// revokeFormerKeys removes a bucket from the user policies of its former project's keys, which could otherwise still
// copy parts from it. No sync reaches those that the store does not know. If former is empty, it checks all other projects.
func (g *gateway) revokeFormerKeys(ctx context.Context, b objectstore.Bucket, former hcp.ProjectID) error {
	var users []string
	if err := g.callAdmin(ctx, http.MethodGet, "metadata/user", nil, nil, &users); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for _, uid := range users {
		match := anyKeyUser.FindStringSubmatch(uid)
		if match == nil {
			continue
		}
		owner, isScoped, project := match[1], match[2] != "", hcp.ProjectID(match[3])
		if (former == "" || project == former) && (owner != g.owner || project != b.Project) {
			group.Go(func() error { return g.revokeCopying(ctx, uid, isScoped, b.Name) })
		}
	}
	return group.Wait()
}

// revokeCopying removes a bucket from a user's policy.
func (g *gateway) revokeCopying(ctx context.Context, uid string, isScoped bool, bucket string) error {
	u, err := g.readMetadata(ctx, uid)
	var names []string
	for _, match := range bucketInPolicy.FindAllSubmatch(u.policies(), -1) {
		if name := string(match[1]); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	i := slices.Index(names, bucket)
	if err != nil || i < 0 {
		return err
	}
	u.setPolicy(userPolicy(slices.Delete(names, i, i+1), isScoped))
	return g.writeUser(ctx, u)
}

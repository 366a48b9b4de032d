package sdkgen

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// usage compiles only if the generated types have exactly these fields.
const usage = `package client

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func _(ctx context.Context, p *Project) (v1.DNSPolicy, error) {
	created, _ := p.DNSPolicies().Create(ctx, v1.CreateDNSPolicy{"name", "", nil, "key", 1, true, []string{}, map[string]string{}})
	_, _ = p.DNSPolicies().Update(ctx, created.Resource.ID, v1.UpdateDNSPolicy{nil, nil, nil, new(int64(2)), new(false), &[]string{}, &map[string]string{}})
	return v1.DNSPolicy{ResourceView: hcp.ResourceView{}, SSHKey: "", SizeGiB: 1, Strict: true, CIDRs: nil, Options: nil, URL: ""}, nil
}

func _(ctx context.Context, p *Project) (v1.CacheConnection, error) {
	pools := []v1.CachePools{{&v1.CachePoolsLimits{1}}}
	_, _ = p.Caches().Create(ctx, v1.CreateCache{"name", "", nil, pools, "secret"})
	_, _ = p.Caches().Update(ctx, "name", v1.UpdateCache{nil, nil, nil, &pools, nil})
	_, _ = p.FailOverCache(ctx, "name", v1.CacheFailOver{"m1"})
	_ = v1.Cache{hcp.ResourceView{}, pools}
	return p.CacheConnection(ctx, "name")
}
`

func TestTheSDKOfANewKindCompiles(t *testing.T) {
	limits := v1.KindField{Name: "limits", Type: v1.FieldObject, Fields: []v1.KindField{{Name: "keys", Type: v1.FieldInteger}}}
	cache := v1.Kind{
		Name: "cache", Plural: "caches", Noun: "cache", Type: "Cache",
		Fields: []v1.KindField{
			{Name: "pools", Type: v1.FieldObjects, Fields: []v1.KindField{limits}},
			{Name: "password", Type: v1.FieldString, Secret: true},
		},
		Verbs: []v1.KindVerb{{Name: "fail-over", Body: &v1.VerbBody{Fields: []v1.KindField{{Name: "member", Type: v1.FieldString}}}}},
		Reads: []v1.KindRead{{Name: "connection", Fields: []v1.KindField{limits}}},
	}
	policy := v1.Kind{Name: "dns-policy", Plural: "dns-policies", Noun: "DNS policy", Type: "DNSPolicy", Fields: []v1.KindField{
		{Name: "ssh_key", Type: v1.FieldString, Ref: "ssh-key", Required: true, Immutable: true},
		{Name: "size_gib", Type: v1.FieldInteger},
		{Name: "strict", Type: v1.FieldBoolean},
		{Name: "cidrs", Type: v1.FieldStrings},
		{Name: "options", Type: v1.FieldMap},
		{Name: "url", Type: v1.FieldString, ReadOnly: true},
	}}
	files, err := Files(append(v1.Kinds(), cache, policy))
	if err != nil {
		t.Fatal(err)
	}
	files["api/client/usage.go"] = []byte(usage)
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := map[string]string{}
	for path, source := range files {
		replace[path] = write(path, source)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", write("overlay.json", overlay), "./api/client")
	build.Dir = "../../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

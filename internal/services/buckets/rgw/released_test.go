package rgw

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// Release 48b4a5ad gave its users these names, and buckets of another owner would be taken for another installation's.
func TestTheUsersOfAReleaseAreRecognized(t *testing.T) {
	opened, err := open(backend.Config{Installation: "inst_1", Endpoint: "https://s3.invalid",
		Credentials: map[string]hcp.Secret{"access_key": "access", "secret_key": "secret"}})
	if err != nil {
		t.Fatal(err)
	}
	g := opened.(*gateway)
	if g.owner != "hcp-f4a0cf320b1d" || g.usersOf("prj_1") != "hcp-f4a0cf320b1d-prj_1-" {
		t.Errorf("the owner is %s, and the users of a project begin with %s", g.owner, g.usersOf("prj_1"))
	}
}

// Keys are derived and not stored, so another derivation would lock out the tenants who have one.
func TestTheKeysOfAReleaseStayValid(t *testing.T) {
	key := newUser("user", "storagekey_1", []byte("seed"), noBuckets).Keys[0]
	if key.Access != "HCPBC7OEFUZHZ65MSR3Q" || key.Secret != "2ff24e10c377f3cd6d8f70b88f86b1295ce8e8de" {
		t.Errorf("the key is %+v", key)
	}
}

// After a restore, and for an adoption, HCP reads the policies that release 48b4a5ad wrote. These are their checksums.
func TestThePoliciesOfAReleaseAreRecognized(t *testing.T) {
	g := &gateway{owner: "hcp-f4a0cf320b1d"}
	for wasPublic, want := range map[bool]string{false: "c31d1fda859afa59", true: "a2c285c0f7cb69a0"} {
		policy := g.policy(objectstore.Bucket{Name: "b", Project: "prj_1", IsPublic: wasPublic})
		if got := fmt.Sprintf("%.8x", sha256.Sum256(policy)); got != want || isPublic(policy) != wasPublic || !projectInPolicy.Match(policy) {
			t.Errorf("the policy has the checksum %s, or is misread: %s", got, policy)
		}
	}
}

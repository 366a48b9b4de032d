package bulk

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Nodes of different releases continue each other's operations only if they derive the same names.
func TestRecordNamesAndItemKeysAreStable(t *testing.T) {
	sum := sha256.Sum256([]byte("alice\n/v1/projects/prj_1/bulk/stop\nk"))
	name := recordName(hcp.IdempotencyKey{Principal: "alice", Project: "prj_1", Path: "/v1/projects/prj_1/bulk/stop", Key: "k"})
	if want := "prj_1/" + hex.EncodeToString(sum[:]); name != want {
		t.Errorf("got the name %s, want %s", name, want)
	}
	key := *itemKey(hcp.Bulk{ID: "blk_1", By: "alice", Project: "prj_1", Fingerprint: "f"}, 7)
	want := hcp.IdempotencyKey{Principal: "alice", Project: "prj_1", Method: "POST", Path: "/v1/projects/prj_1/bulk/blk_1", Key: "bulk blk_1 7",
		Fingerprint: "f", RefusalSeen: hcp.NoRefusalSeen}
	if key != want {
		t.Errorf("got the key %+v, want %+v", key, want)
	}
}

package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

type cut struct{}

func (cut) Read([]byte) (int, error) { return 0, errors.New("the client is gone") }

// An upload could go on only at the node that it had begun at.
func TestAPartOfAFileReachesItsNodeWhereverItComesIn(t *testing.T) {
	gateway, _, store := threeParts(t, nil)
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	copy(content[510:], "\x55\xaa") // a boot sector: else it is refused as no disk
	sum := sha256.Sum256(content)
	i := hcp.Image{ID: hcp.ImageID(ident.Random().New(hcp.KindImage)), Name: "img", SHA256: hex.EncodeToString(sum[:]), State: hcp.ImageImporting,
		File: &hcp.ImageFile{Node: "owner", Size: int64(len(content)), ExpiresAt: time.Now().Add(time.Hour)}}
	body, err := json.Marshal(i)
	if err == nil {
		err = store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordImage, ID: string(i.ID), Name: "img", Body: body}}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	half := int64(len(content)) / 2
	now := func() (now hcp.Image) {
		r, err := store.GetRecord(t.Context(), persistence.RecordImage, string(i.ID))
		if err == nil {
			err = json.Unmarshal(r.Body, &now)
		}
		if err != nil {
			t.Fatal(err)
		}
		return now
	}
	err = gateway.Append(t.Context(), i, 0, int64(len(content)), io.MultiReader(bytes.NewReader(content[:half]), cut{}))
	if hcp.AsError(err).Reason != "body_cut" || now().File.Offset != half {
		t.Fatalf("a cut part: %v, %+v", err, now().File)
	}
	if err := gateway.Append(t.Context(), i, 7, 1, bytes.NewReader(content)); hcp.AsError(err).Reason != "wrong_offset" {
		t.Errorf("a part from elsewhere: %v", err)
	}
	if err := gateway.Append(t.Context(), i, half, int64(len(content))-half, bytes.NewReader(content[half:])); err != nil || now().State != hcp.ImageActive {
		t.Errorf("the rest: %v, %+v", err, now())
	}
}

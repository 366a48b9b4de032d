package auth_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Only what the issuer signed is a token, however near the bytes are.
func FuzzVerify(f *testing.F) {
	c := start()
	i, err := auth.NewIssuer(context.Background(), &ring{}, sealer{}, c.now, auth.Config{})
	if err != nil {
		f.Fatal(err)
	}
	good, err := i.Issue("alice", hcp.ScopeTenant, time.Hour)
	if err != nil {
		f.Fatal(err)
	}
	parts := strings.Split(good, ".")
	for _, s := range []string{good, "", "..", "eyJhbGciOiJub25lIn0." + parts[1] + ".", parts[0] + "." + parts[1] + ".", good + "=", " " + good, "hcpkey.a.b.c"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, token string) {
		id, err := i.Verify(token)
		if err == nil && token != good || err != nil && (!hcp.IsCode(err, hcp.CodeUnauthorized) || id.Subject != "") {
			t.Errorf("%q: %+v, %v", token, id, err)
		}
		if s := auth.Claimed(token); strings.ContainsFunc(s, hcp.IsHidden) {
			t.Errorf("%q claims %q in the log", token, s)
		}
		if id, is := auth.KeyOwner(token); is && !hcp.IsID(hcp.KindSubject, id) {
			t.Errorf("%q is of %q", token, id)
		}
	})
}

package wire_test

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// A page token that was not made for this very list opens nothing, and breaks nothing.
func FuzzPageToken(f *testing.F) {
	const list, other = "vms?state=active", "jobs"
	p := &wire.Pages{Key: bytes.Repeat([]byte{7}, 32)}
	at := persistence.Position{CreatedAt: time.UnixMicro(1767323045678000).UTC(), ID: "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}
	good := p.Seal(at, list)
	for _, s := range []string{good, good + "A", good[:20], good + "=", "", "AAAA", strings.Repeat("A", 64), "\x00"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, token string) {
		pos, ok := p.Open(token, list)
		if ok != (token == good) || ok && pos != at {
			t.Errorf("%q opens %+v, %v", token, pos, ok)
		}
		if pos, ok := p.Open(token, other); ok {
			t.Errorf("%q opens another list at %+v", token, pos)
		}
		// Whatever stands in a position comes back, and never for another list.
		odd := persistence.Position{CreatedAt: at.CreatedAt, ID: token, Name: token}
		if pos, ok := p.Open(p.Seal(odd, list), list); !ok || pos != odd {
			t.Errorf("%+v comes back as %+v, %v", odd, pos, ok)
		}
		if _, ok := p.Open(p.Seal(odd, list+token), list); ok && token != "" {
			t.Errorf("a token for %q opens %q", list+token, list)
		}
	})
}

// An event cursor is one that this store made, or the caller's error.
func FuzzCursor(f *testing.F) {
	c, err := wire.NewCursors(bytes.Repeat([]byte{7}, 32), "now")
	if err != nil {
		f.Fatal(err)
	}
	before, err := wire.NewCursors(bytes.Repeat([]byte{7}, 32), "before")
	if err != nil {
		f.Fatal(err)
	}
	good, old := c.Seal(42), before.Seal(42)
	for _, s := range []string{good, old, good + "A", good[:20], "", "rubbish", strings.Repeat("A", 64)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, cursor string) {
		// The seeds are another process's, with other nonces: all that can open is 42.
		if pos, err := c.Open(cursor); err == nil && pos != 42 || err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) && !hcp.IsCode(err, hcp.CodeCursorExpired) {
			t.Errorf("%q: %d, %v", cursor, pos, err)
		}
		if pos, err := c.Open(good + cursor); (err == nil) != (cursor == "") || err == nil && pos != 42 {
			t.Errorf("with %q behind it: %d, %v", cursor, pos, err)
		}
		if _, err := c.Open(old); !hcp.IsCode(err, hcp.CodeCursorExpired) {
			t.Errorf("one from before a restore: %v", err)
		}
	})
}

// No body of any route is anything but taken or the caller's error; what is taken has
// the shape that the route works with.
func FuzzRequestBody(f *testing.F) {
	schemas := wire.NewSchemas()
	var routes []api.Route
	for _, r := range api.Routes() {
		if r.Body == nil {
			continue
		}
		schemas.Take(r.ID, r.Body)
		sample, err := json.Marshal(r.Body) // its fields, so that the search begins with their names
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(len(routes)), string(sample))
		routes = append(routes, r)
	}
	for _, s := range []string{"{}", "null", "[[[", `{"name":1e999}`, `{"name":"\ud800"}`, `{"labels":{"a":null}}`, "\xff", `{"Name":"a"}`,
		`{"name":"web","image":"debian","flavor":"small","labels":{"a":"b"},"ssh_keys":["x"],"networks":["n"]}`} {
		f.Add(uint8(0), s)
	}
	f.Fuzz(func(t *testing.T, n uint8, raw string) {
		r := routes[int(n)%len(routes)]
		body, err := wire.Parse([]byte(raw), 32)
		if err == nil {
			err = schemas.Check(r.ID, body)
		}
		if err == nil {
			v := reflect.New(reflect.TypeOf(r.Body))
			if err = wire.Decode([]byte(raw), v.Interface()); err == nil {
				_, err = json.Marshal(v.Interface())
			}
		}
		if err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("%s, %q: %v", r.ID, raw, err)
		}
		if err != nil && strings.ContainsFunc(hcp.AsError(err).Message, hcp.IsHidden) {
			t.Errorf("%s, %q: the message has hidden characters: %q", r.ID, raw, hcp.AsError(err).Message)
		}
	})
}

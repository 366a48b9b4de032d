package vmconnect_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/vmconnect"
)

const id, alias, other = "5f1c9a3e-7b20-4d6a-9c11-0a2b3c4d5e6f", "0193a5b2-c4d8-7e0f-9a1b-2c3d4e5f6071", "11111111-2222-3333-4444-555555555555"

func TestRead(t *testing.T) {
	for name, tc := range map[string]struct{ pdu, want string }{
		"no terminator":        {"16000000 00000000 02000000 00000000 0200 41004200", "AB"},
		"two terminators":      {"1a000000 00000000 02000000 00000000 0400 41004200 00000000", "AB"},
		"padding":              {"18000000 00000000 02000000 00000000 0200 41004200 4300", "AB"},
		"version 1":            {"10000000 00000000 01000000 07000000", ""},
		"version 3":            {"16000000 00000000 03000000 00000000 0200 41004200", ""},
		"text beyond the PDU":  {"16000000 00000000 02000000 00000000 ffff 41004200", ""},
		"oversized":            {"01020000", ""},
		"plain RDP (X.224)":    {"03000013 0ee00000", ""},
		"TLS without any blob": {"16030100 f8010000", ""},
	} {
		pdu, err := hex.DecodeString(strings.ReplaceAll(tc.pdu, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		r := bytes.NewBuffer(append(pdu, "rest"...))
		got, err := vmconnect.Read(r)
		if tc.want == "" && !hcp.IsCode(err, hcp.CodeForbidden) || tc.want != "" && (string(got) != tc.want || r.String() != "rest") {
			t.Errorf("%s: read %q (%v) and left %q", name, got, err, r)
		}
	}
	if _, err := vmconnect.Read(bytes.NewReader(vmconnect.Blob(id).Bytes()[:30])); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a truncated PDU returned %v", err)
	}
}

func TestAuthorize(t *testing.T) {
	for sent, want := range map[string]string{
		id: id, alias: id, "{" + strings.ToUpper(alias) + "}": id,
		alias + ";enhancedmode=1": id + ";EnhancedMode=1", id + ";EnhancedMode=0": id + ";EnhancedMode=0",
		alias + ";EnhancedMode=1;": id + ";EnhancedMode=1", // myrtille 124: users end the option with a semicolon.

		"": "", other: "", other + ";" + id: "", id + ";" + other: "", id + "\x00" + other: "", id + ";EnhancedMode=1;" + other: "",
	} {
		blob, err := vmconnect.Read(bytes.NewReader(vmconnect.Blob(sent).Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := blob.Authorize(id, alias); string(got) != want || hcp.IsCode(err, hcp.CodeForbidden) != (want == "") {
			t.Errorf("%q became %q (%v), want %q", sent, got, err, want)
		}
	}
}

func TestResultPrecedesTheStream(t *testing.T) {
	_, refusal := vmconnect.Blob(other).Authorize(id, alias)
	for _, sent := range []error{nil, refusal} {
		var stream bytes.Buffer
		if err := vmconnect.WriteResult(&stream, sent); err != nil {
			t.Fatal(err)
		}
		stream.WriteString("rest")
		got := vmconnect.ReadResult(&stream)
		if (got == nil) != (sent == nil) || got != nil && got.Error() != sent.Error() || stream.String() != "rest" {
			t.Errorf("%v arrived as %v, followed by %q", sent, got, stream.String())
		}
	}
}

package textfile

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
)

func TestEncodingDoesNotChangeTheText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.StringMatching(`([^\x00\r\x{feff}]{0,20}\n){0,5}[^\x00\r\x{feff}]{0,20}`).Draw(t, "text")
		for name, raw := range textfiletest.Variants(want) {
			if got, err := Decode(raw); err != nil || string(got) != want {
				t.Fatalf("%s: got %q, %v", name, got, err)
			}
		}
	})
}

func TestConcatenatedFilesLoseEveryMark(t *testing.T) {
	for _, name := range []string{"bom-crlf", "utf16le-crlf"} {
		raw := append(textfiletest.Variants("a\n")[name], textfiletest.Variants("b\n")[name]...)
		if got, err := Decode(raw); err != nil || string(got) != "a\nb\n" {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestWhatIsNotUnicodeIsRefusedWithItsLine(t *testing.T) {
	for raw, want := range map[string]string{
		"a\r\nb\rB\xfcro\n":                "line 3: the text is not UTF-8",
		"a\x00:\x00":                       "line 1: the text has a NUL byte",
		"\xff\xfe\x00\x00a\x00\x00\x00":    "line 1: the text has a NUL byte",
		"\xff\xfea\x00\n\x00b":             "line 2: the text starts as UTF-16",
		"\xff\xfea\x00\n\x00\x3d\xd8a\x00": "line 2: the text starts as UTF-16",
		"\xfe\xff\xd8\x3d":                 "line 1: the text starts as UTF-16",
	} {
		if _, err := Decode([]byte(raw)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", raw, err, want)
		}
	}
}

func TestJSONErrorsNameTheLineAndQuoteNothing(t *testing.T) {
	for text, want := range map[string]string{
		"{\n\"a\": \"SECRET\",\n}":     "line 2: JSON allows no comma after the last item",
		"{\n\"a\": \"SECRET\"":         "line 2: the JSON is incomplete",
		"":                             "line 1: the JSON is incomplete",
		"{\n\n\"a\": \"dom\\SECRET\"}": "line 3: a backslash",
		"{\n\"a\": SECRET}":            "line 2: invalid JSON",
		"{\"a\": \"SE\nCRET\"}":        "line 1: invalid JSON",
	} {
		for name, raw := range textfiletest.Variants(text) {
			_, err := JSON(raw)
			if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "'S'") {
				t.Errorf("%q as %s: got %v, want %s", text, name, err, want)
			}
		}
	}
}

func TestCertificatesAreReadInEveryForm(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	forms := textfiletest.Variants(text)
	forms["der"], forms["latin1-comment"] = der, []byte("# T\xfcrkiye\n"+text)
	for name, raw := range forms {
		if block, _ := pem.Decode(PEM(raw)); block == nil || !bytes.Equal(block.Bytes, der) {
			t.Errorf("%s: the certificate was not found", name)
		}
	}
}

func TestReadRefusesAnOversizedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, make([]byte, MaxSize+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); err == nil || err.Error() != path+" is larger than 16 MiB" {
		t.Errorf("got %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, raw := range textfiletest.Variants("{\"a\": \"ü😀\",\n}") {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if text, err := Decode(raw); err == nil && (!utf8.Valid(text) || bytes.ContainsAny(text, "\r\x00")) {
			t.Errorf("decoded to %q", text)
		}
		if _, err := JSON(raw); err != nil {
			if at, ok := errors.AsType[*Error](err); !ok || at.Line < 1 {
				t.Errorf("the error has no line: %v", err)
			}
		}
	})
}

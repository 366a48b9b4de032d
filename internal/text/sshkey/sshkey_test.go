package sshkey

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"math/big"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
)

const (
	one = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHaSw601QLuAPAILOu5mzYiHEjI06gxucUPArdc/9DHt"
	two = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAID/EzP50WHDiwNmfcfMP8GVsje3UHMHX09N2sNvmheLz"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func lineOf(public any) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(must(ssh.NewPublicKey(public)))))
}

func rsaOf(bits uint) *rsa.PublicKey {
	return &rsa.PublicKey{N: new(big.Int).Add(new(big.Int).Lsh(big.NewInt(1), bits-1), big.NewInt(1)), E: 65537}
}

func pemOf(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func TestKeysAreReadInEveryFormat(t *testing.T) {
	ec := &must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)).PublicKey
	blob := strings.Fields(one)[1]
	for text, want := range map[string][]string{
		"  " + one + " a comment \n":                       {one + " a comment"},
		"# team\n" + one + "\n\n" + two + " jörg\n":        {one, two + " jörg"},
		strings.Replace(one, " ", "\u00a0", 1) + "\u00a0x": {one + " x"},
		one + " my ssh-ed25519 key":                        {one + " my ssh-ed25519 key"},
		lineOf(ec):                                         {lineOf(ec)},
		"---- BEGIN SSH2 PUBLIC KEY ----\nSubject: me\nComment: \"long \\\ncomment\"\n" + blob[:40] + "\n" + blob[40:] +
			"\n---- END SSH2 PUBLIC KEY ----\n" + two: {one + " long comment", two},
		pemOf("PUBLIC KEY", must(x509.MarshalPKIXPublicKey(ec))):         {lineOf(ec)},
		pemOf("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(rsaOf(2048))): {lineOf(rsaOf(2048))},
	} {
		for name, raw := range textfiletest.Variants(text) {
			if got, err := Parse(raw); err != nil || !slices.Equal(got, want) {
				t.Errorf("%q as %s: got %q, %v", text, name, got, err)
			}
		}
	}
}

// A key was accepted if only its type could be decoded, and the VM then had no login.
func TestNoTruncatedKeyIsAccepted(t *testing.T) {
	ec := &must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)).PublicKey
	for _, line := range []string{one, lineOf(rsaOf(2048)), lineOf(ec)} {
		for n := range len(line) {
			if keys, err := Parse([]byte(line[:n])); err == nil {
				t.Errorf("accepted %q", keys)
			}
		}
	}
}

func TestARefusalSaysWhichKeyAndWhy(t *testing.T) {
	for text, want := range map[string]string{
		one + " a@b" + two:                        "two keys are on one line",
		one + "\n# x\nno-pty " + two:              "key 2, line 3: the key has options",
		"host.example " + one:                     "the key has options or other text before its type",
		one[:50] + "\n" + one[50:]:                "key 1, line 1: the key is truncated",
		"ssh-rsa " + strings.Fields(one)[1]:       "the line says ssh-rsa, but the key is of type ssh-ed25519",
		"ssh-dss AAAAB3NzaC1kc3M=":                "the key type is not supported",
		"ssh-ed25519-cert-v01@openssh.com AAAA":   "it is an SSH certificate",
		lineOf(rsaOf(768)):                        "the RSA key has 768 bits",
		"---- BEGIN SSH2 PUBLIC KEY ----\nAAAA\n": "key 1, line 1: the key is truncated: its END line is missing",
		pemOf("PUBLIC KEY", []byte("x")):          "key 1, line 1: the key is truncated or damaged",
		"256 SHA256:abc me (ED25519)":             "it is not an SSH public key",
		"# only a comment":                        "it has no key",
		one + " " + strings.Repeat("x", maxLine):  "the line is longer",
		one + "\n" + two + " B\xfcro":             "line 2: the text is not UTF-8",
	} {
		if keys, err := Parse([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) || keys != nil {
			t.Errorf("%.80q: got %q, %v; want %s", text, keys, err, want)
		}
	}
}

func TestPrivateKeysAreRecognized(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(rand.Reader)
	openSSH := must(ssh.MarshalPrivateKey(key, ""))
	for _, text := range []string{
		string(pem.EncodeToMemory(openSSH)), base64.StdEncoding.EncodeToString(openSSH.Bytes), one + "\n" + pemOf("RSA PRIVATE KEY", []byte("x")),
		pemOf("PRIVATE KEY", []byte("x")), "PuTTY-User-Key-File-2: ssh-rsa\n", "---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----\n",
	} {
		for name, raw := range textfiletest.Variants(text) {
			if _, err := Parse(raw); !errors.Is(err, ErrPrivate) || !LooksLikeKey(text) {
				t.Errorf("%.40q as %s: got %v", text, name, err)
			}
		}
	}
}

// Whatever Parse returns, the SSH library reads as exactly one key without options, and so does Parse.
func FuzzParse(f *testing.F) {
	f.Add([]byte(one + " a\n#\n" + two))
	f.Add([]byte("---- BEGIN SSH2 PUBLIC KEY ----\nComment: \"a\"\n" + strings.Fields(one)[1] + "\n---- END SSH2 PUBLIC KEY ----\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		keys, _ := Parse(raw)
		for _, key := range keys {
			if _, _, options, rest, err := ssh.ParseAuthorizedKey([]byte(key)); err != nil || len(options)+len(rest) > 0 {
				t.Errorf("%q: options %q, rest %q, %v", key, options, rest, err)
			}
			if again, err := Parse([]byte(key)); err != nil || !slices.Equal(again, []string{key}) {
				t.Errorf("%q reads back as %q, %v", key, again, err)
			}
		}
	})
}

// A file with PUBLIC KEY in its path was taken for a key.
func TestAPathIsNotAKey(t *testing.T) {
	for value, want := range map[string]bool{
		"team/PUBLIC KEYS/ana.pub": false, "ssh-keys/ana.pub": false, "---- BEGIN SSH2 PUBLIC KEY ----\n": true, "-----BEGIN PUBLIC KEY-----\n": true,
	} {
		if got := LooksLikeKey(value); got != want {
			t.Errorf("%q: got %v", value, got)
		}
	}
}

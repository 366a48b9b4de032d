package certfile

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/tls"
	"encoding/asn1"
	"encoding/base64"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const password = "sésame"

// files are those of testdata/make.sh.
type files struct {
	t   *testing.T
	dir string
}

func (f files) join(names ...string) (text string) {
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(f.dir, name))
		if err != nil {
			f.t.Fatal(err)
		}
		text += string(content)
	}
	return text
}

func TestFilesOfOpenSSL(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "openssl")
	dir := t.TempDir()
	script, err := filepath.Abs("testdata/make.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(script)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	t.Run("EachFormGivesTheSameBundle", func(t *testing.T) { testForms(files{t, dir}) })
	t.Run("KeyTypes", func(t *testing.T) { testKeyTypes(files{t, dir}) })
	t.Run("Refusals", func(t *testing.T) { testRefusals(files{t, dir}) })
	t.Run("OnlyTheCheckedKeyIsDecrypted", func(t *testing.T) { testHiddenKey(files{t, dir}) })
}

func testForms(f files) {
	chain, key := f.join("rsa.crt", "lower.crt", "upper.crt"), f.join("rsa.key")
	want, err := Parse(chain, key, "", time.Now())
	if err != nil || want.Chain != chain || want.Key != key || want.Issuer != "CN=lower" || len(want.Fingerprint) != 64 ||
		!slices.Equal(want.Names, []string{"shop.example.com", "*.example.com", "192.0.2.1"}) ||
		want.NotAfter.Sub(want.NotBefore).Round(time.Hour) != 90*24*time.Hour {
		f.t.Fatalf("%+v, %v", want, err)
	}
	all := chain + key
	for name, c := range map[string][3]string{
		"any order":             {f.join("upper.crt", "rsa.key", "root.crt", "rsa.crt", "lower.crt")},
		"swapped":               {key, chain},
		"duplicates and others": {f.join("ec.crt", "brief.crt", "issuers.crt", "rsa.csr") + all, key},
		"PKCS#1":                {chain, f.join("pkcs1.key")},
		"descriptions":          {f.join("described.crt", "issuers.crt"), key},
		"bag attributes":        {f.join("bags.pem")},
		"CRLF and BOMs":         {"\ufeff" + strings.ReplaceAll(chain+"\ufeff"+key, "\n", "\r\n")},
		"UTF-16":                {"\xff\xfe" + strings.Join(strings.Split(all, ""), "\x00")},
		"indented":              {strings.ReplaceAll(all, "\n", " \n\n\t")},
		"one line":              {strings.ReplaceAll(all, "\n", "")},
		"escaped":               {strings.ReplaceAll(all, "\n", `\n`)},
		"PEM in base64":         {base64.StdEncoding.EncodeToString([]byte(all))},
		"DER in base64":         {f.join("rsa.der"), f.join("rsa.key", "issuers.crt")},
		"PKCS#12":               {f.join("modern.p12"), "", password},
		"with RC2":              {f.join("legacy.p12"), "", password},
		"with 3DES":             {"", f.join("des.p12"), password},
		"without a password":    {f.join("open.p12")},
		"with RC2, without one": {f.join("open-legacy.p12")},
		"without protection":    {f.join("plain.p12")},
		"from certutil":         {"-----BEGIN CERTIFICATE-----\n" + f.join("modern.p12") + "-----END CERTIFICATE-----", "", password},
	} {
		if got, err := Parse(c[0], c[1], c[2], time.Now()); err != nil || !reflect.DeepEqual(got, want) {
			f.t.Errorf("%s: %v, with the chain %s", name, err, got.Chain)
		}
	}
	got, err := Parse(f.join("late.crt", "brief.crt"), f.join("late.key"), "", time.Now().AddDate(0, 0, 2))
	if err != nil || got.Chain != f.join("late.crt") {
		f.t.Errorf("an expired issuer: %v, with the chain %s", err, got.Chain)
	}
}

// The file of an ECDSA key has EC PARAMETERS and SEC 1.
func testKeyTypes(f files) {
	for _, name := range []string{"ec", "ed25519"} {
		b, err := Parse(f.join(name+".crt", "issuers.crt"), f.join(name+".key"), "", time.Now())
		if err == nil {
			_, err = tls.X509KeyPair([]byte(b.Chain), []byte(b.Key))
		}
		if err != nil {
			f.t.Errorf("%s: %v", name, err)
		}
	}
}

func testRefusals(f files) {
	certificate, key := f.join("rsa.crt"), f.join("rsa.key")
	for _, c := range []struct {
		cause, text string
		days        int
	}{
		{cause: "does not match", text: f.join("rsa.crt", "ec.key")},
		{cause: "no private key", text: certificate},
		{cause: "no certificate", text: f.join("rsa.csr", "rsa.key")},
		{cause: "expired", text: certificate + key, days: 91},
		{cause: "not valid before", text: certificate + key, days: -1},
		{cause: "no subject alternative name", text: f.join("nameless.crt", "nameless.key")},
		{cause: "not for servers", text: f.join("client.crt", "client.key")},
		{cause: "weak", text: f.join("rsa1024.crt", "rsa1024.key")},
		{cause: "weak", text: f.join("p224.crt", "p224.key")},
		{cause: "SHA1", text: f.join("sha1.crt", "sha1.key")},
		{cause: "not RSA, ECDSA", text: f.join("koblitz.key", "koblitz.crt")},
		{cause: "encrypted", text: f.join("rsa.crt", "encrypted1.key")},
		{cause: "encrypted", text: f.join("rsa.crt", "encrypted8.key")},
		{cause: "PKCS#7", text: f.join("rsa.p7b", "rsa.key")},
		{cause: "cut off", text: certificate + key[:500]},
		{cause: "cut off", text: f.join("lower.crt")[100:] + certificate + key},
		{cause: "neither PEM nor base64", text: "shop.p12"},
		{cause: "neither a certificate", text: strings.Join(strings.Split(key, "\n")[1:9], "")},
		{cause: "password does not open", text: f.join("open.p12")},
		{cause: "password does not open", text: f.join("open-legacy.p12")},
		{cause: "has a negative serial", text: f.join("negative.crt", "negative.key")},
		{cause: "iterations", text: f.join("slow.p12")},
		{cause: "unusual cipher", text: f.join("camellia.p12")},
		{cause: "no private key", text: f.join("keyless.p12")},
		{cause: "the limit is", text: strings.Repeat(certificate, 200) + key},
	} {
		_, err := Parse(c.text, "", password, time.Now().AddDate(0, 0, c.days))
		if err == nil || !strings.Contains(err.Error(), c.cause) || !strings.Contains(err.Error(), "; ") {
			f.t.Errorf("got %v, want %q and a remedy", err, c.cause)
		} else if strings.Contains(err.Error(), password) || strings.Contains(err.Error(), key[30:46]) {
			f.t.Errorf("%v quotes a secret", err)
		}
	}
}

// Were the key in the encrypted part decrypted, this test would not end.
func testHiddenKey(f files) {
	encode := func(values ...any) asn1.RawValue {
		der, err := asn1.Marshal(values)
		if err != nil {
			f.t.Fatal(err)
		}
		return asn1.RawValue{FullBytes: der}
	}
	tagged := func(content []byte, isCompound bool) asn1.RawValue {
		return asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: isCompound, Bytes: content}
	}
	pkcs := func(arcs ...int) asn1.ObjectIdentifier {
		return append(asn1.ObjectIdentifier{1, 2, 840, 113549, 1}, arcs...)
	}
	zeros := make([]byte, aes.BlockSize)
	pbes2 := func(iterations int) asn1.RawValue {
		aes128 := asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 1, 2}
		return encode(pkcs(5, 13), encode(encode(pkcs(5, 12), encode(zeros, iterations)), encode(aes128, zeros)))
	}

	bags := encode(encode(oidShroudedKeyBag, tagged(encode(pbes2(math.MaxInt), zeros).FullBytes, true))).FullBytes
	padding := aes.BlockSize - len(bags)%aes.BlockSize
	bags = append(bags, bytes.Repeat([]byte{byte(padding)}, padding)...)
	key, _ := pbkdf2.Key(sha1.New, password, zeros, 1, aes.BlockSize)
	block, _ := aes.NewCipher(key)
	cipher.NewCBCEncrypter(block, zeros).CryptBlocks(bags, bags)
	hidden := encode(pkcs(7, 6), tagged(encode(0, encode(oidData, pbes2(1), tagged(bags, false))).FullBytes, true))

	der, _ := base64.StdEncoding.DecodeString(f.join("modern.p12"))
	file, _ := parsePKCS12(der)
	var parts []asn1.RawValue
	if _, err := asn1.Unmarshal(file.Safe.Content, &parts); err != nil {
		f.t.Fatal(err)
	}
	for cause, content := range map[string]asn1.RawValue{"no private key": encode(hidden), "not one usable key": encode(hidden, parts[1])} {
		file.Safe.Content = content.FullBytes
		_, err := Parse(base64.StdEncoding.EncodeToString(file.sealed(encodings(password)[0])), "", password, time.Now())
		if err == nil || !strings.Contains(err.Error(), cause) {
			f.t.Errorf("got %v, want %q", err, cause)
		}
	}
}

package checksum

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

var (
	a256, b256 = strings.Repeat("a1", 32), strings.Repeat("b2", 32)
	a512, b512 = strings.Repeat("c3", 64), strings.Repeat("d4", 64)

	clearSigned = "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n# other.qcow2: 5 bytes\nSHA256 (other.qcow2) = " + b256 +
		"\n# d.qcow2: 7 bytes\nSHA256 (d.qcow2) = " + a256 + "\n-----BEGIN PGP SIGNATURE-----\n\niQIzBAEBCAAdFiEE\n=abcd\n-----END PGP SIGNATURE-----\n"
)

func TestFindAcceptsTheUsualSpellings(t *testing.T) {
	for text, want := range map[string]string{
		a256:                                 a256,
		" " + strings.ToUpper(a256) + "\r\n": a256,
		"sha256:" + a256:                     a256,
		"SHA-512: " + a512:                   a512,
		a256 + " *d.qcow2":                   a256,
		a256 + "  -":                         a256,
		a256 + "  renamed.qcow2":             a256,
		`\` + a256 + `  a\\b`:                a256,
		"SHA512 (d.qcow2) = " + a512:         a512,
		"SHA2-256(d.qcow2)= " + a256:         a256,
		clearSigned:                          a256,

		b512 + "  d.qcow2.xz\n" + a512 + "  ./d.qcow2\n":          a512,
		b256 + "  old/d.qcow2\n" + a256 + "  d.qcow2\n":           a256,
		b256 + "  x\n" + a256 + "  images/d.qcow2\n":              a256,
		a256 + "  d.qcow2\nSHA512 (d.qcow2) = " + a512:            a512,
		"MD5 (d.qcow2) = " + a256[:32] + "\n" + a256 + " d.qcow2": a256,
	} {
		if got, err := Find(text, "d.qcow2", Any); err != nil || got.Hex != want || got.Algorithm.New().Size()*2 != len(want) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

func TestFindSaysWhatIsWrong(t *testing.T) {
	for text, says := range map[string]string{
		"":                           "no checksum found",
		a256[1:]:                     "no checksum found",
		"sha512:" + a256:             "no checksum found",
		"SHA3-256 (d) = " + a256:     "no checksum found",
		"<html>404</html>":           "no checksum found",
		a512:                         "is a SHA-512",
		a256[:32]:                    "MD5 checksums are not supported",
		a256[:40]:                    "SHA-1 checksums are not supported",
		a256 + " x\n" + b256 + " y":  `no entry for "d"`,
		a256 + " d\n" + b256 + " *d": "conflicting",
	} {
		if _, err := Find(text, "d", SHA256); !hcp.IsCode(err, hcp.CodeInvalidRequest) || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestReadDecodesWindowsFilesAndLimitsTheSize(t *testing.T) {
	utf16 := []byte{0xff, 0xfe}
	for _, c := range []byte(b256 + " *x\r\n" + a256 + " *d\r\n") {
		utf16 = append(utf16, c, 0)
	}
	text, err := Read(strings.NewReader(string(utf16)))
	if got, _ := Find(text, "d", Any); err != nil || got.Hex != a256 {
		t.Errorf("UTF-16: %+v, %v", got, err)
	}
	if _, err := Read(strings.NewReader(strings.Repeat("a", maxFileSize+1))); !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		t.Errorf("a large file: %v", err)
	}
}

func FuzzFind(f *testing.F) {
	f.Add(clearSigned, "d.qcow2")
	f.Add(a512+" *a\n"+b512+"  b/c\nsha256:"+a256, "c")
	f.Fuzz(func(t *testing.T, file, name string) {
		text, _ := Read(strings.NewReader(file))
		sum, err := Find(text, name, Any)
		if err != nil {
			return
		}
		digest, err := hex.DecodeString(sum.Hex)
		if err != nil || len(digest) < 32 || len(digest) != sum.Algorithm.New().Size() || !strings.Contains(strings.ToLower(text), sum.Hex) {
			t.Errorf("%+v, %v", sum, err)
		}
	})
}

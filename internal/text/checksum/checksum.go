// Package checksum parses checksums as publishers and tools print them: a digest, a line of
// sha256sum or of the BSD tools, or a file of such lines. It does not verify signatures.
// Start reading at Find.
package checksum

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"io"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// Algorithm is the name of a hash function.
type Algorithm string

const (
	Any    Algorithm = "" // for Find: SHA-256 or SHA-512
	MD5    Algorithm = "MD5"
	SHA1   Algorithm = "SHA-1"
	SHA256 Algorithm = "SHA-256"
	SHA512 Algorithm = "SHA-512"
)

// ReasonSHA512 is the reason of the error for a SHA-512 where a SHA-256 is required.
const ReasonSHA512 = "checksum_is_sha512"

// maxFileSize is the largest checksum file that Read accepts.
const maxFileSize = 1 << 20

// New returns the hash function, or nil if HCP does not implement it.
func (a Algorithm) New() hash.Hash {
	switch a {
	case SHA1: // OVA manifests only; Find never returns it.
		return sha1.New()
	case SHA256:
		return sha256.New()
	case SHA512:
		return sha512.New()
	}
	return nil
}

// Sum is one checksum.
type Sum struct {
	Algorithm Algorithm
	Hex       string // lowercase
	File      string // empty for a bare digest
}

var (
	// SHA256 (name) = digest, as BSD tools, OpenSSL and OVA manifests write it.
	taggedLine = regexp.MustCompile(`^\\?(?P<tag>[\w-]+) ?\((?P<file>.*)\) ?= ?(?P<hex>[[:xdigit:]]+)$`)
	// A digest with an optional "sha256:" before it and an optional name after it. GNU tools
	// start the line with a backslash if they escaped the name.
	plainLine = regexp.MustCompile(`^\\?(?:(?P<tag>[\w-]+): ?)?(?P<hex>[[:xdigit:]]+)(?:[ \t]+\*?(?P<file>.*))?$`)
)

// Parse returns every checksum in text. It skips other lines, such as comments and the
// armor of a clear-signed file.
func Parse(text string) []Sum {
	var sums []Sum
	for line := range strings.Lines(text) {
		if sum, ok := parseLine(strings.TrimSpace(line)); ok {
			sums = append(sums, sum)
		}
	}
	return sums
}

func parseLine(line string) (Sum, bool) {
	for _, form := range []*regexp.Regexp{taggedLine, plainLine} {
		match := form.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		group := func(name string) string { return match[form.SubexpIndex(name)] }
		sum := Sum{Hex: strings.ToLower(group("hex")), File: strings.TrimPrefix(group("file"), "./")}
		sum.Algorithm = map[int]Algorithm{32: MD5, 40: SHA1, 64: SHA256, 128: SHA512}[len(sum.Hex)]
		tag := strings.NewReplacer("SHA2-", "SHA", "-", "").Replace(strings.ToUpper(group("tag")))
		return sum, sum.Algorithm != Any && (tag == "" || tag == strings.ReplaceAll(string(sum.Algorithm), "-", ""))
	}
	return Sum{}, false
}

// Find returns the checksum of the named file. If text is about a single file, its name does
// not matter: downloads get renamed, and the digest still has to match. want is SHA256 or Any.
func Find(text, file string, want Algorithm) (Sum, error) {
	sums := Parse(text)
	if len(sums) == 0 {
		return Sum{}, invalid("invalid_checksum", "no checksum found: expected 64 hexadecimal digits (SHA-256) or 128 (SHA-512)")
	}
	if slices.ContainsFunc(sums, func(s Sum) bool { return s.File != sums[0].File }) {
		if sums = forFile(sums, file); len(sums) == 0 {
			return Sum{}, invalid("checksum_not_listed", "the checksum file has no entry for %q", file).
				WithHint("use the file name under which the image was published, or pass its checksum directly")
		}
	}
	of := func(a Algorithm) []Sum { return filter(sums, func(s Sum) bool { return s.Algorithm == a }) }
	found := of(SHA512)
	if want == SHA256 && len(found) > 0 && len(of(SHA256)) == 0 {
		return Sum{}, invalid(ReasonSHA512, "the checksum is a SHA-512, not a SHA-256")
	}
	if want == SHA256 || len(found) == 0 {
		found = of(SHA256)
	}
	switch {
	case len(found) == 0:
		return Sum{}, invalid("invalid_checksum", "%s checksums are not supported; use SHA-256 or SHA-512", sums[0].Algorithm)
	case slices.ContainsFunc(found, func(s Sum) bool { return s.Hex != found[0].Hex }):
		return Sum{}, invalid("invalid_checksum", "the checksum file has conflicting entries for %q", file)
	}
	return found[0], nil
}

// forFile prefers entries with exactly that name to entries in a subdirectory.
func forFile(sums []Sum, file string) []Sum {
	if exact := filter(sums, func(s Sum) bool { return s.File == file }); len(exact) > 0 {
		return exact
	}
	return filter(sums, func(s Sum) bool { return path.Base(s.File) == file })
}

func filter(sums []Sum, keep func(Sum) bool) []Sum {
	return slices.DeleteFunc(slices.Clone(sums), func(s Sum) bool { return !keep(s) })
}

// Read returns the text of a checksum file, whatever its encoding and line endings.
func Read(r io.Reader) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxFileSize+1))
	if err != nil {
		return "", err
	}
	if len(raw) > maxFileSize {
		return "", invalid("invalid_checksum", "the checksum file is larger than 1 MiB")
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return "", invalid("invalid_checksum", "the checksum file is not a text file").WithCause(err)
	}
	return string(text), nil
}

// Download reads a checksum file with the caller's client, which decides what it may reach.
func Download(client *http.Client, req *http.Request) (string, error) {
	req.Header.Set("User-Agent", "hcp")
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return "", invalid("source_refused", "cannot download the checksum file: the server responded with HTTP %d", resp.StatusCode)
	}
	return Read(resp.Body)
}

// IsURL reports whether value is an HTTP or HTTPS URL.
func IsURL(value string) bool {
	return strings.HasPrefix(value, "https://") || strings.HasPrefix(value, "http://")
}

// FileOfURL returns the name under which a checksum file lists the download, or "".
func FileOfURL(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Path == "" {
		return ""
	}
	return path.Base(u.Path)
}

func invalid(reason, format string, args ...any) *hcp.Error {
	return hcp.Errorf(hcp.CodeInvalidRequest, reason, format, args...)
}

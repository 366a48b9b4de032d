// Package sshkey reads SSH public keys for flags, manifests and the API. A key that it returns is complete, and it
// drops none. Its errors never quote the text, which may be a private key. Start reading at Parse.
package sshkey

import (
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/internal/text/textfile"
)

var (
	// ErrPrivate means that the text holds a private key.
	ErrPrivate = errors.New("it is a private key; use the public key, which usually has the same file name with .pub")
	// ErrNoKey means that the text holds only white space and comments.
	ErrNoKey = errors.New("it has no key")
)

const (
	maxLine    = 16 << 10
	minRSABits = 1024 // OpenSSH refuses shorter keys.
)

// types are the key types that every hypervisor and current guests accept.
var types = []string{ssh.KeyAlgoED25519, ssh.KeyAlgoRSA, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
	ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256}

var (
	private = regexp.MustCompile(`BEGIN [A-Z0-9 ]*PRIVATE KEY|PuTTY-User-Key-File-\d|Private-Lines:|SSH PRIVATE KEY FILE|b3BlbnNzaC1rZXktdjE`)
	// keyStart finds a key inside other text. Every encoded key starts with the same four characters.
	keyStart = regexp.MustCompile(`(sk-)?(ssh|ecdsa)-[a-z0-9@.-]+[ \t]+AAAA`)
	block    = regexp.MustCompile(`^-{4,5} ?BEGIN (SSH2 |RSA )?PUBLIC KEY ?-{4,5}$`)
	header   = regexp.MustCompile(`(?m)^([!-9;-~]+): *(.*)$`)
)

// LooksLikeKey reports whether a flag value is a key, public or private, rather than the name of a file.
func LooksLikeKey(s string) bool {
	s = strings.TrimSpace(withPlainSpaces(s))
	kind, _, hasSpace := strings.Cut(s, " ")
	return hasSpace && slices.Contains(types, kind) || keyStart.MatchString(s) || private.MatchString(s) ||
		strings.Contains(s, "----") && strings.Contains(s, "PUBLIC KEY")
}

// Parse returns the keys of a text as authorized_keys lines. The text may have OpenSSH lines, comments, and blocks in
// RFC 4716 or PEM format.
func Parse(raw []byte) (keys []string, err error) {
	text, err := textfile.Decode(raw)
	if private.Match(text) || private.Match(raw) {
		return nil, ErrPrivate
	}
	if err != nil {
		return nil, err
	}
	lines := strings.Split(withPlainSpaces(string(text)), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	for i := 0; i < len(lines); i++ {
		line, number := lines[i], i+1
		if line == "" || line[0] == '#' {
			continue
		}
		if block.MatchString(line) {
			end := slices.IndexFunc(lines[i+1:], func(l string) bool { return strings.HasPrefix(l, "----") })
			if end < 0 {
				err = errors.New("the key is truncated: its END line is missing")
			} else {
				line, err = fromBlock(lines[i : i+end+2])
				i += end + 1
			}
		}
		if err == nil {
			err = validate(line)
		}
		if err != nil && strings.Contains(strings.TrimSpace(string(text)), "\n") {
			return nil, fmt.Errorf("key %d, line %d: %w", len(keys)+1, number, err)
		} else if err != nil {
			return nil, err
		}
		keys = append(keys, line)
	}
	if len(keys) == 0 {
		return nil, ErrNoKey
	}
	return keys, nil
}

// withPlainSpaces undoes what copying from a web page does: sshd accepts only spaces and tabs as separators.
func withPlainSpaces(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\u200b' || r == '\ufeff':
			return -1
		case r != '\n' && r != '\t' && unicode.IsSpace(r):
			return ' '
		}
		return r
	}, s)
}

// fromBlock converts the lines of an RFC 4716 or PEM block, from BEGIN to END, to an OpenSSH line.
func fromBlock(lines []string) (string, error) {
	var key ssh.PublicKey
	var comment string
	var err error
	if p, _ := pem.Decode([]byte(strings.Join(lines, "\n"))); p != nil {
		var parsed any
		if parsed, err = x509.ParsePKIXPublicKey(p.Bytes); err != nil {
			parsed, _ = x509.ParsePKCS1PublicKey(p.Bytes)
		}
		if k, isRSA := parsed.(*rsa.PublicKey); !isRSA || k != nil {
			key, err = ssh.NewPublicKey(parsed)
		}
	} else {
		body := strings.ReplaceAll(strings.Join(lines[1:len(lines)-1], "\n"), "\\\n", "")
		for _, h := range header.FindAllStringSubmatch(body, -1) {
			if strings.EqualFold(h[1], "Comment") {
				comment = " " + strings.Trim(h[2], `"`)
			}
		}
		key, err = decode(header.ReplaceAllString(body, ""))
	}
	if err != nil {
		return "", errDamaged
	}
	return strings.TrimSpace(strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))) + comment), nil
}

var errDamaged = errors.New("the key is truncated or damaged; copy it again, as one line")

func decode(encoded string) (ssh.PublicKey, error) {
	blob, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, err
	}
	return ssh.ParsePublicKey(blob)
}

// validate accepts "TYPE KEY [COMMENT]". It does not use ssh.ParseAuthorizedKey, which skips a line that it cannot read.
func validate(line string) error {
	fields, starts := strings.Fields(line), keyStart.FindAllStringIndex(line, 2)
	switch kind := fields[0]; {
	case len(line) > maxLine:
		return fmt.Errorf("the line is longer than %d bytes", maxLine)
	case len(starts) > 1:
		return errors.New("two keys are on one line; put each on its own line")
	case slices.Contains(types, kind):
	case strings.Contains(kind, "-cert-v01@"):
		return errors.New("it is an SSH certificate; use the public key that it was issued for")
	case len(starts) == 1 && starts[0][0] == 0:
		return fmt.Errorf("the key type is not supported; use one of %s", strings.Join(types, ", "))
	case len(starts) == 1:
		return errors.New("the key has options or other text before its type, which is not supported; remove them, or set the key with its options in the user data")
	default:
		return errors.New("it is not an SSH public key; expected a line such as \"ssh-ed25519 AAAA... comment\"")
	}
	if len(fields) < 2 {
		return errDamaged
	}
	key, err := decode(fields[1])
	if err != nil {
		return errDamaged
	}
	if key.Type() != fields[0] {
		return fmt.Errorf("the line says %s, but the key is of type %s", fields[0], key.Type())
	}
	if k, ok := key.(ssh.CryptoPublicKey); ok {
		if r, isRSA := k.CryptoPublicKey().(*rsa.PublicKey); isRSA && r.N.BitLen() < minRSABits {
			return fmt.Errorf("the RSA key has %d bits, and OpenSSH refuses fewer than %d", r.N.BitLen(), minRSABits)
		}
	}
	return nil
}

package hcp

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxNameLength is the longest name in characters (not bytes).
const MaxNameLength = 128

// Both joiners are invisible and still change how a word of some scripts is written.
const (
	zwnj = '\u200C'
	zwj  = '\u200D'
)

// IsHidden reports whether people do not see the character, or see others elsewhere
// because of it: control, bidi, zero-width and private ones.
func IsHidden(r rune) bool {
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || unicode.In(r, unicode.Cf, unicode.Co) && r != zwnj && r != zwj
}

// CheckName says why s cannot be the name of a resource; nil when it can.
// The caller has brought s to Unicode normal form NFC: that needs tables that
// are not in the standard library.
//
// A name never contains / \ % or control characters (it stands in URL paths),
// is not . or .., does not begin or end with space, and never reads as an id or
// an LRN: otherwise one resource could be named to answer for another.
func CheckName(s string) error {
	bad := func(why string) error { return badName("/name", why) }
	switch {
	case s == "":
		return bad("it is empty")
	case !utf8.ValidString(s):
		return bad("it is not valid UTF-8")
	case utf8.RuneCountInString(s) > MaxNameLength:
		return bad("it is longer than 128 characters")
	case s == "." || s == "..":
		return bad("it must not be . or ..")
	case strings.TrimSpace(s) != s:
		return bad("it begins or ends with whitespace")
	case LooksLikeLRN(s):
		return bad("it must not look like an LRN")
	}
	if _, _, isID := ParseID(strings.ToLower(s)); isID {
		return bad("it must not look like an ID")
	}
	for _, r := range s {
		if r == '/' || r == '\\' || r == '%' {
			return bad("it contains one of / \\ %")
		}
		if IsHidden(r) {
			return bad("it contains a control character or an invisible character")
		}
	}
	return nil
}

// MaxHostnameLength is the longest label of RFC 1123.
const MaxHostnameLength = 63

// MaxWindowsHostname is the longest name of a Windows computer (NetBIOS).
const MaxWindowsHostname = 15

// Hostname derives the guest's host name (RFC 1123) from the VM's name: lowercase ASCII letters and
// digits, with one dash for each run of other characters and no dash at either end.
//
// If that would drop a letter or digit, because it is not ASCII or the name is too long, the result
// ends in a six-character hash of the whole name, so that db-production-1 and db-production-17 stay
// distinct. The limit is 63 characters, or 15 on Windows, which also rejects all-digit names.
//
// The result depends only on the arguments, so a dry run shows the host name that a create assigns.
// It is stored in VM.Hostname at creation and must not be derived again for an existing VM.
func Hostname(name string, os OSKind) string {
	limit := MaxHostnameLength
	if os == OSWindows {
		limit = MaxWindowsHostname
	}
	h := asciiLabel(name)
	isAllDigits := strings.Trim(h, "0123456789") == ""
	if h == "" || len(h) > limit || strings.ContainsFunc(name, isNonASCIIAlphanumeric) || os == OSWindows && isAllDigits {
		tag := "-" + nameTag(name)
		return cmp.Or(truncateLabel(h, limit-len(tag)), "vm") + tag
	}
	return h
}

// isNonASCIIAlphanumeric includes combining marks, which are part of the letter that they follow.
func isNonASCIIAlphanumeric(r rune) bool {
	return r > unicode.MaxASCII && unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark)
}

// asciiLabel joins the name's runs of ASCII letters and digits with dashes, in lowercase.
func asciiLabel(name string) string {
	isSeparator := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), isSeparator), "-")
}

func truncateLabel(label string, limit int) string {
	return strings.TrimSuffix(label[:min(len(label), limit)], "-")
}

// nameTag is six characters that differ where names do: of 1,000 names two are alike once
// in 2,000 times.
func nameTag(name string) string {
	sum := sha256.Sum256([]byte(name))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:5])[:6])
}

// ProviderName is the ASCII name the VM bears on its hypervisor: derived from
// the tenant's name for the eye, unique by the id for the machine.
func ProviderName(name string, id VMID) string {
	return cmp.Or(truncateLabel(asciiLabel(name), 40), "vm-"+nameTag(name)) + "-" + id.Short()
}

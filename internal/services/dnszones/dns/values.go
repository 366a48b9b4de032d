package dns

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxSetBytes keeps a response well below the 64 KiB of a DNS message.
const maxSetBytes = 16000

// ParseValues converts the values that users write into sorted record data in zone file syntax. Each value has exactly
// one such form, which name servers return unchanged.
func ParseValues(recordType string, values []string) (data []string, err error) {
	size := 0
	for i, value := range values {
		parsed, err := parseValue(recordType, value)
		if err != nil {
			return nil, fmt.Errorf("value %d: %w", i+1, err)
		}
		if at := slices.Index(data, parsed); at >= 0 {
			return nil, fmt.Errorf("values %d and %d are the same", at+1, i+1)
		}
		data, size = append(data, parsed), size+len(parsed)
	}
	switch {
	case recordType == "CNAME" && len(data) > 1:
		return nil, errors.New("a CNAME record has exactly one value")
	case size > maxSetBytes:
		return nil, fmt.Errorf("the values can have at most %d bytes in total in zone file syntax, where a non-ASCII byte takes four", maxSetBytes)
	}
	slices.Sort(data)
	return data, nil
}

func parseValue(recordType, value string) (string, error) {
	switch recordType {
	case "A":
		if ip, _ := netip.ParseAddr(strings.TrimSpace(value)); ip.Is4() {
			return ip.String(), nil
		}
		return "", errors.New("an A record needs an IPv4 address, such as 192.0.2.10")
	case "AAAA":
		if ip, _ := netip.ParseAddr(strings.TrimSpace(value)); ip.Is6() && !ip.Is4In6() && ip.Zone() == "" {
			return ip.String(), nil
		}
		return "", errors.New("an AAAA record needs an IPv6 address, such as 2001:db8::10")
	case "CNAME":
		return parseTarget(ParseDomain, value)
	case "NS":
		return parseTarget(ParseHostname, value)
	case "MX":
		return parseService(value, 1, `an MX record needs a preference from 0 to 65535 and a host name, such as "10 mail.example.com"`)
	case "SRV":
		return parseService(value, 3, `an SRV record needs a priority, a weight and a port from 0 to 65535 and a host name, such as "10 5 5060 sip.example.com"`)
	case "TXT":
		return parseText(value)
	case "CAA":
		return parseCAA(value)
	}
	return "", errors.New("the record type is not supported")
}

func parseTarget(parse func(string) (string, error), value string) (string, error) {
	name, err := parse(value)
	if err != nil {
		return "", fmt.Errorf("the target %w", err)
	}
	return name + ".", nil
}

// parseService parses numbers that are followed by a host name, or by a dot to say that there is no such service.
func parseService(value string, numbers int, usage string) (data string, err error) {
	fields := strings.Fields(value)
	if len(fields) != numbers+1 {
		return "", errors.New(usage)
	}
	for i, field := range fields[:numbers] {
		n, err := strconv.ParseUint(field, 10, 16)
		if err != nil {
			return "", errors.New(usage)
		}
		fields[i] = strconv.FormatUint(n, 10)
	}
	if fields[numbers] != "." {
		fields[numbers], err = parseTarget(ParseHostname, fields[numbers])
	}
	return strings.Join(fields, " "), err
}

// parseText takes a value literally, and splits it into the strings of 255 bytes that clients join again.
func parseText(value string) (string, error) {
	if value == "" || !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
		return "", errors.New("a TXT record needs text without line breaks or other control characters")
	}
	var parts []string
	for part := range slices.Chunk([]byte(value), 255) {
		parts = append(parts, quote(part))
	}
	return strings.Join(parts, " "), nil
}

func quote(text []byte) string {
	quoted := []byte{'"'}
	for _, b := range text {
		switch {
		case b == '"' || b == '\\':
			quoted = append(quoted, '\\', b)
		case b > '~':
			quoted = fmt.Appendf(quoted, `\%03d`, b)
		default:
			quoted = append(quoted, b)
		}
	}
	return string(append(quoted, '"'))
}

func parseCAA(value string) (string, error) {
	flagText, rest, _ := strings.Cut(strings.TrimSpace(value), " ")
	tag, text, _ := strings.Cut(strings.TrimSpace(rest), " ")
	tag, text = strings.ToLower(tag), strings.TrimSpace(text)
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	flags, err := strconv.ParseUint(flagText, 10, 8)
	switch {
	case err != nil || tag == "" || len(tag) > 15 || strings.Trim(tag, "abcdefghijklmnopqrstuvwxyz0123456789") != "":
		return "", errors.New(`a CAA record needs flags from 0 to 255, a tag and a value, such as 0 issue "ca.example.net"`)
	case text == "" || len(text) > 255 || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }):
		return "", errors.New(`the value of a CAA tag has 1 to 255 ASCII characters without quotes or backslashes; ";" allows no authority`)
	}
	return fmt.Sprintf(`%d %s "%s"`, flags, tag, text), nil
}

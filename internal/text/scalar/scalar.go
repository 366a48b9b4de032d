// Package scalar parses the numbers, sizes, durations and times that people type. Flags, filters, query parameters,
// manifests and configuration share it, so that a spelling means the same everywhere. An error says what to write and
// does not repeat the value. Start reading at Int.
package scalar

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	decimal  = regexp.MustCompile(`^[-+]?\d[\d_]*$`)
	prefixed = regexp.MustCompile(`(?i)^[-+]?0[xob]`)
	size     = regexp.MustCompile(`(?i)^(\d+(?:\.\d+)?) ?([KMGT])(i?B?)$`)
	longUnit = regexp.MustCompile(`(\d+(?:\.\d*)?|\.\d+)([dw])`)
	dateTime = regexp.MustCompile(`(?i)^(\d{4}-\d\d-\d\d)(?:[T ](\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)? ?(?:(Z|UTC)|([-+]\d\d):?(\d\d)?)?)?$`)
)

// Int parses an integer. Leading zeros do not make it octal; only the prefixes 0x, 0o and 0b change the base.
func Int(s string) (n int64, err error) {
	switch s = strings.TrimSpace(s); {
	case decimal.MatchString(s):
		n, err = strconv.ParseInt(strings.ReplaceAll(s, "_", ""), 10, 64)
	case prefixed.MatchString(s):
		n, err = strconv.ParseInt(s, 0, 64)
	default:
		err = strconv.ErrSyntax
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, errors.New("the number is too large")
	case err != nil:
		return 0, errors.New("expected an integer")
	}
	return n, nil
}

// Quantity parses the integer value of a field or flag. If the name ends in a unit, as memory_mib and bin-hours do,
// the value may have a unit of its own and is converted: 4GiB for memory_mib is 4096.
func Quantity(name, s string) (int64, error) {
	n, err := Int(s)
	if err == nil {
		return n, nil
	}
	switch unit := name[strings.LastIndexAny(name, "-_")+1:]; unit {
	case "mib":
		return sizeIn("MiB", s)
	case "gib":
		return sizeIn("GiB", s)
	case "minutes", "hours", "days":
		length := map[string]time.Duration{"minutes": time.Minute, "hours": time.Hour, "days": 24 * time.Hour}[unit]
		if d, err := Duration(s); err == nil && d%length == 0 {
			return int64(d / length), nil
		}
		return 0, fmt.Errorf("expected a whole number of %s", unit)
	}
	return 0, err
}

func sizeIn(unit, s string) (int64, error) {
	m := size.FindStringSubmatch(strings.TrimSpace(s))
	if m == nil {
		return 0, fmt.Errorf("expected a whole number of %s, or a size with its unit such as 4GiB", unit)
	}
	prefix := strings.ToUpper(m[2])
	if strings.EqualFold(m[3], "B") {
		return 0, fmt.Errorf("%[1]sB can mean a power of 1000 or of 1024; write %[1]siB", prefix)
	}
	bytesOf := func(prefix string) int64 { return 1024 << (10 * strings.Index("KMGT", prefix)) }
	amount, ok := new(big.Rat).SetString(m[1])
	if !ok || !amount.Mul(amount, big.NewRat(bytesOf(prefix), bytesOf(unit[:1]))).IsInt() {
		return 0, fmt.Errorf("the size is not a whole number of %s", unit)
	}
	return Int(amount.Num().String())
}

// Bool parses what strconv.ParseBool does, and yes, no, on and off.
func Bool(s string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(s)) {
	case "true", "t", "1", "yes", "on":
		return true, nil
	case "false", "f", "0", "no", "off":
		return false, nil
	}
	return false, errors.New("expected true or false")
}

// Duration parses what time.ParseDuration does, and the units d (24 hours) and w (7 days).
func Duration(s string) (time.Duration, error) {
	inHours := longUnit.ReplaceAllStringFunc(strings.TrimSpace(s), func(part string) string {
		n, _ := strconv.ParseFloat(part[:len(part)-1], 64) // An overflow gives +Inf, which ParseDuration rejects.
		hours := map[byte]float64{'d': 24, 'w': 7 * 24}[part[len(part)-1]]
		return strconv.FormatFloat(n*hours, 'f', -1, 64) + "h"
	})
	d, err := time.ParseDuration(inHours)
	if err != nil {
		return 0, errors.New("expected a duration with its unit, such as 30s, 5m, 2h or 7d")
	}
	return d, nil
}

// Time parses a date, which means midnight UTC, or an ISO 8601 date and time with its time zone.
func Time(s string) (time.Time, error) {
	m := dateTime.FindStringSubmatch(strings.TrimSpace(s))
	if m == nil {
		return time.Time{}, errors.New("expected a date or time, such as 2026-12-01 or 2026-12-01T08:30:00Z")
	}
	date, clock, seconds, zone := m[1], m[2], m[3], "Z"
	switch {
	case clock == "":
		clock = "00:00"
	case m[5] != "":
		zone = m[5] + ":" + (m[6] + "00")[:2]
	case m[4] == "":
		return time.Time{}, errors.New("the time has no time zone; add Z for UTC, or an offset such as +01:00")
	}
	if seconds == "" {
		seconds = ":00"
	}
	t, err := time.Parse(time.RFC3339, date+"T"+clock+seconds+zone)
	if err != nil {
		return time.Time{}, errors.New("that date or time does not exist; the order is year, month, day")
	}
	return t, nil
}

// HasTypographicQuotes reports whether a value is enclosed in the quotes that word processors and chat programs
// substitute for straight ones. Text with two quotations, such as “a” or “b”, is not.
func HasTypographicQuotes(s string) bool {
	const quotes = "“”„‟‘’‚‛«»"
	r := []rune(s)
	return len(r) >= 2 && strings.ContainsRune(quotes, r[0]) && strings.ContainsRune(quotes, r[len(r)-1]) &&
		!slices.Contains(r[1:len(r)-1], r[0])
}

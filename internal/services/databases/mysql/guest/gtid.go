package guest

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// serverUUID identifies the server that first committed a transaction.
type serverUUID [16]byte

func parseUUID(text string) (serverUUID, error) {
	uuid, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(uuid) != len(serverUUID{}) {
		return serverUUID{}, fmt.Errorf("%q is not the UUID of a server", text)
	}
	return serverUUID(uuid), nil
}

// gtidSet has the sorted, separate ranges of each server's transactions.
type gtidSet map[serverUUID][]gtidRange

type gtidRange struct{ first, last uint64 }

// parseGTIDs reads a set as MySQL prints it.
func parseGTIDs(text string) (gtidSet, error) {
	set := gtidSet{}
	for entry := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == '\n' }) {
		parts := strings.Split(entry, ":")
		uuid, err := parseUUID(parts[0])
		if err != nil {
			return nil, err
		}
		for _, part := range parts[1:] {
			bounds := strings.SplitN(part, "-", 2)
			first, firstErr := strconv.ParseUint(bounds[0], 10, 64)
			last, lastErr := strconv.ParseUint(bounds[len(bounds)-1], 10, 64)
			if firstErr != nil || lastErr != nil {
				return nil, fmt.Errorf("%q is not a set of GTIDs", text)
			}
			set[uuid] = append(set[uuid], gtidRange{first, last})
		}
	}
	return set, nil
}

func (s gtidSet) has(uuid serverUUID, r gtidRange) bool {
	return slices.ContainsFunc(s[uuid], func(own gtidRange) bool { return own.first <= r.first && r.last <= own.last })
}

func (s gtidSet) includes(other gtidSet) bool {
	for uuid, ranges := range other {
		if slices.ContainsFunc(ranges, func(r gtidRange) bool { return !s.has(uuid, r) }) {
			return false
		}
	}
	return true
}

func (s gtidSet) count() (n uint64) {
	for _, ranges := range s {
		for _, r := range ranges {
			n += r.last - r.first + 1
		}
	}
	return n
}

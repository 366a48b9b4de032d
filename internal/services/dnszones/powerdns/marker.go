package powerdns

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

// marker begins the account of an installation's zones, and the zone's ID follows it. The schemas for PostgreSQL and
// MySQL limit an account to 40 characters, so it has a hash of the installation, and the ID in Base64.
type marker string

func markerOf(installation string) marker {
	sum := sha256.Sum256([]byte(installation))
	return marker("hcp:" + hex.EncodeToString(sum[:6]) + ":")
}

// account returns an empty string for an invalid ID.
func (m marker) account(id string) string {
	raw, _ := hex.DecodeString(strings.TrimPrefix(id, dns.IDPrefix))
	if account := string(m) + base64.RawURLEncoding.EncodeToString(raw); m.owner(account) == id {
		return account
	}
	return ""
}

// owner returns the ID in an account, or an empty string if the zone is not the installation's.
func (m marker) owner(account string) string {
	encoded, isMarked := strings.CutPrefix(account, string(m))
	raw, err := base64.RawURLEncoding.DecodeString(encoded)
	if !isMarked || err != nil || len(raw) != 16 {
		return ""
	}
	return dns.IDPrefix + hex.EncodeToString(raw)
}

package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// KeyTokenTTL is how long the token lives that an access key is exchanged for. It
// ends with the key, so that an hour is no risk and a long job no trouble.
const KeyTokenTTL = time.Hour

// keyPrefix lets scanners of repositories find what must not be there.
const keyPrefix = "hcpkey"

// NewKey makes the secret of an access key and what is kept of it. The secret is
// 32 random bytes: no rainbow has it, so that one round of SHA-256 is enough.
func NewKey(subject hcp.Subject, id string) (secret string, hash []byte) {
	b := make([]byte, 32)
	rand.Read(b)
	secret = strings.Join([]string{keyPrefix, digits(subject.ID), digits(id), base64.RawURLEncoding.EncodeToString(b)}, ".")
	return secret, hashKey(secret)
}

func hashKey(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

func digits(id string) string { return id[strings.IndexByte(id, '_')+1:] }

// KeyOwner is the id of the service account that an access key names, unproven.
func KeyOwner(secret string) (id string, isKey bool) {
	parts := strings.Split(secret, ".")
	if len(parts) != 4 || parts[0] != keyPrefix {
		return "", false
	}
	id = string(hcp.KindSubject) + "_" + parts[1]
	return id, hcp.IsID(hcp.KindSubject, id)
}

// CheckKey finds the key of the account that the secret proves.
func CheckKey(account hcp.Subject, secret string, now time.Time) (hcp.AccessKey, bool) {
	hash := hashKey(secret)
	i := slices.IndexFunc(account.Keys, func(k hcp.AccessKey) bool { return subtle.ConstantTimeCompare(k.Hash, hash) == 1 })
	if i < 0 || account.Kind != hcp.SubjectServiceAccount || account.Disabled || account.Keys[i].IsOver(now) {
		return hcp.AccessKey{}, false
	}
	return account.Keys[i], true
}

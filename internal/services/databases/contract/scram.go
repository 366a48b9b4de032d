package contract

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
)

// SCRAM returns an Engine.Verifier for SCRAM-SHA-256, in the form of RFC 5803.
func SCRAM(iterations int) func(password string, salt []byte) string {
	return func(password string, salt []byte) string {
		salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
		if err != nil {
			panic(err) // Only a salt that is too short for FIPS 140 mode causes this.
		}
		derive := func(label string) []byte {
			mac := hmac.New(sha256.New, salted)
			mac.Write([]byte(label))
			return mac.Sum(nil)
		}
		stored := sha256.Sum256(derive("Client Key"))
		encode := base64.StdEncoding.EncodeToString
		return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode(salt), encode(stored[:]), encode(derive("Server Key")))
	}
}

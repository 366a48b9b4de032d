package compat

import (
	"encoding/base64"
	"fmt"
)

const (
	keys    = project + "/keys/"
	secrets = project + "/secrets/"
	// plaintext is what the recorded keys have encrypted and signed.
	plaintext = "The key vault protected this text before the upgrade."
)

// keyMaterial is what the key vault of a release has returned.
type keyMaterial struct {
	Ciphertexts []string          // one of each version of the key orders
	DataKey     any               // a response with a data key and its ciphertext
	Signatures  map[string]string // by the name of the key
	Retired     string            // ciphertext of the key that is deleted, and can be undeleted
}

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func (s *site) encrypt(key string) string {
	body := fmt.Sprintf(`{"plaintext": %q, "associated_data": %q}`, encode(plaintext), encode(key))
	return text(s.call("POST "+keys+key+"/encrypt", body), "ciphertext")
}

func (s *site) checkDecrypts(key, ciphertext string) {
	body := fmt.Sprintf(`{"ciphertext": %q, "associated_data": %q}`, ciphertext, encode(key))
	if got := s.call("POST "+keys+key+"/decrypt", body); text(got, "plaintext") != encode(plaintext) {
		s.t.Errorf("the key %s decrypts %s to %v", key, ciphertext, got)
	}
}

func (s *site) populateKeys(m *keyMaterial) {
	s.create("keys", `{"name": "orders", "rotation_days": 90}`)
	m.Ciphertexts = append(m.Ciphertexts, s.encrypt("orders"))
	s.call("POST "+keys+"orders/rotate", "")
	m.Ciphertexts = append(m.Ciphertexts, s.encrypt("orders"))
	m.DataKey = s.call("POST "+keys+"orders/data-key", `{}`)
	s.create("volumes", `{"name": "encrypted", "size_gib": 1, "near_vm": "app", "key": "orders"}`)

	m.Signatures = map[string]string{}
	for _, algorithm := range []string{"ed25519", "ecdsa-p256"} {
		s.create("keys", fmt.Sprintf(`{"name": %q, "type": %[1]q}`, algorithm))
		signed := s.call("POST "+keys+algorithm+"/sign", fmt.Sprintf(`{"message": %q}`, encode(plaintext)))
		m.Signatures[algorithm] = text(signed, "signature")
	}

	s.create("keys", `{"name": "retired"}`)
	m.Retired = s.encrypt("retired")
	s.call("DELETE "+keys+"retired", "")
}

// populateSecrets stores a version in each state: active, deleted and destroyed.
func (s *site) populateSecrets() {
	s.create("secrets", `{"name": "password", "value": "version 1"}`)
	for version := 2; version <= 4; version++ {
		s.call("POST "+secrets+"password/put", fmt.Sprintf(`{"value": "version %d"}`, version))
	}
	s.call("POST "+secrets+"password/delete-version", `{"version": 2}`)
	s.call("POST "+secrets+"password/destroy-version", `{"version": 3}`)
	s.create("secrets", `{"name": "retired", "value": "version 1"}`)
	s.call("DELETE "+secrets+"retired", "")
}

func (s *site) checkKeys(m keyMaterial) {
	if len(m.Ciphertexts) == 0 || len(m.Signatures) == 0 {
		s.t.Fatal("the baseline has no key material")
	}
	for _, ciphertext := range m.Ciphertexts {
		s.checkDecrypts("orders", ciphertext)
	}
	dataKey := s.call("POST "+keys+"orders/decrypt", fmt.Sprintf(`{"ciphertext": %q}`, text(m.DataKey, "ciphertext")))
	if text(dataKey, "plaintext") != text(m.DataKey, "plaintext") {
		s.t.Errorf("the data key was %v, and decrypts to %v", m.DataKey, dataKey)
	}
	for key, signature := range m.Signatures {
		for message, want := range map[string]bool{plaintext: true, "Another text.": false} {
			got := s.call("POST "+keys+key+"/verify", fmt.Sprintf(`{"message": %q, "signature": %q}`, encode(message), signature))
			if field(got, "valid") != want {
				s.t.Errorf("the signature of %s for %q: got %v, want valid = %t", key, message, got, want)
			}
		}
	}
	s.undelete("deleted-keys")
	s.checkDecrypts("retired", m.Retired)
	s.runJob("POST "+project+"/volumes/encrypted/attach", `{"vm": "app"}`)
}

func (s *site) checkSecrets() {
	for _, version := range []string{"2", "3"} {
		if status, body := s.send("GET "+secrets+"password/value?version="+version, ""); status/100 != 4 {
			s.t.Errorf("reading the removed version %s got status %d: %s", version, status, body)
		}
	}
	s.call("POST "+secrets+"password/undelete-version", `{"version": 2}`)
	s.undelete("deleted-secrets")
	for path, want := range map[string]string{
		"password/value":           "version 4",
		"password/value?version=1": "version 1",
		"password/value?version=2": "version 2",
		"retired/value":            "version 1",
	} {
		if got := s.call("GET "+secrets+path, ""); text(got, "value") != want {
			s.t.Errorf("%s: got %v, want %q", path, got, want)
		}
	}
}

// undelete brings back the only item of a collection of deleted ones.
func (s *site) undelete(collection string) {
	path := project + "/" + collection
	s.call("POST "+path+"/"+text(s.call("GET "+path, ""), "items.0.id")+"/undelete", `{}`)
}

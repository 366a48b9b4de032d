package vaultapi

import (
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/pem"
	"net/http"
	"slices"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

// key is a key as the API shows it.
type key struct {
	hcp.ResourceView
	keyvault.KeySpec
}

func (x *exchange) serveKeys(name, suffix string) (reply, error) {
	switch {
	case x.op == opList && name == "":
		return x.list(func(name string) string { return name })
	case name == "":
		return reply{}, errUnsupportedOperation
	case x.op == opWrite && suffix == "":
		return x.createKey(name)
	case x.op == opWrite && suffix == "config":
		return x.configureKey(name)
	}
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	switch x.op + " " + suffix {
	case "read ":
		out, err := x.showKey(name)
		if isMissing(err) {
			return notFound()
		}
		return out, err
	case "delete ":
		return noContent(x.remove(x.item(name)))
	case "write rotate":
		if err := x.post(x.item(name)+"/rotate", nil, nil); err != nil {
			return reply{}, err
		}
		return x.showKey(name)
	}
	return reply{}, errUnsupportedOperation
}

// list responds with the distinct entries of the collection's names. An empty entry is left out.
func (x *exchange) list(entryOf func(name string) string) (reply, error) {
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	names, err := x.names()
	if err != nil {
		return reply{}, err
	}
	var entries []string
	for _, name := range names {
		if entry := entryOf(name); entry != "" {
			entries = append(entries, entry)
		}
	}
	if len(entries) == 0 {
		return notFound()
	}
	slices.Sort(entries)
	return x.respond(http.StatusOK, object{"keys": slices.Compact(entries)})
}

// createKey follows Vault: a new key cannot be deleted until that is allowed, and an existing key stays as it is.
func (x *exchange) createKey(name string) (reply, error) {
	in := object{"name": name, "type": cmp.Or(x.params.text("type"), otherDefaults["type"]), "deletion_protection": true}
	days, _, err := x.params.days("auto_rotate_period")
	if err := cmp.Or(err, x.params.refuseRest()); err != nil {
		return reply{}, err
	}
	in["rotation_days"] = days
	if err := x.post(x.collection(), in, nil); err != nil && !hasReason(err, "name_taken") {
		return reply{}, err
	}
	return x.showKey(name)
}

func (x *exchange) configureKey(name string) (reply, error) {
	days, hasPeriod, badPeriod := x.params.days("auto_rotate_period")
	isDeletable, hasDeletable, badDeletable := x.params.boolean("deletion_allowed")
	if err := cmp.Or(badPeriod, badDeletable, x.params.refuseRest()); err != nil {
		return reply{}, err
	}
	in := object{}
	if hasPeriod {
		in["rotation_days"] = days
	}
	if hasDeletable {
		in["deletion_protection"] = !isDeletable
	}
	if err := x.update(x.item(name), jsonType, in); err != nil {
		return reply{}, err
	}
	return x.showKey(name)
}

func (x *exchange) showKey(name string) (reply, error) {
	var k key
	if err := x.get(x.item(name), &k); err != nil {
		return reply{}, err
	}
	var all v1.KeyVersions
	if err := x.get(x.item(k.ID)+"/versions", &all); err != nil {
		return reply{}, err
	}
	versions, latest := object{}, 0
	for _, v := range all.Versions {
		versions[strconv.Itoa(v.Version)] = describeKeyVersion(k.Type, v)
		latest = v.Version
	}
	encrypts := k.Type == otherDefaults["type"]
	return x.respond(http.StatusOK, object{
		"name":                   k.Name,
		"type":                   k.Type,
		"keys":                   versions,
		"latest_version":         latest,
		"auto_rotate_period":     k.RotationDays * int(day.Seconds()),
		"deletion_allowed":       !k.DeletionProtection,
		"supports_encryption":    encrypts,
		"supports_decryption":    encrypts,
		"supports_signing":       !encrypts,
		"supports_derivation":    false,
		"derived":                false,
		"exportable":             false,
		"allow_plaintext_backup": false,
		"imported_key":           false,
		"min_available_version":  0,
		"min_decryption_version": 1,
		"min_encryption_version": 0,
	})
}

func describeKeyVersion(keyType string, v v1.KeyVersion) any {
	block, _ := pem.Decode([]byte(v.PublicKey))
	switch {
	case block == nil:
		return v.CreatedAt.Unix()
	case keyType == "ed25519": // Vault shows the bare key, with which the DER encoding ends.
		bare := block.Bytes[len(block.Bytes)-ed25519.PublicKeySize:]
		return object{"name": keyType, "creation_time": v.CreatedAt, "public_key": base64.StdEncoding.EncodeToString(bare)}
	}
	return object{"name": "P-256", "creation_time": v.CreatedAt, "public_key": v.PublicKey}
}

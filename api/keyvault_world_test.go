package api_test

import (
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// signingKey is for the routes that the example of a key cannot serve.
const signingKey = "signing"

func isSigning(r api.Route) bool { return r.ID == "keys.sign" || r.ID == "keys.verify" }

// giveKeyVault prepares what a route needs besides the example of its kind.
func (w *world) giveKeyVault(r api.Route, vm string) {
	const project = "/v1/projects/demo/"
	switch collection, verb, _ := strings.Cut(r.ID, "."); {
	case isSigning(r):
		w.do("POST", project+"keys", w.token, `{"name":"`+signingKey+`","type":"ed25519"}`)
	case r.ID == "keys.decrypt", r.ID == "keys.rewrap":
		var sealed v1.Ciphertext
		w.do("POST", project+"keys/"+exampleName(vm)+"/encrypt", w.token, `{"plaintext":"aGk="}`).into(w.t, &sealed)
		w.prepared = map[string]string{"ciphertext": sealed.Ciphertext}
	case verb == "undelete":
		w.do("DELETE", project+collection+"/"+exampleName(vm), w.token, nil)
	}
}

// keyVaultBody returns a valid body for one of the key vault's own routes, and "" for any other.
func (w *world) keyVaultBody(r api.Route) string {
	switch r.ID {
	case "keys.encrypt":
		return `{"plaintext":"aGk="}`
	case "keys.decrypt", "keys.rewrap":
		return fmt.Sprintf(`{"ciphertext":%q}`, w.prepared["ciphertext"])
	case "keys.sign":
		return `{"message":"aGk="}`
	case "keys.verify":
		return `{"message":"aGk=","signature":"vault:v1:aGk="}`
	case "secrets.put":
		return `{"value":"next"}`
	case "secrets.delete_version", "secrets.undelete_version", "secrets.destroy_version":
		return `{"version":1}`
	}
	return ""
}

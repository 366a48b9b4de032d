package keyvault

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

const noMessage = `^{"errors":\[\]}$`

// sharedSteps must hold for both HCP and Vault, in an empty project.
func sharedSteps() []step { return slices.Concat(systemSteps(), kvSteps(), transitSteps()) }

func systemSteps() []step {
	return []step{
		{"GET /sys/health?standbyok=true", "", 200, `"initialized":true.*"sealed":false`},
		{"GET /sys/seal-status", "", 200, `"sealed":false`},
		{"GET /sys/leader", "", 200, `"ha_enabled":false`},
		{"GET /sys/internal/ui/mounts/demo/kv/a/b", "", 200, `"options":{"version":"2"},"path":"demo/kv/"`},
		{"GET /sys/internal/ui/mounts/demo/transit", "", 200, `"type":"transit"`},
		{"GET /sys/internal/ui/mounts/demo/pki", "", 403, ""},
		{"GET /auth/token/lookup-self", "", 200, `"renewable":false`},
		{"GET pki/ca", "", 404, `"errors":\["`},
	}
}

func kvSteps() []step {
	return []step{
		{"GET kv/config", "", 200, `"cas_required":false`},
		{"LIST kv/metadata", "", 404, noMessage},
		{"GET kv/data/a", "", 404, noMessage},
		{"GET kv/metadata/a", "", 404, noMessage},
		{"PATCH kv/data/a", `{"data":{"n":1}}`, 404, ""},
		{"PUT kv/data/a", `{}`, 400, "no data provided"},
		{"PUT kv/data/a/", `{"data":{}}`, 400, ""},
		{"PUT kv/data/a", `{"data":{"n":1},"options":{"cas":1}}`, 400, "check-and-set parameter did not match"},
		{"PUT kv/data/a", `{"data":{"n":1,"o":{"x":"<1>","y":[2]}},"options":{"cas":0}}`, 200, `"version":1`},
		{"PUT kv/data/a", `{"data":{"n":2},"options":{"cas":0}}`, 400, "check-and-set parameter did not match"},
		{"GET kv/subkeys/a", "", 200, `"subkeys":{"n":null,"o":{"x":null,"y":null}}`},
		{"GET kv/subkeys/a?depth=1", "", 200, `"subkeys":{"n":null,"o":null}`},
		{"PATCH kv/data/a", `{"data":{"n":null,"o":{"x":null,"z":true}}}`, 200, `"version":2`},
		{"PATCH kv/data/a", `{"data":{"n":3},"options":{"cas":1}}`, 400, "check-and-set parameter did not match"},
		{"GET kv/data/a", "", 200, `"data":{"o":{"y":\[2\],"z":true}},"metadata":{.*"version":2}`},
		{"GET kv/data/a?version=1", "", 200, `"data":{"n":1,`},
		{"GET kv/data/a?version=9", "", 404, noMessage},
		{"DELETE kv/data/a", "", 204, ""},
		{"GET kv/data/a", "", 404, `"data":null,"metadata":{.*"deletion_time":"2.*"destroyed":false,"version":2}`},
		{"PATCH kv/data/a", `{"data":{"n":3}}`, 404, `"version":2`},
		{"PUT kv/destroy/a", `{"versions":[9,1]}`, 204, ""},
		{"PUT kv/undelete/a", `{"versions":["1","2"]}`, 204, ""},
		{"GET kv/data/a?version=1", "", 404, `"destroyed":true,"version":1`},
		{"GET kv/data/a?version=0", "", 200, `"deletion_time":"".*"version":2`},
		{"PUT kv/delete/a", `{}`, 400, ""},
		{"PUT kv/delete/a", `{"versions":[2]}`, 204, ""},
		{"GET kv/metadata/a", "", 200, `"current_version":2.*"oldest_version":0.*"1":{.*"destroyed":true},"2":{.*"deletion_time":"2`},
		{"PUT kv/destroy/none", `{"versions":[1]}`, 204, ""},
		{"DELETE kv/data/none", "", 204, ""},
		{"DELETE kv/metadata/none", "", 204, ""},
		{"PATCH kv/metadata/none", `{"max_versions":2}`, 404, ""},

		{"POST kv/metadata/d/m", `{"cas_required":true,"max_versions":1,"custom_metadata":{"a":"1","b":"2"}}`, 204, ""},
		{"GET kv/data/d/m", "", 404, noMessage},
		{"PUT kv/data/d/m", `{"data":{}}`, 400, "check-and-set parameter required"},
		{"PUT kv/data/d/m", `{"data":{},"options":{"cas":0}}`, 200, `"custom_metadata":{"a":"1","b":"2"}`},
		{"PATCH kv/data/d/m", `{"data":{"n":1}}`, 400, "check-and-set parameter required"},
		{"PATCH kv/data/d/m", `{"data":{"n":1},"options":{"cas":1}}`, 200, `"version":2`},
		{"PATCH kv/metadata/d/m", `{"custom_metadata":{"a":null,"c":"3"}}`, 204, ""},
		{"GET kv/metadata/d/m", "", 200, `"cas_required":true.*"custom_metadata":{"b":"2","c":"3"}.*"max_versions":1,"oldest_version":2`},
		{"POST kv/metadata/d/m", `{"cas_required":false,"custom_metadata":{"e":"4"},"delete_version_after":"0s"}`, 204, ""},
		{"POST kv/metadata/d/m", `{}`, 204, ""},
		{"GET kv/metadata/d/m", "", 200, `"cas_required":false.*"custom_metadata":{"e":"4"}.*"max_versions":1`},
		{"POST kv/data/d/e/f%20g", `{"data":{"k":"v"}}`, 200, `"version":1`},
		{"LIST kv/metadata/", "", 200, `"keys":\["a","d/"\]`},
		{"GET kv/metadata/d?list=true", "", 200, `"keys":\["e/","m"\]`},
		{"LIST kv/metadata/d/e/", "", 200, `"keys":\["f g"\]`},
		{"LIST kv/metadata/a", "", 404, noMessage},
		{"DELETE kv/metadata/a", "", 204, ""},
		{"GET kv/data/a", "", 404, noMessage},
		{"PUT kv/data/a", `{"data":{"n":1},"options":{"cas":0}}`, 200, `"version":1`},
	}
}

func transitSteps() []step {
	return []step{
		{"LIST transit/keys", "", 404, noMessage},
		{"GET transit/keys/k", "", 404, noMessage},
		{"PUT transit/keys/k/rotate", "", 400, ""},
		{"PUT transit/decrypt/k", `{"ciphertext":"vault:v1:YQ=="}`, 400, ""},
		{"PUT transit/keys/k", `{"derived":false,"exportable":"false"}`, 200, `"deletion_allowed":false.*"type":"aes256-gcm96"`},
		{"PUT transit/encrypt/k", `{}`, 400, "plaintext"},
		{"PUT transit/encrypt/k", `{"plaintext":"*"}`, 400, "base64"},
		{"PUT transit/encrypt/k", `{"plaintext":""}`, 200, `"ciphertext":"vault:v1:`},
		{"PUT transit/decrypt/k", `{"ciphertext":"$ciphertext"}`, 200, `"data":{"plaintext":""}`},
		{"PUT transit/encrypt/k", `{"plaintext":"YQ==","associated_data":"Yg==","context":"","key_version":0}`, 200, `"key_version":1`},
		{"PUT transit/decrypt/k", `{"ciphertext":"$ciphertext"}`, 400, ""},
		{"PUT transit/decrypt/k", `{"ciphertext":"$ciphertext","associated_data":"Yg=="}`, 200, `"plaintext":"YQ=="`},
		{"PUT transit/encrypt/k", "{ \"plaintext\" :\t\"YQ\\u003d=\" ,\n\"context\": null }\n", 200, `"key_version":1`},
		{"PUT transit/encrypt/k", `{"batch_input":[]}`, 400, ""},
		{"PUT transit/encrypt/k", `{"batch_input":[{"plaintext":"YQ==","reference":"r"},{"plaintext":"*"}]}`, 400, `"reference":"r"},{"error":"`},
		{"PUT transit/keys/k/rotate", "null", 200, `"latest_version":2`},
		{"PUT transit/keys/k", "", 200, `"latest_version":2`},
		{"PUT transit/rewrap/k", `{"ciphertext":"$ciphertext"}`, 200, `"ciphertext":"vault:v2:.*"key_version":2`},
		{"PUT transit/rewrap/k", `{"batch_input":[{"ciphertext":"$ciphertext"},{"ciphertext":"x"}]}`, 200, `"key_version":2.*"error":"`},
		{"PUT transit/decrypt/k", `{"batch_input":[{"ciphertext":"$ciphertext"}]}`, 200, `"batch_results":\[{"plaintext":"YQ=="`},
		{"PUT transit/decrypt/k", `{"batch_input":[{"ciphertext":"vault:v1:YQ=="}]}`, 400, `"batch_results":\[{"error":"`},
		{"PUT transit/datakey/plaintext/k", "", 200, `"key_version":2,"plaintext":"[^"]{43}="`},
		{"PUT transit/datakey/wrapped/k", `{"bits":"128"}`, 200, `"key_version":2}`},
		{"PUT transit/decrypt/k", `{"ciphertext":"$ciphertext"}`, 200, `"plaintext":"[^"]{22}=="`},
		{"PUT transit/datakey/wrapped/k", `{"bits":100}`, 400, ""},

		{"PUT transit/keys/ed", `{"type":"ed25519"}`, 200, `"name":"ed25519","public_key":"[^"]{43}="`},
		{"PUT transit/sign/ed", `{"input":"YQ==","prehashed":false}`, 200, `"key_version":1,"signature":"vault:v1:`},
		{"PUT transit/verify/ed", `{"input":"YQ==","signature":"$signature"}`, 200, `"valid":true`},
		{"PUT transit/verify/ed", `{"input":"Yg==","signature":"$signature"}`, 200, `"valid":false`},
		{"PUT transit/keys/ec", `{"type":"ecdsa-p256","auto_rotate_period":"30d"}`, 200, `"auto_rotate_period":2592000.*BEGIN PUBLIC KEY`},
		{"PUT transit/sign/ec/sha2-256", `{"batch_input":[{"input":"YQ=="},{"input":"*"}]}`, 200, `"signature":"vault:v1:.*"error":"`},
		{"PUT transit/verify/ec", `{"batch_input":[{"input":"YQ==","signature":"$signature"}]}`, 200, `"valid":true`},
		{"LIST transit/keys", "", 200, `"keys":\["ec","ed","k"\]`},
		{"DELETE transit/keys/k", "", 400, ""},
		{"PUT transit/keys/k/config", `{"deletion_allowed":true,"auto_rotate_period":"48h"}`, 200, `:172800,"deletion_allowed":true`},
		{"DELETE transit/keys/k", "", 204, ""},
		{"GET transit/keys/k", "", 404, noMessage},
	}
}

func TestResponsesAreThoseOfVault(t *testing.T) {
	t.Parallel()
	reference, steps := harness.StartVault(t, "demo"), sharedSteps()
	theirs := vaultClient{url: reference.URL, token: reference.Token}.run(t, steps...)
	if t.Failed() {
		t.Fatal("Vault itself does not do what the steps say")
	}
	for i, ours := range startListener(t).owner.run(t, steps...) {
		for _, difference := range shapeDifferences("", ours.value, theirs[i].value) {
			t.Errorf("%s %s: %s", steps[i].request, steps[i].body, difference)
		}
	}
}

// shapeDifferences lists the fields of ours that Vault lacks, or gives another type. A null matches every type.
func shapeDifferences(path string, ours, theirs any) (found []string) {
	if ours == nil || theirs == nil {
		return nil
	}
	if fmt.Sprintf("%T", ours) != fmt.Sprintf("%T", theirs) {
		return []string{fmt.Sprintf("%s is %T, and %T in Vault", path, ours, theirs)}
	}
	switch ours := ours.(type) {
	case map[string]any:
		for name, value := range ours {
			other, has := theirs.(map[string]any)[name]
			if !has {
				found = append(found, "Vault has no "+path+"/"+name)
			}
			found = append(found, shapeDifferences(path+"/"+name, value, other)...)
		}
	case []any:
		for i, other := range theirs.([]any) {
			if i < len(ours) {
				found = append(found, shapeDifferences(fmt.Sprint(path, "/", i), ours[i], other)...)
			}
		}
	}
	return found
}

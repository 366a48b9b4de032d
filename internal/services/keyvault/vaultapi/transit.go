package vaultapi

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// maxBatch bounds batch_input. Each item is one call of the API.
const maxBatch = 250

// keyUse is an operation with a key that can have batch_input.
type keyUse struct {
	// fields maps Vault's names of the inputs to those of the API.
	fields map[string]string
	// partialStatus is Vault's status for a batch in which an item has failed.
	partialStatus int
}

var keyUses = map[string]keyUse{
	"encrypt": {map[string]string{"plaintext": "plaintext", "associated_data": "associated_data"}, http.StatusBadRequest},
	"decrypt": {map[string]string{"ciphertext": "ciphertext", "associated_data": "associated_data"}, http.StatusBadRequest},
	"rewrap":  {map[string]string{"ciphertext": "ciphertext", "associated_data": "associated_data"}, http.StatusOK},
	"sign":    {map[string]string{"input": "message"}, http.StatusOK},
	"verify":  {map[string]string{"input": "message", "signature": "signature"}, http.StatusOK},
}

func (x *exchange) serveTransit(endpoint, below string) (reply, error) {
	name, suffix, _ := strings.Cut(below, "/")
	use, isUse := keyUses[endpoint]
	x.params.take("name") // hvac repeats the name of the path, which takes precedence in Vault.
	switch {
	case endpoint == "keys":
		return x.serveKeys(name, suffix)
	case !isUse && endpoint != "datakey", name == "":
		return reply{}, errUnsupportedPath
	case x.op != opWrite:
		return reply{}, errUnsupportedOperation
	case endpoint == "datakey":
		return x.dataKey(name, suffix)
	case suffix != "" && endpoint != "sign" && endpoint != "verify":
		return reply{}, errUnsupportedPath
	case suffix != "" && suffix != otherDefaults["hash_algorithm"]:
		return reply{}, invalid("HCP implements only the hash algorithm sha2-256; omit the algorithm from the path")
	}
	uri := x.item(name) + "/" + endpoint
	if batch := x.params.take("batch_input"); batch != nil {
		return x.useInBatch(use, uri, batch)
	}
	in := use.takeInput(x.params)
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	return x.useOnce(uri, in.join())
}

func (u keyUse) takeInput(p params) params {
	in := params{}
	for from, to := range u.fields {
		if raw := p.take(from); raw != nil {
			in[to] = raw
		}
	}
	return in
}

// useKey returns the API's result with Vault's names. Vault tells the key's version only for what it has produced.
func (x *exchange) useKey(uri string, in any) (params, error) {
	out := params{}
	if err := x.post(uri, in, out); err != nil {
		return nil, err
	}
	if version := out.take("version"); out["ciphertext"] != nil || out["signature"] != nil {
		out["key_version"] = version
	}
	return out, nil
}

func (x *exchange) useOnce(uri string, in any) (reply, error) {
	out, err := x.useKey(uri, in)
	if err != nil {
		return reply{}, err
	}
	return x.respond(http.StatusOK, out.join())
}

// useInBatch reports an invalid input in its item. Any other error would recur, and so fails the whole request.
func (x *exchange) useInBatch(use keyUse, uri string, batch json.RawMessage) (reply, error) {
	var items []params
	if json.Unmarshal(batch, &items) != nil || len(items) == 0 || len(items) > maxBatch {
		return reply{}, invalid("batch_input must be a list of 1 to %d objects; split a longer one", maxBatch)
	}
	if !isZero(textOf(use.takeInput(x.params)["associated_data"])) { // Vault ignores the other inputs beside a batch.
		return reply{}, invalid("associated_data does not apply to a batch; set it in each item of batch_input")
	}
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	status, results := http.StatusOK, make([]object, len(items))
	for i, item := range items {
		results[i] = object{"reference": item.text("reference")}
		in := use.takeInput(item)
		if err := item.refuseRest(); err != nil {
			return reply{}, err
		}
		out, err := x.useKey(uri, in.join())
		if hasCode(err, hcp.CodeInvalidRequest) && !hasReason(err, "wrong_key_type") {
			status, results[i]["error"] = use.partialStatus, err.Error()
		} else if err != nil {
			return reply{}, err
		}
		for name, value := range out {
			results[i][name] = slices.Clone(value)
		}
	}
	return x.respond(status, object{"batch_results": results})
}

func (x *exchange) dataKey(form, name string) (reply, error) {
	if form != "plaintext" && form != "wrapped" || name == "" {
		return reply{}, invalid("the path must be datakey/plaintext/NAME or datakey/wrapped/NAME")
	}
	in := object{"without_plaintext": form == "wrapped"}
	if associated := x.params.text("associated_data"); associated != "" {
		in["associated_data"] = associated
	}
	if bits, isGiven, err := x.params.count("bits"); err != nil {
		return reply{}, err
	} else if isGiven {
		in["bits"] = bits
	}
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	return x.useOnce(x.item(name)+"/data-key", in)
}

package vaultapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/facade"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

var (
	errCASMismatch = invalid("check-and-set parameter did not match the current version; read the secret again, and repeat your change")
	errCASRequired = invalid("check-and-set parameter required for this call; set cas to the current version of the secret")
)

// isUnreadable reports whether the version exists, but has been deleted or destroyed.
func isUnreadable(err error) bool { return hasReason(err, "version_deleted", "version_destroyed") }

// readValue returns a version as a JSON object, or the latest for 0.
func (x *exchange) readValue(name string, version int) (data params, v v1.SecretValue, _ error) {
	uri := x.item(name) + "/value"
	if version > 0 {
		uri += "?version=" + strconv.Itoa(version)
	}
	if err := x.get(uri, &v); err != nil {
		return nil, v, err
	}
	value, err := base64.StdEncoding.DecodeString(v.ValueBase64)
	if err != nil {
		return nil, v, err
	}
	if text, err := textfile.ToUTF8(value); err == nil {
		if data, isObject := asObject(text); isObject {
			return data, v, nil
		}
	}
	field, text := "value", v.Value
	if text == "" {
		field, text = "value_base64", v.ValueBase64
	}
	raw, err := json.Marshal(text)
	return params{field: raw}, v, err
}

func asObject(raw []byte) (members params, isObject bool) {
	err := json.Unmarshal(raw, &members)
	return members, err == nil && members != nil
}

func (x *exchange) readData(name string) (reply, error) {
	return x.read(name, "data", func(data params) any { return data })
}

func (x *exchange) readSubkeys(name string) (reply, error) {
	depth, _, err := x.params.count("depth")
	if err != nil {
		return reply{}, err
	}
	return x.read(name, "subkeys", func(data params) any { return subkeys(data, min(cmp.Or(depth, maxDepth), maxDepth)) })
}

// read responds with a view of a version in one field, beside its metadata.
func (x *exchange) read(name, field string, view func(params) any) (reply, error) {
	version, _, err := x.params.count("version")
	if err := cmp.Or(err, x.params.refuseRest()); err != nil {
		return reply{}, err
	}
	data, v, err := x.readValue(name, version)
	if isUnreadable(err) {
		var s secret
		if err = x.get(x.item(name), &s); err == nil {
			return x.respond(http.StatusNotFound, object{field: nil, "metadata": s.describe(cmp.Or(version, s.LatestVersion))})
		}
	}
	if isMissing(err) {
		return notFound()
	} else if err != nil {
		return reply{}, err
	}
	active := keyvault.SecretVersion{Version: v.Version, CreatedAt: v.CreatedAt.Format(time.RFC3339)}
	return x.respond(http.StatusOK, object{field: view(data), "metadata": describeVersion(active, v.Labels)})
}

// write is the body of a write or a patch.
type write struct {
	data   params
	cas    int
	hasCAS bool
}

func (x *exchange) takeWrite() (w write, err error) {
	if w.data, err = x.params.nested("data"); err != nil {
		return w, err
	} else if w.data == nil {
		return w, invalid("no data provided; put the keys and values in the object data")
	}
	options, err := x.params.nested("options")
	if err != nil {
		return w, err
	}
	w.cas, w.hasCAS, err = options.count("cas")
	return w, cmp.Or(err, options.refuseRest(), x.params.refuseRest())
}

// encode returns the value of a secret, with the numbers as the client has written them.
func encode(data params) json.RawMessage {
	var value bytes.Buffer
	encoder := json.NewEncoder(&value)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(data) // Its members were decoded from JSON.
	return bytes.TrimSpace(value.Bytes())
}

func (x *exchange) writeData(name string) (reply, error) {
	w, err := x.takeWrite()
	if err != nil {
		return reply{}, err
	}
	value := string(encode(w.data))
	put := object{"value": value}
	if w.hasCAS {
		put["if_version"] = w.cas
	}
	var s secret
	err = upsert(func() error { return x.post(x.item(name)+"/put", put, &s) }, func() error {
		if w.cas > 0 {
			return errCASMismatch
		}
		return x.post(x.collection(), object{"name": name, "value": value}, &s)
	})
	if err != nil {
		return reply{}, err
	}
	return x.respond(http.StatusOK, s.describe(s.LatestVersion))
}

// upsert creates a secret that change does not find. Of concurrent creates one wins, and the others change its secret.
func upsert(change, create func() error) error {
	for range maxTries {
		if err := change(); !isMissing(err) {
			return err
		}
		if err := create(); !hasReason(err, "name_taken") {
			return err
		}
	}
	return errContended
}

func (x *exchange) patchData(name string) (reply, error) {
	w, err := x.takeWrite()
	if err != nil {
		return reply{}, err
	}
	for range maxTries {
		out, err := x.tryPatch(name, w)
		lostRace := hasCode(err, hcp.CodePreconditionFailed) || errors.Is(err, errCASMismatch) && !w.hasCAS
		if isMissing(err) {
			return notFound()
		} else if !lostRace {
			return out, err
		}
	}
	return reply{}, errContended
}

// tryPatch writes only if nothing about the secret has changed since it was read.
func (x *exchange) tryPatch(name string, w write) (reply, error) {
	var s, patched secret
	switch err := x.get(x.item(name), &s); {
	case err != nil:
		return reply{}, err
	case s.CASRequired && !w.hasCAS:
		return reply{}, errCASRequired
	case w.hasCAS && w.cas != s.LatestVersion:
		return reply{}, errCASMismatch
	}
	data, v, err := x.readValue(s.ID, 0)
	if isUnreadable(err) {
		return x.respond(http.StatusNotFound, s.describe(s.LatestVersion))
	} else if err != nil {
		return reply{}, err
	}
	if data, err = merge(data, w.data, maxDepth); err != nil {
		return reply{}, err
	}
	put := facade.Call{Method: http.MethodPost, URI: x.item(s.ID) + "/put", IfMatch: fmt.Sprintf(`"%d"`, s.Generation)}
	if err := x.call(put, object{"value": string(encode(data)), "if_version": v.Version}, &patched); err != nil {
		return reply{}, err
	}
	return x.respond(http.StatusOK, patched.describe(patched.LatestVersion))
}

// maxDepth bounds how deep a patch or a list of subkeys goes, because each level decodes all that is below it.
const maxDepth = 32

// merge applies a JSON merge patch (RFC 7396). It decodes only objects, so numbers keep their digits.
func merge(target, patch params, depth int) (params, error) {
	if depth == 0 {
		return nil, invalid("the patch has more than %d levels of objects; write the whole secret instead", maxDepth)
	}
	if target == nil {
		target = params{}
	}
	for name, value := range patch {
		switch changes, isObject := asObject(value); {
		case string(value) == "null":
			delete(target, name)
		case isObject:
			members, _ := asObject(target[name])
			members, err := merge(members, changes, depth-1)
			if err != nil {
				return nil, err
			}
			target[name] = encode(members)
		default:
			target[name] = value
		}
	}
	return target, nil
}

// subkeys returns the structure of data, with null for every value.
func subkeys(data params, depth int) object {
	keys := object{}
	for name, value := range data {
		keys[name] = nil
		if members, _ := asObject(value); len(members) > 0 && depth > 1 {
			keys[name] = subkeys(members, depth-1)
		}
	}
	return keys
}

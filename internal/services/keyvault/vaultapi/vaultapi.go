// Package vaultapi translates the HTTP protocol of HashiCorp Vault, for transit and KV version 2, into calls of HCP's API. It has no
// state and decides no permissions. Start reading at Serve; docs/reference/vault-api.md has the mapping.
package vaultapi

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/engine/facade"
)

// The operations of Vault, which do not depend on how HTTP spells them.
const (
	opRead   = "read"
	opList   = "list"
	opWrite  = "write"
	opPatch  = "patch"
	opDelete = "delete"
)

// The secrets engines. Every project has one mount of each, at PROJECT/ENGINE.
const (
	engineKV      = "kv"
	engineTransit = "transit"
)

// exchange is one request of a client, with the calls of the API that serve it.
type exchange struct {
	facade.Request
	op, token       string
	project, engine string // They are empty outside a mount.
	params          params
	requestID       string // It is that of the latest call.
}

// object is a JSON object of a response or a call.
type object = map[string]any

// reply is a response whose body is not yet encoded.
type reply struct {
	status int
	body   any
}

// Serve is the facade.Handler of Vault's protocol.
func Serve(r facade.Request) facade.Response {
	x := &exchange{Request: r, token: tokenOf(r)}
	out, err := x.serve()
	var body []byte
	if err == nil && out.body != nil {
		body, err = marshal(out.body)
	}
	if err != nil {
		return errorResponse(err, x.requestID)
	}
	return facade.Response{Status: out.status, Body: body, RequestID: x.requestID}
}

func tokenOf(r facade.Request) string {
	if token := r.Header("X-Vault-Token"); token != "" {
		return token
	}
	if scheme, token, _ := strings.Cut(r.Header("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return token
	}
	return ""
}

func (x *exchange) serve() (reply, error) {
	uri, err := url.ParseRequestURI(x.URI)
	if err != nil {
		return reply{}, invalid("the URL is malformed; percent-encode its special characters")
	}
	if x.params, err = readParams(uri.RawQuery, x.Body); err != nil {
		return reply{}, err
	}
	if err := cmp.Or(x.readOperation(), x.checkHeaders()); err != nil {
		return reply{}, err
	}
	path, isVersioned := strings.CutPrefix(uri.Path, "/v1/")
	project, engine, below := splitMount(path)
	x.project, x.engine = project, engine
	endpoint, name, _ := strings.Cut(below, "/")
	switch {
	case !isVersioned:
		return reply{}, errUnsupportedPath
	case engine == engineKV:
		return x.serveKV(endpoint, name)
	case engine == engineTransit:
		return x.serveTransit(endpoint, name)
	}
	return x.serveSystem(path)
}

// splitMount returns empty strings for a path outside the mounts.
func splitMount(path string) (project, engine, below string) {
	project, below, _ = strings.Cut(path, "/")
	engine, below, _ = strings.Cut(below, "/")
	if project == "" || engine != engineKV && engine != engineTransit {
		return "", "", ""
	}
	return project, engine, below
}

func (x *exchange) readOperation() error {
	switch x.Method {
	case http.MethodGet, http.MethodHead:
		isList, _, err := x.params.boolean("list")
		x.op = opRead
		if isList {
			x.op = opList
		}
		return err
	case "LIST":
		delete(x.params, "list")
		x.op = opList
	case http.MethodPost, http.MethodPut:
		x.op = opWrite
	case http.MethodPatch:
		x.op = opPatch
		if !strings.HasPrefix(x.Header("Content-Type"), mergePatchType) {
			return refuse(http.StatusUnsupportedMediaType, "PATCH requires the Content-Type %s", mergePatchType)
		}
	case http.MethodDelete:
		x.op = opDelete
	default:
		return refuse(http.StatusMethodNotAllowed, "unsupported operation: use GET, LIST, POST, PUT, PATCH or DELETE")
	}
	return nil
}

func (x *exchange) checkHeaders() error {
	if namespace := strings.Trim(x.Header("X-Vault-Namespace"), "/"); namespace != "" && namespace != "root" {
		return invalid("HCP does not implement namespaces; unset VAULT_NAMESPACE, and use the mounts PROJECT/kv and PROJECT/transit")
	}
	if !isZero(x.Header("X-Vault-Wrap-TTL")) {
		return invalid("HCP does not implement response wrapping; omit -wrap-ttl or the header X-Vault-Wrap-TTL")
	}
	return nil
}

// respond wraps data in Vault's envelope.
func (x *exchange) respond(status int, data any) (reply, error) {
	return x.envelop(status, `"auth":null,"data":`, data)
}

// envelop returns the body of most of Vault's responses, which ends with lastFields and the value of the last one.
func (x *exchange) envelop(status int, lastFields string, value any) (reply, error) {
	raw, err := marshal(value)
	head := `{"request_id":"` + x.requestID + `","mount_type":"` + x.engine + `",` +
		`"lease_id":"","renewable":false,"lease_duration":0,"wrap_info":null,"warnings":null,` + lastFields
	return reply{status, encoded(slices.Concat([]byte(head), raw, []byte("}")))}, err
}

func noContent(err error) (reply, error) { return reply{status: http.StatusNoContent}, err }

// notFound has no message, which is how clients tell a missing entry from a failure.
func notFound() (reply, error) { return reply{http.StatusNotFound, object{"errors": []string{}}}, nil }

package vaultapi

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// protocolVersion is the release of Vault with which the tests compare this package. Clients choose features by it.
const protocolVersion = "2.0.1+hcp"

// tokenType is that of a token that Vault does not store and cannot renew. External Secrets does not revoke one after each use.
const tokenType = "batch"

func (x *exchange) serveSystem(path string) (reply, error) {
	if mounted, is := strings.CutPrefix(path, "sys/internal/ui/mounts/"); is && x.op == opRead {
		return x.describeMount(mounted)
	}
	switch x.op + " " + path {
	case "read sys/health":
		return x.health()
	case "read sys/seal-status":
		return reply{http.StatusOK, object{"type": "hcp", "initialized": true, "sealed": false, "version": protocolVersion}}, nil
	case "read sys/leader":
		return reply{http.StatusOK, object{"ha_enabled": false}}, nil
	case "read auth/token/lookup-self":
		return x.lookUpToken()
	case "write auth/token/revoke-self":
		return x.revokeToken()
	case "write auth/approle/login":
		return x.logIn()
	}
	return reply{}, errUnsupportedPath
}

// health ignores its parameters, which choose the status codes of states that HCP does not have.
func (x *exchange) health() (reply, error) {
	if x.IsDraining {
		return reply{}, refuse(http.StatusServiceUnavailable, "this node is shutting down; use another one")
	}
	return reply{http.StatusOK, object{
		"initialized":     true,
		"sealed":          false,
		"standby":         false,
		"server_time_utc": x.Now.Unix(),
		"version":         protocolVersion,
	}}, nil
}

// describeMount tells the CLI where a mount ends. It does not look the project up, and so says nothing about it.
func (x *exchange) describeMount(path string) (reply, error) {
	if err := cmp.Or(x.params.refuseRest(), x.get("/v1/whoami", nil)); err != nil {
		return reply{}, err
	}
	project, engine, _ := splitMount(path)
	if engine == "" { // The CLI takes a 404 for KV version 1.
		return reply{}, refuse(http.StatusForbidden, "there is no such mount; a path begins with PROJECT/kv or PROJECT/transit")
	}
	mount := object{"path": project + "/" + engine + "/", "type": engine, "options": nil}
	if engine == engineKV {
		mount["options"] = object{"version": "2"}
	}
	return x.respond(http.StatusOK, mount)
}

func (x *exchange) lookUpToken() (reply, error) {
	var who v1.WhoAmI
	if err := cmp.Or(x.params.refuseRest(), x.get("/v1/whoami", &who)); err != nil {
		return reply{}, err
	}
	return x.respond(http.StatusOK, object{
		"id":           x.token,
		"accessor":     "",
		"display_name": who.Subject,
		"policies":     []string{},
		"meta":         nil,
		"type":         tokenType,
		"renewable":    false,
		"num_uses":     0,
		"expire_time":  who.ExpiresAt,
		"ttl":          x.secondsUntil(who.ExpiresAt),
	})
}

// secondsUntil is never 0, which clients take for a token that does not expire.
func (x *exchange) secondsUntil(t time.Time) int { return max(int(t.Sub(x.Now).Seconds()), 1) }

func (x *exchange) revokeToken() (reply, error) {
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	return noContent(x.post("/v1/sign-out", nil, nil))
}

func (x *exchange) logIn() (reply, error) {
	x.params.take("role_id")                                                        // An access key identifies its service account.
	key := v1.ExchangeKey{AccessKey: strings.TrimSpace(x.params.text("secret_id"))} // A file ends with a newline.
	if err := x.params.refuseRest(); err != nil {
		return reply{}, err
	}
	var token v1.Token
	if err := x.post("/v1/token", key, &token); hasCode(err, hcp.CodeForbidden) || hasCode(err, hcp.CodeInvalidRequest) {
		return reply{}, invalid("invalid role or secret ID: secret_id must be an access key of a service account; %v", err)
	} else if err != nil {
		return reply{}, err
	}
	return x.envelop(http.StatusOK, `"data":null,"auth":`, object{
		"client_token":   token.Token,
		"accessor":       "",
		"policies":       []string{},
		"token_policies": []string{},
		"metadata":       object{},
		"token_type":     tokenType,
		"renewable":      false,
		"lease_duration": x.secondsUntil(token.ExpiresAt),
	})
}

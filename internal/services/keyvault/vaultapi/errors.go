package vaultapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/facade"
)

// refusal is an error with the status that Vault would give it.
type refusal struct {
	status     int
	message    string
	retryAfter string
	// These are the API's, and empty if the listener itself refuses.
	code   hcp.Code
	reason string
}

func (r *refusal) Error() string { return r.message }

func refuse(status int, format string, args ...any) error {
	return &refusal{status: status, message: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error { return refuse(http.StatusBadRequest, format, args...) }

var (
	errUnsupportedPath = refuse(http.StatusNotFound,
		"unsupported path: HCP implements only parts of Vault's API, at the mounts PROJECT/kv and PROJECT/transit; see its manual")
	errUnsupportedOperation = refuse(http.StatusMethodNotAllowed,
		"unsupported operation: HCP does not implement this path with this method; see its manual")
	errContended = refuse(http.StatusServiceUnavailable, "other clients kept changing the secret, so nothing was written; try again")
)

// refusalOf translates an error of the API. Where clients look for a phrase of Vault's, the message begins with it.
func refusalOf(res facade.Response) error {
	var p v1.Problem
	if err := json.Unmarshal(res.Body, &p); err != nil {
		return err
	}
	r := &refusal{status: res.Status, message: messageOf(p), retryAfter: res.RetryAfter, code: p.Code, reason: p.Reason}
	switch {
	case p.Code == hcp.CodeUnauthorized, p.Code == hcp.CodeForbidden, p.Detail == hcp.NotFound("project").Message:
		// A client must not take a project that it cannot enter for an empty one.
		r.status, r.code, r.message = http.StatusForbidden, hcp.CodeForbidden, "permission denied: "+r.message
	case p.Reason == "version_moved":
		return errCASMismatch
	case p.Reason == "cas_required":
		return errCASRequired
	case res.Status < 500 && res.Status != http.StatusTooManyRequests && res.Status != http.StatusRequestEntityTooLarge:
		r.status = http.StatusBadRequest
	}
	return r
}

// messageOf joins what a problem says. The default hint for an invalid field refers to a list that Vault's errors lack.
func messageOf(p v1.Problem) string {
	message := p.Detail
	if len(p.Errors) > 0 {
		message += " (" + strings.TrimLeft(p.Errors[0].Pointer, "/?") + ")"
	}
	if p.Hint != "" && p.Hint != hcp.CodeInvalidRequest.Entry().Hint {
		message += "; " + p.Hint
	}
	return message
}

func hasCode(err error, code hcp.Code) bool {
	r, is := errors.AsType[*refusal](err)
	return is && r.code == code
}

func hasReason(err error, reasons ...string) bool {
	r, is := errors.AsType[*refusal](err)
	return is && slices.Contains(reasons, r.reason)
}

func isMissing(err error) bool { return hasCode(err, hcp.CodeNotFound) }

func errorResponse(err error, requestID string) facade.Response {
	r, is := errors.AsType[*refusal](err)
	if !is { // It comes from a JSON decoder, which may quote a secret.
		r = &refusal{status: http.StatusInternalServerError, message: "internal error: the response of HCP's API could not be translated"}
	}
	body, _ := json.Marshal(object{"errors": []string{r.message}}) // Strings always encode.
	return facade.Response{Status: r.status, Body: body, RequestID: requestID, RetryAfter: r.retryAfter}
}

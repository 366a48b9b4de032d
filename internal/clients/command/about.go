package cli

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	reasonNotHCP      = "not_hcp"    // the SDK's word for an error answer that is no problem document
	reasonBadAnswer   = "bad_answer" // and for an answer that is not HCP's
	reasonUnreachable = "unreachable"
)

// about says what a call was for, so that its failure can be told to a person.
type about struct {
	a    *app
	noun string // "vm"
	name string
	verb string // "start"
	key  string // idempotency key that was sent
}

func (a *app) about(noun, name, verb string) about {
	return about{a: a, noun: noun, name: name, verb: verb}
}

func (s about) withKey(key string) about { s.key = key; return s }

// failed makes the failure of an error of a call. nil stays nil.
func (s about) failed(err error) *failure {
	if err == nil {
		return nil
	}
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if isCancelled(err) {
		return s.interrupted(err)
	}
	e := hcp.AsError(err)
	f := &failure{Code: e.Code, Reason: e.Reason, Message: e.Message, Hint: e.Hint, Details: e.Details, Fields: e.Fields, Cause: err}
	if p, ok := errors.AsType[*client.Problem](err); ok {
		f.answered = true
		f.Status, f.Type, f.Trace, f.Request, f.Job = p.Status, p.Type, p.TraceID, string(p.RequestID), p.JobID
	}
	if f.Message == "" {
		f.Message = entryOf(f.Code).Title
	}
	switch {
	case f.Reason == reasonNotHCP || f.Reason == reasonBadAnswer:
		s.notHCP(f)
	case f.Reason == "no_route" && s.a.serverSuffix() != "":
		f.Message = s.what() + "the server URL " + s.a.serverText() + " includes a path of the API"
		f.Hint = "leave out " + s.a.serverSuffix() + " in " + s.a.serverVia()
	case f.Code == hcp.CodeUnavailable && f.Reason == reasonUnreachable && !f.answered:
		f.Message = s.what() + "the server " + s.a.serverText() + s.a.serverDefault() + " is unreachable" + causeText(e)
		f.Try = s.again()
		if remedy := distrust(err); remedy != "" {
			f.Hint = remedy
		}
	case !f.answered && f.Code != hcp.CodeNotFound: // what a list did not hold is told like what the server did not find
		f.Message = s.what() + f.Message + causeText(e)
	default:
		f.Message = s.what() + f.Message
		s.sayWhere(f)
		f.Try = s.try(f)
	}
	return f
}

// causeText is the client's own trouble: no text of a server is in it.
func causeText(e *hcp.Error) string {
	if e.Err == nil {
		return ""
	}
	text := e.Err.Error()
	if i := strings.LastIndex(text, `": `); i >= 0 { // net/http repeats method and URL
		text = text[i+3:]
	}
	return " (" + text + ")"
}

// distrust is what helps against a certificate that was refused.
func distrust(err error) string {
	if _, is := errors.AsType[x509.UnknownAuthorityError](err); is {
		return "pass the CA certificate that signed the server's certificate with --ca-file FILE or " + envCAFile
	}
	if _, is := errors.AsType[x509.HostnameError](err); is {
		return "use a host name that is listed in the server's certificate"
	}
	return ""
}

// interrupted tells whether it is known what became of the call.
func (s about) interrupted(err error) *failure {
	f := &failure{Code: codeInterrupted, Message: "interrupted before the server responded", Cause: err}
	if s.key != "" {
		f.Message = s.what() + "interrupted before the server responded; the request may have been accepted. It is safe to retry with the same idempotency key"
		f.Try = s.again()
	}
	return f
}

// notHCP is an answer of something else than HCP: a proxy's page, another service.
func (s about) notHCP(f *failure) {
	if f.Code != hcp.CodeInternal && f.Code != hcp.CodeNotFound { // The client has recognized a gateway's response.
		f.Message = s.what() + strings.Replace(f.Message, "a gateway", "a gateway at "+s.a.serverText(), 1)
		if entryOf(f.Code).Retryable {
			f.Try = s.again()
		}
		return
	}
	detail := f.Message
	if f.Status != 0 {
		detail = fmt.Sprintf("it returned HTTP %d without a problem document", f.Status)
	}
	f.Message = "the server at " + s.a.serverText() + " is not an HCP server: " + detail
	f.Hint = "check the server URL in " + s.a.serverVia() + ", including the gateway's path prefix if there is one"
	f.Code, f.Exit = hcp.CodeInvalidRequest, hcp.ExitUsage
	f.Try = "hcpctl version --server " + defaultServer
}

// what is the beginning of the sentence: "web-1 was not started: ".
func (s about) what() string {
	name := s.name
	if name == "" {
		name = s.noun
	}
	if name == "" {
		return ""
	}
	if past, ok := pastForms[s.verb]; ok {
		return name + " was not " + past + ": "
	}
	if s.name != "" && s.noun != "" {
		return s.noun + " " + name + ": "
	}
	return ""
}

var pastForms = map[string]string{
	"create": "created", "start": "started", "stop": "stopped", "reboot": "rebooted", "refresh": "refreshed", "delete": "deleted",
	"update": "changed", "cancel": "cancelled", "retry": "retried", "register": "registered", "import": "imported",
	"attach": "attached", "detach": "detached", "grow": "grown", "restore": "restored",
	"resize": "resized", "pause": "paused", "suspend": "suspended", "resume": "resumed", "revert": "reverted", "recover": "recovered",
	"retire": "retired", "deprecate": "deprecated", "set": "set", "probe": "probed",
	"cordon": "cordoned", "uncordon": "uncordoned",
}

// sayWhere adds to a "not found" what was looked through.
func (s about) sayWhere(f *failure) {
	if f.Code != hcp.CodeNotFound {
		return
	}
	t := s.a.known
	if t == nil {
		return
	}
	var where []string
	if s.a.isProjectNoun(s.noun) && t.project != "" && !t.isOps() {
		where = append(where, "project "+t.project)
	}
	where = append(where, "server "+t.server)
	if t.context != "" {
		where = append(where, "context "+t.context)
	}
	f.Message += " (" + strings.Join(where, ", ") + ")"
}

// try is a command that helps with the code.
func (s about) try(f *failure) string {
	a := s.a
	if s.noun == "freeze" || s.noun == "system" { // no nouns of the command line: their verbs are system's
		switch {
		case f.Reason == "observe_mode":
			return a.commandLine("system", "resume", "--help")
		case f.Code == hcp.CodeNotFound || f.Code == hcp.CodeConflict:
			return a.commandLine("system", "freezes")
		case f.Code == hcp.CodeInvalidRequest && s.verb != "" && s.verb != "list":
			return a.commandLine("system", s.verb, "--help")
		}
	}
	switch f.Code {
	case hcp.CodeUnauthorized:
		return a.loginCommandLine()
	case hcp.CodeForbidden:
		return a.commandLine("whoami")
	case hcp.CodeNotFound:
		kind := missingKind(f, s.noun)
		if list := s.look(kind, ""); list != "" && (kind != "project" || s.noun == "project") {
			return list
		}
		if f.Reason == "no_route" {
			return a.commandLine("query", "/openapi.json")
		}
		return a.commandLine("whoami") // where one is, and what is in reach from there
	case hcp.CodeConflict, hcp.CodePreconditionFailed, hcp.CodePreconditionRequired:
		if s.verb == "create" || s.verb == "register" {
			return s.look(s.noun, "")
		}
		return s.look(s.noun, s.name)
	case hcp.CodeNoCapacity, hcp.CodeFeatureNotSupported:
		if f.Reason == "no_room" && s.noun != "volume" && s.verb != "migrate" {
			return a.commandLine("flavor", "list")
		}
		return a.commandLine("zone", "list", "-o", "wide")
	case hcp.CodeQuotaExceeded:
		if f.Details["in_bin"] != nil {
			return a.commandLine("vm", "list", "--state", "binned")
		}
		return a.commandLine("quota", "get")
	case hcp.CodeUnavailable, hcp.CodeRateLimited, hcp.CodeProviderUnavailable, hcp.CodeProviderTimeout, hcp.CodeIdempotencyInProgress:
		return s.again()
	case hcp.CodeInvalidRequest:
		if a.isCommand(s.noun, s.verb) {
			return a.commandLine(s.noun, s.verb, "--help")
		}
		if s.verb != "" {
			return a.commandLine(append(slices.Clone(a.path), "--help")...)
		}
	}
	return ""
}

// look is the command that shows the thing, or else the list that it stands in: of its
// kind, or of what the command that ran is about.
func (s about) look(noun, name string) string {
	if name != "" && s.a.isCommand(noun, "get") {
		return s.a.commandLine(noun, "get", name)
	}
	for _, n := range append([]string{noun}, s.a.path[:min(1, len(s.a.path))]...) {
		if s.a.isCommand(n, "list") {
			return s.a.commandLine(n, "list")
		}
	}
	return ""
}

// isCommand reports whether the noun has the verb: not all have the usual ones, and some
// things are named by words that are no noun of the command line.
func (a *app) isCommand(words ...string) bool {
	if slices.Contains(words, "") {
		return false
	}
	if a.tree == nil { // a run of its own has one
		a.tree = docRoot()
	}
	at, rest, err := a.tree.Find(words)
	return err == nil && len(rest) == 0 && !isGroup(at)
}

// missingKind reads which kind of thing the server did not find: a create may
// miss its image.
func missingKind(f *failure, noun string) string {
	if _, rest, ok := strings.Cut(f.Message, "no such "); ok {
		kind, _, _ := strings.Cut(rest, " ")
		if slices.Contains([]string{"vm", "job", "image", "flavor", "zone", "cluster", "org", "project"}, strings.ToLower(kind)) {
			return strings.ToLower(kind)
		}
	}
	return noun
}

// again is the command as it was typed, with the key of the call that was lost.
func (s about) again() string {
	parts := []string{"hcpctl"}
	for _, w := range s.a.args {
		parts = append(parts, shellQuote(w))
	}
	if s.key != "" && !s.a.given("idempotency-key") {
		parts = append(parts, "--idempotency-key", shellQuote(s.key))
	}
	return strings.Join(parts, " ")
}

func (a *app) serverText() string {
	if a.known == nil {
		return "of HCP"
	}
	return a.known.server
}

// serverDefault tells who named no server that there is a choice.
func (a *app) serverDefault() string {
	if a.known == nil || a.known.serverVia != "the default" {
		return ""
	}
	return " (the default, because no server is set by --server, HCP_SERVER or a context)"
}

func (a *app) serverVia() string {
	if a.known == nil {
		return envServer
	}
	return a.known.serverVia
}

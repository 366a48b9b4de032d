package rest

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/gofiber/fiber/v2"
	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Call is one request on its way through serve. Handlers read it and return an
// answer; they never touch Fiber.
type Call struct {
	Server  *Server
	HTTP    *fiber.Ctx
	Route   *Route
	Ctx     context.Context
	started time.Time
	arrived time.Duration // started, on the monotonic clock

	RequestID hcp.RequestID
	Within    hcp.RequestID // see hcp.Call
	TraceID   string
	parent    string // the caller's span; empty: it has none
	sampling  hcp.TraceSampling
	scheme    string
	method    string
	Path      string // as it was sent, for the audit row and the problem's instance
	Source    string // client address

	Identity auth.Identity // zero before authentication
	Claimed  string        // subject that a refused token named
	Grants   auth.Grants
	Project  hcp.Project // zero outside of the tenant's scope
	foundVM  *hcp.Known  // the VM that FindVM read last

	Held      auth.Grants // all of a tenant's grants, including those that are limited to a resource
	LimitedTo string      // the ID of the resource, if only a binding that is limited to it allows the call

	Params map[string]string // decoded once, NFC
	Query  url.Values
	Body   any    // decoded JSON as it was validated; nil without one
	raw    []byte // the bytes of it
	stream *endingReader
	Key    *hcp.IdempotencyKey
	slot   func() // Frees the slot that takeSlot took; nil without one.

	SetupLock *persistence.RecordChange // see lockSetup
	// SharesRecord is set by a handler that also rewrites a record of a parent or a guard. Requests about other
	// resources write it too, so dispatch runs the handler again if one of them commits first.
	SharesRecord bool

	Target  string // LRN of what the call is about, once known
	Reason  string // the caller's word why, see because
	Limited error  // the address has used up what strangers may call; who proves itself is heard all the same

	IsMergePatch bool // the body is a JSON merge patch
	IsOAuth      bool // the body was an OAuth 2.0 token request

	IsDryRun bool // nothing may come of the call
	ahead    int  // of a dry run about many VMs to make: those before this one
	// asksForDryRun is known before the caller is, and is only for the audit record.
	asksForDryRun bool

	isEmergency bool // only a broken glass allows the call
	Audited     bool // the row of kind call is in a commit already
	opened      *openCall
	isUnnoted   bool // its audit row could not be written
	unknown     bool // a command was sent and no answer came: it may have been accepted
}

// Answer is what a handler returns.
type Answer struct {
	Status   int
	Body     any    // marshalled, or
	Raw      []byte // sent as it is
	ETag     string
	location string
	Replayed bool
	Stream   func() error // takes over the response
	Warnings []string     // why a change that is accepted may not do what its sender expects

	Generation int64 // what If-Match is compared with; set by the GET handler of a conditional route
}

// OK responds with status 200 and the body.
func OK(body any) (Answer, error) { return Answer{Status: 200, Body: body}, nil }

func (c *Call) Now() time.Time { return c.Server.Clock.Now() }

// HCPCall is who called, for commands and audit rows.
func (c *Call) HCPCall() hcp.Call {
	return hcp.Call{
		RequestID: c.RequestID,
		Within:    c.Within,
		TraceID:   c.TraceID,
		Sampling:  c.sampling,
		Actor:     c.Identity.Subject,
		Scope:     c.Identity.Scope,
		Source:    c.Source,
		Auth:      c.proof(),
		Action:    string(c.Route.Action),
		Reason:    c.Reason,
		Method:    c.method,
		Path:      c.Path,
	}
}

// maxPathValue bounds one decoded path element: an LRN or a name of 128 characters.
const maxPathValue = 1024

// readParams decodes the path's parameters, each exactly once. A slash that was
// percent-encoded can only be in an LRN, a qualified name or a user's subject: elsewhere it is
// refused here, so that it never reads as another path.
func (c *Call) readParams() error {
	names := c.Route.params
	if len(names) == 0 {
		return nil
	}
	c.Params = make(map[string]string, len(names))
	for _, name := range names {
		v, err := url.PathUnescape(c.HTTP.Params(name))
		if c.Route.isForBrowsers {
			v = c.HTTP.Query(name)
		}
		switch {
		case err != nil:
			return BadPath(name, "its percent-encoding is malformed")
		case v == "":
			return BadPath(name, "it is empty")
		case len(v) > maxPathValue:
			return BadPath(name, "it is too long")
		}
		v = norm.NFC.String(v)
		if strings.Contains(v, "/") && !hcp.LooksLikeLRN(v) && !c.Route.SlashIn(name) {
			return BadPath(name, "a name or ID cannot contain a slash")
		}
		for _, r := range v {
			if r < ' ' || r == 0x7f || r == '\uFFFD' {
				return BadPath(name, "it contains a character that is not allowed in names")
			}
		}
		c.Params[name] = v
	}
	return nil
}

// BadPath is the error for an invalid path parameter.
func BadPath(name, why string) error {
	e := hcp.Errorf(hcp.CodeInvalidRequest, "invalid_path", "the %s in the path is not valid: %s", name, why)
	e.Fields = []hcp.FieldError{{Pointer: "{" + name + "}", Reason: "invalid_path", Detail: why}}
	return e
}

// ParamRef is Ref for the path parameter of that name.
func (c *Call) ParamRef(name, typ string) (string, error) { return c.Ref(c.Params[name], typ) }

// resolvedPath is the path with ids for LRNs and the project's id: the same call
// has the same one however its references were written. VM names stay names: a
// retry must find its record although the name may be free or taken again by now.
func (c *Call) resolvedPath() string {
	var b strings.Builder
	for part := range strings.SplitSeq(c.Route.Path[1:], "/") {
		b.WriteByte('/')
		if !strings.HasPrefix(part, "{") {
			b.WriteString(part)
			continue
		}
		name := strings.Trim(part, "{}")
		v := c.Params[name]
		if name == "project" && c.Project.ID != "" {
			v = string(c.Project.ID)
		} else if l, err := hcp.ParseLRN(v); err == nil {
			v = l.ID
		}
		b.WriteString(url.PathEscape(v))
	}
	return b.String()
}

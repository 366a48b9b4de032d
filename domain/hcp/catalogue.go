package hcp

// Code is the stable name of an error class. Codes are never renamed.
type Code string

const (
	CodeInvalidRequest        Code = "INVALID_REQUEST"
	CodeUnauthorized          Code = "UNAUTHORIZED"
	CodeForbidden             Code = "FORBIDDEN"
	CodePolicyDenied          Code = "POLICY_DENIED"
	CodeNotFound              Code = "NOT_FOUND"
	CodeMethodNotAllowed      Code = "METHOD_NOT_ALLOWED"
	CodeConflict              Code = "CONFLICT"
	CodeNoCapacity            Code = "NO_CAPACITY"
	CodeIdempotencyInProgress Code = "IDEMPOTENCY_IN_PROGRESS"
	CodeCursorExpired         Code = "CURSOR_EXPIRED"
	CodePreconditionFailed    Code = "PRECONDITION_FAILED"
	CodePayloadTooLarge       Code = "PAYLOAD_TOO_LARGE"
	CodeUnsupportedMediaType  Code = "UNSUPPORTED_MEDIA_TYPE"
	CodeFeatureNotSupported   Code = "FEATURE_NOT_SUPPORTED"
	CodeIdempotencyKeyReused  Code = "IDEMPOTENCY_KEY_REUSED"
	CodePreconditionRequired  Code = "PRECONDITION_REQUIRED"
	CodeQuotaExceeded         Code = "QUOTA_EXCEEDED"
	CodeRateLimited           Code = "RATE_LIMITED"
	CodeInternal              Code = "INTERNAL_ERROR"
	CodeUnavailable           Code = "UNAVAILABLE"
	CodeProviderUnavailable   Code = "PROVIDER_UNAVAILABLE"
	CodeProviderTimeout       Code = "PROVIDER_TIMEOUT"
	// The following appear on jobs only.
	CodeCancelled          Code = "CANCELLED"
	CodeOutcomeUnknown     Code = "OUTCOME_UNKNOWN"
	CodeVerificationFailed Code = "VERIFICATION_FAILED"
)

// Audience says who can do something about an error.
type Audience string

const (
	AudienceCaller   Audience = "caller"
	AudienceOperator Audience = "operator"
)

// CatalogueEntry is what HCP knows of a code: the HTTP status, whether the same
// call may succeed later, who can act, the exit code of hcpctl, the default hint.
type CatalogueEntry struct {
	Code      Code
	Status    int // HTTP; 0 for codes that appear on jobs only
	Retryable bool
	Audience  Audience
	Exit      int
	Title     string
	Hint      string
}

// Exit codes of hcpctl; the meaning is part of the contract with scripts.
const (
	ExitOK             = 0
	ExitFailed         = 1
	ExitUsage          = 2
	ExitNotFound       = 3
	ExitNotAllowed     = 4
	ExitConflict       = 5
	ExitJobFailed      = 6
	ExitWaitTimeout    = 7
	ExitNeedsAttention = 8
	ExitPartial        = 9
	ExitRefused        = 10
	ExitChanges        = 20 // of a comparison that was asked to tell
	ExitUnavailable    = 75
	ExitInterrupted    = 130
)

// Catalogue lists every code once, in the order of the documentation. Problem
// documents, exit codes, docs/errors.md and `hcpctl explain error` come from it.
var catalogue = []CatalogueEntry{
	{CodeInvalidRequest, 400, false, AudienceCaller, ExitUsage, "The request is not valid", "correct the fields listed in errors and resend the request"},
	{CodeUnauthorized, 401, false, AudienceCaller, ExitNotAllowed, "Authentication is required", "log in again, or use a new token"},
	{CodeForbidden, 403, false, AudienceCaller, ExitNotAllowed, "Permission denied", "ask a project owner for a role that allows the action"},
	{CodePolicyDenied, 403, false, AudienceCaller, ExitRefused, "Denied by policy", "review the policy named in details, or contact its owner"},
	{CodeNotFound, 404, false, AudienceCaller, ExitNotFound, "The resource was not found", "check the name or ID, and the project"},
	{CodeMethodNotAllowed, 405, false, AudienceCaller, ExitUsage, "The method is not allowed on this path", "see the OpenAPI document for the methods this path supports"},
	{CodeConflict, 409, false, AudienceCaller, ExitConflict, "The request conflicts with the resource's current state", "check the resource's current state before retrying"},
	{CodeNoCapacity, 409, false, AudienceOperator, ExitRefused, "No cluster has enough capacity", "try a smaller flavor or another zone, or ask the operator to add capacity"},
	{CodeIdempotencyInProgress, 409, true, AudienceCaller, ExitConflict, "A request with this idempotency key is still in progress", "retry the same request shortly"},
	{CodeCursorExpired, 410, false, AudienceCaller, ExitFailed, "The cursor has expired", "list again and start from the new cursor"},
	{CodePreconditionFailed, 412, false, AudienceCaller, ExitConflict, "The resource was modified after it was read", "read the resource again and reapply the change"},
	{CodePayloadTooLarge, 413, false, AudienceCaller, ExitUsage, "The request body is too large", "send a smaller body; the limit is in details"},
	{CodeUnsupportedMediaType, 415, false, AudienceCaller, ExitUsage, "The media type of the request body is not supported", "send application/json"},
	{CodeFeatureNotSupported, 422, false, AudienceCaller, ExitRefused, "The zone does not support this feature", "check the zone's capabilities, or use another zone"},
	{CodeIdempotencyKeyReused, 422, false, AudienceCaller, ExitConflict, "The idempotency key was already used for a different request", "use a new key for each new request"},
	{CodePreconditionRequired, 428, false, AudienceCaller, ExitConflict, "The If-Match header is required", "read the resource and send its ETag as If-Match"},
	{CodeQuotaExceeded, 429, false, AudienceCaller, ExitRefused, "Quota exceeded", "delete unused resources, or ask for a higher quota"},
	{CodeRateLimited, 429, true, AudienceCaller, ExitUnavailable, "Too many requests", "retry after the delay given in Retry-After"},
	{CodeInternal, 500, false, AudienceOperator, ExitFailed, "An unexpected internal error occurred", "report the trace ID to the operator"},
	{CodeUnavailable, 503, true, AudienceOperator, ExitUnavailable, "HCP is temporarily unavailable", "retry after the delay given in Retry-After"},
	{CodeProviderUnavailable, 503, true, AudienceOperator, ExitUnavailable, "The hypervisor is unreachable", "HCP retries automatically; the operator can see the cause"},
	{CodeProviderTimeout, 504, true, AudienceOperator, ExitUnavailable, "The hypervisor operation timed out", "HCP retries until the deadline; the operator can see which call timed out"},
	{CodeCancelled, 0, false, AudienceCaller, ExitJobFailed, "The job was cancelled", "request the operation again if you still need it"},
	{CodeOutcomeUnknown, 0, true, AudienceOperator, ExitJobFailed, "The outcome of the hypervisor operation is unknown", "refresh the VM and check its state"},
	{CodeVerificationFailed, 0, false, AudienceOperator, ExitJobFailed, "The hypervisor reported success, but verification failed", "ask the operator to check the cluster"},
}

var catalogueByCode = func() map[Code]CatalogueEntry {
	m := make(map[Code]CatalogueEntry, len(catalogue))
	for _, e := range catalogue {
		m[e.Code] = e
	}
	return m
}()

// Catalogue returns a copy of all entries in documentation order.
func Catalogue() []CatalogueEntry { return append([]CatalogueEntry(nil), catalogue...) }

// Entry is the catalogue's entry; an unknown code reads as INTERNAL_ERROR.
func (c Code) Entry() CatalogueEntry {
	if e, ok := catalogueByCode[c]; ok {
		return e
	}
	return catalogueByCode[CodeInternal]
}

// Known reports whether the code stands in the catalogue.
func (c Code) Known() bool { _, ok := catalogueByCode[c]; return ok }

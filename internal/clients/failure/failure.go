package failure

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// Codes that only hcpctl gives; they name how a run ended, not what a server said.
const (
	CodeWaitTimeout hcp.Code = "WAIT_TIMEOUT"
	CodeInterrupted hcp.Code = "INTERRUPTED"
	CodePartial     hcp.Code = "PARTIAL_FAILURE"

	CodeDeliveryFailed hcp.Code = "DELIVERY_FAILED"
)

// LocalCatalogue has the same columns as the catalogue of the domain.
var LocalCatalogue = []hcp.CatalogueEntry{
	{Code: CodeWaitTimeout, Retryable: true, Audience: hcp.AudienceCaller, Exit: hcp.ExitWaitTimeout,
		Title: "The wait timed out", Hint: "the job is still running: wait again, or check its status"},
	{Code: CodeInterrupted, Retryable: true, Audience: hcp.AudienceCaller, Exit: hcp.ExitInterrupted,
		Title: "Interrupted", Hint: "a job that was accepted keeps running; use job cancel to cancel it"},
	{Code: CodePartial, Audience: hcp.AudienceCaller, Exit: hcp.ExitPartial,
		Title: "Some items failed", Hint: "see the error of each item"},
	{Code: CodeDeliveryFailed, Retryable: true, Audience: hcp.AudienceCaller, Exit: hcp.ExitFailed,
		Title: "The notification was not delivered", Hint: "check the receiver and the subscription's target"},
}

func EntryOf(code hcp.Code) hcp.CatalogueEntry {
	for _, e := range LocalCatalogue {
		if e.Code == code {
			return e
		}
	}
	return code.Entry()
}

// Error is why a command did not do what it was asked: all that the four
// lines, or the one problem document, say.
type Error struct {
	Code    hcp.Code
	Reason  string
	Message string // one sentence: what failed
	Hint    string
	Try     string // a command that can be pasted
	Exit    int    // 0: as the catalogue says
	Status  int
	Type    string
	Details map[string]any
	Fields  []hcp.FieldError
	Trace   string
	Request string
	Job     hcp.JobID
	Items   []ItemFailure // for several names: every one that failed
	Cause   error
	// Answered is true when the code came from a server.
	Answered bool
}

// ItemFailure is one of several names that failed.
type ItemFailure struct {
	Name string
	Err  *Error
}

func (f *Error) Error() string { return string(f.Code) + ": " + f.Message }
func (f *Error) Unwrap() error { return f.Cause }

// ExitCode is what the process ends with.
func (f *Error) ExitCode() int {
	if f.Exit != 0 {
		return f.Exit
	}
	return EntryOf(f.Code).Exit
}

// Usage is a failure of the command line itself: nothing was sent.
func Usage(reason, format string, args ...any) *Error {
	return &Error{Code: hcp.CodeInvalidRequest, Reason: reason, Message: fmt.Sprintf(format, args...), Exit: hcp.ExitUsage}
}

// WithTry sets the command that the message suggests.
func (f *Error) WithTry(command string) *Error { f.Try = command; return f }

func (f *Error) HintText() string {
	if f.Hint != "" {
		return f.Hint
	}
	return EntryOf(f.Code).Hint
}

// Print writes what failed, the code, what to do, and where to look.
func (f *Error) Print(w io.Writer, paint bool) {
	label, c := "Error:", display.Red
	if f.Code == CodeInterrupted { // the reader did it
		label, c = "Stop: ", display.Yellow
	}
	fmt.Fprintf(w, "%s %s\n", c.Paint(label, paint), display.Printable(f.Message))
	for _, fe := range f.Fields {
		fmt.Fprintf(w, "       %s: %s\n", display.Printable(fe.Pointer), display.Printable(fe.Detail))
	}
	printDependents(w, f.Details)
	if cause, ok := f.Details["cause"].(string); ok { // operators are told the provider's own words
		fmt.Fprintf(w, "Cause: %s\n", display.Printable(cause))
	}
	reason := ""
	if f.Reason != "" {
		reason = " (" + f.Reason + ")"
	}
	fmt.Fprintf(w, "Code:  %s%s\n", f.Code, reason)
	if f.Try == "" || f.Hint != "" && f.Hint != EntryOf(f.Code).Hint { // what helps in this very case
		fmt.Fprintf(w, "Hint:  %s\n", display.Printable(f.HintText()))
	}
	if f.Try != "" {
		fmt.Fprintf(w, "Try:   %s\n", display.Printable(f.Try))
	}
	fmt.Fprintln(w, display.Printable(strings.Join(f.whereToLook(), "   ")))
}

func (f *Error) whereToLook() (parts []string) {
	if f.Trace != "" {
		parts = append(parts, "Trace: "+f.Trace)
	}
	if f.Request != "" {
		parts = append(parts, "request: "+f.Request)
	}
	if f.Job != "" {
		label := "job: "
		if len(parts) == 0 {
			label = "Job:   "
		}
		parts = append(parts, label+string(f.Job))
	}
	more := "hcpctl explain error " + string(f.Code)
	if len(parts) == 0 {
		return []string{"More:  " + more}
	}
	return append(parts, "more: "+more)
}

// Problem is the failure as RFC 9457 has it, with the API's field names.
type Problem struct {
	Type      string           `json:"type"`
	Title     string           `json:"title"`
	Status    int              `json:"status,omitempty"`
	Detail    string           `json:"detail"`
	Code      hcp.Code         `json:"code"`
	Reason    string           `json:"reason,omitempty"`
	Hint      string           `json:"hint,omitempty"`
	Retryable bool             `json:"retryable"`
	TraceID   string           `json:"trace_id,omitempty"`
	RequestID string           `json:"request_id,omitempty"`
	JobID     hcp.JobID        `json:"job_id,omitempty"`
	Details   map[string]any   `json:"details,omitempty"`
	Errors    []hcp.FieldError `json:"errors,omitempty"`
	Try       string           `json:"try,omitempty"`
	ExitCode  int              `json:"exit_code"`
	Items     []ProblemItem    `json:"items,omitempty"`
	Warnings  []string         `json:"warnings,omitempty"`
}

type ProblemItem struct {
	Name  string  `json:"name"`
	Error Problem `json:"error"`
}

func (f *Error) Problem() Problem {
	entry := EntryOf(f.Code)
	p := Problem{Type: f.Type, Title: entry.Title, Status: f.Status, Detail: f.Message, Code: f.Code, Reason: f.Reason, Hint: f.HintText(),
		Retryable: entry.Retryable, TraceID: f.Trace, RequestID: f.Request, JobID: f.Job, Details: f.Details, Errors: f.Fields,
		Try: f.Try, ExitCode: f.ExitCode()}
	if p.Type == "" {
		p.Type = "about:blank"
	}
	for _, it := range f.Items {
		p.Items = append(p.Items, ProblemItem{it.Name, it.Err.Problem()})
	}
	return p
}

// PrintJSON writes the failure as one line.
func (f *Error) PrintJSON(w io.Writer, warnings []string) {
	p := f.Problem()
	p.Warnings = warnings
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(p); err != nil { // details of a server are JSON already; this cannot be reached by input
		fmt.Fprintf(w, `{"type":"about:blank","code":%q,"exit_code":%d}`+"\n", f.Code, f.ExitCode())
	}
}

// printDependents lists what uses a resource, from the details of an in_use error.
func printDependents(w io.Writer, details map[string]any) {
	dependents, _ := details["dependents"].([]any)
	for _, entry := range dependents {
		d, _ := entry.(map[string]any)
		text := fmt.Sprintf("%v/%v", d["kind"], d["id"])
		if name, hasName := d["name"].(string); hasName {
			text = fmt.Sprintf("%v/%s (%v)", d["kind"], name, d["id"])
		}
		if project, hasProject := d["project"].(string); hasProject {
			text += " in project " + project
		}
		_, _ = fmt.Fprintf(w, "       used by %s\n", display.Printable(text))
	}
}

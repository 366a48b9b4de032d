package session

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

type jobError struct {
	err     error
	job     hcp.JobView
	isFinal bool
}

func (e *jobError) Error() string { return e.err.Error() }
func (e *jobError) Unwrap() error { return e.err }

// Describe returns the text of a diagnostic: the error's code, message, hint and trace ID.
func Describe(err error) string {
	lines := []string{err.Error()}
	add := func(label, value string) {
		if value != "" {
			lines = append(lines, label+": "+value)
		}
	}
	switch e, isClassified := errors.AsType[*hcp.Error](err); {
	case isClassified:
		for _, field := range e.Fields {
			if !strings.Contains(e.Message, field.Detail) {
				add(strings.TrimPrefix(field.Pointer, "/"), field.Detail)
			}
		}
		hint := e.Hint
		if hint == "" {
			hint = e.Code.Entry().Hint
		}
		add("Hint", hint)
	case errors.Is(err, context.DeadlineExceeded):
		lines[0] = "The operation timed out: " + lines[0]
		add("Hint", "to wait longer, raise the limit in the resource's timeouts block")
	case errors.Is(err, context.Canceled):
		lines[0] = "The operation was interrupted."
	}
	if e, ok := errors.AsType[*jobError](err); ok {
		job := string(e.job.ID)
		if !e.isFinal {
			job = fmt.Sprintf("%s continues on the server; see hcpctl job explain %[1]s", job)
		}
		add("Job", job)
		add("Trace ID", e.job.TraceID)
	} else if p, ok := errors.AsType[*client.Problem](err); ok {
		add("Trace ID", p.TraceID)
	}
	return strings.Join(lines, "\n")
}

// IsNotFound reports whether HCP says that an object does not exist. A gateway's 404 and an unknown route do not count.
func IsNotFound(err error) bool {
	return hcp.IsCode(err, hcp.CodeNotFound) && hcp.AsError(err).Reason == "not_found"
}

// IsGone reports whether err proves that a resource was deleted. Otherwise it returns the error to report.
// HCP hides a project from callers without a role in it, so a missing project proves nothing.
func IsGone(project string, err error) (bool, error) {
	if !IsNotFound(err) {
		return false, err
	}
	if project == "" || hcp.AsError(err).Message != hcp.NotFound("project").Message {
		return true, nil
	}
	return false, fmt.Errorf("%w\nProject %s was deleted, or these credentials have no role in it. If it was deleted, "+
		"remove its resources with tofu state rm", err, project)
}

package rest

import (
	"net/http"
	"net/url"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// replay reads the idempotency key and, when a command with it was accepted,
// answers as then.
func (s *Server) replay(c *Call) (a Answer, replayed bool, err error) {
	header := c.HTTP.Get("Idempotency-Key")
	if header == "" {
		if c.Route.KeyRequired {
			return a, false, hcp.Errorf(hcp.CodeInvalidRequest, "missing_idempotency_key", "the Idempotency-Key header is required").
				WithHint("send a new random key, and reuse it when you retry the request")
		}
		return a, false, nil
	}
	key, valid := parseKey(header)
	if !valid {
		return a, false, hcp.Errorf(hcp.CodeInvalidRequest, "bad_idempotency_key", "the Idempotency-Key header is not valid").
			WithHint("use 1 to 255 printable ASCII characters, quoted or unquoted")
	}
	if c.IsDryRun {
		return a, false, nil // nothing happens, nothing is remembered
	}
	path := c.resolvedPath()
	print, err := c.fingerprint(path)
	if err != nil {
		return a, false, err
	}
	c.Key = &hcp.IdempotencyKey{
		Principal:   c.Identity.Subject,
		Project:     c.Project.ID,
		Method:      c.method,
		Path:        path,
		Key:         key,
		Fingerprint: print,
	}
	rec, err := s.FindKey(c, c.Key)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return a, false, nil
	case err != nil:
		return a, false, err
	}
	a, err = c.answerFrom(rec)
	return a, true, err
}

// answerFrom is the stored answer, or the refusal of a key that was used for
// something else.
func (c *Call) answerFrom(rec persistence.IdempotencyRecord) (Answer, error) {
	if rec.Fingerprint != c.Key.Fingerprint {
		return Answer{}, hcp.Errorf(hcp.CodeIdempotencyKeyReused, "idempotency_key_reused",
			"the idempotency key was already used for a different request")
	}
	a := Answer{Status: rec.Status, Raw: rec.Body, Replayed: true}
	if rec.Status == http.StatusAccepted && rec.Job != "" {
		a.location = c.jobPath(rec.Job)
	}
	return a, nil
}

func (c *Call) jobPath(job hcp.JobID) string {
	if job == "" || c.Project.ID == "" {
		return ""
	}
	return "/v1/projects/" + url.PathEscape(string(c.Project.ID)) + "/jobs/" + string(job)
}

// parseKey takes a structured-field string ("...") or the bare key.
func parseKey(h string) (string, bool) {
	key := h
	if h[0] == '"' {
		if len(h) < 2 || h[len(h)-1] != '"' {
			return "", false
		}
		var out []byte
		for inner := h[1 : len(h)-1]; len(inner) > 0; inner = inner[1:] {
			b := inner[0]
			if b == '\\' {
				if len(inner) < 2 || inner[1] != '"' && inner[1] != '\\' {
					return "", false
				}
				inner = inner[1:]
				b = inner[0]
			} else if b == '"' {
				return "", false
			}
			out = append(out, b)
		}
		key = string(out)
	}
	if len(key) == 0 || len(key) > 255 {
		return "", false
	}
	for i := range len(key) {
		if key[i] <= ' ' || key[i] > '~' {
			return "", false
		}
	}
	return key, true
}

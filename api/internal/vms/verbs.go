package api

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
)

// verb is the handler of a command on one VM that has no options.
func verb(v hcp.Verb) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		k, err := c.anyVM()
		if err != nil {
			return answer{}, err
		}
		return s.accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID})
	}
}

func (s *Server) accept(c *call, cmd hcp.Command) (answer, error) {
	a, err := s.do(c, cmd)
	if err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) stopVM(c *call) (answer, error) {
	var in v1.StopVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbStop, Cluster: k.VM.Cluster, VM: k.VM.ID, Stop: admission.StopOptions(in)})
}

func (s *Server) updateVM(c *call) (answer, error) {
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	var in v1.UpdateVM
	if err := c.decodeUpdate(&in, v1.UpdateVM{Labels: &k.VM.Labels, Reconcile: &k.VM.Reconcile}); err != nil {
		return answer{}, err
	}
	generation, err := c.ifMatch(k.VM.Generation)
	if err != nil {
		return answer{}, err
	}
	up := hcp.UpdateVM{IfGeneration: generation, Labels: in.Labels, Description: in.Description, DeletionProtection: in.DeletionProtection,
		Reconcile: in.Reconcile, AutoRestart: in.AutoRestart}
	if in.Reconcile != nil && !slices.Contains(hcp.DriftPolicies(), in.Reconcile.OfPower()) {
		return answer{}, badField("/reconcile/power", "unknown_policy", "the drift policy must be report, revert or accept")
	}
	if in.ExpiresAt != nil {
		at, err := admission.Expiry(*in.ExpiresAt, c.now())
		if err != nil {
			return answer{}, err
		}
		up.ExpiresAt = &at
	}
	if in.Name != nil {
		name := norm.NFC.String(*in.Name)
		if err := hcp.CheckName(name); err != nil {
			return answer{}, err
		}
		up.Name = &name
	}
	if in.Labels != nil {
		if err := hcp.CheckLabels(*in.Labels); err != nil {
			return answer{}, err
		}
	}
	a, err := s.do(c, hcp.Command{Verb: hcp.VerbUpdate, Cluster: k.VM.Cluster, VM: k.VM.ID, Update: &up})
	if err != nil {
		return answer{}, err
	}
	out := c.accepted(a)
	var view struct {
		Generation int64 `json:"generation"`
	}
	if json.Unmarshal(a.Body, &view) == nil && view.Generation > 0 && !a.Replayed {
		out.etag = `"` + strconv.FormatInt(view.Generation, 10) + `"`
	}
	return out, nil
}

// ifMatch is the generation the caller has seen; it must be the present one. The
// owner judges once more, under its own turn.
func (c *call) ifMatch(present int64) (int64, error) {
	header := c.http.Get("If-Match")
	if header == "" {
		return 0, hcp.Errorf(hcp.CodePreconditionRequired, "if_match_missing", "the If-Match header is required")
	}
	matchesWeakly := false
	for part := range strings.SplitSeq(header, ",") {
		part = strings.TrimSpace(part)
		if part == "*" {
			return present, nil
		}
		part, isWeak := strings.CutPrefix(part, "W/")
		tag, quoted := strings.CutPrefix(part, `"`)
		tag, closed := strings.CutSuffix(tag, `"`)
		if g, _, _ := strings.Cut(tag, "-"); quoted && closed && g == strconv.FormatInt(present, 10) {
			if !isWeak {
				return present, nil
			}
			matchesWeakly = true
		}
	}
	if matchesWeakly {
		return 0, hcp.Errorf(hcp.CodePreconditionFailed, "weak_etag", "If-Match requires a strong ETag, but the request has a weak one").
			WithHint("send the ETag without its W/ prefix, which a gateway adds when it compresses a response").WithDetail("generation", present)
	}
	return 0, hcp.Errorf(hcp.CodePreconditionFailed, "etag_mismatch", "the %s has changed since it was read", cmp.Or(c.route.noun, "VM")).WithDetail("generation", present)
}

func unmarshalAnswer(a hcp.Answer, v any) error {
	if err := json.Unmarshal(a.Body, v); err != nil {
		return hcp.Errorf(hcp.CodeInternal, "bad_answer", "the response from the owning node cannot be decoded").WithCause(err)
	}
	return nil
}

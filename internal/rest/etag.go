package rest

import (
	"cmp"
	"hash/fnv"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// IfMatch is the generation the caller has seen; it must be the present one. The
// owner judges once more, under its own turn.
func (c *Call) IfMatch(present int64) (int64, error) {
	header := c.HTTP.Get("If-Match")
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
	return 0, hcp.Errorf(hcp.CodePreconditionFailed, "etag_mismatch", "the %s has changed since it was read",
		cmp.Or(c.Route.Noun, "VM")).WithDetail("generation", present)
}

// ETag is the generation, and behind it a mark of what the hypervisor shows:
// that changes without a generation, and a 304 must not hide it. If-Match looks
// at the generation alone. shown is what services add to the view.
func ETag(k hcp.Known, shown []string) string {
	g := strconv.FormatInt(k.VM.Generation, 10)
	if k.Observed == nil && k.Reachable() && len(shown) == 0 {
		return `"` + g + `"`
	}
	h := fnv.New32a()
	view := k.View()
	h.Write([]byte(view.Power + "|" + hcp.Power(view.State)))
	for _, a := range view.Addresses {
		h.Write([]byte("|" + a.IP))
	}
	for _, value := range shown {
		h.Write([]byte("|" + value))
	}
	if view.Observed != nil {
		h.Write(strconv.AppendInt(nil, view.Observed.ObservedAt.UnixMicro(), 10))
	}
	return `"` + g + "-" + strconv.FormatUint(uint64(h.Sum32()), 36) + `"`
}

// Matches compares weakly, as If-None-Match wants it.
func Matches(header, tag string) bool {
	for part := range strings.SplitSeq(header, ",") {
		part = strings.TrimSpace(part)
		if part == "*" || strings.TrimPrefix(part, "W/") == tag {
			return true
		}
	}
	return false
}

package rest

import (
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Because takes the caller's word why for the record: the audit row of this call
// has it, whatever becomes of the call. Blanks are no reason.
func (c *Call) Because(reason *string) error {
	*reason = strings.TrimSpace(strings.Map(func(r rune) rune {
		if hcp.IsHidden(r) {
			return ' '
		}
		return r
	}, *reason))
	if *reason == "" {
		return BadField("/reason", "missing", "a reason is required; it is recorded in the audit log")
	}
	c.Reason = *reason
	return nil
}

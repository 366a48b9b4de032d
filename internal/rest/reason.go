package api

import (
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// because takes the caller's word why for the record: the audit row of this call
// has it, whatever becomes of the call. Blanks are no reason.
func (c *call) because(reason *string) error {
	*reason = strings.TrimSpace(strings.Map(func(r rune) rune {
		if hcp.IsHidden(r) {
			return ' '
		}
		return r
	}, *reason))
	if *reason == "" {
		return badField("/reason", "missing", "a reason is required; it is recorded in the audit log")
	}
	c.reason = *reason
	return nil
}

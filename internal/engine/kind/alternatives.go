package kind

import (
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ExplainLeftover completes the error about fields that exclude each other, for an update that sets one of them and
// leaves the stored one. Clients find that field in the detail "clear".
func ExplainLeftover(err error, field string) error {
	hint := fmt.Sprintf("%s still has its stored value; to switch, clear it in the same request, such as with --unset %[1]s", field)
	return hcp.AsError(err).WithHint(hint).WithDetail("clear", field)
}

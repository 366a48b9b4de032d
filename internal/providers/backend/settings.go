package backend

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// RefuseUnknown returns INVALID_REQUEST if c has an option or a credential that is not listed.
func (c Config) RefuseUnknown(options, credentials []string) error {
	if err := refuseUnknown("option", c.Options, options); err != nil {
		return err
	}
	return refuseUnknown("credential", c.Credentials, credentials)
}

func refuseUnknown[V any](what string, given map[string]V, known []string) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if slices.Contains(known, name) {
			continue
		}
		detail := fmt.Sprintf("this driver takes no %ss", what)
		if len(known) > 0 {
			detail = fmt.Sprintf("unknown %s %.40q; this driver takes %s", what, name, strings.Join(known, ", "))
		}
		return hcp.InvalidField("/"+what+"s", "unknown_"+what, detail)
	}
	return nil
}

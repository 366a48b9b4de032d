package volumes

import (
	"encoding/json"

	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// WithLocation puts the record of a lost volume's location into its row. The versions of that record begin again in the
// restored store, so the row could not tell whether it has seen one.
func WithLocation(r resource.Resource, location persistence.Record) (resource.Resource, error) {
	var status Status
	if err := json.Unmarshal(r.Status, &status); err != nil {
		return r, err
	}
	if err := status.Private.learnLocation(location); err != nil {
		return r, err
	}
	status.Private.LocationVersion = 0
	var err error
	r.Status, err = json.Marshal(status)
	return r, err
}

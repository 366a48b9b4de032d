package client

import (
	"cmp"
	"encoding/json"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// acceptedBody decodes a 202 response. The routes that act on a job also respond with resources of registered kinds,
// whose fields may have the names of a VM's fields but other types.
type acceptedBody struct {
	view  hcp.AcceptedView
	other *v1.Resource
}

func (b *acceptedBody) UnmarshalJSON(data []byte) error {
	var probe struct{ Resource struct{ Kind string } }
	if err := json.Unmarshal(data, &probe); err != nil || probe.Resource.Kind == "" {
		return cmp.Or(err, json.Unmarshal(data, &b.view))
	}
	b.other = &v1.Resource{}
	return json.Unmarshal(data, &struct {
		*hcp.AcceptedView
		Resource *v1.Resource `json:"resource"`
	}{&b.view, b.other})
}

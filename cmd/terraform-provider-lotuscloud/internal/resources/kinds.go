package resources

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
)

func kindTypes([]v1.Kind) []object.Type { return nil }

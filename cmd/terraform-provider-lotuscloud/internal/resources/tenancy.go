package resources

import "github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"

func tenancyTypes() []object.Type { return nil }

package resources

import "github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"

func catalogTypes() []object.Type { return nil }

func catalogQueries() []object.Query { return nil }

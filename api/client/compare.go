package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// CompareVM says whether user data and SSH keys differ from those that a VM was created with.
func (p *Project) CompareVM(ctx context.Context, vm string, in v1.CompareVM) (v1.Comparison, error) {
	return mutate[v1.Comparison](ctx, p.c, http.MethodPost, p.path+"/vms/"+escape(vm)+"/compare", in, nil)
}

// Compare says which values differ from the secret fields of a resource. secrets has them by the names of their fields.
func (r Resources[T, C, U]) Compare(ctx context.Context, ref string, secrets map[string]string) (v1.Comparison, error) {
	return mutate[v1.Comparison](ctx, r.c, http.MethodPost, r.item(ref)+"/compare", v1.CompareSecrets{Secrets: secrets}, nil)
}

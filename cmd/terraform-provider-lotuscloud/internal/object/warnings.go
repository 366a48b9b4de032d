package object

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"github.com/lotuscloud/hcp/api/client"
)

// showWarnings returns a context that adds the server's warnings about an object to diags.
func (r *managed) showWarnings(ctx context.Context, diags *diag.Diagnostics, v Values) context.Context {
	var mu sync.Mutex
	return client.OnWarning(ctx, func(text string) {
		mu.Lock()
		defer mu.Unlock()
		diags.AddWarning("Review the configuration of "+r.title(v), text)
	})
}

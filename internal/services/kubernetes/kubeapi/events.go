package kubeapi

import (
	"context"
	"encoding/json"
	"net/http"
)

// Events calls handle with each object of a collection and then with each change, until the connection ends.
func Events[T any](ctx context.Context, c *Client, path string, handle func(object T, isDeleted bool)) error {
	body, err := c.open(ctx, http.MethodGet, withQuery(path, "watch=true&resourceVersion=0"), "application/json", nil)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	for decoder := json.NewDecoder(body); ; {
		var event struct {
			Type   string
			Object T
		}
		if err := decoder.Decode(&event); err != nil || event.Type == "ERROR" {
			return err
		}
		handle(event.Object, event.Type == "DELETED")
	}
}

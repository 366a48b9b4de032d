package servicevms

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Callee is the Shared value of a service whose agents send calls.
type Callee interface {
	// Calls returns the handlers by the names of their calls, which start with the service's.
	Calls() map[string]Handler
}

// Handler answers a member of a group. It must check that the group is one of its service, and may have what it asks for.
type Handler func(ctx context.Context, group string, body json.RawMessage) (any, error)

// Handle returns the Handler of a call whose body is an In.
func Handle[In, Out any](answer func(ctx context.Context, group string, in In) (Out, error)) Handler {
	return func(ctx context.Context, group string, body json.RawMessage) (any, error) {
		var in In
		if err := json.Unmarshal(body, &in); err != nil {
			return nil, hcp.Errorf(hcp.CodeInvalidRequest, "malformed", "the call is malformed")
		}
		return answer(ctx, group, in)
	}
}

// Answer handles the call of the agent that has a key. services are the Shared values of all.
func (h *Hub) Answer(ctx context.Context, key string, in protocol.Call, services []any) (any, error) {
	r, err := h.authenticate(ctx, protocol.Sync{Group: in.Group, Member: in.Member, Token: in.Token})
	if err != nil {
		return nil, err
	}
	c, _, err := read[contact](ctx, h.store, recordMember, memberID(in.Group, in.Member))
	if err != nil {
		return nil, err
	}
	if c.VM != r.seatOf(in.Member).VM || c.Key != key {
		return nil, ErrNoMember
	}
	for _, s := range services {
		if callee, isCallee := s.(Callee); isCallee {
			if handler := callee.Calls()[in.Name]; handler != nil {
				return handler(ctx, in.Group, in.Body)
			}
		}
	}
	return nil, hcp.NotFound("call")
}

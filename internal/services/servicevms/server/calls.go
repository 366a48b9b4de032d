package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func (l *listener) call(w http.ResponseWriter, r *http.Request) {
	var in protocol.Call
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, protocol.MaxCallBytes)).Decode(&in); err != nil {
		http.Error(w, "the request is malformed or too large", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	switch answer, err := l.hub.Answer(ctx, protocol.Fingerprint(r.TLS.PeerCertificates[0]), in, l.Shared()); {
	case err == nil:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer) // The agent notices.
	case errors.Is(err, servicevms.ErrNoMember):
		http.Error(w, err.Error(), http.StatusForbidden)
	case hcp.IsCode(err, hcp.CodeNotFound), hcp.IsCode(err, hcp.CodeInvalidRequest), hcp.IsCode(err, hcp.CodeConflict):
		http.Error(w, hcp.AsError(err).Message, http.StatusUnprocessableEntity)
	default:
		if ctx.Err() == nil {
			faultlog.Warn(l.Log, err, "failed to answer an agent", "resource", in.Group, "member", in.Member)
		}
		http.Error(w, "the request could not be handled", http.StatusServiceUnavailable)
	}
}

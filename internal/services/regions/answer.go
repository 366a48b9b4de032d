package regions

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
)

// Answer serves the message of another region.
func (s *Service) Answer(ctx context.Context, credential string, body io.Reader) []byte {
	state, err := region.Read(ctx, s.Store)
	if err != nil || !state.IsJoined() {
		return nil
	}
	key, err := s.privateKey(ctx)
	if err != nil {
		return nil
	}
	var r reply
	if r.Body, err = s.answer(ctx, state, credential, body); err != nil {
		r = reply{Fault: hcp.AsError(err).Fault()}
	}
	encoded, _ := json.Marshal(r) // The body and the details of a fault are JSON.
	return append(ed25519.Sign(key, signedReply(credential, encoded)), encoded...)
}

func (s *Service) answer(ctx context.Context, state region.State, credential string, stream io.Reader) (json.RawMessage, error) {
	e, err := s.authenticate(ctx, state, credential)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(stream, maxMessage))
	if sum := sha256.Sum256(body); err != nil || !bytes.Equal(sum[:], e.Sum) {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "bad_message", "region %q received an incomplete or altered message", state.Self)
	}
	return s.dispatch(ctx, e, body)
}

func (s *Service) authenticate(ctx context.Context, state region.State, credential string) (e envelope, _ error) {
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(credential, credentialPrefix))
	signature, raw := splitSignature(raw)
	if err != nil || json.Unmarshal(raw, &e) != nil || e.To != state.Self {
		return e, hcp.Errorf(hcp.CodeInvalidRequest, "bad_message", "the request is not a message for this region")
	}
	sender, _ := state.Named(e.From)
	if e.Verb == verbJoin {
		if _, err := s.checkInvitation(ctx, state, e); err != nil {
			return e, err
		}
		sender.Key = e.Key
	}
	if len(sender.Key) != ed25519.PublicKeySize || !ed25519.Verify(sender.Key, signedRequest(raw), signature) {
		if e.Verb == verbPull && e.Cloud != "" && e.Cloud == cloudID(state) && hcp.CheckName(e.From) == nil {
			s.stranger.Store(&call{e.From, s.Clock.Now()})
		}
		return e, hcp.Errorf(hcp.CodeForbidden, reasonUnknownRegion, "region %q does not know this installation as a region", state.Self).
			WithHint("this region was deleted, or that one was restored from before its join; run hcpctl region leave, and join again")
	}
	if skew := s.Clock.Now().Sub(e.Time).Abs(); skew > auth.MaxLeeway {
		return e, hcp.Errorf(hcp.CodeForbidden, "clock_skew", "the clocks of regions %q and %q differ by %s",
			e.From, e.To, skew.Round(time.Second)).WithHint("synchronize the clocks of all nodes")
	}
	return e, nil
}

type call struct {
	from string
	at   time.Time
}

// Stranger returns the name of an installation that has recently asked this node for changes, and was once a region.
func (s *Service) Stranger() string {
	if last := s.stranger.Load(); last != nil && s.Clock.Now().Sub(last.at).Abs() < surveyLasts {
		return last.from
	}
	return ""
}

func (s *Service) dispatch(ctx context.Context, e envelope, body []byte) (json.RawMessage, error) {
	switch e.Verb {
	case verbHello:
		return serve(ctx, e, body, s.serveHello)
	case verbJoin:
		return serve(ctx, e, body, s.serveJoin)
	case verbPull:
		return serve(ctx, e, body, s.servePull)
	case verbSnapshot:
		return serve(ctx, e, body, s.serveSnapshot)
	case verbRevoke:
		return serve(ctx, e, body, s.serveRevoke)
	case verbHandOver:
		return serve(ctx, e, body, s.serveHandOver)
	case verbClose:
		return serve(ctx, e, body, s.serveClose)
	case verbReopen:
		return serve(ctx, e, body, s.serveReopen)
	case verbReclaim:
		return serve(ctx, e, body, s.serveReclaim)
	}
	return nil, hcp.Errorf(hcp.CodeFeatureNotSupported, "unknown_message", "region %q does not support %q", e.To, e.Verb).
		WithHint("upgrade that region")
}

// nothing is an empty request or reply.
type nothing struct{}

func serve[Request, Reply any](
	ctx context.Context, e envelope, body []byte, handle func(context.Context, envelope, Request) (Reply, error),
) (json.RawMessage, error) {
	var request Request
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, fmt.Errorf("decode %s from region %s: %w", e.Verb, e.From, err)
	}
	out, err := handle(ctx, e, request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(out)
}

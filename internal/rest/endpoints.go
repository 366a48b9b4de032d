package rest

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/gofiber/fiber/v2"
)

// Endpoint answers another installation. credential is the request's Authorization header, which the endpoint must check
// before it reads the body.
type Endpoint func(ctx context.Context, credential string, body io.Reader) []byte

// endpointTimeout bounds the work of an Endpoint.
const endpointTimeout = 2 * time.Minute

func (s *Server) mountEndpoints(areas []Area) {
	for _, area := range areas {
		for path, answer := range area.Endpoints {
			s.app.Post(path, func(f *fiber.Ctx) error { return s.serveEndpoint(f, answer) })
		}
	}
}

func (s *Server) serveEndpoint(f *fiber.Ctx, answer Endpoint) error {
	s.silent.spoke(f.Context().Conn())
	ctx, cancel := context.WithTimeout(s.Calls, endpointTimeout)
	defer cancel()
	body := &watchedBody{Reader: f.Context().RequestBodyStream()}
	if body.Reader == nil {
		body.Reader = bytes.NewReader(f.Request().Body())
	}
	response := answer(ctx, f.Get(fiber.HeaderAuthorization), body)
	if !body.isRead || s.IsDraining() { // What is left of a body would be taken for the next request.
		f.Response().SetConnectionClose()
	}
	f.Set(fiber.HeaderContentType, fiber.MIMEOctetStream)
	f.Set(fiber.HeaderCacheControl, "no-store")
	return f.Send(response)
}

type watchedBody struct {
	io.Reader
	isRead bool
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.isRead = b.isRead || err == io.EOF
	return n, err
}

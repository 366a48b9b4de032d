package rest

import (
	"github.com/gofiber/fiber/v2"
)

// docs serves the API's reference to browsers. It is the same for everybody, and says
// nothing that /openapi.json does not.
func (s *Server) docs(f *fiber.Ctx) error {
	page, err := s.reference()
	if err != nil {
		return err
	}
	return s.SendPage(f, fiber.MIMETextHTMLCharsetUTF8, page.ETag, page.Policy, page.HTML)
}

// SendPage answers with what is the same for everybody until the program changes.
func (s *Server) SendPage(f *fiber.Ctx, kind, etag, policy string, content []byte) error {
	s.begin(f, &Route{}).headers()
	f.Set(fiber.HeaderContentSecurityPolicy, policy)
	f.Set(fiber.HeaderCacheControl, "no-cache") // kept, but asked for each time
	f.Set(fiber.HeaderETag, etag)
	if Matches(f.Get(fiber.HeaderIfNoneMatch), etag) {
		return f.SendStatus(fiber.StatusNotModified)
	}
	f.Set(fiber.HeaderContentType, kind)
	return f.Send(content)
}

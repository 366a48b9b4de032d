package api

import (
	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/api/console"
)

// consolePage serves the page for browsers. It is the same for everybody and knows
// nothing: what it shows comes by a console's token.
func (s *Server) consolePage(f *fiber.Ctx) error {
	page, there := console.File(f.Params("*"))
	if !there {
		return fiber.ErrNotFound
	}
	return s.sendPage(f, page.Type, page.ETag, page.Policy, page.Content)
}

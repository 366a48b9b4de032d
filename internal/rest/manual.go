package rest

import (
	"io/fs"
	"sync"

	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/internal/manual"
)

// ManualArea serves the manual in files below /docs/. It reads them on the first request.
func (s *Server) ManualArea(files fs.FS) Area {
	open := sync.OnceValues(func() (*manual.Manual, error) { return manual.New(files) })
	serve := func(f *fiber.Ctx) error {
		m, err := open()
		if err != nil {
			return err
		}
		var r manual.Response
		if name := f.Params("*"); name == "search" {
			r, err = m.Search(f.Query("q"))
		} else {
			r, err = m.Get(name)
		}
		if err != nil {
			return err
		}
		if r.IsAbsent {
			f.Status(fiber.StatusNotFound).Request().Header.Del(fiber.HeaderIfNoneMatch)
		}
		return s.SendPage(f, r.Type, r.ETag, r.Policy, r.Content)
	}
	return Area{Pages: map[string]fiber.Handler{"/docs/*": serve}}
}

package world

import (
	"slices"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// console is open_console and close_console: the sim keeps who has one open, so
// that a leak shows in count.
type console struct {
	op simapi.Op
	simapi.ConsoleRequest
}

func (c *console) target() simapi.Target { return c.Target }
func (c *console) adopt(string)          {}
func (c *console) abort(*World)          {}

func (c *console) begin(w *World) *simapi.Error {
	m, err := w.ready(c.Target)
	if err != nil {
		return err
	}
	holder, open := w.consoles[c.Console]
	switch {
	case c.Console == "":
		return simapi.Errorf(simapi.CodeBadRequest, "console is missing")
	case c.op == simapi.OpOpenConsole && open:
		return simapi.Errorf(simapi.CodeExists, "a console with this ID already exists")
	case c.op == simapi.OpOpenConsole && m.Power != simapi.Running:
		return simapi.Errorf(simapi.CodeNotRunning, "VM %s is stopped", m.ID)
	case c.op == simapi.OpCloseConsole && holder != m.ID:
		return simapi.Errorf(simapi.CodeNoConsole, "VM %s has no console with this ID", m.ID)
	}
	return nil
}

func (c *console) effect(w *World) *simapi.Error {
	if err := c.begin(w); err != nil {
		return err
	}
	if c.op == simapi.OpOpenConsole {
		w.consoles[c.Console] = c.ID
	} else {
		delete(w.consoles, c.Console)
	}
	w.touchFlag(&w.changed.consoles)
	return nil
}

type importImage struct{ simapi.ImportImageRequest }

func (i *importImage) target() simapi.Target { return simapi.Target{} }
func (i *importImage) adopt(string)          {}
func (i *importImage) abort(*World)          {}

func (i *importImage) begin(w *World) *simapi.Error {
	if i.Name == "" || len(i.SHA256) != 64 {
		return simapi.Errorf(simapi.CodeBadRequest, "name and sha256 (64 hex digits) must be given")
	}
	for _, have := range w.images {
		if have.Ref == i.Name && have.SHA256 != i.SHA256 {
			return simapi.Errorf(simapi.CodeExists, "image %q already exists with a different checksum", i.Name)
		}
	}
	return nil
}

func (i *importImage) effect(w *World) *simapi.Error {
	if err := i.begin(w); err != nil {
		return err
	}
	if !slices.ContainsFunc(w.images, func(have simapi.Image) bool { return have.Ref == i.Name }) {
		w.images = append(slices.Clone(w.images), simapi.Image{Ref: i.Name, SHA256: i.SHA256, Size: i.Size})
		w.touchFlag(&w.changed.images)
	}
	return nil
}

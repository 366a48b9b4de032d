package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/guesttext"
)

// bootLogRoutes need the console permission, because a guest can print secrets to its serial port.
func bootLogRoutes() []Route {
	return []Route{{ID: "vms.boot_log", Method: "GET", Path: vmPath + "/boot-log", Action: auth.VMConsole, Scope: hcp.ScopeTenant, CLI: "vm logs",
		Summary: "Show what a VM wrote to its serial port", Answer: v1.BootLog{}, handle: (*Server).getBootLog}}
}

func (s *Server) getBootLog(c *call) (answer, error) {
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapBootLog)
	}
	if err != nil {
		return answer{}, err
	}
	c.suspendRead()
	log, err := s.Admission.BootLog(c.ctx, c.attempt(), k)
	if err != nil {
		return answer{}, err
	}
	return ok(v1.BootLog{Text: guesttext.Clean(string(log))})
}

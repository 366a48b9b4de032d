package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/guesttext"
)

// bootLogRoutes need the console permission, because a guest can print secrets to its serial port.
func bootLogRoutes() []rest.Route {
	return []rest.Route{{
		ID:      "vms.boot_log",
		Method:  "GET",
		Path:    rest.VMPath + "/boot-log",
		Action:  auth.VMConsole,
		Scope:   hcp.ScopeTenant,
		CLI:     "vm logs",
		Summary: "Show what a VM wrote to its serial port",
		Answer:  v1.BootLog{},
		Handle:  getBootLog,
	}}
}

func getBootLog(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, k, hcp.CapBootLog)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	c.SuspendRead()
	log, err := s.Admission.BootLog(c.Ctx, c.Attempt(), k)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v1.BootLog{Text: guesttext.Clean(string(log))})
}

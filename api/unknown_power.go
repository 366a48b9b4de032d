package api

import "github.com/lotuscloud/hcp/domain/hcp"

// isUnreachable reports whether a command is for a VM whose cluster or host is unreachable. The VM's actor
// holds only the last known power state, so it needs this to agree with what a GET of the VM returns.
func (c *call) isUnreachable(cmd hcp.Command) (bool, error) {
	switch {
	case cmd.VM == "" || cmd.Create != nil || isQuestion(cmd.Verb):
		return false, nil
	case c.foundVM != nil && c.foundVM.VM.ID == cmd.VM:
		return !c.foundVM.Reachable(), nil
	}
	k, err := c.s.Store.GetVM(c.ctx, "", string(cmd.VM))
	return !k.Reachable(), err
}

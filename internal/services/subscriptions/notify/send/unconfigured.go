package send

import "context"

// unconfigured is the sender of a channel that the operator has not set up.
type unconfigured string

func (u unconfigured) Check(string) error {
	return invalidTarget("channel_not_configured", string(u)+" notifications are not set up in this cloud", "use a webhook, or ask the operator to set them up")
}

func (u unconfigured) Send(context.Context, Message) Result { return refused(u.Check("")) }

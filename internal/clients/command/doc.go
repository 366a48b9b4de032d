// Package command is what every hcpctl command is built with. It reaches the server only through api/client.
//
// Start reading at App, which is one run of hcpctl. A command gets a client from App.Project or App.Ops (remote.go,
// target.go), describes its table as a Listing and prints it with ShowOne or ShowMany (output.go), and turns a failed
// request into a message with App.About. App.MutateAll sends a request and waits for its job (mutate.go, wait.go).
// reader.go and simple.go have complete list, get and delete commands.
//
// Kind has the flags and requests of a registered kind. Service is what the folder of a service adds to hcpctl.
package command

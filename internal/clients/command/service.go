package command

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Service is what the folder of a service adds to hcpctl, besides the commands that every kind gets from its descriptor.
type Service struct {
	// Title heads the section of hcpctl's help that lists Commands and KindNames. Registered sets both.
	Title     string
	KindNames []string
	// Commands returns the service's top-level commands. It may be nil.
	Commands func(*App) []*cobra.Command
	// VMCommands returns subcommands of hcpctl vm. It may be nil.
	VMCommands func(*App) []*cobra.Command
	// Quota lists what a quota can limit, apart from what the descriptors of the generic kinds name.
	Quota []hcp.Resource
	// Kinds has the additions to the generic commands, by the name of the kind.
	Kinds map[string]KindAdditions
	// FirstLook has the command that system status suggests for an item, by its reason.
	FirstLook map[string][]string
	// Drivers are those that hcpctl provider add offers.
	Drivers []string
	Empty   EmptyRules
}

// Registered adds what the service's line in internal/services/all.go says. make gen writes the calls.
func (s Service) Registered(title string, kinds ...string) Service {
	s.Title, s.KindNames = title, kinds
	return s
}

// ServiceOf returns the index in a.Services of the service that has a kind, or -1.
func (a *App) ServiceOf(kind string) int {
	return slices.IndexFunc(a.Services, func(s Service) bool { return slices.Contains(s.KindNames, kind) })
}

// KindAdditions extends the generic commands of one kind. Every field is optional.
type KindAdditions struct {
	// Commands returns further subcommands. One with the name of a generic subcommand replaces that.
	Commands func(Kind) []*cobra.Command
	// Wrap has a function for each verb that needs more than the generic command does. The function may add flags to the
	// command, and returns what runs in place of run.
	Wrap map[string]func(k Kind, cmd *cobra.Command, run RunChange) RunChange
	// Created is called after a create without a job has shown its result, except in a dry run.
	Created func(Kind, v1.Resource)
	// Credentials returns the lines to print for a resource with a secret that is shown once. The default is FIELD=VALUE.
	Credentials func(v1.Resource) []string
	// ReadyStates are what hcpctl wait waits for by default, if the kind does not have the state active.
	ReadyStates []string
	// Try has the command to suggest after an error, by its reason.
	Try map[string][]string
}

// Additions returns what the kind's service adds to its generic commands.
func (k Kind) Additions() KindAdditions { return k.App.Additions(k.Name) }

// Additions is Kind.Additions by name. It also finds a kind whose commands are all hand-written.
func (a *App) Additions(kind string) KindAdditions {
	for _, s := range a.Services {
		if additions, found := s.Kinds[kind]; found {
			return additions
		}
	}
	return KindAdditions{}
}

type (
	// ResourceResult is the response to a change of a resource.
	ResourceResult = client.Result[v1.Resource]
	// SendChange sends the request for one resource.
	SendChange func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (ResourceResult, error)
	// RunChange sends a change for each resource, waits for the jobs if there are any, and shows the results.
	RunChange func(ctx context.Context, refs []string, send SendChange) error
)

// WithForce adds --force to a delete.
func WithForce(cmd *cobra.Command, run RunChange, usage string) RunChange {
	isForced := cmd.Flags().Bool("force", false, usage)
	return func(ctx context.Context, refs []string, send SendChange) error {
		return run(ctx, refs,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (ResourceResult, error) {
				if *isForced {
					opts = append(opts, client.ForceDelete())
				}
				return send(ctx, r, ref, opts...)
			})
	}
}

package command

import (
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// CopyFlags adds the flags that a clone shares with a restore, and returns the function that reads them.
func (a *App) CopyFlags(cmd *cobra.Command, noun string) func(name string) (v1.CloneVM, error) {
	var in v1.CloneVM
	networks := cmd.Flags().StringArray("network", nil, "subnet or network to attach instead of the source's; add =ADDRESS or =auto for a static IP address (repeat for each NIC)")
	groups := cmd.Flags().StringArray("security-group", nil, "security group to apply instead of the source's (repeatable)")
	noGroups := cmd.Flags().Bool("no-security-groups", false, "do not apply the source's security groups")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	expires := cmd.Flags().String("expires", "", "expiry, as a duration from now or a timestamp")
	stopped := cmd.Flags().Bool("stopped", false, "do not start the "+noun)
	cmd.Flags().StringVar(&in.Description, "description", "", "description of the "+noun)
	cmd.Flags().BoolVar(&in.DeletionProtection, "protect", false, "enable deletion protection")
	return func(name string) (_ v1.CloneVM, err error) {
		in.Name = name
		in.Networks, in.Addresses = ParseNetworks(*networks)
		if *noGroups && len(*groups) > 0 {
			return in, failure.Usage("invalid_flag", "--security-group and --no-security-groups cannot be combined")
		} else if *noGroups || len(*groups) > 0 {
			in.SecurityGroups = new(append([]string{}, *groups...))
		}
		if *stopped {
			in.Power = hcp.PowerStopped
		}
		if in.ExpiresAt, err = a.ExpiryText(*expires); err != nil {
			return in, err
		}
		in.Labels, err = ParseLabels("label", *labels)
		return in, err
	}
}

// ParseNetworks reads the values of --network, each NAME or NAME=ADDRESS.
func ParseNetworks(values []string) (names []string, addresses map[string]string) {
	addresses = map[string]string{}
	for _, value := range values {
		name, address, isFixed := strings.Cut(value, "=")
		if names = append(names, name); isFixed {
			addresses[name] = address
		}
	}
	return names, addresses
}

// ParseDiskClasses reads the values of --storage-class DISK=CLASS.
func ParseDiskClasses(values []string) (map[string]string, error) {
	classes := map[string]string{}
	for _, value := range values {
		disk, class, _ := strings.Cut(value, "=")
		if _, isRepeated := classes[disk]; disk == "" || class == "" || isRepeated {
			return nil, failure.Usage("invalid_flag", "--storage-class takes DISK=CLASS once for each disk, but got %q", value)
		}
		classes[disk] = class
	}
	return classes, nil
}

// ExpiryText reads --expires: a time, a duration from now, or never.
func (a *App) ExpiryText(value string) (string, error) {
	if value == "" || value == "never" {
		return "", nil
	}
	return a.TimeFlag("expires", value, 1)
}

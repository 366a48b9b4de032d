// Package podroutes keeps the kernel's routes to the pods of other machines. It leaves the routes of other programs alone,
// such as those of a network add-on. Start reading at Sync.
package podroutes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
)

const (
	// protocol marks the routes of this package. No routing daemon has registered the number.
	protocol = "72"
	// metric lets another program's route to the same range win.
	metric = "2048"
)

type route struct {
	Dst     netip.Prefix
	Gateway netip.Addr
}

// Sync routes each node's range through its address, and removes the routes of former nodes. It ignores a range that is not
// a /24 of pods. One route that fails does not hold up the others. An empty namespace is the caller's.
func Sync(ctx context.Context, namespace string, pods netip.Prefix, nodes map[netip.Prefix]netip.Addr) error {
	listing, err := ip(ctx, namespace, "", "-json", "route", "show", "protocol", protocol)
	if err != nil {
		return err
	}
	var present []route
	if err := json.Unmarshal(listing, &present); err != nil {
		return fmt.Errorf("reading the routes to pods: %w", err)
	}
	if commands := plan(present, pods, nodes); commands != "" {
		_, err = ip(ctx, namespace, commands, "-force", "-batch", "-")
	}
	return err
}

// plan returns the input of ip -batch.
func plan(present []route, pods netip.Prefix, nodes map[netip.Prefix]netip.Addr) string {
	var commands []string
	for _, r := range present {
		if !nodes[r.Dst].Is4() {
			commands = append(commands, fmt.Sprintln("route delete", r.Dst, "protocol", protocol))
		}
	}
	for cidr, address := range nodes {
		isValid := cidr.Bits() == 24 && cidr == cidr.Masked() && pods.Contains(cidr.Addr()) && address.Is4()
		if isValid && !slices.Contains(present, route{cidr, address}) {
			commands = append(commands, fmt.Sprintln("route replace", cidr, "via", address, "protocol", protocol, "metric", metric))
		}
	}
	slices.Sort(commands)
	return strings.Join(commands, "")
}

func ip(ctx context.Context, namespace, input string, args ...string) ([]byte, error) {
	if namespace != "" {
		args = append([]string{"-netns", namespace}, args...)
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "ip", args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("setting the routes to pods: %w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return output, nil
}

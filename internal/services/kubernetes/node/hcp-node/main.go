// Command hcp-node makes a VM of the kubernetes image a node, and takes all settings from the VM's seed.
// Start reading at node.Run.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/node"
)

func main() {
	if len(os.Args) > 1 {
		fmt.Fprintln(os.Stderr, "hcp-node takes no arguments. It runs in the image that make service-image SERVICE=kubernetes builds.")
		os.Exit(2)
	}
	log := slog.New(slog.NewTextHandler(os.Stdout, nil))
	if err := node.Run(context.Background(), clock.Real(), log); err != nil {
		log.Error("the node cannot run", "error", err)
		os.Exit(1)
	}
}

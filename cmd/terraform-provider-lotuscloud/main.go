// Command terraform-provider-lotuscloud is the provider for Terraform and OpenTofu, which start it as a plugin.
// It is a separate module, so that HCP does not depend on the plugin framework. Start reading at internal/object.
package main

import (
	"context"
	"flag"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/provider"
	"github.com/lotuscloud/hcp/internal/platform/buildinfo"
)

// version is set by the linker.
var version = ""

func main() {
	debug := flag.Bool("debug", false, "run under a debugger, and print the setting that attaches Terraform")
	flag.Parse()
	options := providerserver.ServeOpts{Address: provider.Address, Debug: *debug}
	if err := providerserver.Serve(context.Background(), provider.New(buildinfo.Version(version), v1.Kinds()), options); err != nil {
		log.Fatal(err)
	}
}

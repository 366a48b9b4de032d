package iac_test

import (
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// scratch is a folder outside the checkout for what all tests share.
var scratch = sync.OnceValue(func() string {
	dir, err := os.MkdirTemp("", "hcp-iac-")
	if err != nil {
		log.Fatal(err)
	}
	return dir
})

func TestMain(m *testing.M) {
	if flag.Parse(); testing.Short() {
		fmt.Println("OpenTofu and Ansible are not started with -short")
		return
	}
	code := harness.Main(m)
	_ = os.RemoveAll(scratch())
	os.Exit(code)
}

// cliConfig makes OpenTofu install the packaged provider.
var cliConfig = sync.OnceValues(func() (string, error) { return harness.PackageProvider(scratch()) })

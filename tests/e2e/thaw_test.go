package e2e

import (
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// A start waited at a frozen node. Its caller gave up, was refused at another node since the VM
// ran, and stopped the VM. The first node thawed and started it.
func TestANodeThatThawsDoesNothingForWhoHasGivenUp(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true})
	node := p.Nodes[0]
	node.P.Made(t, "web", harness.With("power", "stopped"))
	start, err := http.NewRequest(http.MethodPost, node.URL+"/v1/projects/"+p.Ready.Project+"/vms/web/start", nil)
	ok(t, err)
	start.Header.Set("Authorization", "Bearer "+p.Ready.Token)

	ok(t, node.Freeze())
	harness.Eventually(t, time.Minute, "the node stands still", func() string {
		res, err := (&http.Client{Timeout: 300 * time.Millisecond}).Get(node.URL + "/v1/version")
		if err != nil {
			return ""
		}
		res.Body.Close()
		return "it answers"
	})
	conn, err := net.Dial("tcp", start.Host)
	ok(t, err)
	ok(t, start.Write(conn))
	ok(t, conn.Close())
	ok(t, node.Thaw())

	harness.Eventually(t, 20*time.Second, "the start is dropped", func() string {
		if n, v := node.Said("caller_gone"), node.P.VM(t, "web"); n == 0 || v.State != hcp.StateStopped {
			return fmt.Sprintf("%d were dropped, the VM is %s", n, v.State)
		}
		return ""
	})
}

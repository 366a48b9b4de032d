//go:build linux

package enginetest

import (
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
)

func TestThroughput(t *testing.T) {
	membertest.Throughput(t, mysql.Engine(), Connect, func(g *membertest.Group) string {
		script, err := os.ReadFile("testdata/by-hand.sh")
		membertest.Must(t, err)
		verifier := g.Verifier(membertest.Password)
		for i, m := range slices.Backward(g.Members) {
			m.Run("exec", "bash", "-c", string(script), "by-hand.sh", strconv.Itoa(i+1), membertest.ByHandPort, verifier)
		}
		return g.Members[0].Address
	})
}

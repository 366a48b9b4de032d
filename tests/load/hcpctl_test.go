package load

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// clientStarts is how often each command is started; the median counts.
const clientStarts = 21

// clientStart prints how long hcpctl takes where no server is needed. The server that
// it is told of does not exist: a command that asked it would fail.
func clientStart(t *bench) {
	dir, err := harness.Bin()
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(dir, "hcpctl")
	for _, line := range []string{"--help", "version --client", "vm create --help", "completion bash", "__complete vm st"} {
		took := make([]time.Duration, clientStarts)
		for i := range took {
			cmd := exec.Command(bin, strings.Fields(line)...)
			cmd.Env = append(os.Environ(), "HCP_SERVER=http://192.0.2.1:1", "HCP_CONFIG="+filepath.Join(t.TempDir(), "none.yaml"))
			began := now()
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("hcpctl %s: %v\n%s", line, err, out)
			}
			took[i] = now().Sub(began)
		}
		slices.Sort(took)
		t.say("hcpctl %-17s median %.1f ms, worst %.1f ms of %d starts", line, milliseconds(took[len(took)/2]), milliseconds(took[len(took)-1]), len(took))
	}
}

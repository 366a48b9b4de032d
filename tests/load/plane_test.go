package load

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// plane is a control plane with default settings.
type plane struct {
	nodes   []*world
	db      *database // It is nil with SQLite.
	zones   []string
	clients int
	flags   []string // The first node was started with these.
	vms     []string // These are the IDs of the VMs that create has added.
}

func currentBin(t testing.TB) string {
	t.Helper()
	dir, err := harness.Bin()
	check(t, err)
	return filepath.Join(dir, "hcpd")
}

// otherBin returns the hcpd that an environment variable names, and skips the section if there is none.
func otherBin(t testing.TB, variable string) string {
	t.Helper()
	if _, err := os.Stat(os.Getenv(variable)); err != nil {
		t.Skipf("%s names no hcpd to compare with: %v", variable, err)
	}
	return os.Getenv(variable)
}

func firstReleaseBin(t testing.TB) string { return otherBin(t, "HCP_BENCH_FIRST_RELEASE") }

// versionName names one side of a comparison with the first release.
func versionName(side int) string { return []string{"0.1.0", "current"}[side] }

func planeOf(w *world) *plane {
	return &plane{nodes: []*world{w}, zones: []string{"local"}, clients: batchClients}
}

// startPlane creates the sample data with --dev, and then starts the nodes without it, because it changes defaults.
func startPlane(t testing.TB, bin string, db *database, nodes int) *plane {
	t.Helper()
	keyFile, routes := filepath.Join(t.TempDir(), "hcp.key"), make([]string, nodes)
	for i := range routes {
		routes[i] = harness.FreeAddress(t)
	}
	flags := func(i int) []string {
		if db == nil {
			return nil
		}
		shared := []string{"--node", fmt.Sprint("node-", i), "--store", db.url, "--key-file", keyFile, "--peer.listen", harness.FreeAddress(t)}
		if nodes == 1 {
			return append(shared, "--nats.listen", routes[i])
		}
		others := slices.Concat(routes[:i], routes[i+1:])
		return append(shared, "--nats.cluster-listen", routes[i], "--nats.routes", strings.Join(others, ","))
	}
	first := startOf(t, bin, flags(0)...)
	stop(t, first.hcpd)
	p := planeOf(first)
	p.db, p.flags = db, flags(0)
	first.serve(t, p.flags...)
	for i := 1; i < nodes; i++ {
		node := *first
		node.dir = t.TempDir()
		node.serve(t, flags(i)...)
		p.nodes = append(p.nodes, &node)
	}
	return p
}

// restart starts the first node again, and waits for the end of the work that follows a start.
func (p *plane) restart(t testing.TB) {
	t.Helper()
	w := p.nodes[0]
	stop(t, w.hcpd)
	w.serve(t, p.flags...)
	w.awaitFirstLooks(t)
	harness.Pause(deferredWork)
}

// storedKiB returns the size of the database after a checkpoint, without the write-ahead log.
func (p *plane) storedKiB(t testing.TB) (size float64) {
	t.Helper()
	if p.db != nil {
		_, err := p.db.conn.Exec(t.Context(), "checkpoint")
		check(t, err)
		return p.db.number(t, "select pg_database_size(current_database())") / 1024
	}
	// The page count includes the pages that the next checkpoint will add to the file.
	_, err := fmt.Sscan(p.nodes[0].sqlite(t, "select page_count * page_size from pragma_page_count, pragma_page_size;"), &size)
	check(t, err)
	return size / 1024
}

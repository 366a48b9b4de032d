package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// portCosts compares what one more port costs beside 500 ports and beside 5,000, all on one subnet and in one security
// group. The added ports also join a load balancer. It alternates between two nodes, so that a change in the machine's
// speed affects both alike.
func portCosts(b *bench) {
	const rounds, perRound, clients = 9, 48, 16
	sizes := []int{500, 5000}
	var worlds [2]ovnWorld
	for i, size := range sizes {
		worlds[i] = b.startWithOVN()
		b.fill(worlds[i], size, func(c *caller, n int) (string, time.Duration, time.Duration, error) {
			return c.createPort("existing", n)
		})
	}
	var costs [2]ovnCosts
	for round := range rounds {
		for i, w := range worlds {
			ids := make([]string, perRound)
			costs[i].measure(b, w, clients, perRound, func(c *caller, n int) (accept, done time.Duration, err error) {
				ids[n], accept, done, err = c.createPort("added", round*perRound+n)
				return accept, done, err
			})
			measure(b, w.world, clients, perRound, func(c *caller, n int) (accept, done time.Duration, err error) {
				_, accept, done, err = c.verb(http.MethodDelete, "/vms/"+ids[n], "delete-"+ids[n], "")
				return accept, done, err
			})
		}
	}
	b.say("%-14s %s", "existing ports", ovnCostsHead)
	for i, size := range sizes {
		b.say("%14d %s", size, costs[i])
	}
}

// ovnWorld is a node with default settings and an OVN of its own.
type ovnWorld struct {
	*world
	ovn *ovntest.Central
}

// ovnCosts has the CPU time of one operation in each round, in milliseconds, and the objects that hcpd allocated for it.
type ovnCosts struct{ hcpd, objects, database, northd []float64 }

const ovnCostsHead = "        hcpd   objects   northbound DB    ovn-northd"

func (c ovnCosts) String() string {
	return fmt.Sprintf("%9.2f ms %9.0f %12.2f ms %10.2f ms",
		quantile(c.hcpd, .5), quantile(c.objects, .5), quantile(c.database, .5), quantile(c.northd, .5))
}

// measure adds a round.
func (c *ovnCosts) measure(b *bench, w ovnWorld, clients, n int, do operation) {
	cpuOf := func(name string) float64 {
		used, err := processCPU(w.ovn.PID(name))
		check(b, err)
		return milliseconds(used) / float64(n)
	}
	const settling = time.Second // The follower of events syncs each port again, also those that were deleted before.
	harness.Pause(settling)
	// A request for metrics computes the system status, so the CPU time is read between the two.
	before := w.usage(b)
	database, northd := cpuOf("nb"), cpuOf("northd")
	drive(b, []*world{w.world}, clients, n, do)
	harness.Pause(settling)
	used := w.cpu(b)
	c.database, c.northd = append(c.database, cpuOf("nb")-database), append(c.northd, cpuOf("northd")-northd)
	after := w.usage(b)
	after.cpu = used
	cost := after.since(before, n)
	c.hcpd, c.objects = append(c.hcpd, cost.CPU), append(c.objects, cost.Objects)
}

func (c *caller) createPort(role string, n int) (id string, accept, done time.Duration, err error) {
	name := fmt.Sprint(role, "-", n)
	return c.verb(http.MethodPost, "/vms", name,
		`{"name":"`+name+`","image":"tiny","flavor":"tiny","zone":"local","networks":["front"],"security_groups":["web"],"labels":{"role":"`+role+`"}}`)
}

// startWithOVN creates the sample data with --dev, and then starts the node without it, because it changes defaults.
func (b *bench) startWithOVN() ovnWorld {
	ovn, w := ovntest.Start(b), start(b)
	stop(b, w.hcpd)
	w.serve(b)
	b.asOperator(w, http.MethodDelete, "/providers/sim-network", nil)
	b.asOperator(w, http.MethodPost, "/providers", map[string]any{"name": "ovn", "driver": "ovn", "endpoint": ovn.Northbound,
		"options": map[string]string{"southbound": ovn.Southbound, "public_network": "public", "gateway_chassis": "gateway"}})
	for _, r := range [][2]string{
		{"vpcs", `{"name":"prod","cidr":"10.0.0.0/16","isolated":true}`},
		{"subnets", `{"name":"front","vpc":"prod","cidr":"10.0.0.0/18","zone":"local"}`},
		{"security-groups", `{"name":"web","vpc":"prod"}`},
		{"security-group-rules", `{"name":"peers","security_group":"web","protocol":"any","remote_group":"web"}`},
		{"load-balancers", `{"name":"web","subnet":"front","listeners":["tcp/80"],"selector":{"role":"added"}}`},
	} {
		if _, _, _, err := newCaller(w).verb(http.MethodPost, "/"+r[0], r[0], r[1]); err != nil {
			b.Fatal(err)
		}
	}
	return ovnWorld{w, ovn}
}

// fill creates n resources quickly. ovn-northd is stopped meanwhile, and the database claims that it has processed every
// change.
func (b *bench) fill(w ovnWorld, n int, create func(c *caller, n int) (id string, accept, done time.Duration, err error)) {
	w.ovn.Stop("northd")
	w.ovn.NBCtl("set", "NB_Global", ".", "sb_cfg=1000000000")
	drive(b, []*world{w.world}, 16, n, func(c *caller, i int) (accept, done time.Duration, err error) {
		_, accept, done, err = create(c, i)
		return accept, done, err
	})
	w.ovn.NBCtl("set", "NB_Global", ".", "sb_cfg=0")
	w.ovn.StartNorthd()
}

func (b *bench) asOperator(w *world, method, path string, body any) {
	var payload []byte
	if body != nil {
		payload, _ = json.Marshal(body) // Maps of strings always encode.
	}
	req, err := http.NewRequestWithContext(b.Context(), method, w.URL+"/v1/ops"+path, bytes.NewReader(payload))
	if err != nil {
		b.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+w.OpsToken)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	if answer, _ := io.ReadAll(res.Body); res.StatusCode/100 != 2 {
		b.Fatalf("%s %s: %s %s", method, path, res.Status, answer)
	}
}

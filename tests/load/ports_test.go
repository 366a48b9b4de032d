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
	const rounds, perRound, clients = 5, 48, 16
	sizes := []int{500, 5000}
	worlds := []*world{b.startWithPorts(sizes[0]), b.startWithPorts(sizes[1])}
	var cpu, objects [2][]float64
	for round := range rounds {
		for i, w := range worlds {
			ids, before := make([]string, perRound), w.usage(b)
			measure(b, w, clients, perRound, func(c *caller, n int) (accept, done time.Duration, err error) {
				ids[n], accept, done, err = c.createPort("added", round*perRound+n)
				return accept, done, err
			})
			harness.Pause(time.Second) // The follower of events syncs each port again.
			used := w.cpu(b)           // before the request for metrics, which computes the system status
			after := w.usage(b)
			after.cpu = used
			cost := after.since(before, perRound)
			cpu[i], objects[i] = append(cpu[i], cost.CPU), append(objects[i], cost.Objects)
			measure(b, w, clients, perRound, func(c *caller, n int) (accept, done time.Duration, err error) {
				_, accept, done, err = c.verb(http.MethodDelete, "/vms/"+ids[n], "delete-"+ids[n], "")
				return accept, done, err
			})
		}
	}
	b.say("%-14s %12s %9s", "existing ports", "CPU", "objects")
	for i, size := range sizes {
		b.say("%14d %9.2f ms %9.0f", size, quantile(cpu[i], .5), quantile(objects[i], .5))
	}
	b.aim(aimPorts, quantile(cpu[1], .5)/quantile(cpu[0], .5))
}

func (c *caller) createPort(role string, n int) (id string, accept, done time.Duration, err error) {
	name := fmt.Sprint(role, "-", n)
	return c.verb(http.MethodPost, "/vms", name,
		`{"name":"`+name+`","image":"tiny","flavor":"tiny","zone":"local","networks":["front"],"security_groups":["web"],"labels":{"role":"`+role+`"}}`)
}

// startWithPorts starts a node with its own OVN. ovn-northd is stopped while the ports are created, and the database
// claims that it has processed every change.
func (b *bench) startWithPorts(n int) *world {
	ovn := ovntest.Start(b)
	// Periodic scans cost CPU time by the second, not by the port, and a round lasts as long as ovn-northd takes.
	// The actors of the existing VMs leave memory early, as those of VMs that were created long ago have.
	w := start(b, "--provider.inventory-interval", "24h", "--provider.drift-interval", "24h", "--vm-metrics.interval", "24h", "--actors.idle", "5s")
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
	ovn.Stop("northd")
	ovn.NBCtl("set", "NB_Global", ".", "sb_cfg=1000000000")
	measure(b, w, 16, n, func(c *caller, i int) (accept, done time.Duration, err error) {
		_, accept, done, err = c.createPort("existing", i)
		return accept, done, err
	})
	ovn.NBCtl("set", "NB_Global", ".", "sb_cfg=0")
	ovn.StartNorthd()
	return w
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

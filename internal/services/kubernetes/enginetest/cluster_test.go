//go:build linux

package enginetest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// cluster stands in for hcpd. Its members have the addresses from 10.0.0.11 to 10.0.0.49.
type cluster struct {
	*agenttest.Lab
	t          *testing.T
	config     k8s.Config
	store      *protocol.ObjectStore
	members    []*member
	generation int64
	lastHost   byte
	// kubeconfig is the path of one with all rights.
	kubeconfig string
}

type member struct {
	*agenttest.Machine
	name, address, volume string
	document              protocol.Document
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newCluster prepares one of the oldest version, which create starts.
func newCluster(t *testing.T, size int) *cluster {
	testenv.NeedTools(t, "micromamba")
	c := &cluster{Lab: agenttest.NewLab(t, k8s.Service), t: t, lastHost: 10, config: k8s.Config{
		MayInitialize: true,
		Versions:      map[string]string{},
		PodCIDR:       "10.244.0.0/16",
		ServiceCIDR:   "10.96.0.0/16",
		Keys:          k8s.Keys{CA: newAuthority(t), FrontProxyCA: newAuthority(t), ServiceAccount: newAuthority(t).Key},
	}}
	c.kubeconfig = c.newKubeconfig("tester", "system:masters")
	for i := range size {
		m := &member{name: fmt.Sprint("m", i+1), volume: c.NewVolume("2G")}
		c.readdress(m)
		c.members = append(c.members, m)
		c.config.Versions[m.name] = k8s.Versions()[0]
	}
	return c
}

func (c *cluster) readdress(m *member) {
	c.lastHost++
	m.document = c.Document(k8s.Service, m.name, c.lastHost)
	m.address = m.document.Peers[0].Address
}

// replace gives a member a new VM with the next document.
func (c *cluster) replace(m *member, volume string) {
	m.Run("remove")
	m.Machine, m.volume = nil, volume
	c.readdress(m)
}

// publish gives all members the next generation.
func (c *cluster) publish() {
	c.generation++
	config, err := json.Marshal(c.config)
	must(c.t, err)
	var peers []protocol.Peer
	for _, m := range c.members {
		peers = append(peers, protocol.Peer{Name: m.name, Address: m.address})
	}
	for _, m := range c.members {
		d := &m.document
		d.Generation, d.Peers, d.Config, d.ObjectStore = c.generation, peers, config, c.store
		d.Network.VirtualIPs = map[string]string{k8s.EndpointIP: agenttest.PrimaryAddress}
		d.Network.Ports, d.Network.AllowedCIDRs = []int{k8s.Port}, []string{"10.0.0.0/24", c.config.PodCIDR}
		if m.Machine == nil {
			m.Machine = c.Boot(*d, m.volume)
		}
		c.Publish(*d)
	}
}

// apply publishes the configuration, and waits until it is in force.
func (c *cluster) apply() {
	c.t.Helper()
	c.publish()
	for _, m := range c.members {
		c.Await(m.name, "that it is ready", func(r protocol.Report) bool {
			if r.Received == c.generation && r.Rejection != "" {
				c.t.Fatalf("%s rejected its document: %s", m.name, r.Rejection)
			}
			return r.Applied == c.generation && r.IsReady
		})
	}
	c.leader()
}

func (c *cluster) create() {
	c.t.Helper()
	c.apply()
	c.config.MayInitialize = false
	c.apply()
}

func (c *cluster) eventually(what string, isTrue func() bool) {
	c.t.Helper()
	if !agenttest.Poll(isTrue) {
		c.t.Fatal("timed out waiting for ", what)
	}
}

// leader waits until exactly one member leads, apart from those that are to be ignored.
func (c *cluster) leader(ignored ...*member) *member {
	c.t.Helper()
	var leaders []*member
	c.eventually("one leader", func() bool {
		leaders = slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool {
			return slices.Contains(ignored, m) || !c.Report(m.name).IsLeader
		})
		return len(leaders) == 1
	})
	return leaders[0]
}

func (c *cluster) statusIn(r protocol.Report) (status k8s.Status) {
	if r.Status != nil {
		must(c.t, json.Unmarshal(r.Status, &status))
	}
	return status
}

// awaitStatus returns the first status of the leader that is as wanted.
func (c *cluster) awaitStatus(what string, isWanted func(k8s.Status) bool) k8s.Status {
	c.t.Helper()
	return c.statusIn(c.Await(c.leader().name, what, func(r protocol.Report) bool { return isWanted(c.statusIn(r)) }))
}

// awaitCondition waits for one of a type whose message has some words.
func (c *cluster) awaitCondition(m *member, kind, words string) protocol.Report {
	c.t.Helper()
	return c.Await(m.name, kind+": "+words, func(r protocol.Report) bool {
		return slices.ContainsFunc(r.Conditions, func(c protocol.Condition) bool { return c.Type == kind && strings.Contains(c.Message, words) })
	})
}

func (c *cluster) kubectlCommand() []string {
	return []string{c.ImagePath("/usr/local/bin/kubectl"), "--kubeconfig=" + c.kubeconfig, "--cache-dir=" + c.kubeconfig + ".cache"}
}

func (c *cluster) tryKubectl(args ...string) (string, error) {
	command := append(c.kubectlCommand(), args...)
	return c.Try(command[0], command[1:]...)
}

func (c *cluster) kubectl(args ...string) string {
	c.t.Helper()
	output, err := c.tryKubectl(args...)
	must(c.t, err)
	return output
}

func (c *cluster) applyManifest(manifest string) {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "manifest.yaml")
	must(c.t, os.WriteFile(path, []byte(manifest), 0o600))
	c.kubectl("apply", "--server-side", "--force-conflicts", "--validate=false", "--filename="+path)
}

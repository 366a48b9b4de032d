package ovn

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
)

// NW3: the next probe notices lost rows, and takes neither HCP's own changes nor the rows of others for them.
func TestLostRowsAreASignOfDrift(t *testing.T) {
	c := startCloud(t)
	expect := func(after string, want bool) {
		t.Helper()
		if got, err := c.MayHaveDrifted(t.Context()); got != want || err != nil {
			t.Errorf("after %s: MayHaveDrifted = %t, %v; want %t", after, got, err, want)
		}
	}
	expect("connecting", true)
	c.remove("lb_t", "fip_t")
	c.put(groupWith("sg_web_t", 1, 3))
	if _, err := openProvider(t, configOf(c.Central)).Sync(t.Context(), "vm_t", backendtest.Want(nil)); err != nil {
		t.Fatal(err)
	}
	c.put(c.object("vm_t"))
	expect("changes of two nodes", false)

	port := c.object("vm_t").(network.VM).Ports[0].ID
	for _, test := range []struct {
		command string
		isSign  bool
	}{
		{"ls-add other -- lsp-add other printer", false},
		{"ls-del other", false},
		{"set Logical_Switch_Port " + port + " up=true", false},
		{"acl-del hcp_subnet_front_t_secured", true},
		{"clear Logical_Switch_Port " + port + " port_security", true},
		{"clear Port_Group hcp_sg_web_t ports", true},
		{"set NB_Global . nb_cfg=1", true},
	} {
		c.NBCtl(strings.Fields(test.command)...)
		expect(test.command, test.isSign)
		expect("the next probe", false)
	}

	c.Stop("nb")
	if err := os.Remove(filepath.Join(c.Dir, "nb.db")); err != nil {
		t.Fatal(err)
	}
	c.Run("ovsdb-tool", "create", "nb.db", filepath.Join(ovntest.SchemaDir, "ovn-nb.ovsschema"))
	c.Serve("nb")
	c.NBCtl("init", "--", "set", tableGlobal, ".", "nb_cfg=100")
	expect("a restart with an empty database", true)
}

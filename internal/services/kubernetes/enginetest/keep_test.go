//go:build linux

package enginetest_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// keep leaves the lab up for experiments if HCP_KEEP_LAB names a folder, until that is removed. Tests defer it.
// The folder gets the scripts kubectl, lab, m1 and so on, each member's report, and config.json, whose changes are published.
func (c *cluster) keep() {
	dir := os.Getenv("HCP_KEEP_LAB")
	if dir == "" {
		return
	}
	must(c.t, os.MkdirAll(dir, 0o700))
	c.Shortcut(dir + "/lab")
	c.Shortcut(dir+"/kubectl", c.kubectlCommand()...)
	for _, m := range c.members {
		if m.Machine != nil {
			m.Shortcut(dir + "/" + m.name)
		}
	}
	published, err := json.MarshalIndent(c.config, "", "  ")
	must(c.t, cmp.Or(err, os.WriteFile(dir+"/config.json", published, 0o600)))
	for range time.Tick(time.Second) {
		edited, err := os.ReadFile(dir + "/config.json")
		if err != nil {
			return
		}
		var config k8s.Config
		if !bytes.Equal(edited, published) && json.Unmarshal(edited, &config) == nil {
			c.config, published = config, edited
			c.publish()
		}
		for _, m := range c.members {
			report, _ := json.MarshalIndent(c.Report(m.name), "", "  ")
			_ = os.WriteFile(dir+"/"+m.name+".json", report, 0o600) // The folder may just have gone.
		}
	}
}

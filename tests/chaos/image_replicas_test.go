package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestAnImageSurvivesTheLossOfItsNode(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, Sims: 2})
	gateway, holder, remote := p.Nodes[0], p.Nodes[1], p.Nodes[2]
	awaitImage := func(what string, is func(v1.OpsImage) bool) (image v1.OpsImage) {
		t.Helper()
		harness.Eventually(t, takeoverBound, what, func() string {
			image = v1.OpsImage{}
			if r := gateway.Ops.Get("/v1/ops/images/kept"); r.Into(&image) != nil || !is(image) {
				return r.String()
			}
			return ""
		})
		return image
	}
	isOn := func(nodes ...string) func(v1.OpsImage) bool {
		return func(i v1.OpsImage) bool { return slices.Equal(i.FileNodes, nodes) }
	}
	isReadyOn := func(sim *harness.Sim) func(v1.OpsImage) bool {
		return func(i v1.OpsImage) bool {
			return slices.ContainsFunc(i.Copies, func(c v1.ImageCopy) bool {
				return c.ClusterName == sim.Cluster && c.State == hcp.CopyReady
			})
		}
	}

	t.Log("The second copy moves to a node that joins in another zone.")
	must(t, remote.Terminate(takeoverBound))
	uploadImage(t, holder, p.Sims[0].Cluster, "kept")
	awaitImage("the first cluster has the image", isReadyOn(p.Sims[0]))
	awaitImage("two nodes have the file", isOn(holder.Name, gateway.Name))
	must(t, remote.Start("--zone", "remote"))
	image := awaitImage("two zones have the file", isOn(holder.Name, remote.Name))
	awaitStatus(t, gateway, "only the nodes without a zone are reported", func(s v1.SystemStatus) bool {
		return len(problems(s)) == 1 && problems(s)[0].Reason == "node_zone_unknown"
	})

	t.Log("The node that received the file is lost with its disk.")
	holder.Kill()
	must(t, os.RemoveAll(filepath.Join(p.Dir, holder.Name)))
	awaitStatus(t, gateway, "the status warns", says("image_file_not_replicated", "node "+holder.Name+" is down"))
	harness.Eventually(t, takeoverBound, "the metric warns", func() string {
		metrics, err := gateway.Metrics()
		if metrics[`hcp_system_attention{reason="image_file_not_replicated",severity="warning"}`] != 1 {
			return fmt.Sprint("it does not: ", err)
		}
		return ""
	})
	second := p.Sims[1]
	harness.Eventually(t, takeoverBound, "the distribution is accepted", func() string {
		r := gateway.Ops.Post("/v1/ops/images/kept/distribute", "distribute", map[string]any{"clusters": []string{second.Cluster}})
		if r.Status/100 != 2 {
			return r.String()
		}
		return ""
	})
	awaitImage("the second cluster has the image", isReadyOn(second))
	gateway.P.Made(t, "survivor", harness.With("image", "kept"), harness.With("zone", second.Zone))
	if r := gateway.P.Get("/images"); !strings.Contains(string(r.Body), string(image.ID)) || strings.Contains(string(r.Body), "node-") {
		t.Errorf("a tenant sees %s", r)
	}
}

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// captured captures a VM and waits until the image has reached all clusters.
func captured(t *testing.T, c *harness.Client, vm, name string) (image v1.Image) {
	t.Helper()
	c.Succeeds(t, harness.Accepted(t, c.Post("/vms/"+vm+"/capture", "", v1.CaptureVM{Name: name})).JobID, time.Minute)
	harness.Eventually(t, time.Minute, "the image is copied", func() string {
		image = v1.Image{}
		if r := c.Get("/images/" + name); r.Into(&image) != nil || image.Copying || len(image.Zones) == 0 {
			return r.String()
		}
		return ""
	})
	return image
}

func TestACapturedImageBelongsToItsProject(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "qemu-img")
	w := system(t, harness.Options{})
	web := w.P.Made(t, "web")
	runAsTenant(t, w, "vm capture web base", hcp.ExitConflict, "stop the VM first")
	runAsTenant(t, w, "vm stop web --yes", hcp.ExitOK)
	runAsTenant(t, w, "vm capture web "+web.Image.Name, hcp.ExitConflict, "name_taken")
	runAsTenant(t, w, "vm capture web "+web.Image.Name+"@2", hcp.ExitUsage, "must not contain @")
	limit := func(gib int) {
		t.Helper()
		if r := w.Ops.Put("/v1/ops/quotas/project/"+w.Ready.Project, map[string]any{"limits": map[string]any{"storage_gib": gib}}); r.Status != http.StatusOK {
			t.Fatal(r)
		}
	}
	limit(2 * web.Flavor.DiskGiB)
	runAsTenant(t, w, "vm capture web base --dry-run", hcp.ExitOK)
	for range 2 { // The second request is a replay.
		runAsTenant(t, w, "vm capture web base --idempotency-key k", hcp.ExitOK, "base", "active", web.Zone)
	}
	runAsTenant(t, w, "vm capture web base", hcp.ExitConflict, "name_taken")
	runAsTenant(t, w, "vm capture web second", hcp.ExitRefused, "storage_gib")
	runAsTenant(t, w, "quota verify", hcp.ExitOK)
	runAsTenant(t, w, "image list -o wide", hcp.ExitOK, "base", "captured")
	limit(1000)
	var base v1.Image
	ok(t, w.P.Get("/images/base@1").Into(&base))

	// The other project cannot tell the image from one that does not exist.
	w.Q.Made(t, "web", harness.With("power", "stopped"))
	attempts := func(ref string) (results []string) {
		for _, r := range []harness.Response{w.Q.Get("/images/" + ref), w.Q.Delete("/images/" + ref), w.Q.Post("/vms/web/insert-iso", "", v1.InsertISO{Image: ref}),
			w.Q.Post("/vms", "k-"+ref, harness.VMSpec("copy", harness.With("image", ref)))} {
			var p v1.Problem
			ok(t, r.Into(&p))
			results = append(results, fmt.Sprint(r.Status, p.Code, p.Reason, p.Detail, p.Hint, p.Details, p.Errors))
		}
		return results
	}
	unknown := attempts("unknown")
	for _, ref := range []string{"base", "base@1", string(base.ID), base.SHA256} {
		if got := attempts(ref); !slices.Equal(got, unknown) || !strings.HasPrefix(got[0], "404") {
			t.Errorf("%s gives %q, and an unknown image %q", ref, got, unknown)
		}
	}
	for _, path := range []string{"/images", "/history", "/jobs", "/quota"} {
		if r := w.Q.Get(path); r.Status != http.StatusOK || strings.Contains(string(r.Body), string(base.ID)) || strings.Contains(string(r.Body), base.SHA256) {
			t.Errorf("the other project's %s: %s", path, r)
		}
	}
	theirs := captured(t, w.Q, "web", "base")
	if theirs.ID == base.ID {
		t.Fatalf("both projects have the image %s", base.ID)
	}

	if copied := w.P.Made(t, "copy", harness.With("image", "base")); copied.Image.ID != base.ID {
		t.Fatalf("the VM has the image %+v", copied.Image)
	}
	runAsTenant(t, w, "image delete base --yes", hcp.ExitConflict, "in_use")
	if r := w.Ops.Post("/v1/ops/policies", "", v1.CreatePolicy{Name: "published-only", Deny: "vm.image_captured"}); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	runAsTenant(t, w, "vm create denied --image base --flavor "+web.Flavor.Name+" --dry-run", hcp.ExitRefused, "published-only")
	runAsTenant(t, w, "vm rebuild web --image base --yes --dry-run", hcp.ExitRefused, "published-only")
	runAsTenant(t, w, "vm rebuild web --yes --dry-run", hcp.ExitOK)
	asOperator(t, w, "policy delete published-only --yes", hcp.ExitOK)
	runAsTenant(t, w, "image delete "+web.Image.Name+" --yes", hcp.ExitConflict, "not_project_image")
	runAsTenant(t, w, "vm delete copy --now --yes", hcp.ExitOK)

	// An operator's image gets the name, and the project's own keeps its ID.
	asOperator(t, w, "image import "+isoFile(t, "base"), hcp.ExitOK)
	runAsTenant(t, w, "image get base -o wide", hcp.ExitOK, "iso")
	runAsTenant(t, w, "image list -o name", hcp.ExitOK, "base", string(base.ID))
	runAsTenant(t, w, "image delete "+string(base.ID)+" --yes", hcp.ExitOK)
	asOperator(t, w, "image delete base --yes", hcp.ExitOK)

	w.Q.Succeeds(t, harness.Accepted(t, w.Q.Delete("/vms/web?now=true")).JobID, time.Minute)
	asOperator(t, w, "image update "+string(theirs.ID)+" --min-memory-mib 64", hcp.ExitOK)
	asOperator(t, w, "project delete "+string(theirs.Project)+" --yes", hcp.ExitConflict, "1 captured image")
	asOperator(t, w, "image delete "+string(theirs.ID)+" --yes", hcp.ExitOK)
	runAsTenant(t, w, "quota verify", hcp.ExitOK)
	awaitNoImageFiles(t, w)
}

func awaitNoImageFiles(t *testing.T, w *harness.World) {
	t.Helper()
	harness.Eventually(t, time.Minute, "no image file is left", func() string { return strings.Join(files(t, w), " ") })
}

func TestAFailedCaptureLeavesNothing(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: map[string]string{"PATH": t.TempDir()}}) // The node has no qemu-img.
	w.P.Made(t, "web", harness.With("power", "stopped"))
	before := w.P.Get("/quota")
	job := w.P.Ends(t, harness.Accepted(t, w.P.Post("/vms/web/capture", "", v1.CaptureVM{Name: "base"})).JobID, time.Minute)
	if job.State != hcp.JobFailed || job.Error.Reason != "tool_missing" {
		t.Fatal(harness.DescribeJob(job))
	}
	if r, after := w.P.Get("/images/base"), w.P.Get("/quota"); r.Status != http.StatusNotFound || string(after.Body) != string(before.Body) {
		t.Errorf("the image is %s, and the quota %s instead of %s", r, after, before)
	}
	awaitNoImageFiles(t, w)

	binding := map[string]string{"subject": "other@local", "role": "project-operator", "project": w.Ready.Project}
	if r := w.Ops.Post("/v1/ops/role-bindings", "", binding); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	code, _, errOut := hcpctlAs(t, w, w.Ready.OtherToken, "job", "retry", string(job.ID), "-p", w.Ready.Project)
	if code != hcp.ExitNotAllowed || !strings.Contains(errOut, "vm.capture") {
		t.Errorf("a project operator's retry: exit %d: %s", code, errOut)
	}
}

func TestARestoreKeepsLaterImageFiles(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "qemu-img")
	dir, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, Env: map[string]string{"HCP_IMAGES__DIR": dir}})
	node := p.Nodes[0]
	stored := func() string {
		names, err := filepath.Glob(filepath.Join(dir, "*"))
		ok(t, err)
		return strings.Join(names, " ")
	}
	node.P.Made(t, "web", harness.With("power", "stopped"))
	_, err := p.Backup("create", backup)
	ok(t, err)
	image := captured(t, node.P, "web", "base")
	ok(t, node.Terminate(time.Minute))
	p.MoveStore()
	_, err = p.Backup("restore", backup)
	ok(t, err)
	ok(t, node.Start())
	if r := node.P.Get("/images/base"); r.Status != http.StatusNotFound || !strings.Contains(stored(), string(image.ID)) {
		t.Fatalf("in observe mode, the image is %s, and the files are %q", r, stored())
	}
	ok(t, node.Ops.Post("/v1/ops/system/resume", "", map[string]any{"reason": "compared"}).Into(new(v1.Resumed)))
	harness.Eventually(t, time.Minute, "the file is moved aside", func() string {
		if moved, _ := filepath.Glob(filepath.Join(dir, "recovered", string(image.ID)+".*")); len(moved) != 1 {
			return "the files are " + stored()
		}
		return ""
	})
}

func TestImagesReachTheClustersOfOtherNodes(t *testing.T) {
	testenv.NeedTools(t, "qemu-img")
	p := harness.StartPlane(t, harness.PlaneOptions{Sims: 2})
	p.Spread()
	first, second := p.Nodes[0], p.Nodes[1]
	first.P.Made(t, "web", harness.With("power", "stopped"))
	image := captured(t, second.P, "web", "base")
	if len(image.Zones) != 2 {
		t.Fatalf("the image is in the zones %v", image.Zones)
	}
	asOperator(t, &harness.World{Dir: t.TempDir(), Ready: p.Ready}, "image import "+isoFile(t, "rescue")+" --server "+first.URL, hcp.ExitOK)
	for _, zone := range image.Zones {
		first.P.Made(t, zone, harness.With("image", "base"), harness.With("zone", zone), harness.With("power", "stopped"))
		first.P.Succeeds(t, harness.Accepted(t, first.P.Post("/vms/"+zone+"/insert-iso", "", v1.InsertISO{Image: "rescue"})).JobID, time.Minute)
	}
	p.CheckRest(time.Minute)
}

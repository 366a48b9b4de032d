package iac_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// The version has the form of a build between releases, with a commit hash that is no valid semantic version.
const (
	collectionVersion = "0.0.0~20261227.0123456789"
	collectionArchive = "lotuscloud-hcp-0.0.0-20261227.g0123456789.tar.gz"
)

// collectionsPath packages the collection and installs it outside the checkout.
var collectionsPath = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(scratch(), "ansible")
	for _, args := range [][]string{
		{"../../deploy/package/ansible.sh", dir, collectionVersion},
		{"ansible-galaxy", "collection", "install", "-p", dir, filepath.Join(dir, collectionArchive)},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = append(ansibleEnv(dir, dir), "SOURCE_DATE_EPOCH=1700000000")
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", args[0], err, out)
		}
	}
	return dir, nil
})

func ansibleEnv(home, collections string) []string {
	return []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8", "HOME=" + home, "TMPDIR=" + os.TempDir(),
		"ANSIBLE_REMOTE_TMP=" + home, "ANSIBLE_COLLECTIONS_PATH=" + collections}
}

// controller runs Ansible in a folder of its own, as the tenant of project demo.
type controller struct {
	t   *testing.T
	dir string
	env []string
}

func newController(t *testing.T, w *harness.World) *controller {
	t.Helper()
	collections, err := collectionsPath()
	if err != nil {
		t.Fatal(err)
	}
	c := &controller{t: t, dir: t.TempDir()}
	if err := os.CopyFS(filepath.Join(c.dir, "callbacks"), os.DirFS("testdata/ansible")); err != nil {
		t.Fatal(err)
	}
	c.env = append(ansibleEnv(c.dir, collections),
		"HCP_SERVER="+w.Ready.URL, "HCP_PROJECT="+w.Ready.Project, "HCP_TOKEN="+w.Ready.Token,
		"ANSIBLE_CALLBACK_PLUGINS=callbacks", "ANSIBLE_STDOUT_CALLBACK=results", "ANSIBLE_PIPELINING=1",
		"ANSIBLE_MODULE_COMPRESSION=ZIP_STORED", "ANSIBLE_INTERNAL_POLL_INTERVAL=0.02")
	return c
}

// startAnsible starts hcpd and returns a controller for it.
func startAnsible(t *testing.T) (*harness.World, *controller) {
	t.Helper()
	testenv.NeedTools(t, "ansible-playbook", "ansible-inventory", "ansible-galaxy")
	w := harness.Start(t, harness.Options{})
	return w, newController(t, w)
}

func (c *controller) write(name, content string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(content), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *controller) run(program string, args ...string) (stdout []byte, stderr string) {
	c.t.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = c.dir, c.env, &log
	stdout, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%s %v: %v\n%s\n%s", program, args, err, stdout, &log)
	}
	return stdout, strings.Join(strings.Fields(log.String()), " ")
}

type taskResult struct {
	Changed, Failed bool
	Msg             string
	Actions         []string
	Diff            *struct{ Before, After map[string]any }
	line            string
}

func (c *controller) playbook(args ...string) (results []taskResult) {
	c.t.Helper()
	stdout, _ := c.run("ansible-playbook", args...)
	for line := range bytes.Lines(stdout) {
		r := taskResult{line: string(line)}
		if err := json.Unmarshal(line, &r); err != nil {
			c.t.Fatalf("%v: %s", err, line)
		}
		results = append(results, r)
	}
	return results
}

// moduleTask is a call of a module and what it must report.
type moduleTask struct {
	module, args string // The arguments are the inside of a YAML flow map.
	check        bool

	actions string   // The operations, separated by spaces. A task without any must report no change.
	diff    string   // The values that differ, as a JSON object of [before, after].
	fails   bool     // Whether the task fails.
	has     []string // Parts of the result's JSON.
}

func failing(module, args string, has ...string) moduleTask {
	return moduleTask{module: module, args: args, fails: true, has: has}
}

func (task moduleTask) inCheckMode() moduleTask { task.check = true; return task }

// converging runs a task in check mode, for real, and once more. The real run shows that check mode changed nothing.
func converging(module, args, actions, diff string) []moduleTask {
	task := moduleTask{module: module, args: args, actions: actions, diff: diff}
	return []moduleTask{task.inCheckMode(), task, {module: module, args: args}}
}

// play runs the tasks in one playbook, and checks their results.
func (c *controller) play(tasks ...moduleTask) []taskResult {
	c.t.Helper()
	var book strings.Builder
	book.WriteString("- hosts: localhost\n  gather_facts: false\n  ignore_errors: true\n  tasks:\n")
	for _, task := range tasks {
		fmt.Fprintf(&book, "  - lotuscloud.hcp.%s: {%s}\n    check_mode: %t\n", task.module, task.args, task.check)
	}
	c.write("play.yml", book.String())
	results := c.playbook("--diff", "play.yml")
	if len(results) != len(tasks) {
		c.t.Fatalf("got %d results for %d tasks: %v", len(results), len(tasks), results)
	}
	for i, task := range tasks {
		if why := task.mismatch(results[i]); why != "" {
			c.t.Errorf("task %d, %s {%s}, check mode %t: %s\n%s", i, task.module, task.args, task.check, why, results[i].line)
		}
	}
	return results
}

func (task moduleTask) mismatch(r taskResult) string {
	if r.Failed != task.fails || r.Changed != (task.actions != "") || strings.Join(r.Actions, " ") != task.actions {
		return fmt.Sprintf("want failed=%t and the actions %q", task.fails, task.actions)
	}
	for _, text := range task.has {
		if !strings.Contains(r.line, text) {
			return "the result lacks " + text
		}
	}
	if task.diff == "" {
		return ""
	}
	var want map[string][2]any
	if err := json.Unmarshal([]byte(task.diff), &want); err != nil || r.Diff == nil {
		return fmt.Sprintf("no diff to compare: %v", err)
	}
	got := map[string][2]any{}
	for _, side := range []map[string]any{r.Diff.Before, r.Diff.After} {
		for key := range side {
			if before, after := r.Diff.Before[key], r.Diff.After[key]; !reflect.DeepEqual(before, after) {
				got[key] = [2]any{before, after}
			}
		}
	}
	if !reflect.DeepEqual(got, want) {
		return fmt.Sprintf("the diff is %v, want %v", got, want)
	}
	return ""
}

// mustSucceed decodes the response to a request that sets a test up.
func mustSucceed(t *testing.T, r harness.Response) (body map[string]any) {
	t.Helper()
	if r.Err != nil || r.Status >= 300 || r.Into(&body) != nil {
		t.Fatal(r)
	}
	return body
}

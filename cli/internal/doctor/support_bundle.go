package doctor

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

const bundleReadme = `Diagnostic data for HCP support, collected by hcpctl support-bundle.

Tokens, keys, passwords and user data were redacted before anything was written.
VM names, labels and IP addresses are included, so review the bundle before you send it.
`

// bundleReads are the answers of the API that a bundle holds, by file name.
var (
	tenantReads = map[string]string{
		"whoami": "/v1/whoami", "zones": "/v1/projects/{project}/zones", "quota": "/v1/projects/{project}/quota",
		"jobs": "/v1/projects/{project}/jobs?page_size=100", "jobs-needs-attention": "/v1/projects/{project}/jobs?state=needs_attention&page_size=100",
		"jobs-failed": "/v1/projects/{project}/jobs?state=failed&page_size=100", "events": "/v1/projects/{project}/history?page_size=200",
	}
	opsReads = map[string]string{
		"whoami": "/v1/whoami", "system": "/v1/ops/system", "nodes": "/v1/ops/system/nodes", "clusters": "/v1/ops/clusters", "zones": "/v1/ops/zones",
		"freezes": "/v1/ops/freezes", "jobs": "/v1/ops/jobs?page_size=100", "jobs-needs-attention": "/v1/ops/jobs?state=needs_attention&page_size=100",
		"jobs-failed": "/v1/ops/jobs?state=failed&page_size=100", "events": "/v1/ops/history?page_size=200",
	}
)

func SupportBundleCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "support-bundle", Short: "Collect diagnostics for support, with secrets redacted", Args: a.WantArgs(0, 0, ""),
		Long: "Collect the hcpctl doctor results, the configuration, recent jobs and events, and (with an operator token) the state of nodes and " +
			"clusters into a .tar.gz file. Tokens, keys, passwords and user data are redacted; VM names and IP addresses are not. Nothing is uploaded.",
		Example: command.Examples(command.Example("Collect diagnostics for the current project", "support-bundle"),
			command.Example("Include the details of one VM and one job",
				"support-bundle --vm web-1 --job job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --file trouble.tar.gz")),
	}
	file := cmd.Flags().String("file", "", "output file, or - for standard output (default hcp-support-TIME.tar.gz)")
	vm := cmd.Flags().String("vm", "", "include the details of this VM")
	job := cmd.Flags().String("job", "", "include the details of this job")
	a.CompleteFlag(cmd, "vm", a.VMNames)
	a.CompleteFlag(cmd, "job", a.JobIDs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		b := &bundle{a: a, secrets: a.KnownSecrets()}
		b.client(examine(cmd.Context(), a))
		b.server(cmd.Context(), *vm, *job)
		packed, err := b.pack()
		if err != nil {
			return err
		}
		if *file == "-" {
			return a.Write(packed)
		}
		name := a.ExpandHome(*file)
		if name == "" {
			name = "hcp-support-" + a.Clock.Now().UTC().Format("20060102-150405") + ".tar.gz"
		}
		if err := writeNew(name, packed); err != nil {
			return failure.Usage("unwritable", "cannot write the bundle: %v", err)
		}
		v := bundleView{File: name, Bytes: len(packed), Holds: b.names}
		l := command.Listing[bundleView]{Noun: "bundles", Name: func(v bundleView) string { return v.File }}
		return command.ShowDetails(a, l, v, [][2]string{{"File", v.File}, {"Contents", strings.Join(v.Holds, ", ")}})
	}
	return cmd
}

// bundleView is what was written.
type bundleView struct {
	File  string   `json:"file"`
	Bytes int      `json:"bytes"`
	Holds []string `json:"holds"`
}

// writeNew writes a file that its owner alone can read, and replaces none.
func writeNew(name string, content []byte) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}

// bundle gathers files; each is redacted as it comes in.
type bundle struct {
	a       *command.App
	secrets command.Redactor
	names   []string
	files   [][]byte
}

func (b *bundle) add(name string, content []byte) {
	b.names, b.files = append(b.names, name), append(b.files, b.secrets.Redact(content))
}

func (b *bundle) addJSON(name string, v any) {
	content, err := command.EncodeJSON(v, "  ")
	if err != nil {
		content = []byte(err.Error())
	}
	b.add(name, content)
}

// client is what is known on this machine.
func (b *bundle) client(checks []check) {
	b.add("README.txt", []byte(bundleReadme))
	b.addJSON("doctor.json", checks)
	variables := map[string]string{}
	for k, v := range b.a.Env {
		if strings.HasPrefix(k, "HCP_") || strings.HasSuffix(strings.ToUpper(k), "_PROXY") {
			variables[k] = v
		}
	}
	b.addJSON("client.json",
		map[string]any{"version": b.a.Version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH, "variables": variables})
	if c, err := b.a.LoadConfig(); err == nil {
		b.addJSON("config.json", c)
	}
}

// server reads what the API tells. A read that fails is told by its error: that, too, is of use.
func (b *bundle) server(ctx context.Context, vm, job string) {
	t, err := b.a.SignedIn()
	if err != nil {
		return // doctor.json says why
	}
	c, err := b.a.Connect(t)
	if err != nil {
		return
	}
	scope, reads := "/v1/projects/{project}", tenantReads
	if t.IsOps() {
		scope, reads = "/v1/ops", opsReads
	}
	for name, path := range reads {
		b.read(ctx, c, t, name, path)
	}
	if vm != "" {
		at := scope + "/vms/" + url.PathEscape(vm)
		b.read(ctx, c, t, "vm", at)
		b.read(ctx, c, t, "vm-explain", at+"/explain")
		if !t.IsOps() {
			b.read(ctx, c, t, "vm-history", at+"/history?page_size=500")
		}
	}
	if job != "" {
		at := scope + "/jobs/" + url.PathEscape(job)
		b.read(ctx, c, t, "job", at)
		b.read(ctx, c, t, "job-explain", at+"/explain")
	}
}

func (b *bundle) read(ctx context.Context, c *client.Client, t command.Target, name, path string) {
	if strings.Contains(path, "{project}") {
		if t.Project == "" {
			return
		}
		path = strings.ReplaceAll(path, "{project}", url.PathEscape(t.Project))
	}
	body, _, err := c.Raw(ctx, path)
	if err != nil {
		b.addJSON("server/"+name+".error.json", b.a.About("", "", "").Failed(err).Problem())
		return
	}
	var indented bytes.Buffer
	if json.Indent(&indented, body, "", "  ") != nil {
		indented.Write(body)
	}
	b.add("server/"+name+".json", indented.Bytes())
}

func (b *bundle) pack() ([]byte, error) {
	var out bytes.Buffer
	zip := gzip.NewWriter(&out)
	archive := tar.NewWriter(zip)
	for i, name := range b.names {
		h := &tar.Header{Name: "hcp-support/" + name, Mode: 0o600, Size: int64(len(b.files[i])), ModTime: b.a.Clock.Now()}
		if err := archive.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := io.Copy(archive, bytes.NewReader(b.files[i])); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), zip.Close())
	return out.Bytes(), err
}

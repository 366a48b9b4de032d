package commands

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

type options struct{ file, name, endpoint string }

func kubeconfigCommand(k command.Kind) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "kubeconfig CLUSTER", Short: "Add a K8s cluster to your kubeconfig", Args: k.App.WantArgs(1, 1, k.Noun),
		Long: "Add a context for a K8s cluster to your kubeconfig, and make it the current one. The file gets no secret: " +
			"kubectl runs hcpctl for credentials that last five minutes, and that follow your role in the project.",
		Example: command.Examples(k.ExampleFor("Merge it into the file that kubectl uses", "kubeconfig"),
			k.ExampleFor("Print it instead", "kubeconfig", "--kubeconfig -")),
		ValidArgsFunction: k.App.CompleteOne(k.Names),
		RunE: func(cmd *cobra.Command, args []string) error {
			cluster, err := k.Get(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			e, err := o.entryFor(k.App, cluster)
			if err != nil {
				return err
			}
			return o.save(k.App, e)
		},
	}
	cmd.Flags().StringVar(&o.file, "kubeconfig", "", "the file, or - to print it (default: the first in KUBECONFIG, or ~/.kube/config)")
	cmd.Flags().StringVar(&o.name, "name", "", "the name of the context (default: that of the cluster)")
	cmd.Flags().StringVar(&o.endpoint, "endpoint", "", "another URL at which this computer reaches the API server, such as that of a tunnel")
	return cmd
}

func (o options) entryFor(app *command.App, c v1.Resource) (entry, error) {
	endpoint, _ := cmp.Or(c.Fields["public_endpoint"], c.Fields["endpoint"]).(string)
	if endpoint == "" {
		return entry{}, hcp.Errorf(hcp.CodeConflict, "no_endpoint", "the cluster has no endpoint yet").WithHint("wait until it has been created")
	}
	if strings.HasSuffix(fmt.Sprint(c.Fields["current_version"]), "-simulated") {
		app.Note("The cluster is simulated, so kubectl finds no API server. make demo-cloud SERVICES=k8s runs a real one.")
	}
	authority := base64.StdEncoding.EncodeToString(fmt.Append(nil, c.Fields["ca_certificate"]))
	cluster := object{"server": endpoint, "certificate-authority-data": authority}
	if o.endpoint != "" {
		if u, err := url.Parse(o.endpoint); err != nil || u.Scheme != "https" || u.Host == "" {
			return entry{}, hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "--endpoint must be a URL such as https://localhost:6443")
		}
		cluster["server"], cluster["tls-server-name"] = o.endpoint, "kubernetes"
	}
	flags, err := connectionFlags(app)
	return entry{context: cmp.Or(o.name, c.Name), isNamed: o.name != "", id: c.ID, cluster: cluster, user: object{"exec": object{
		"apiVersion":      execAPI,
		"command":         "hcpctl",
		"args":            append([]string{c.Kind, "exec-credential", c.ID, "--project=" + string(c.Project)}, flags...),
		"interactiveMode": "Never",
		"installHint":     "Put hcpctl on your PATH.",
	}}}, err
}

// connectionFlags keep kubectl with this server and login, whichever context of hcpctl is current later.
func connectionFlags(app *command.App) (flags []string, _ error) {
	target, err := app.Target()
	if target.ServerVia == "the context "+target.Context {
		flags = append(flags, "--context="+target.Context)
	} else {
		flags = append(flags, "--server="+target.Server)
	}
	files := map[string]string{
		"--config=":     cmp.Or(app.Global.Config, app.Env[command.EnvConfig]), // Another file may have a context of the same name.
		"--token-file=": app.Global.TokenFile,
		"--ca-file=":    app.Global.CAFile,
	}
	for _, flag := range slices.Sorted(maps.Keys(files)) {
		if name := files[flag]; name != "" && name != "-" {
			path, pathErr := filepath.Abs(app.ExpandHome(name))
			flags, err = append(flags, flag+path), cmp.Or(err, pathErr)
		}
	}
	return flags, err
}

func (o options) save(app *command.App, e entry) error {
	if o.file == "-" {
		text, err := e.mergeInto(nil)
		return cmp.Or(err, app.Write(text))
	}
	paths := []string{o.file}
	if o.file == "" {
		paths = filepath.SplitList(app.Env["KUBECONFIG"])
	}
	path := app.ExpandHome(cmp.Or(cmp.Or(paths...), "~/.kube/config"))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := atomicfile.Lock(path)
	if err != nil {
		return err
	}
	defer file.Unlock()
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	files := [][]byte{text}
	for _, name := range paths {
		other, _ := os.ReadFile(app.ExpandHome(name)) // kubectl skips a missing file too.
		files = append(files, other)
	}
	if err := e.checkName(files...); err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_kubeconfig", "%s was not changed: %v", path, err).
			WithHint("use --name to choose another name, or to replace that context")
	}
	if text, err = e.mergeInto(text); err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_kubeconfig", "%s was not changed: %v", path, err).
			WithHint("correct the file, or choose another with --kubeconfig")
	}
	if err = file.Write(text, atomicfile.OwnerOnly); err == nil {
		app.Note("The current context in %s is now %s.", path, e.context)
	}
	return err
}

package inspect

import (
	"context"
	"encoding/json"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// maxBody is more than the API takes as JSON.
const maxBody = 4 << 20

func QueryCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "query PATH", Short: "Send a raw API request and print the response", Args: a.WantArgs(1, 1, "path"),
		Long: "Send a request to the API with your token and an idempotency key, and print the response. {project} in the path is replaced with the current " +
			"project. To see the request that a command sends, run for example hcpctl explain vm create.",
		Example: command.Examples(command.Example("Send a GET request", "query /v1/whoami"),
			command.Example("Fetch all pages of a list, one item per line", "query '/v1/projects/{project}/vms' --all -o jsonl"),
			command.Example("Send a POST request with a body from a file", "query -X POST '/v1/projects/{project}/vms' -d @vm.json")),
		ValidArgsFunction: a.CompleteOne(pathWords),
	}
	method := cmd.Flags().StringP("method", "X", "", "HTTP method (default GET, or POST with --data)")
	data := cmd.Flags().StringP("data", "d", "", "JSON request body: inline JSON, @FILE, or @- for standard input")
	all := cmd.Flags().Bool("all", false, "follow next_page_token and print all pages as one list")
	match := cmd.Flags().String("if-match", "", "ETag for the If-Match header, required for updates; * matches any")
	flag := command.KeyFlag(cmd)
	yes := command.ConfirmFlag(cmd)
	a.CompleteFlag(cmd, "method", func(context.Context, string) ([]string, error) {
		return []string{"GET", "POST", "PUT", "PATCH", "DELETE"}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := queryBody(a, *data)
		if err != nil {
			return err
		}
		verb := strings.ToUpper(*method)
		switch {
		case verb == "" && body != nil:
			verb = "POST"
		case verb == "":
			verb = "GET"
		}
		if *all && verb != "GET" {
			return failure.Usage("invalid_flag", "--all fetches the pages of a list and works only with GET")
		}
		c, path, err := queryTarget(a, args[0])
		if err != nil {
			return err
		}
		if *all {
			return queryPages(cmd.Context(), a, c, path)
		}
		opts := []client.CallOption{client.IfMatch(*match)}
		if verb != "GET" {
			if err := a.Guard(*yes, "query -X "+verb, args, "path", "The request is sent as is, with no further confirmation."); err != nil {
				return err
			}
			opts = append(opts, client.WithKey(a.Key(flag)))
		}
		answer, _, err := c.RawCall(cmd.Context(), verb, path, body, opts...)
		if err != nil {
			return a.About("", "", "").WithKey(*flag).Failed(err)
		}
		if len(answer) == 0 {
			return nil
		}
		return a.PrintRaw(answer)
	}
	return cmd
}

func queryBody(a *command.App, data string) (json.RawMessage, error) {
	if data == "" {
		return nil, nil
	}
	b := []byte(data)
	if name, isFile := strings.CutPrefix(data, "@"); isFile {
		var err error
		if b, err = a.ReadFile(a.ExpandHome(name)); err != nil {
			return nil, failure.Usage("unreadable", "cannot read the request body: %v", err)
		}
	}
	switch b, err := textfile.JSON(b); {
	case err != nil:
		return nil, failure.Usage("invalid_body", "the request body is not valid JSON (to read a file, use @FILE): %v", err)
	case len(b) > maxBody:
		return nil, failure.Usage("too_large", "the request body is larger than %d bytes", maxBody)
	default:
		return b, nil
	}
}

// queryTarget puts the project into the path and checks what would go to another host.
func queryTarget(a *command.App, path string) (*client.Client, string, error) {
	t, err := a.SignedIn()
	if err != nil {
		return nil, "", err
	}
	whole := path
	if strings.Contains(path, "{project}") {
		if t, err = a.InProject(); err != nil {
			return nil, "", err
		}
		whole = strings.ReplaceAll(path, "{project}", url.PathEscape(t.Project))
	}
	if !strings.HasPrefix(whole, "/") || strings.HasPrefix(whole, "//") || strings.ContainsFunc(whole, display.IsControl) ||
		strings.ContainsAny(whole, " {}") {
		return nil, "", failure.Usage("invalid_argument",
			"the path must start with a single / and be URL-encoded, for example /v1/whoami, not %q", path)
	}
	c, err := a.Connect(t)
	return c, whole, err
}

// queryPages reads a list to its end.
func queryPages(ctx context.Context, a *command.App, c *client.Client, path string) error {
	items := []json.RawMessage{}
	for next := path; ; {
		answer, _, err := c.Raw(ctx, next)
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		var page struct {
			Items []json.RawMessage `json:"items"`
			Next  string            `json:"next_page_token"`
		}
		if json.Unmarshal(answer, &page) != nil || page.Items == nil {
			return failure.Usage("no_list", "%s does not return a list, which --all requires", path)
		}
		if items = append(items, page.Items...); page.Next == "" {
			break
		}
		u, err := url.Parse(path)
		if err != nil {
			return failure.Usage("invalid_argument", "invalid path: %v", err)
		}
		q := u.Query()
		q.Set("page_token", page.Next)
		u.RawQuery = q.Encode()
		next = u.String()
	}
	b, err := json.Marshal(command.List[json.RawMessage]{Items: items})
	if err != nil {
		return err
	}
	return a.PrintRaw(b)
}

func pathWords(context.Context, string) ([]string, error) {
	d, err := command.ReadAPIDocument()
	if err != nil {
		return nil, err
	}
	var words []string
	for path, methods := range d.Paths {
		if op := methods["get"]; op != nil {
			words = append(words, path+"\t"+op.Summary)
		}
	}
	return words, nil
}

package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// maxBody is more than the API takes as JSON.
const maxBody = 4 << 20

func (a *app) queryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "query PATH", Short: "Send a raw API request and print the response", Args: a.wantArgs(1, 1, "path"),
		Long: "Send a request to the API with your token and an idempotency key, and print the response. {project} in the path is replaced with the current " +
			"project. To see the request that a command sends, run for example hcpctl explain vm create.",
		Example: examples(example{"Send a GET request", "query /v1/whoami"},
			example{"Fetch all pages of a list, one item per line", "query '/v1/projects/{project}/vms' --all -o jsonl"},
			example{"Send a POST request with a body from a file", "query -X POST '/v1/projects/{project}/vms' -d @vm.json"}),
		ValidArgsFunction: a.completeOne(pathWords),
	}
	method := cmd.Flags().StringP("method", "X", "", "HTTP method (default GET, or POST with --data)")
	data := cmd.Flags().StringP("data", "d", "", "JSON request body: inline JSON, @FILE, or @- for standard input")
	all := cmd.Flags().Bool("all", false, "follow next_page_token and print all pages as one list")
	match := cmd.Flags().String("if-match", "", "ETag for the If-Match header, required for updates; * matches any")
	flag := keyFlag(cmd)
	yes := confirmFlag(cmd)
	a.completeFlag(cmd, "method", func(context.Context, string) ([]string, error) {
		return []string{"GET", "POST", "PUT", "PATCH", "DELETE"}, nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := a.queryBody(*data)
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
			return usage("invalid_flag", "--all fetches the pages of a list and works only with GET")
		}
		c, path, err := a.queryTarget(args[0])
		if err != nil {
			return err
		}
		if *all {
			return a.queryPages(cmd.Context(), c, path)
		}
		opts := []client.CallOption{client.IfMatch(*match)}
		if verb != "GET" {
			if err := a.guard(*yes, "query -X "+verb, args, "path", "The request is sent as is, with no further confirmation."); err != nil {
				return err
			}
			opts = append(opts, client.WithKey(a.key(flag)))
		}
		answer, _, err := c.RawCall(cmd.Context(), verb, path, body, opts...)
		if err != nil {
			return a.about("", "", "").withKey(*flag).failed(err)
		}
		if len(answer) == 0 {
			return nil
		}
		return a.printRaw(answer)
	}
	return cmd
}

func (a *app) queryBody(data string) (json.RawMessage, error) {
	if data == "" {
		return nil, nil
	}
	b := []byte(data)
	if name, isFile := strings.CutPrefix(data, "@"); isFile {
		var err error
		if b, err = a.readFile(a.expandHome(name)); err != nil {
			return nil, usage("unreadable", "cannot read the request body: %v", err)
		}
	}
	switch b, err := textfile.JSON(b); {
	case err != nil:
		return nil, usage("invalid_body", "the request body is not valid JSON (to read a file, use @FILE): %v", err)
	case len(b) > maxBody:
		return nil, usage("too_large", "the request body is larger than %d bytes", maxBody)
	default:
		return b, nil
	}
}

// queryTarget puts the project into the path and checks what would go to another host.
func (a *app) queryTarget(path string) (*client.Client, string, error) {
	t, err := a.signedIn()
	if err != nil {
		return nil, "", err
	}
	whole := path
	if strings.Contains(path, "{project}") {
		if t, err = a.inProject(); err != nil {
			return nil, "", err
		}
		whole = strings.ReplaceAll(path, "{project}", url.PathEscape(t.project))
	}
	if !strings.HasPrefix(whole, "/") || strings.HasPrefix(whole, "//") || strings.ContainsFunc(whole, isControl) || strings.ContainsAny(whole, " {}") {
		return nil, "", usage("invalid_argument", "the path must start with a single / and be URL-encoded, for example /v1/whoami, not %q", path)
	}
	c, err := a.connect(t)
	return c, whole, err
}

// queryPages reads a list to its end.
func (a *app) queryPages(ctx context.Context, c *client.Client, path string) error {
	items := []json.RawMessage{}
	for next := path; ; {
		answer, _, err := c.Raw(ctx, next)
		if err != nil {
			return a.about("", "", "").failed(err)
		}
		var page struct {
			Items []json.RawMessage `json:"items"`
			Next  string            `json:"next_page_token"`
		}
		if json.Unmarshal(answer, &page) != nil || page.Items == nil {
			return usage("no_list", "%s does not return a list, which --all requires", path)
		}
		if items = append(items, page.Items...); page.Next == "" {
			break
		}
		u, err := url.Parse(path)
		if err != nil {
			return usage("invalid_argument", "invalid path: %v", err)
		}
		q := u.Query()
		q.Set("page_token", page.Next)
		u.RawQuery = q.Encode()
		next = u.String()
	}
	b, err := json.Marshal(list[json.RawMessage]{items})
	if err != nil {
		return err
	}
	return a.printRaw(b)
}

func pathWords(context.Context, string) ([]string, error) {
	d, err := readAPIDocument()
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

// printRaw prints what is JSON in the asked form, and any other body as it is.
func (a *app) printRaw(body []byte) error {
	isJSON := json.Valid(body)
	switch {
	case !isJSON && !a.isForPeople():
		return &failure{Code: "INTERNAL_ERROR", Reason: reasonBadAnswer, Message: "the response is not JSON", Try: a.commandLine("query", "/v1/version")}
	case !isJSON:
		return a.write(a.onScreen(body))
	case a.isDocument() || a.isForPeople():
		return a.printDocument(json.RawMessage(bytes.TrimSpace(body))) // the fields in the server's order
	case a.global.output != formatJSONLines && a.global.output != formatColumns:
		return usage("invalid_flag", "query does not support -o %s; use json, jsonl, yaml, jsonpath, go-template or custom-columns", a.global.output)
	}
	var page struct{ Items []json.RawMessage }
	if json.Unmarshal(body, &page) != nil || page.Items == nil {
		page.Items = []json.RawMessage{body}
	}
	return printItems(a, listing[any]{}, untypedItems(page.Items))
}

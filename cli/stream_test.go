package cli

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clock"
)

// noWaitClock fires each timer of up to the watch interval at once, after calling onPause if that is set.
type noWaitClock struct {
	clock.Clock
	onPause func()
}

func (c noWaitClock) AfterFunc(d time.Duration, f func()) func() bool {
	if d > command.WatchEvery {
		return c.Clock.AfterFunc(d, f)
	}
	if c.onPause != nil {
		c.onPause()
	}
	return c.Clock.AfterFunc(0, f)
}

// watchingCommands returns the arguments of every command that watches.
func watchingCommands(t *testing.T) [][]string {
	t.Helper()
	commands := [][]string{{"event", "watch"}, {"watch", "event"}, {"watch", "vm"}, {"watch", "zone"}}
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		if cmd.Flags().Lookup("watch") != nil {
			commands = append(commands, append(strings.Fields(cmd.CommandPath())[1:], "--watch"))
		}
		for _, child := range cmd.Commands() {
			walk(child)
		}
	}
	walk(newRoot(command.NewApp(command.Program{Clock: clock.Real(), Env: command.Environment{}, Kinds: walkedKinds()})))
	return commands
}

// watchBatches runs a watch until it has printed several batches, and returns its output.
func watchBatches(t *testing.T, s *sampleServer, args []string) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var lists atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sample := httptest.NewRecorder()
		s.serve(sample, r)
		body := sample.Body.String()
		if strings.HasSuffix(r.URL.Path, "/events") {
			if r.URL.Query().Has("cursor") {
				cancel()
			}
			body = strings.Repeat(body, 3)
		} else if strings.HasSuffix(r.URL.Path, "/resources") { // A table looks up the names of references, which is no batch.
			body = `{"items": []}`
		} else if n := lists.Add(1); n > 3 && !strings.Contains(r.URL.Path, "/vms") {
			cancel()
		} else { // Each response describes other objects.
			body = strings.ReplaceAll(body, "web-1", "web-"+strings.Repeat("x", int(n)))
		}
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	r := newRun(t).against(server.URL)
	r.ctx, r.clock = ctx, noWaitClock{Clock: r.clock}
	return r.hcpctl(args...).expect(t, hcp.ExitInterrupted, "", "").out
}

func decodeAll(decode func(any) error) (count int, err error) {
	for ; ; count++ {
		var document map[string]any
		if err := decode(&document); errors.Is(err, io.EOF) {
			return count, nil
		} else if err != nil || len(document) == 0 {
			return count, errors.Join(err, errors.New("a document is not an object"))
		}
	}
}

// countRows counts the rows below the headings, which must be the only row that starts as they do.
func countRows(rows [][]string, err error) (int, error) {
	if err != nil || len(rows) == 0 {
		return 0, err
	}
	if slices.ContainsFunc(rows[1:], func(row []string) bool { return row[0] == rows[0][0] }) {
		err = errors.New("the headings are repeated")
	}
	return len(rows) - 1, err
}

// S9: a watch repeated its CSV and custom-columns headings, and ran its YAML documents together.
func TestEveryWatchPrintsOneValidStream(t *testing.T) {
	t.Parallel()
	lines := func(out string) (int, error) { return strings.Count(out, "\n"), nil }
	table := func(out string) (int, error) {
		var rows [][]string
		for line := range strings.Lines(out) {
			rows = append(rows, strings.Fields(line))
		}
		return countRows(rows, nil)
	}
	jsonLines := func(out string) (int, error) {
		n, err := decodeAll(json.NewDecoder(strings.NewReader(out)).Decode)
		if n != strings.Count(out, "\n") {
			err = errors.Join(err, errors.New("an object spans lines"))
		}
		return n, err
	}
	yamlDocuments := func(out string) (int, error) { return decodeAll(yaml.NewDecoder(strings.NewReader(out)).Decode) }
	csvRows := func(out string) (int, error) { return countRows(csv.NewReader(strings.NewReader(out)).ReadAll()) }
	parsers := map[string]func(string) (int, error){
		"table": table, "wide": table, "custom-columns=HEAD:.id": table, "json": jsonLines, "jsonl": jsonLines, "table --jq {a:1}": jsonLines,
		"csv": csvRows, "csv-raw": csvRows,
		"yaml": yamlDocuments, "yaml --jq {a:1},{b:2}": yamlDocuments, "name": lines, "jsonpath=x{.id}": lines, "go-template=x{{.id}}": lines,
	}
	for _, format := range command.Formats {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(parsers)), func(k string) bool { return strings.HasPrefix(k, format) }) {
			t.Errorf("the output format %s has no parser in this test", format)
		}
	}
	s := newSampleServer(t)
	s.name = "web-1"
	for _, command := range watchingCommands(t) {
		for format, parse := range parsers {
			t.Run(strings.Join(command, " ")+" "+format, func(t *testing.T) {
				t.Parallel()
				if slices.Contains(command, "event") && (format == "table" || format == "wide") {
					parse = lines // Events are log lines without headings.
				}
				out := watchBatches(t, s, slices.Concat(command, []string{"-o"}, strings.Fields(format)))
				if n, err := parse(out); err != nil || n < 3 {
					t.Errorf("%d items, %v:\n%s", n, err, out)
				}
			})
		}
	}
}

// S9: the watches of VMs and events ignored --columns in a table. In other formats they still do.
func TestWatchesHonourColumnsAndNoHeaders(t *testing.T) {
	t.Parallel()
	s := newSampleServer(t)
	s.name = "web-1"
	for command, want := range map[string]string{
		"watch vm --columns name":                     `^NAME\n(web-x+\n)+$`,
		"watch vm --columns name -o csv --no-headers": `^(web-x+\n)+$`,
		"event watch --columns type":                  `^TYPE\n(\S+\n)+$`,
		"watch vm --columns name -o jsonl":            `^(\{.*\}\n)+$`,
		"event watch --columns type -o json":          `^(\{.*\}\n)+$`,
		"event watch -o yaml --jq empty":              `^$`,
	} {
		if out := watchBatches(t, s, strings.Fields(command)); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s printed:\n%s", command, out)
		}
	}
}

// S9: a watch with a selector printed the deletion of every VM in the project, once for each event.
func TestAWatchReportsOnlyTheDeletionsThatItSelects(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]string{
		"-l app=x": "initial vm_1, deleted vm_1",
		"":         "initial vm_1, deleted vm_2, deleted vm_1",
	} {
		ctx, cancel := context.WithCancel(t.Context())
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch q := r.URL.Query(); {
			case q.Has("cursor"):
				cancel()
			case q.Get("filter") == "id = vm_2": // This VM has no labels, and is deleted before it is printed.
				var page v1.Page[hcp.VMView]
				if q.Has("deleted") && !q.Has("label") {
					page.Items = []hcp.VMView{{ID: "vm_2"}}
				}
				answer(w, http.StatusOK, page)
			case strings.HasSuffix(r.URL.Path, "/events"):
				for i, vm := range []hcp.VMID{"vm_2", "vm_2", "vm_1", "vm_1"} {
					event, _ := json.Marshal(v1.Event{ID: "evt_1", VM: vm})
					_, _ = fmt.Fprintf(w, "id: %d\ndata: %s\n\n", i+1, event)
				}
			case strings.HasSuffix(r.URL.Path, "/vms"):
				answer(w, http.StatusOK, v1.Page[hcp.VMView]{Items: []hcp.VMView{{ID: "vm_1", Name: "mine"}}})
			default:
				refuse(w, hcp.NotFound("vm"), r.URL.Path)
			}
		}))
		t.Cleanup(server.Close)
		r := newRun(t).against(server.URL)
		r.ctx, r.clock = ctx, noWaitClock{Clock: r.clock}
		args := append(strings.Fields("vm list --watch "+flags), "--jq", `.type + " " + .object.id`)
		out := r.hcpctl(args...).expect(t, hcp.ExitInterrupted, "", "").out
		cancel()
		if got := strings.ReplaceAll(strings.TrimSpace(out), "\n", ", "); got != want {
			t.Errorf("with %q: got %s, want %s", flags, got, want)
		}
	}
}

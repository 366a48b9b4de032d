package system

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func systemStore(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "store", Short: "Show database size and retention by table", Args: a.WantArgs(0, 0, ""),
		Long: "Show database size by table. KEPT is the retention period (history.keep, history.keep_audit). DUE is the number of older rows, which " +
			"the next purge deletes unless they are still referenced. DEAD rows are waiting for PostgreSQL's vacuum. Free space is reused for new rows.",
		Example: command.Examples(command.Example("Find the largest tables", "system store"),
			command.Example("Print JSON for a script", "system store -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			s, err := o.StoreSize(cmd.Context())
			if err != nil {
				return a.About("", "", "").Failed(err)
			}
			if a.Global.Output != command.FormatTable && a.Global.Output != command.FormatWide {
				return command.ShowOne(a, command.Listing[v1.StoreSize]{Noun: "stores", Name: func(s v1.StoreSize) string { return s.Engine }}, s)
			}
			if err := a.Describe(a.IO.Out,
				[][2]string{{"Database", s.Engine}, {"Size", megabytes(s.Bytes)}, {"Free", megabytes(s.FreeBytes)}}); err != nil {
				return err
			}
			return a.TableBelow(func() error { return command.PrintTable(a, tableSizes, s.Tables) })
		},
	}
}

var tableSizes = command.Listing[v1.TableSize]{Noun: "tables", Name: func(t v1.TableSize) string { return t.Name },
	Columns: []command.Column[v1.TableSize]{
		{Head: "TABLE", Keep: true, Cell: func(_ *command.App, t v1.TableSize) string { return t.Name }},
		{Head: "ROWS", Right: true, Keep: true, Cell: func(_ *command.App, t v1.TableSize) string { return strconv.FormatInt(t.Rows, 10) }},
		{Head: "SIZE", Right: true, Keep: true, Cell: func(_ *command.App, t v1.TableSize) string { return megabytes(t.Bytes) }},
		{Head: "OLDEST", Cell: func(a *command.App, t v1.TableSize) string {
			if t.Oldest == nil {
				return ""
			}
			return a.When(*t.Oldest)
		}},
		{Head: "KEPT", Cell: func(_ *command.App, t v1.TableSize) string {
			if keep, err := time.ParseDuration(t.KeepFor); err == nil && keep%(24*time.Hour) == 0 {
				return strconv.Itoa(int(keep/(24*time.Hour))) + "d"
			}
			return t.KeepFor
		}},
		{Head: "DUE", Right: true, Cell: func(_ *command.App, t v1.TableSize) string { return strconv.FormatInt(t.Due, 10) }},
		{Head: "DEAD", Right: true, Cell: func(_ *command.App, t v1.TableSize) string { return strconv.FormatInt(t.Dead, 10) }},
	}}

func megabytes(n int64) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f MB", float64(n)/1e6)
}

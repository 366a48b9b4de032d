package cli

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) systemStore() *cobra.Command {
	return &cobra.Command{
		Use: "store", Short: "Show database size and retention by table", Args: a.wantArgs(0, 0, ""),
		Long: "Show database size by table. KEPT is the retention period (history.keep, history.keep_audit). DUE is the number of older rows, which " +
			"the next purge deletes unless they are still referenced. DEAD rows are waiting for PostgreSQL's vacuum. Free space is reused for new rows.",
		Example: examples(example{"Find the largest tables", "system store"}, example{"Print JSON for a script", "system store -o json"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			s, err := o.StoreSize(cmd.Context())
			if err != nil {
				return a.about("", "", "").failed(err)
			}
			if a.global.output != formatTable && a.global.output != formatWide {
				return showOne(a, listing[v1.StoreSize]{noun: "stores", name: func(s v1.StoreSize) string { return s.Engine }}, s)
			}
			if err := a.describe(a.io.Out, [][2]string{{"Database", s.Engine}, {"Size", megabytes(s.Bytes)}, {"Free", megabytes(s.FreeBytes)}}); err != nil {
				return err
			}
			return a.tableBelow(func() error { return printTable(a, tableSizes, s.Tables) })
		},
	}
}

var tableSizes = listing[v1.TableSize]{noun: "tables", name: func(t v1.TableSize) string { return t.Name }, columns: []column[v1.TableSize]{
	{head: "TABLE", keep: true, cell: func(_ *app, t v1.TableSize) string { return t.Name }},
	{head: "ROWS", right: true, keep: true, cell: func(_ *app, t v1.TableSize) string { return strconv.FormatInt(t.Rows, 10) }},
	{head: "SIZE", right: true, keep: true, cell: func(_ *app, t v1.TableSize) string { return megabytes(t.Bytes) }},
	{head: "OLDEST", cell: func(a *app, t v1.TableSize) string {
		if t.Oldest == nil {
			return ""
		}
		return a.when(*t.Oldest)
	}},
	{head: "KEPT", cell: func(_ *app, t v1.TableSize) string {
		if keep, err := time.ParseDuration(t.KeepFor); err == nil && keep%(24*time.Hour) == 0 {
			return strconv.Itoa(int(keep/(24*time.Hour))) + "d"
		}
		return t.KeepFor
	}},
	{head: "DUE", right: true, cell: func(_ *app, t v1.TableSize) string { return strconv.FormatInt(t.Due, 10) }},
	{head: "DEAD", right: true, cell: func(_ *app, t v1.TableSize) string { return strconv.FormatInt(t.Dead, 10) }},
}}

func megabytes(n int64) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f MB", float64(n)/1e6)
}

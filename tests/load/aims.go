package load

import (
	"fmt"
	"strconv"
	"strings"
)

// aim is one promise about speed or size, for two cores with the embedded store and a
// simulated hypervisor without delay.
type aim struct {
	what    string // what measured names
	limit   float64
	atLeast bool
	unit    string
}

// The names by which the sections tell what they measured.
const (
	aimAccept      = "create accepted, p50 at 1 client"
	aimDone        = "create done, p50 at 1 client"
	aimCreates     = "creates per second, 64 clients"
	aimStops       = "stops per second, 64 clients"
	aimCreateCPU   = "CPU time per create, 64 clients"
	aimStopCPU     = "CPU time per stop, 64 clients"
	aimAcceptRate  = "accept rate at 64 clients, relative to the store alone"
	aimFullList    = "list of 1,000, p50"
	aimResident    = "resident memory at 1,000 VMs"
	aimList        = "list of 100 at 20,000 VMs and 100 requests/s, p95"
	aimGet         = "get at 20,000 VMs and 100 requests/s, p95"
	aimFarPage     = "page 1,000 of 100,000 VMs, relative to page 1"
	aimScale       = "CPU time per create at 100,000 VMs, relative to 100 VMs"
	aimRestart     = "restart to ready at 100,000 VMs"
	aimIdle        = "memory of an idle actor"
	aimMillion     = "actors in memory with 1,000,000 idle VMs"
	aimEvents      = "CPU time per create with publishing and metering, relative to without"
	aimMoveTime    = "move, relative to converting and copying the disk by hand"
	aimMoveMemory  = "memory after a move of 10 GiB, relative to 1 GiB"
	aimFairness    = "worst p95 beside a heavy tenant, relative to cheap callers"
	aimGraph       = "graph query at 100,000 resources, relative to 1,000"
	aimUsage       = "usage report of a month for 10,000 VMs, relative to 1,000"
	aimTerraform   = "OpenTofu plan of 1,000 VMs, relative to 100"
	aimPorts       = "CPU time per added port beside 5,000 ports, relative to 500"
	aimRules       = "CPU time per added rule in a group of 1,000, relative to 10"
	aimClientStart = "hcpctl --help"

	aimConsoleBytes = "first load of the web console, gzipped"
	aimConsoleList  = "time until the console's list of 10,000 VMs is usable, relative to 100"

	aimDatabaseRate     = "pgbench on a managed database, relative to PostgreSQL set up by hand"
	aimClusterStart     = "time from booted VMs to a Ready Kubernetes cluster, relative to kubeadm by hand"
	aimDatabaseFailover = "time until a database's endpoint takes writes again, relative to Patroni's failover"
	aimAgentMemory      = "peak resident memory of hcp-agent"
	aimEdgeCPU          = "CPU per request of an HTTP load balancer, relative to HAProxy configured by hand"
	aimEncryptCPU       = "CPU per encryption of 1 KiB in Vault's protocol, relative to Vault's development server"

	aimCreateSQLite   = "CPU time per create on SQLite, relative to 99396fb"
	aimStopSQLite     = "CPU time per stop on SQLite, relative to 99396fb"
	aimListSQLite     = "CPU time per repeated list of 1,000 on SQLite, relative to 99396fb"
	aimBytesSQLite    = "database bytes per create on SQLite, relative to 99396fb"
	aimCreatePostgres = "CPU time per create on PostgreSQL, relative to 99396fb"
	aimStopPostgres   = "CPU time per stop on PostgreSQL, relative to 99396fb"
	aimListPostgres   = "CPU time per repeated list of 1,000 on PostgreSQL, relative to 99396fb"
	aimBytesPostgres  = "database bytes per create on PostgreSQL, relative to 99396fb"
	aimIdleCPU        = "idle CPU at 100,000 VMs, relative to 99396fb"
	aimDrift          = "time to notice a power-off at 100,000 VMs, relative to 99396fb"
	aimPeakMemory     = "peak memory at 1,000,000 VMs, relative to 99396fb"
	aimGrowth         = "CPU time of the last 1,000 of 10,000 creates on PostgreSQL, relative to the first"
	aimPeakNoMetrics  = "peak memory at 1,000,000 VMs without VM metrics, relative to 99396fb"
	aimNodes          = "CPU time per operation with three nodes, relative to one"
	aimLibvirt        = "time to create 20 VMs on libvirt, relative to virsh"
)

func aims() []aim {
	return []aim{
		{aimAccept, 2, false, "ms"}, {aimDone, 15, false, "ms"}, {aimCreates, 1000, true, "/s"}, {aimStops, 2000, true, "/s"},
		{aimCreateCPU, 2, false, "ms"}, {aimStopCPU, 1, false, "ms"}, {aimAcceptRate, 60, true, "%"}, {aimFullList, 30, false, "ms"},
		{aimResident, 120, false, "MiB"}, {aimList, 20, false, "ms"}, {aimGet, 5, false, "ms"}, {aimFarPage, 1.5, false, "x"},
		{aimScale, 1.2, false, "x"}, {aimRestart, 5, false, "s"}, {aimIdle, 4, false, "KiB"}, {aimMillion, 100, false, "actors"},
		{aimEvents, 1.15, false, "x"}, {aimMoveTime, 2, false, "x"}, {aimMoveMemory, 1.2, false, "x"},
		{aimFairness, 3, false, "x"}, {aimGraph, 1.5, false, "x"}, {aimClientStart, 50, false, "ms"},
		{aimUsage, 12, false, "x"}, {aimTerraform, 12, false, "x"}, {aimPorts, 1.5, false, "x"}, {aimRules, 2, false, "x"},
		{aimCreateSQLite, 0.6, false, "x"}, {aimStopSQLite, 0.6, false, "x"}, {aimListSQLite, 0.35, false, "x"},
		{aimBytesSQLite, 0.5, false, "x"}, {aimCreatePostgres, 0.5, false, "x"}, {aimStopPostgres, 0.5, false, "x"},
		{aimListPostgres, 0.35, false, "x"}, {aimBytesPostgres, 0.5, false, "x"}, {aimIdleCPU, 0.1, false, "x"},
		{aimDrift, 1, false, "x"}, {aimPeakMemory, 0.5, false, "x"}, {aimPeakNoMetrics, 0.5, false, "x"}, {aimGrowth, 1.2, false, "x"},
		{aimNodes, 1.3, false, "x"}, {aimLibvirt, 1.2, false, "x"},
		{aimConsoleBytes, 350, false, "kB"}, {aimConsoleList, 1.5, false, "x"},
		{aimDatabaseRate, 0.95, true, "x"}, {aimDatabaseFailover, 1.1, false, "x"}, {aimAgentMemory, 30, false, "MiB"},
		{aimClusterStart, 1.2, false, "x"}, {aimEdgeCPU, 1.1, false, "x"}, {aimEncryptCPU, 0.5, false, "x"},
	}
}

func (a aim) isMet(value float64) bool { return value == a.limit || value > a.limit == a.atLeast }

// row of the table of aims.
func (a aim) row(value float64) string {
	bound, met := "at most", "**missed**"
	if a.atLeast {
		bound = "at least"
	}
	if a.isMet(value) {
		met = "met"
	}
	return fmt.Sprintf("| %s | %s %s | %s | %s |", a.what, bound, a.print(a.limit), a.print(value), met)
}

func (a aim) print(value float64) string {
	return strings.Replace(figure(value)+" "+a.unit, " /", "/", 1)
}

// figure prints three digits that count, and never an exponent.
func figure(v float64) string {
	switch {
	case v >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v >= 10:
		return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
	}
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(v, 'f', 2, 64), "0"), ".")
}

// judge is the table of all aims: those measured now, and the others as the table
// before has them, since a run may be of one section only.
func judge(measured map[string]float64, before string) string {
	var b strings.Builder
	b.WriteString("| Metric | Target | Measured | |\n|---|---|---|---|\n")
	for _, a := range aims() {
		row := fmt.Sprintf("| %s | | not measured | |", a.what)
		if value, ok := measured[a.what]; ok {
			row = a.row(value)
		} else {
			for line := range strings.Lines(before) {
				if strings.HasPrefix(line, "| "+a.what+" |") {
					row = strings.TrimSpace(line)
				}
			}
		}
		b.WriteString(row + "\n")
	}
	return b.String()
}

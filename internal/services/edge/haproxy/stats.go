package haproxy

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

// The keys of the table counters, which are also the names of their metrics.
const (
	requestsDenied      = "requests_denied"
	requestsRateLimited = "requests_rate_limited"
	wafMatches          = "waf_matches"
	// WAFFailures counts the requests that the WAF did not judge.
	WAFFailures = "waf_failures"
)

// requestsUnanswered counts the requests whose target has closed the connection, and that got no status from HAProxy either.
const requestsUnanswered = "requests_unanswered"

// counterMetrics has all keys of that table.
var counterMetrics = map[string]string{
	requestsDenied:      requestsDenied,
	requestsRateLimited: requestsRateLimited,
	wafMatches:          wafMatches,
	WAFFailures:         WAFFailures,
	"HIT":               "cache_hits",
	"MISS":              "cache_misses",
	"STALE":             "cache_stale_hits",
	"PASS":              "cache_passes",
}

// frontendMetrics has columns of "show stat".
var frontendMetrics = map[string]string{
	"conn_tot": "connections",
	"dcon":     "connections_rejected",
	"req_tot":  "requests",
	"ereq":     "requests_invalid",
	"hrsp_2xx": "responses_2xx",
	"hrsp_3xx": "responses_3xx",
	"hrsp_4xx": "responses_4xx",
	"hrsp_5xx": "responses_5xx",
	"bin":      "received_bytes",
	"bout":     "sent_bytes",
}

var (
	counterEntry = regexp.MustCompile(`key=(\w+) .* http_req_cnt=(\d+)`)
	workerEntry  = regexp.MustCompile(`(?m)^(\d+) +worker `)
)

// Workers returns the process IDs in the master's answer to "show proc". The current worker is the first.
func Workers(processes string) (ids []string) {
	for _, match := range workerEntry.FindAllStringSubmatch(processes, -1) {
		ids = append(ids, match[1])
	}
	return ids
}

// Info is a worker's answer to "show info".
type Info string

// Serves reports whether the worker accepts connections, and has the Setup of a version.
func (i Info) Serves(version string) bool {
	return strings.Contains(string(i), "\ndescription: "+version+"\n") && !i.IsStopping()
}

// IsStopping reports whether the worker only finishes its connections.
func (i Info) IsStopping() bool { return strings.Contains(string(i), "\nStopping: 1\n") }

// Stats are those of one worker.
type Stats struct {
	// Counters start at 0 in each worker. Their keys are the names of metrics.
	Counters        map[string]int64
	OpenConnections int64
	// Targets has IsBusy set for all that have requests.
	Targets map[string]balancer.TargetStatus
}

// ParseStats reads a worker's answers to "show stat" and "show table counters".
func ParseStats(stat, counters string) (Stats, error) {
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(stat, "# "))).ReadAll()
	if err != nil || len(rows) < 2 || !strings.HasPrefix(counters, "# table") {
		return Stats{}, fmt.Errorf("HAProxy sent %.100q and %.100q instead of its statistics", stat, counters)
	}
	s := Stats{Counters: map[string]int64{requestsUnanswered: 0}, Targets: map[string]balancer.TargetStatus{}}
	columns := map[string]int{}
	for i, name := range rows[0] {
		columns[name] = i
	}
	for _, row := range rows[1:] {
		cell := func(name string) string { return row[columns[name]] }
		switch proxy, server := cell("pxname"), cell("svname"); {
		case proxy == "clients":
			s.OpenConnections = number(cell("scur"))
			for column, metric := range frontendMetrics {
				s.Counters[metric] = number(cell(column))
			}
		case strings.HasPrefix(proxy, routePrefix) && server == "BACKEND":
			// On a client's later requests, HAProxy passes the close on instead of sending 502, and counts no error. Of a
			// backend's requests, stot has all, scur the running ones, and req_tot those that have ended with a status.
			s.Counters[requestsUnanswered] += max(number(cell("stot"))-number(cell("scur"))-number(cell("req_tot")), 0)
		case strings.HasPrefix(proxy, routePrefix) && cell("check_status") != "":
			status := health(cell("status"), strings.TrimPrefix(cell("check_status"), "* "), cell("check_code"))
			status.IsBusy = number(cell("scur")) > 0
			s.Targets[server] = status
		}
	}
	for _, metric := range counterMetrics {
		s.Counters[metric] = 0
	}
	for _, match := range counterEntry.FindAllStringSubmatch(counters, -1) {
		s.Counters[counterMetrics[match[1]]] = number(match[2])
	}
	return s, nil
}

// number takes an empty cell for 0.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// health leaves Cause empty if the status of the last check was lost in a reload.
func health(state, check, status string) balancer.TargetStatus {
	if check == "INI" {
		return balancer.TargetStatus{Health: balancer.Checking}
	}
	if !strings.HasPrefix(state, "DOWN") {
		return balancer.TargetStatus{Health: balancer.Healthy}
	}
	t := balancer.TargetStatus{Health: balancer.Unhealthy}
	switch check {
	case "L4CON", "SOCKERR":
		t.Cause = "the connection was refused or reset; check the port, and that the server listens on the target's address"
	case "L4TOUT":
		t.Cause = "the connection timed out; check that the server runs, and that its security groups admit the subnet"
	case "L7TOUT":
		t.Cause = "the health check got no response in time"
	case "L7STS":
		if number(status) > 0 {
			t.Cause = "the health check got status " + status
		}
	default:
		t.Cause = "the health check got an invalid response; check the route's protocol"
	}
	return t
}

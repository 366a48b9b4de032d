package fleet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// The statuses have only the fields that matter. The long part containers meets the real ones.
func TestEachFailureIsNamed(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	container := func(text string) string { return `{"containerStatuses": [{` + text + `}]}` }
	const oom = `"lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137, "finishedAt": "2027-01-01T%s:00Z"}}, "restartCount": 1`
	for _, c := range []struct {
		status string
		s      symptoms
		want   string
	}{
		{container(`"state": {"waiting": {"reason": "ContainerCreating"}}`), symptoms{downFor: time.Hour}, " false"},
		{container(`"state": {"running": {}}`), symptoms{runningFor: 59 * time.Second, checkError: syscall.ECONNREFUSED}, " false"},
		{container(`"state": {"running": {}}`), symptoms{runningFor: time.Minute, checkError: syscall.ECONNREFUSED}, "port_closed true"},
		{container(`"state": {"running": {}}`), symptoms{runningFor: time.Minute, checkError: errors.New("503")}, "health_check_failed true"},
		{container(`"state": {"waiting": {"reason": "ErrImagePull"}}`), symptoms{downFor: time.Second}, "image_pull_failed false"},
		{container(`"state": {"waiting": {"reason": "ImagePullBackOff"}}`), symptoms{downFor: time.Minute}, "image_pull_failed true"},
		{container(`"state": {"terminated": {"reason": "Completed"}}, "restartCount": 1`), symptoms{}, "crashed false"},
		{container(`"lastState": {"terminated": {"reason": "Error", "exitCode": 1}}, "restartCount": 2`), symptoms{}, "crashed true"},
		{container(`"lastState": {"terminated": {"reason": "StartError"}}, "restartCount": 2`), symptoms{}, "start_failed true"},
		{container(fmt.Sprintf(oom, "11:55")), symptoms{isHealthy: true}, "out_of_memory false"},
		{container(fmt.Sprintf(oom, "11:45")), symptoms{isHealthy: true}, " false"},
		{`{"conditions": [{"type": "PodScheduled", "reason": "Unschedulable"}]}`, symptoms{}, "no_capacity false"},
		{`{"phase": "Failed", "reason": "Evicted"}`, symptoms{}, "evicted false"},
		{`{"phase": "Succeeded"}`, symptoms{wasHealthy: true}, "evicted false"},
		{`{"phase": "Failed", "message": "Pod ephemeral local storage usage exceeds the total limit"}`, symptoms{}, "evicted true"},
		{`{"initContainerStatuses": [{"restartCount": 2, "lastState": {"terminated": {}}}]}`, symptoms{}, "source_unavailable true"},
		{`{"initContainerStatuses": [{"state": {"terminated": {}}, "lastState": {"terminated": {}}}]}`, symptoms{}, " false"},
	} {
		if err := json.Unmarshal([]byte(c.status), &c.s.pod.Status); err != nil {
			t.Fatal(err)
		}
		p := diagnose(c.s, workload.Revision{}, workload.Limits{StartSeconds: 60}, now)
		if got := fmt.Sprint(p.Reason, " ", p.IsFinal); got != c.want {
			t.Errorf("%s: got %q, want %q", c.status, got, c.want)
		}
	}
}

func TestAReplicaThatKeepsFailingIsReplaced(t *testing.T) {
	crashing := workload.Problem{Reason: workload.Crashed, IsFinal: true}
	for _, c := range []struct {
		s       symptoms
		problem workload.Problem
		want    bool
	}{
		{symptoms{downFor: 59 * time.Second}, crashing, false},
		{symptoms{downFor: time.Minute}, crashing, true},
		{symptoms{downFor: time.Hour}, workload.Problem{}, false}, // It is pulling a large image.
		{symptoms{downFor: replaceAfter, wasHealthy: true}, workload.Problem{}, true},
	} {
		if got := isBeyondHope(c.s, c.problem, workload.Limits{StartSeconds: 60}); got != c.want {
			t.Errorf("%+v after %v: got %v", c.problem, c.s.downFor, got)
		}
	}
}

func TestALongLogLineIsCutAndCostsNoOther(t *testing.T) {
	const stamp = "2027-01-01T12:00:00.123456789Z "
	var got []int
	stream := strings.NewReader(stamp + strings.Repeat("x", 9000) + "\n" + stamp + "\n" + stamp + "crlf\r\n" + stamp + "end")
	readLines(bufio.NewReaderSize(stream, workload.MaxLineBytes), func(l workload.Line) { got = append(got, len(l.Text)) })
	if want := fmt.Sprint([]int{workload.MaxLineBytes - len(stamp), 0, 4, 3}); fmt.Sprint(got) != want {
		t.Errorf("the lengths are %v, want %s", got, want)
	}
}

func TestAnImageIsResolvedWithATokenThroughTheMirror(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case r.URL.Path == "/token" && user+password == "robotsesame":
			_, _ = fmt.Fprint(w, `{"token": "granted"}`)
		case r.Header.Get("Authorization") != "Bearer granted":
			w.Header().Set("WWW-Authenticate", `Bearer realm="http://192.0.2.9/token",service="mirror"`)
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.String() == "/v2/cache/library/python/manifests/latest?ns=docker.io":
			w.Header().Set("Content-Type", "application/vnd.oci.image.index.v1+json")
			w.Header().Set("Content-Length", "2")
			w.Header().Set("Docker-Content-Digest", digest)
		case strings.HasSuffix(r.URL.Path, "/manifests/bare"):
			w.Header().Set("Content-Type", "application/vnd.oci.image.index.v1+json")
			_, _ = fmt.Fprint(w, "{}")
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	var dialed []string
	client := registryClient(func(ctx context.Context, network, address string) (net.Conn, error) {
		dialed = append(dialed, address)
		if address != "192.0.2.9:80" {
			return nil, syscall.EHOSTUNREACH
		}
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}, nil)
	login := &workload.Login{Username: "robot", Password: "sesame"}
	for _, c := range []struct {
		revision workload.Revision
		want     string
	}{
		{workload.Revision{Image: "python", Login: login}, digest},
		{workload.Revision{Image: "python:bare", Login: login}, "sha256:44136fa355b3678a"},
		{workload.Revision{Image: "python"}, "denies access"},
		{workload.Revision{Image: "python:none", Login: login}, "does not have it; registry-1.docker.io gives no usable answer"},
		{workload.Revision{Image: "127.0.0.1:9000/python", Login: login}, "not an address of another host"},
	} {
		got, problem := resolve(t.Context(), client, "http://192.0.2.9/v2/cache", c.revision)
		if !strings.Contains(got+problem.Message, c.want) {
			t.Errorf("%s: got %q and %+v, want %q", c.revision.Image, got, problem, c.want)
		}
	}
	if strings.Contains(fmt.Sprint(dialed), "127.0.0.1") {
		t.Errorf("it has dialed %v", dialed)
	}
	if got := Pinned("python:3@sha256:"+strings.Repeat("b", 64), digest); got != "docker.io/library/python@"+digest {
		t.Errorf("the pinned image is %s", got)
	}
}

package services_test

import (
	"cmp"
	"encoding/json"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestContainerCosts is the section containers of make bench, which reads the lines that it prints.
func TestContainerCosts(t *testing.T) {
	if os.Getenv("HCP_BENCH") == "" {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	a := startApps(t)
	began := time.Now()
	url := a.deployShop(t)
	report("first", time.Since(began).Seconds())

	var pod struct {
		Spec   object
		Status struct{ PodIP, HostIP string }
	}
	must(t, json.Unmarshal([]byte(a.kubectl(t, "get", "pod", a.ask(t, url)[2], "--output=json")), &pod))
	a.ovn.Exec(t, "client", "ip", "route", "add", pod.Status.PodIP, "via", pod.Status.HostIP)
	for range 15 {
		report("crossing", a.crossingMicros(t, url))
		for _, work := range []string{"0", "0.005"} {
			report("gateway-"+work, medianMicros(func() { a.ask(t, url+"?sleep="+work) }))
			report("direct-"+work, medianMicros(func() { a.ask(t, "http://"+pod.Status.PodIP+":8000?sleep="+work) }))
		}
	}
	delete(pod.Spec, "nodeName")
	manifest, err := json.Marshal(object{"apiVersion": "v1", "kind": "Pod", "metadata": object{"name": "by-hand"}, "spec": pod.Spec})
	must(t, err)
	a.compareColdStarts(t, url, string(manifest))
}

// crossingMicros measures what the network adds to each request that passes another VM. It is the round trip of a TCP segment
// between the client's kernel and the gateway's, in which no process of HCP takes part.
func (a *apps) crossingMicros(t *testing.T, url string) float64 {
	var all []uint32
	for range 101 {
		var conn net.Conn
		must(t, a.client.In(func() (err error) { conn, err = net.Dial("tcp", strings.TrimPrefix(url, "http://")); return err }))
		_, writeErr := conn.Write([]byte("GET / HTTP/1.0\r\n\r\n")) // Its acknowledgement is a sample without the cost of a new flow.
		_, readErr := conn.Read(make([]byte, 1024))
		socket, err := conn.(*net.TCPConn).SyscallConn()
		must(t, cmp.Or(writeErr, readErr, err))
		var info *unix.TCPInfo
		must(t, socket.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) }))
		must(t, cmp.Or(err, conn.Close()))
		all = append(all, info.Min_rtt)
	}
	slices.Sort(all)
	return float64(all[len(all)/2])
}

func medianMicros(do func()) float64 {
	var all []time.Duration
	for range 101 {
		began := time.Now()
		do()
		all = append(all, time.Since(began))
	}
	slices.Sort(all)
	return float64(all[len(all)/2].Microseconds())
}

// compareColdStarts shortens only the idle time, so that it need not wait for five minutes in each round.
func (a *apps) compareColdStarts(t *testing.T, url, manifest string) {
	const byHand = `TIMEFORMAT='seconds %R'; { time { kubectl create --filename=- <<<"$0" &&
		kubectl wait --for=condition=Ready pod/by-hand; }; } 2>&1 && kubectl delete pod/by-hand`
	a.change(t, "PATCH", shopPath, object{"idle_seconds": 1})
	awaitNoPods := func() {
		await(t, "there are no pods", func() bool { return strings.TrimSpace(a.kubectl(t, "get", "pods", "--output=name")) == "" })
	}
	for range 15 {
		awaitNoPods()
		began := time.Now()
		a.ask(t, url)
		report("cold", time.Since(began).Seconds())
		awaitNoPods()
		report("kubectl", numberAfter(t, "seconds ", a.onControlPlane(t, "bash", "-c", byHand, manifest)))
	}
}

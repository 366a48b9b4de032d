//go:build linux

package enginetest_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

func testWebSocketBesideGRPC(t *testing.T, lb *loadBalancer) {
	change(lb.Routes, "web", func(r *balancer.Route) { r.Protocol = balancer.HTTP2 })
	testWebSocket(t, lb)
	expect(t, "the protocol of other requests", lb.get(site).seen.Protocol, "HTTP/2.0")
}

// The uploads share one connection and its window, while each waits for the WAF.
func testUploadsOverHTTP2(t *testing.T, lb *loadBalancer) {
	lb.addCertificate()
	lb.addShield(balancer.Block)
	lb.apply()
	shared := client(lb.Lab, true)
	defer shared.CloseIdleConnections()
	data := strings.Repeat("data", 1<<20)
	refused, err := exchange(shared, "POST", "https://site.test/files", script[1:]+"&a="+data,
		"Content-Type", "application/x-www-form-urlencoded")
	must(t, err)
	expect(t, "the response to a script", refused.Proto+" "+refused.Status, "HTTP/2.0 403 Forbidden")

	var uploads sync.WaitGroup
	for contentType, body := range map[string]string{
		"application/octet-stream":        data,
		"application/json":                `{"a": "` + data + `"}`,
		"multipart/form-data; boundary=b": "--b\r\nContent-Disposition: form-data; name=a; filename=a.jpg\r\n\r\n" + data + "\r\n--b--\r\n",
	} {
		uploads.Go(func() {
			a, err := exchange(shared, "POST", "https://site.test/files", body, "Content-Type", contentType)
			if err != nil || a.seen.BodyBytes != int64(len(body)) {
				t.Errorf("an upload of %s: %v %s", contentType, err, a.text)
			}
		})
	}
	uploads.Wait()
}

package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

const parallelRequests = 10

// sendAtOnce sends parallelRequests requests at the same time.
func (l *lab) sendAtOnce(method string, request func(i int) (path string, body kind.Body)) []reply {
	replies, findings := make([]reply, parallelRequests), make([][]string, parallelRequests)
	start := make(chan struct{})
	var all sync.WaitGroup
	for i := range replies {
		path, body := request(i)
		sender := &lab{readyFile: l.readyFile, t: l.t} // A lab counts and collects without a lock.
		all.Go(func() {
			<-start
			findings[i] = sender.collect(func() { replies[i] = sender.send(method, path, body) })
		})
	}
	close(start)
	all.Wait()
	l.requests += parallelRequests
	l.findings = append(l.findings, slices.Concat(findings...)...)
	return replies
}

// checkParallelCreates creates ten resources under the same parents at once. One may be refused for what the others
// have taken, such as the only WAF policy of a load balancer, but then it must also be refused when it is sent alone.
func checkParallelCreates(p *project, v variant) {
	example, path := p.bodyOf(v), p.collection(v.Kind)
	replies := p.sendAtOnce("POST", func(i int) (string, kind.Body) { return path, p.sibling(v.Kind, example, i) })
	p.expect(slices.ContainsFunc(replies, reply.succeeded), "all creates were refused: %s", replies[0].text)
	for _, r := range replies {
		if !startsVMs(v.Kind) { // Ten groups of VMs would take too long, and would not fit on the simulated hosts.
			ended := p.finish(path, r)
			// Ten archives exceed the default quota of storage keys.
			isOverLimit := strings.Contains(ended.text, `"code":"QUOTA_EXCEEDED"`)
			p.expect(ended.failure == "" || isOverLimit, "one of the parallel creates has failed: %s", ended.text)
		}
	}
	for i, r := range replies {
		if r.refusal != "" {
			alone := p.send("POST", path+"?dry_run=true", p.sibling(v.Kind, example, i))
			p.expect(alone.refusal != "", "a create was refused only because others ran at the same time: %s", r.text)
		}
	}
}

func startsVMs(k kind.Kind) bool {
	isOfMembers := func(f v1.KindField) bool { return f.Name == "member_secret" || f.Name == "node_secret" }
	return k.Name == "datastore" || slices.ContainsFunc(k.Fields, isOfMembers)
}

// sibling returns the example with a name of its own, and with other values in the fields that must be unique.
func (p *project) sibling(k kind.Kind, example kind.Body, i int) kind.Body {
	body := maps.Clone(example)
	body["name"] = p.unique(k, fmt.Sprint("sibling", i))
	for field, value := range example {
		switch field {
		case "cidr", "destination":
			if text := fmt.Sprint(value); text != "0.0.0.0/0" && k.Name != "vpc" {
				body[field] = fmt.Sprintf("%s.%d.0/24", strings.Join(strings.Split(text, ".")[:2], "."), 100+i)
			}
		case "ports":
			body[field] = fmt.Sprint(8000 + i)
		case "domain", "host":
			body[field] = fmt.Sprint("n", i, value)
		case "backend":
			body[field] = fmt.Sprint("10.0.1.", 100+i)
		case "valid_from", "valid_until":
			year := 9000 - 100*p.projects - i
			body[field] = fmt.Sprint(year, fmt.Sprint(value)[len("9000"):])
		case "public_key":
			if k.Name == "vpn-peer" {
				body[field] = base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{byte(i + 1)}, 32))
			}
		}
	}
	return body
}

// SX1: parallel creates of projects in one organization failed with changed_meanwhile, because each rewrote its record.
func TestParallelRequestsDoNotRaceForTheirParent(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	expectAll := func(method string, request func(i int) (string, kind.Body)) {
		for _, r := range l.sendAtOnce(method, request) {
			l.expect(r.refusal == "", "%s", r.text)
		}
	}
	const accounts = "/v1/ops/service-accounts"
	for _, finding := range l.collect(func() {
		expectAll("POST", func(i int) (string, kind.Body) {
			return "/v1/ops/projects", kind.Body{"name": fmt.Sprint("p", i), "org": "dev"}
		})
		var members []string
		expectAll("POST", func(i int) (string, kind.Body) {
			members = append(members, fmt.Sprint("sa:robot", i))
			return accounts, kind.Body{"name": fmt.Sprint("robot", i)}
		})
		expectAll("POST", func(int) (string, kind.Body) { return accounts + "/robot0/keys", kind.Body{} })
		l.ok("PUT", "/v1/ops/groups/robots", kind.Body{"members": members})
		expectAll("DELETE", func(i int) (string, kind.Body) { return fmt.Sprint(accounts, "/robot", i), nil })
		group := l.ok("GET", "/v1/ops/groups", nil).text
		l.expect(!strings.Contains(group, "sa:robot"), "the group has kept a deleted account: %s", group)
	}) {
		t.Error(finding)
	}
}

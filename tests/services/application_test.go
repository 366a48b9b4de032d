package services_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/tests/harness"
)

const shopDatabase, shopBalancer = "/databases/shop", "/http-load-balancers/shop"

func TestTheApplicationFromAManifest(t *testing.T) {
	a := startApplication(t)
	a.live(t, a.withManifest())
}

func TestTheApplicationFromOpenTofu(t *testing.T) {
	harness.NeedTofu(t)
	a := startApplication(t)
	a.live(t, a.withOpenTofu(t))
}

// life is the example from its first apply until nothing is left of it.
type life struct {
	*application
	deployer
	database *database
	visitor  *http.Client
	url      string
	// orders is the number of those that the shop has confirmed. Their IDs count from 1.
	orders atomic.Int64
	// owner has the keys with which the shop's owner uploads to the bucket.
	owner  struct{ key, secret string }
	bucket string
}

func (a *application) live(t *testing.T, d deployer) {
	l := &life{application: a, deployer: d, database: &database{cloud: a.cloud, path: shopDatabase}}
	l.visitor = &http.Client{Transport: &http.Transport{DialContext: a.ovn.Outside.Dial, DisableKeepAlives: true}, Timeout: 15 * time.Second}
	before := a.providerObjects(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Create", l.create},
		{"QuotaAndUsageMatchTheHypervisor", a.checkAccounts},
		{"Change", l.change},
		{"LoseMembers", l.loseMembers},
		{"QuotaAndUsageStillMatch", a.checkAccounts},
		{"TheAlarmFiresUntilEveryOrderIsReceived", l.receiveOrders},
		{"Delete", l.delete},
		{"TheArchiveHasEveryOrder", l.restore},
		{"NothingIsLeft", func(t *testing.T) { a.checkNothingIsLeft(t, before) }},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

func (l *life) create(t *testing.T) {
	l.write(t, l.file)
	l.apply(t)
	l.expectNoDiff(t)
	l.hcpctl(t, "member add sa:shop project-viewer --resource database/shop")
	l.hcpctl(t, "member add sa:shop project-operator --resource queue/orders")
	l.url = "http://" + l.hcpctl(t, "http-load-balancer get shop --jq .public_ip_address")
	l.awaitPage(t, "/", "Welcome")
	must(t, l.order())
	for _, refused := range [][3]string{{orderID(1), "kettle", "409"}, {"a%20b", "teapot", "400"}, {"latin", "caf\xe9", "400"}} {
		if _, err := l.visit("PUT", "/orders/"+refused[0], refused[1]); !strings.Contains(fmt.Sprint(err), refused[2]) {
			t.Errorf("the order %q gets %v", refused, err)
		}
	}

	keys := strings.Fields(l.hcpctl(t, "storage-key create owner --bucket photos --jq '.resource | .access_key_id, .secret_access_key'"))
	l.owner.key, l.owner.secret, l.bucket = keys[0], keys[1], l.hcpctl(t, "bucket get photos --jq .bucket_name")
	l.sendPhoto(t, "PUT", "a teapot")
	l.awaitPage(t, "/photos/teapot.txt", "a teapot")
	l.database.awaitHealthy(t)
}

// change deploys a new revision, and resizes the queue and the bucket.
func (l *life) change(t *testing.T) {
	l.write(t, l.file, "Welcome", "Sale", "size_mib: 64", "size_mib: 96", "size_mib = 64", "size_mib = 96",
		"quota_gib: 5", "quota_gib: 6", "quota_gib = 5", "quota_gib = 6")
	equal(t, "failed requests", l.whileOrdering(t, func() { l.apply(t) }), 0)
	l.expectNoDiff(t)
	l.awaitPage(t, "/", "Sale")
	equal(t, "the queue's size", l.hcpctl(t, "queue get orders --jq .max_size_mib"), "96")
	equal(t, "the bucket's quota", l.hcpctl(t, "bucket get photos --jq .quota_gib"), "6")
}

// loseMembers deletes the database's primary and the active load balancer together, as the loss of their host would.
func (l *life) loseMembers(t *testing.T) {
	var balancer edge.Status
	must(t, l.P.Get(shopBalancer).Into(&balancer))
	lost := []*machine{l.database.machines()[l.database.Primary]}
	for _, m := range balancer.Members {
		if m.Role == "active" {
			lost = append(lost, l.hypervisor.machineAt(m.Address))
		}
	}
	equal(t, "the members to lose", len(lost), 2)
	machines := len(l.machinesOnHypervisor(t))
	failed := l.whileOrdering(t, func() {
		for _, m := range lost {
			l.hypervisor.outOfBand(t, "delete", m)
		}
		began, last := time.Now(), l.orders.Load()
		await(t, "the shop takes orders again", func() bool { return l.orders.Load() > last+1 })
		t.Logf("orders paused for %.0f s", time.Since(began).Seconds())
		await(t, "HCP has replaced both members", func() bool { return len(l.machinesOnHypervisor(t)) == machines })
		l.database.awaitHealthy(t)
		await(t, "the load balancer is whole", func() bool {
			return l.hcpctl(t, `http-load-balancer get shop --jq '[.member_status[].health, .activity // ""] | join(" ")'`) == "healthy healthy"
		})
	})
	t.Logf("%d requests failed and were repeated", failed)
	l.expectNoDiff(t)
	l.awaitPage(t, "/photos/teapot.txt", "a teapot")
}

func (l *life) receiveOrders(t *testing.T) {
	awaitAlarm := func(phase string) {
		await(t, "the alarm is "+phase, func() bool { return l.hcpctl(t, "alarm get orders-wait --jq .phase") == phase })
	}
	awaitAlarm("firing")
	var received []string
	for range l.orders.Load() {
		var batch v1.Messages
		must(t, l.P.Post("/queues/orders/receive", "", object{"max": 100}).Into(&batch))
		if len(batch.Messages) == 0 {
			break
		}
		var receipts []string
		for _, m := range batch.Messages {
			received, receipts = append(received, m.Body), append(receipts, m.Receipt)
		}
		l.hcpctl(t, "queue ack orders -- "+strings.Join(receipts, " "))
	}
	l.expectEveryOrder(t, received)
	awaitAlarm("ok")
}

func (l *life) delete(t *testing.T) {
	l.hcpctl(t, "container-service delete shop --yes")
	l.sendPhoto(t, "DELETE", "")
	l.hcpctl(t, "storage-key delete owner --yes")
	l.variables["time"] = time.Now().UTC().Format(time.RFC3339Nano) // The delete drops the logical database.
	l.destroy(t)
	l.hcpctl(t, "service-account delete shop --yes")
	equal(t, "what the project still has", l.hcpctl(t, "search --jq '.items[].id'"), l.database.Archive)
}

func (l *life) restore(t *testing.T) {
	l.plugClient(t, false)
	restored := l.createDatabase(t, "restored",
		object{"members": 1, "no_backups": true, "restore_from": l.database.Archive, "restore_time": l.variables["time"]})
	restored.login.database = "shop"
	l.expectEveryOrder(t, restored.login.query(t, restored.Endpoint, "SELECT id FROM orders"))
	for _, args := range []string{
		"database delete restored", "vm delete client --now", "subnet delete db", "vpc delete prod",
		"database-archive delete --force " + l.database.Archive,
	} {
		l.hcpctl(t, args+" --yes")
	}
}

func (l *life) expectEveryOrder(t *testing.T, got []string) {
	t.Helper()
	var want []string
	for n := range l.orders.Load() {
		want = append(want, orderID(n+1))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the shop has confirmed %d orders, and these %d are stored: %v", len(want), len(got), got)
	}
	t.Logf("there are %d orders", len(got))
}

func orderID(n int64) string { return fmt.Sprintf("%06d", n) }

// order sends the first order that the shop has not confirmed.
func (l *life) order() error {
	_, err := l.visit("PUT", "/orders/"+orderID(l.orders.Load()+1), "teapot")
	if err == nil {
		l.orders.Add(1)
	}
	return err
}

// whileOrdering returns how many requests had to be repeated. It leaves no order unconfirmed.
func (l *life) whileOrdering(t *testing.T, change func()) (failed int) {
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ticks := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-ticks {
			if err := l.order(); err != nil {
				t.Log(err)
				failed++
			}
		}
	}()
	func() {
		defer func() { stop(); <-ended }()
		change()
	}()
	must(t, l.order())
	return failed
}

func (l *life) awaitPage(t *testing.T, path, want string) {
	t.Helper()
	await(t, path+" shows "+want, func() bool { got, err := l.visit("GET", path, ""); return err == nil && got == want })
}

func (l *life) visit(method, path, body string) (string, error) {
	request, err := http.NewRequest(method, l.url+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	response, err := l.visitor.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return strings.TrimSpace(string(text)), err
}

func (l *life) sendPhoto(t *testing.T, method, body string) {
	t.Helper()
	owner := l.gateway
	owner.AccessKey, owner.SecretKey = l.owner.key, l.owner.secret
	if status, response := owner.Do(method, "/"+l.bucket+"/photos/teapot.txt", body); status/100 != 2 {
		t.Fatalf("%s of the photo: %d %s", method, status, response)
	}
}

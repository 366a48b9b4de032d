package vsphere

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmware/govmomi/vim25/types"
)

// collectorServer is a vCenter without VMs that counts its collectors and views.
type collectorServer struct {
	objects        atomic.Int64
	isDown, isSlow atomic.Bool
}

func (s *collectorServer) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil || s.isDown.Load() {
		return nil, io.ErrUnexpectedEOF
	}
	name, value := called.FindStringSubmatch(string(body))[1], ""
	switch name {
	case "CreatePropertyCollector", "CreateContainerView":
		value = fmt.Sprintf(`<returnval type="Object">%d</returnval>`, s.objects.Add(1))
	case "DestroyPropertyCollector", "DestroyView":
		s.objects.Add(-1)
	case "WaitForUpdatesEx":
		if s.isSlow.Load() {
			<-r.Context().Done()
			return nil, r.Context().Err()
		}
	}
	response := fmt.Sprintf(`<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/"><Body>`+
		`<%[1]sResponse xmlns="urn:vim25">%[2]s</%[1]sResponse></Body></Envelope>`, name, value)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(response)), Request: r}, nil
}

func (s *collectorServer) driver(t *testing.T) *Driver {
	l, err := newLink(&url.URL{Scheme: "https", Host: "vc.test", Path: "/sdk"}, credentials{}, true, time.Now, t.Context())
	if err != nil {
		t.Fatal(err)
	}
	l.reads.client.Transport = s
	l.session.number, l.session.content.ViewManager = 1, &types.ManagedObjectReference{}
	return &Driver{api: l, timeout: 30 * time.Second, now: time.Now}
}

func TestAnOutageThatTheSessionSurvivesLeavesNoCollectorBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vc := &collectorServer{}
		d := vc.driver(t)
		for _, isDown := range []bool{false, true, true, false, true, false} {
			vc.isDown.Store(isDown)
			if _, _, err := d.pollChanges(t.Context()); (err != nil) != isDown {
				t.Fatalf("down is %t, but the poll returned %v", isDown, err)
			}
			synctest.Wait()
		}
		if n := vc.objects.Load(); n != 2 {
			t.Errorf("vCenter has %d objects, want one collector and one view", n)
		}
	})
}

func TestAPollThatTimesOutDoesNotDelayEveryScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vc := &collectorServer{}
		vc.isSlow.Store(true)
		d := vc.driver(t)
		for i, step := range []struct{ pause, want time.Duration }{{0, d.timeout / 4}, {time.Minute, 0}, {time.Hour, d.timeout / 4}} {
			time.Sleep(step.pause)
			began := time.Now()
			if version, _ := d.inventoryVersion(t.Context()); version != "" || time.Since(began) != step.want {
				t.Errorf("scan %d got the version %q after %v, want none after %v", i+1, version, time.Since(began), step.want)
			}
		}
		synctest.Wait()
	})
}

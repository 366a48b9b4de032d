package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

func TestTheReadyFileHoldsAllThatAClientNeeds(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ready := filepath.Join(t.TempDir(), "ready.json")
	var out, errs bytes.Buffer
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, []string{"--nodes", "a1,a2", "--ready-file", ready}, &out, &errs) }()
	var raw []byte
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	late := time.NewTimer(time.Minute)
	defer late.Stop()
	for raw == nil {
		select {
		case <-tick.C:
			raw, _ = os.ReadFile(ready)
		case err := <-ended:
			t.Fatalf("it ended: %v", err)
		case <-late.C:
			t.Fatal("there is no ready file")
		}
	}
	var f proxmoxtest.Facts
	if err := json.Unmarshal(raw, &f); err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile(f.CAFile)
	if err != nil || string(ca) != f.CA || !strings.HasPrefix(f.URL, "https://127.0.0.1:") || f.Token == "" || f.Template == 0 || len(f.Nodes) != 2 {
		t.Errorf("%v, %+v", err, f)
	}
	c := simctl.NewClient(f.ControlURL)
	defer c.Close()
	if s, err := c.Status(ctx); err != nil || len(s.Hosts) != 2 || s.Hosts[0].Name != "a1" {
		t.Errorf("the controls answer %+v, %v", s, err)
	}
	c.Close()
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if err := run(t.Context(), []string{"--nodes", "no_name"}, &out, &errs); err == nil {
		t.Error("a node without a proper name was taken")
	}
}

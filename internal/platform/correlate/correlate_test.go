package correlate

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// What the logger or the line says itself is not said twice: a reader of JSON would keep either.
func TestALineHasEachIDOnce(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(Handler(slog.NewJSONHandler(&out, nil))).With("cluster", "cl_own")
	ctx := AtStep(With(context.Background(), OfJob(hcp.Job{ID: "job_1", VM: "vm_1", Cluster: "cl_1", TraceID: "t1",
		Requests: []hcp.Request{{RequestID: "req_1"}, {RequestID: "req_2"}}})), "create")
	log.WarnContext(ctx, "a task failed", "vm", "vm_own")
	for _, key := range []string{`"vm"`, `"cluster"`} {
		if n := bytes.Count(out.Bytes(), []byte(key)); n != 1 {
			t.Errorf("%s stands %d times in %s", key, n, out.String())
		}
	}
	var line map[string]string
	if err := json.Unmarshal(out.Bytes(), &line); err != nil {
		t.Fatal(err)
	}
	delete(line, "time")
	want := map[string]string{"level": "WARN", "msg": "a task failed", "request_id": "req_1", "trace_id": "t1", "job_id": "job_1",
		"vm": "vm_own", "cluster": "cl_own", "step": "create"}
	if !maps.Equal(line, want) {
		t.Errorf("the line is %v, want %v", line, want)
	}
	out.Reset()
	log.Info("nobody's work")
	if bytes.Contains(out.Bytes(), []byte("_id")) {
		t.Errorf("ids of nothing: %s", out.String())
	}
}

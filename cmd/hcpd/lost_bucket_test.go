package main

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestALostBucketDoesNotLookHealthy(t *testing.T) {
	l := newLab(t, func(*webServer) kind.Registry { return services.All() })
	n := kindsNode{t: t, kinds: l.kinds, readyFile: l.readyFile}
	n.ok("bucket create lost")
	lost := bucketsIn(dataIn(l.contents()))
	n.ok("bucket create kept")
	l.must(l.stop())
	l.buckets.Lose(lost[0].Name)
	l.start("--provider.drift-interval", "500ms")
	n.readyFile = l.readyFile

	harness.Eventually(t, time.Minute, "the bucket is found lost", func() string {
		if out := n.ok("bucket explain lost -o json"); !strings.Contains(out, "bucket_lost") {
			return out
		}
		return ""
	})
	n.ok("bucket list", `lost +active \(missing\)`, `kept +active +[^ (]`)
	n.ok("bucket describe lost", `missing +bucket_lost`)
}

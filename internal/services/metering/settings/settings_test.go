package settings

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/config"
)

func TestAMeteringPeriodMustDivideADay(t *testing.T) {
	t.Parallel()
	defaults := config.Default("/data").With(All())
	for period, isValid := range map[string]bool{
		"1m": true, "90m": true, "24h": true, "30s": false, "7h": false, "48h": false, "0": false, "-1h": false,
	} {
		if _, err := config.Load(defaults, nil, []string{"HCP_METERING__PERIOD=" + period}, func(string) {}); (err == nil) != isValid {
			t.Errorf("%s: got the error %v", period, err)
		}
	}
}

// AR3: the settings of a service are loaded and printed like the general ones.
func TestSettingsAreLoadedWithoutChangingTheDefaults(t *testing.T) {
	t.Parallel()
	defaults := config.Default("/data").With(All())
	cfg, err := config.Load(defaults, []string{"--metering.disabled", "--metering.keep=48h"}, nil, func(string) {})
	if err != nil || !Disabled().Of(cfg) || Keep().Of(cfg) != 48*time.Hour || Period().Of(cfg) != 24*time.Hour {
		t.Errorf("loaded %v, %v and %v: %v", Disabled().Of(cfg), Keep().Of(cfg), Period().Of(cfg), err)
	}
	if Disabled().Of(defaults) || Keep().Of(defaults) != 0 {
		t.Error("loading changed the defaults")
	}
	var file strings.Builder
	if err := config.Init(&file, cfg, defaults); err != nil || !strings.Contains(file.String(), "48h") {
		t.Errorf("Init = %v, and wrote:\n%s", err, &file)
	}
}

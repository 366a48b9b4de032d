package config

import "testing"

func TestAMeteringPeriodMustDivideADay(t *testing.T) {
	t.Parallel()
	for period, isValid := range map[string]bool{"1m": true, "90m": true, "24h": true, "30s": false, "7h": false, "48h": false, "0": false, "-1h": false} {
		if _, err := load(t, "", []string{"HCP_METERING__PERIOD=" + period}); (err == nil) != isValid {
			t.Errorf("%s: got the error %v", period, err)
		}
	}
}

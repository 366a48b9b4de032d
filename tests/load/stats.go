package load

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// quantile is the value below which that part of all lies; 0 when there are none.
func quantile[T int64 | float64 | time.Duration](all []T, part float64) T {
	if len(all) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(all))
	return sorted[min(int(part*float64(len(sorted))), len(sorted)-1)]
}

// figure prints three digits that count, and never an exponent.
func figure(v float64) string {
	switch {
	case v >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v >= 10:
		return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
	}
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(v, 'f', 2, 64), "0"), ".")
}

// ms prints a quantile of times.
func ms(d []time.Duration, part float64) string {
	if len(d) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", milliseconds(quantile(d, part)))
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// spread is how one figure of two programs compares over several rounds: the median of
// the ratios, and the quartiles around it.
type spread struct{ median, low, high float64 }

// compare takes one figure of each round, of the one and of the other. A round in which
// either is 0 says nothing and is left out.
func compare(base, next []float64) (s spread, rounds int) {
	var ratios []float64
	for i := range min(len(base), len(next)) {
		if base[i] > 0 && next[i] > 0 {
			ratios = append(ratios, next[i]/base[i])
		}
	}
	return spread{quantile(ratios, .5), quantile(ratios, .25), quantile(ratios, .75)}, len(ratios)
}

// noise is how far two equal programs may seem apart.
const noise = .05

// verdict says "more" or "less" only when three quarters of the rounds agree, by more
// than noise.
func (s spread) verdict() string {
	switch {
	case s.median == 0:
		return "not measured"
	case s.low > 1+noise:
		return "more"
	case s.high < 1-noise:
		return "less"
	}
	return "same"
}

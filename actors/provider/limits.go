package provider

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// The options of a cluster that are the governor's own; its driver does not see them.
const (
	optionConcurrency = "concurrency" // work at once; concurrency.create caps one verb
	optionRate        = "rate"        // calls a second
	optionBurst       = "burst"       // calls that may go out at once within the rate

	maxConcurrency = 1000
	maxRate        = 10_000
)

// isGovernors reports whether an option is the governor's.
func isGovernors(option string) bool {
	return option == optionConcurrency || option == optionRate || option == optionBurst ||
		strings.HasPrefix(option, optionConcurrency+".") || strings.HasPrefix(option, hcp.OptionStorageClass)
}

// judgeLimits refuses what is no limit.
func judgeLimits(options map[string]string) error {
	var fields []hcp.FieldError
	for name, value := range options {
		if !isGovernors(name) {
			continue
		}
		detail := ""
		switch class, isClass := strings.CutPrefix(name, hcp.OptionStorageClass); {
		case isClass:
			detail = judgeStorageClass(class, value)
		case name == optionRate:
			if f, err := strconv.ParseFloat(value, 64); err != nil || !(f > 0 && f <= maxRate) {
				detail = "must be a number of provider calls per second, greater than 0 and at most 10000"
			}
		default:
			if n, err := strconv.Atoi(value); err != nil || n < 1 || n > maxConcurrency {
				detail = "must be an integer from 1 to 1000"
			}
			if verb, isCap := strings.CutPrefix(name, optionConcurrency+"."); isCap && kindOf(verb) == "" {
				detail = "unknown operation " + strconv.Quote(verb) + "; valid operations are " + verbList()
			}
		}
		if detail != "" {
			fields = append(fields, hcp.FieldError{Pointer: "/options/" + name, Reason: "invalid_option", Detail: detail})
		}
	}
	if len(fields) == 0 {
		return nil
	}
	e := hcp.Errorf(hcp.CodeInvalidRequest, "invalid_option", "a cluster option is not valid")
	e.Fields = fields
	return e
}

// kindOf is the kind of job that a verb names: "create".
func kindOf(verb string) hcp.JobKind {
	for _, k := range hcp.JobKinds() {
		if k.Word() == verb {
			return k
		}
	}
	return ""
}

func verbList() string {
	var words []string
	for _, k := range hcp.JobKinds() {
		words = append(words, k.Word())
	}
	return strings.Join(words, ", ")
}

// concurrency is how much work may run at once.
func (a *Actor) concurrency() int {
	if n := a.numberOption(optionConcurrency); n > 0 {
		return min(n, maxConcurrency)
	}
	if a.cluster.Driver == "sim" {
		return 64
	}
	return a.deps.Policy.Concurrency
}

// capOf is how much work of a kind may run at once.
func (a *Actor) capOf(kind hcp.JobKind) int {
	if n := a.verbOption(kind); n > 0 {
		return n
	}
	return a.concurrency()
}

// verbOption is the cluster's concurrency.VERB option, or 0 if it is not set.
func (a *Actor) verbOption(kind hcp.JobKind) int {
	return a.numberOption(optionConcurrency + "." + kind.Word())
}

// numberOption is 0 for an option that is not set. Parsing an empty text would allocate an error for every provider call.
func (a *Actor) numberOption(name string) int {
	n, _ := strconv.Atoi(cmp.Or(a.cluster.Options[name], "0")) // judgeLimits has validated it.
	return n
}

// newLimiter is the cluster's limit of calls; nil: none.
func newLimiter(options map[string]string) *rate.Limiter {
	perSecond, err := strconv.ParseFloat(options[optionRate], 64)
	if err != nil || perSecond <= 0 {
		return nil
	}
	burst, err := strconv.Atoi(options[optionBurst])
	if err != nil || burst < 1 {
		burst = max(int(perSecond), 1)
	}
	return rate.NewLimiter(rate.Limit(perSecond), burst)
}

// pace is the cluster's rate of calls. It outlives its limits: a call that waits
// for the old ones is weighed anew when an operator changes them.
type pace struct {
	clock   clock.Clock
	mu      sync.Mutex
	limiter *rate.Limiter
	changed chan struct{}
}

func newPace(c clock.Clock) *pace { return &pace{clock: c, changed: make(chan struct{})} }

func (p *pace) set(options map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limiter = newLimiter(options)
	close(p.changed)
	p.changed = make(chan struct{})
}

func (p *pace) now() (*rate.Limiter, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.limiter, p.changed
}

// admit waits until the cluster's rate allows a call.
func (p *pace) admit(ctx context.Context, log *CallLog) error {
	defer log.waits(time.Time{})
	for {
		limiter, changed := p.now()
		if limiter == nil {
			return nil
		}
		now := p.clock.Now()
		r := limiter.ReserveN(now, 1)
		pause := r.DelayFrom(now)
		if pause <= 0 {
			return nil
		}
		if log.Waiting().IsZero() {
			log.waits(now)
		}
		over := make(chan struct{})
		stop := p.clock.AfterFunc(pause, func() { close(over) })
		select {
		case <-over:
			return nil
		case <-changed:
			stop()
		case <-ctx.Done():
			stop()
			r.CancelAt(p.clock.Now())
			return hcp.Errorf(hcp.CodeProviderUnavailable, "cancelled", "the provider call was cancelled before it was sent").WithCause(ctx.Err())
		}
	}
}

package simapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"strings"
)

// Decode reads a request: one JSON object without unknown fields; nothing reads as {}.
func Decode(body []byte, into any) *Error {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return Errorf(CodeBadRequest, "the body is not valid: %s", strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return Errorf(CodeBadRequest, "the body contains more than one JSON object")
	}
	return nil
}

// Faults are those that are set, by operation.
type Faults map[Op]OpState

func (f Faults) put(op Op, s OpState) {
	if s == (OpState{}) {
		delete(f, op)
	} else {
		f[op] = s
	}
}

// Set changes the faults of one operation, or of all when op is "*".
func (f Faults) Set(op Op, change func(*OpState)) *Error {
	ops := []Op{op}
	if op == "*" {
		ops = Ops()
	} else if !op.Known() {
		return Errorf(CodeBadRequest, "unknown operation %q", op)
	}
	for _, o := range ops {
		s := f[o]
		change(&s)
		f.put(o, s)
	}
	return nil
}

// EndHang ends hang for the operation, "" for all. What hangs goes on hanging.
func (f Faults) EndHang(op Op) {
	for o, s := range maps.Clone(f) {
		if s.Hang != nil && (op == "" || op == o) {
			s.Hang = nil
			f.put(o, s)
		}
	}
}

// Strike is what the faults of an operation do to the call at hand.
type Strike struct {
	DelayMS               int
	Hang, HangAnswer      bool
	Fail                  FailCode
	FailInTask            bool
	DropBefore, DropAfter bool
	Noop                  bool
	Lose                  string // "", "before", "after"
}

// Take uses up one hit of each fault that strikes. A fault that ends the call leaves
// those behind it for the next one.
func (f Faults) Take(op Op) Strike {
	s := f[op]
	k := Strike{DelayMS: s.DelayMS}
	switch {
	case s.Hang != nil:
		h := *s.Hang
		k.Hang, k.HangAnswer = true, h.Answer
		s.Hang = &h
		if Use(&h.N) && h.N == 0 { // one that was set without a count hits until release
			s.Hang = nil
		}
	case s.Fail != nil:
		h := *s.Fail
		k.Fail, k.FailInTask = h.Code, h.InTask
		s.Fail = &h
		if Use(&h.N) && h.N == 0 {
			s.Fail = nil
		}
	case s.DropBefore != 0:
		k.DropBefore = Use(&s.DropBefore)
	case s.Noop != 0:
		k.Noop = Use(&s.Noop)
	default:
		if s.Lose != nil {
			h := *s.Lose
			k.Lose = h.When
			s.Lose = &h
			if Use(&h.N) && h.N == 0 {
				s.Lose = nil
			}
		}
		k.DropAfter = Use(&s.DropAfter)
	}
	f.put(op, s)
	return k
}

// Use takes one of n hits; a negative n never ends.
func Use(n *int) bool {
	if *n == 0 {
		return false
	}
	if *n > 0 {
		*n--
	}
	return true
}

// hits reads an absent count as one.
func hits(n int) int {
	if n == 0 {
		return 1
	}
	return max(n, Forever)
}

// FaultControl reads the body of a control: which operation it names, and what
// becomes of that one's faults.
type FaultControl func(body []byte) (Op, func(*OpState), *Error)

func faultControl[Req any](f func(Req) (Op, func(*OpState), *Error)) FaultControl {
	return func(body []byte) (Op, func(*OpState), *Error) {
		var r Req
		if err := Decode(body, &r); err != nil {
			return "", nil, err
		}
		return f(r)
	}
}

func refuse(format string, args ...any) (Op, func(*OpState), *Error) {
	return "", nil, Errorf(CodeBadRequest, format, args...)
}

// FaultControls are the controls that set the faults of an operation, by name.
func FaultControls() map[string]FaultControl {
	return map[string]FaultControl{
		"delay": faultControl(func(r DelayFault) (Op, func(*OpState), *Error) {
			if r.MS < 0 {
				return refuse("ms must not be negative")
			}
			return r.Op, func(s *OpState) { s.DelayMS = r.MS }, nil
		}),
		"fail": faultControl(func(r FailFault) (Op, func(*OpState), *Error) {
			if r.Code == "" {
				return refuse("code is required: give an HTTP status or a name, or ok to clear the fault")
			}
			if r.InTask && !r.Op.Mutating() && r.Op != "*" {
				return refuse("%s does not create a task", r.Op)
			}
			r.N = hits(r.N)
			return r.Op, func(s *OpState) {
				if s.Fail = &r; r.Code == "ok" {
					s.Fail = nil
				}
			}, nil
		}),
		"commit_then_drop": faultControl(func(r OpFault) (Op, func(*OpState), *Error) {
			return r.Op, func(s *OpState) { s.DropAfter = hits(r.N) }, nil
		}),
		"drop": faultControl(func(r OpFault) (Op, func(*OpState), *Error) {
			return r.Op, func(s *OpState) { s.DropBefore = hits(r.N) }, nil
		}),
		"commit_noop": faultControl(func(r OpFault) (Op, func(*OpState), *Error) {
			if !r.Op.Mutating() {
				return refuse("op must be a mutating operation")
			}
			return r.Op, func(s *OpState) { s.Noop = hits(r.N) }, nil
		}),
		"hang": faultControl(func(r HangFault) (Op, func(*OpState), *Error) {
			if r.N < 0 || r.Answer && !r.Op.Mutating() {
				return refuse("n must not be negative, and answer requires an op that creates a task")
			}
			return r.Op, func(s *OpState) { s.Hang = &r }, nil
		}),
		"lose_task": faultControl(func(r LoseFault) (Op, func(*OpState), *Error) {
			if r.When == "" {
				r.When = "after"
			}
			if !r.Op.Mutating() || r.When != "after" && r.When != "before" {
				return refuse("op must be an operation that creates a task, and when must be before or after")
			}
			r.N = hits(r.N)
			return r.Op, func(s *OpState) { s.Lose = &r }, nil
		}),
	}
}

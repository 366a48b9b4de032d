package fairqueue

import (
	"errors"
	"fmt"
	"testing"
)

func scopeOf(err error) Scope {
	if e, is := errors.AsType[*LimitError](err); is {
		return e.Scope
	}
	return ""
}

// fill takes slots until the pool refuses, and returns how many it got and the scope of the refusal.
func fill(p *Pool, caller func(i int) Caller) (int, Scope) {
	for i := 0; ; i++ {
		if _, err := p.Acquire(caller(i)); err != nil {
			return i, scopeOf(err)
		}
	}
}

// CP11: one tenant took every slot. More principals or more projects must not get around its share.
func TestTheReserveOpensInQuarters(t *testing.T) {
	p := NewPool(2000, 10)
	for _, step := range []struct {
		name   string
		caller func(id string) Caller
		got    int
		scope  Scope
	}{
		{"one principal in many organizations", func(id string) Caller { return Caller{Org: id, Project: id, Principal: "greedy"} }, 1800, Principal},
		{"many principals of one project", func(id string) Caller { return Caller{Org: "a", Project: "a1", Principal: id} }, 50, Project},
		{"many projects of one organization", func(id string) Caller { return Caller{Org: "a", Project: id, Principal: id} }, 50, Org},
		{"many organizations", func(id string) Caller { return Caller{Org: id, Project: id, Principal: id} }, 50, Tenants},
		{"an operator with a tenant's name", func(string) Caller { return Caller{Principal: "greedy", IsOperator: true} }, 20, Principal},
		{"more operators", func(id string) Caller { return Caller{Principal: id, IsOperator: true} }, 30, Node},
	} {
		got, scope := fill(p, func(i int) Caller { return step.caller(fmt.Sprint(step.name, i)) })
		if got != step.got || scope != step.scope {
			t.Errorf("%s got %d slots and was refused for %q; want %d and %q", step.name, got, scope, step.got, step.scope)
		}
	}
}

func TestAPoolWithoutAReserveGoesToOneCaller(t *testing.T) {
	for size, percent := range map[int]int{1: 10, 9: 10, 2000: 0} {
		if got, scope := fill(NewPool(size, percent), func(int) Caller { return alice }); got != size || scope != Node {
			t.Errorf("a pool of %d gave %d slots and refused for %q", size, got, scope)
		}
	}
}

func TestReleasingTwiceFreesOneSlot(t *testing.T) {
	p := NewPool(2, 0)
	release, _ := p.Acquire(alice)
	release()
	release()
	if len(p.held) != 0 {
		t.Errorf("an empty pool keeps %v", p.held)
	}
	if got, _ := fill(p, func(int) Caller { return alice }); got != 2 {
		t.Errorf("got %d slots, want 2", got)
	}
}

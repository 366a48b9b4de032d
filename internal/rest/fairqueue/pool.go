package fairqueue

import "sync"

// Pool is a fixed number of slots. Anyone may take a slot until only the reserve is left. The reserve
// opens in quarters: to other principals, to other projects, to other organizations, and to operators.
type Pool struct {
	size int
	// guaranteed is how many slots an account may hold before its ceiling applies.
	guaranteed int
	// ceilings is the total usage at which an account of that scope gets no further slot.
	ceilings map[Scope]int

	mu   sync.Mutex
	used int
	held map[account]int
}

// NewPool returns a pool of size slots. The reserve is rounded down, so a tiny pool has none.
func NewPool(size, reservePercent int) *Pool {
	reserve := size * reservePercent / 100
	open := size - reserve
	return &Pool{size: size, guaranteed: max(reserve/10, 1), held: map[account]int{}, ceilings: map[Scope]int{
		Principal: open,
		Project:   open + reserve/4,
		Org:       open + (reserve+1)/2,
		Tenants:   size - (reserve+2)/4,
	}}
}

// Acquire takes a slot or returns a *LimitError at once. Calling release again has no effect.
func (p *Pool) Acquire(c Caller) (release func(), err error) {
	accounts := c.accounts()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.used >= p.size {
		return nil, &LimitError{Node}
	}
	for _, a := range accounts {
		if p.used >= p.ceilings[a.scope] && p.held[a] >= p.guaranteed {
			return nil, &LimitError{a.scope}
		}
	}
	p.add(accounts, 1)
	return sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.add(accounts, -1)
	}), nil
}

func (p *Pool) add(accounts []account, n int) {
	p.used += n
	for _, a := range accounts {
		if p.held[a] += n; p.held[a] == 0 {
			delete(p.held, a)
		}
	}
}

package harness

import (
	"io"
	"net"
	"net/url"
	"sync"
	"testing"
)

// Valve is a TCP proxy between hcpd and its hypervisor that can hold back responses. While
// it is shut, a job advances only when the test lets it, so the test cannot miss a step.
// Requests always reach the hypervisor. See Options.Valve.
type Valve struct {
	mu     sync.Mutex
	isShut bool
	held   []chan struct{} // closing one delivers the bytes that wait on it
}

// Shut holds back all responses from now on.
func (v *Valve) Shut() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.isShut = true
}

// Open delivers all responses that are held, and all later ones.
func (v *Valve) Open() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.isShut = false
	v.deliver(len(v.held))
}

// Step calls check. Unless check returns "", it then delivers the responses that were already
// held when check began. In a Poll, check therefore runs once for every call that is in flight.
// Only one goroutine may call Step and Open.
func (v *Valve) Step(check func() string) string {
	v.mu.Lock()
	seen := len(v.held)
	v.mu.Unlock()
	why := check()
	if why != "" {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.deliver(seen)
	}
	return why
}

func (v *Valve) deliver(n int) {
	for _, turn := range v.held[:n] {
		close(turn)
	}
	v.held = v.held[n:]
}

func (v *Valve) awaitTurn() {
	v.mu.Lock()
	if !v.isShut {
		v.mu.Unlock()
		return
	}
	turn := make(chan struct{})
	v.held = append(v.held, turn)
	v.mu.Unlock()
	<-turn
}

// proxy returns a URL that leads to endpoint through the valve. A nil Valve returns endpoint.
func (v *Valve) proxy(t testing.TB, endpoint string) string {
	t.Helper()
	if v == nil {
		return endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	u.Host = v.listen(t, nil, "127.0.0.1:0", u.Host)
	return u.String()
}

// Relay makes an address on the machine lead to one in the test's own network namespace.
func (m *Machine) Relay(t testing.TB, address, target string) {
	t.Helper()
	new(Valve).listen(t, m, address, target)
}

func (v *Valve) listen(t testing.TB, on *Machine, address, target string) (bound string) {
	t.Helper()
	var l net.Listener
	if err := on.In(func() (err error) { l, err = net.Listen("tcp", address); return err }); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go v.relay(client, target)
		}
	}()
	return l.Addr().String()
}

func (v *Valve) relay(client net.Conn, target string) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(heldWriter{v, client}, server)
}

type heldWriter struct {
	valve *Valve
	to    io.Writer
}

func (w heldWriter) Write(p []byte) (int, error) {
	w.valve.awaitTurn()
	return w.to.Write(p)
}

package pwsh

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"slices"
	"strings"
	"syscall"
	"unicode/utf16"
)

// Command is one run of powershell.exe.
type Command struct {
	// Version is the version of Windows Server; see Versions.
	Version string
	// Missing names the modules that are not installed, such as Hyper-V or FailoverClusters.
	Missing []string
	// Constrained runs the script in Constrained Language Mode.
	Constrained bool
	// Machine identifies the host. Commands see each other's named mutexes only if it is the same.
	Machine string
	// Env holds the environment variables that the script sees, such as COMPUTERNAME.
	Env map[string]string
	// Args are the arguments of powershell.exe. They must include -EncodedCommand.
	Args           []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Invoke runs a generated cmdlet, on the goroutine that called Run. An *Error becomes the cmdlet's
	// error record. Any other error ends the script at once, as if its process had been killed.
	Invoke func(Call) ([]Object, error)
	// Unknown receives the name of an unknown command or argument, or the description of a value that
	// the engine cannot pass on.
	Unknown func(string)
}

// Killed is the exit code of a command that did not run to its end.
const Killed = -1

// A frame is one of these kinds, a 32-bit length and the payload. pwsh sends all frames but the
// first, and waits for a reply to frameRead and frameCall.
const (
	frameStart  = 's'
	frameRead   = 'r'
	frameCall   = 'c'
	frameStdout = 'o'
	frameStderr = 'e'
	frameOther  = 'u'
	frameExit   = 'x'
)

// errKilled ends a command without a message.
var errKilled = errors.New("the command was killed")

// Run runs a command until its script ends or ctx is cancelled. After it returns, the script has no
// further effect, although one Read of Stdin may still be pending.
func (e *Engine) Run(ctx context.Context, c Command) (exitCode int) {
	if c.Stdin == nil {
		c.Stdin = strings.NewReader("")
	}
	if c.Stdout == nil {
		c.Stdout = io.Discard
	}
	if c.Stderr == nil {
		c.Stderr = io.Discard
	}
	if c.Unknown == nil {
		c.Unknown = func(what string) { _, _ = fmt.Fprintln(c.Stderr, "unknown:", what) }
	}
	script, err := decodeArgs(c.Args)
	if err == nil && !slices.Contains(Versions(), c.Version) {
		err = fmt.Errorf("the version %q of Windows Server", c.Version)
	}
	if err != nil {
		c.Unknown(err.Error())
		return 1
	}
	id := e.lastID.Add(1)
	exitCode, err = e.run(ctx, id, script, c)
	if err == nil {
		return exitCode
	}
	// The closed connection stops a script at its next cmdlet. This also stops one that sleeps or loops.
	_, _ = fmt.Fprintln(e.control, id)
	if ctx.Err() == nil && !errors.Is(err, errKilled) {
		_, _ = fmt.Fprintln(c.Stderr, "pwsh failed:", err)
	}
	return Killed
}

// decodeArgs returns the script of a command line.
func decodeArgs(args []string) (string, error) {
	for i := 0; i < len(args); i++ {
		switch strings.ToLower(args[i]) {
		case "-nologo", "-noprofile", "-noninteractive":
		case "-executionpolicy", "-inputformat", "-outputformat":
			i++
		case "-encodedcommand":
			raw, err := base64.StdEncoding.DecodeString(args[len(args)-1])
			if err != nil || len(raw)%2 != 0 || i != len(args)-2 {
				return "", errors.New("an -EncodedCommand that is not followed by one base64 UTF-16 value")
			}
			units := make([]uint16, len(raw)/2)
			for j := range units {
				units[j] = binary.LittleEndian.Uint16(raw[2*j:])
			}
			return string(utf16.Decode(units)), nil
		default:
			return "", fmt.Errorf("the argument %q of powershell.exe", args[i])
		}
	}
	return "", errors.New("a command line without -EncodedCommand")
}

// Args returns the arguments with which powershell.exe runs a script.
func Args(script string) []string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune(script)) {
		raw = binary.LittleEndian.AppendUint16(raw, unit)
	}
	return []string{"-NoProfile", "-NonInteractive", "-EncodedCommand", base64.StdEncoding.EncodeToString(raw)}
}

func (e *Engine) run(ctx context.Context, id int64, script string, c Command) (int, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", e.socket)
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist) {
		err = errors.Join(err, e.Close()) // Nothing listens, so pwsh has ended. Close tells why.
	}
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	start, err := json.Marshal(map[string]any{
		"ID": id, "Version": c.Version, "Missing": c.Missing, "Machine": c.Machine, "Env": c.Env, "Script": script, "Constrained": c.Constrained,
	})
	if err == nil {
		err = writeFrame(conn, frameStart, start)
	}
	in, stdin := bufio.NewReader(conn), make([]byte, 64<<10)
	for err == nil {
		var kind byte
		var payload []byte
		if kind, payload, err = readFrame(in); err != nil || ctx.Err() != nil {
			return 0, errors.Join(err, ctx.Err())
		}
		switch kind {
		case frameExit:
			var code int
			err = json.Unmarshal(payload, &code)
			return code, err
		case frameStdout:
			_, err = c.Stdout.Write(payload)
		case frameStderr:
			_, err = c.Stderr.Write(payload)
		case frameOther:
			c.Unknown(string(payload))
		case frameRead:
			if payload, err = read(ctx, c.Stdin, stdin); err == nil {
				err = writeFrame(conn, kind, payload)
			}
		case frameCall:
			if payload, err = c.call(payload); err == nil {
				err = writeFrame(conn, kind, payload)
			}
		}
	}
	return 0, err
}

// read returns the next bytes of r, or none at its end. Like a broken pipe, an error counts as the end.
func read(ctx context.Context, r io.Reader, buffer []byte) ([]byte, error) {
	done := make(chan int, 1)
	go func() {
		n, _ := io.ReadAtLeast(r, buffer, 1)
		done <- n
	}()
	select {
	case n := <-done:
		return buffer[:n], ctx.Err()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// call runs one cmdlet and returns the reply.
func (c Command) call(request []byte) ([]byte, error) {
	call, err := decodeCall(request)
	if err != nil {
		return nil, err
	}
	if c.Invoke == nil {
		c.Unknown(call.Cmdlet)
		return nil, errKilled
	}
	objects, err := c.Invoke(call)
	var record *Error
	if err != nil && !errors.As(err, &record) {
		return nil, errKilled
	}
	output, err := encodeValue(objects)
	if err != nil {
		c.Unknown(fmt.Sprintf("the output of %s: %v", call.Cmdlet, err))
		return nil, errKilled
	}
	return json.Marshal(map[string]any{"Output": output, "Error": record})
}

func writeFrame(w io.Writer, kind byte, payload []byte) error {
	header := binary.LittleEndian.AppendUint32([]byte{kind}, uint32(len(payload)))
	_, err := w.Write(append(header, payload...))
	return err
}

func readFrame(r io.Reader) (kind byte, payload []byte, err error) {
	var header [5]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, nil, err
	}
	payload = make([]byte, binary.LittleEndian.Uint32(header[1:]))
	_, err = io.ReadFull(r, payload)
	return header[0], payload, err
}

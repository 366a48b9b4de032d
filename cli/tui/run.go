package tui

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
	"github.com/lotuscloud/hcp/cli/tui/views"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Session is a place and the way to its server.
type Session struct {
	Source *data.Source
	Place  model.Place
}

func (s Session) newState(now time.Time, theme string, isASCII bool) *model.State {
	state := model.New(now, s.Place, theme, isASCII)
	state.Kinds = s.Source.Kinds
	return state
}

// Options of the dashboard.
type Options struct {
	In    io.Reader // the terminal itself
	Out   io.Writer
	Env   []string
	Clock clock.Clock

	View     string // the first, as behind ":"
	Theme    string
	IsASCII  bool
	HasMouse bool
	// Dial goes to a context and a project; where one is empty, to the present one.
	Dial func(context, project string) (Session, error)
	// Self is this program with other arguments, in the present context.
	Self func(place model.Place, args []string) *exec.Cmd
	// Folder is where tables and recordings are written.
	Folder string
}

// Run shows the dashboard until the user quits, or the process is told to end. The
// terminal is as it was afterwards, also after a panic.
func Run(ctx context.Context, opt Options) error {
	first, err := opt.Dial("", "")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h := &host{Options: opt, ctx: ctx, session: first}
	return h.show(program{host: h, state: first.newState(opt.Clock.Now(), opt.Theme, opt.IsASCII)})
}

// Replay plays a recording in place of a server: any key goes on at once.
func Replay(ctx context.Context, opt Options, recording io.Reader) error {
	state, entries, err := readRecording(recording)
	if err != nil {
		return err
	}
	h := &host{Options: opt, ctx: ctx, replay: entries}
	return h.show(program{host: h, state: state})
}

func (h *host) show(p program) error {
	running := tea.NewProgram(p, tea.WithContext(h.ctx), tea.WithInput(h.In), tea.WithOutput(h.Out), tea.WithEnvironment(h.Env),
		tea.WithWindowSize(p.state.Width, p.state.Height)) // of what does not tell its own
	h.send = func(m any) { running.Send(m) }
	_, err := running.Run()
	switch {
	case errors.Is(err, tea.ErrProgramPanic):
		return hcp.Errorf(hcp.CodeInternal, "unexpected", "the dashboard crashed; VMs and jobs are not affected").WithCause(err)
	case h.ctx.Err() != nil:
		return nil // it was told to end
	}
	return err
}

// program is the state as Bubble Tea wants it.
type program struct {
	host  *host
	state *model.State
}

func (p program) Init() tea.Cmd { return p.host.begin() }

func (p program) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	m, isOurs := translate(msg)
	if !isOurs {
		return p, nil
	}
	if p.host.replay != nil {
		return p, p.host.play(p.state, m)
	}
	now := p.host.Clock.Now()
	p.host.tape.add(now, m, p.state)
	effects := p.state.Update(now, m)
	cmds := make([]tea.Cmd, 0, len(effects)+1)
	for _, e := range effects {
		cmds = append(cmds, p.host.do(e))
	}
	if _, isTick := m.(model.Tick); isTick {
		cmds = append(cmds, p.host.tick)
	}
	return p, tea.Batch(cmds...)
}

func (p program) View() tea.View {
	text, column, line, isTyping := views.Screen(p.state)
	v := tea.NewView(text)
	v.AltScreen = true
	v.WindowTitle = "HCP " + p.state.Place.Project
	if isTyping {
		v.Cursor = tea.NewCursor(column, line)
	}
	if p.host.HasMouse {
		v.MouseMode = tea.MouseModeCellMotion
	}
	return v
}

// translate makes the model's message of one of Bubble Tea's.
func translate(msg tea.Msg) (model.Msg, bool) {
	switch m := msg.(type) {
	case tea.KeyPressMsg:
		return model.Key{Name: m.String()}, true
	case tea.WindowSizeMsg:
		return model.Resized{Width: m.Width, Height: m.Height}, true
	case tea.PasteMsg:
		return model.Pasted{Text: m.Content}, true
	case tea.MouseClickMsg:
		return model.Click{Line: m.Y}, m.Button == tea.MouseLeft
	case tea.MouseWheelMsg:
		return model.Wheel{Lines: map[tea.MouseButton]int{tea.MouseWheelUp: -3, tea.MouseWheelDown: 3}[m.Button]}, true
	}
	from, _, _ := strings.Cut(nameOf(msg), ".")
	return msg, from == "model" || from == "data" || from == "tui"
}

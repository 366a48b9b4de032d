package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Screen is a real terminal with a shell in it, held by a tmux of its own.
type Screen struct {
	t      testing.TB
	socket string
}

// OpenScreen starts one; env is what the shell knows beside PATH, which begins with Bin.
// Without tmux the test is skipped, unless HCP_REQUIRE_TMUX=1 says that it must be there.
func OpenScreen(t testing.TB, width, height int, env ...string) *Screen {
	t.Helper()
	if _, err := exec.LookPath("tmux"); err != nil {
		if os.Getenv("HCP_REQUIRE_TMUX") == "1" {
			t.Fatal(err)
		}
		t.Skip("there is no tmux")
	}
	bin, err := Bin()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "hcp-tmux-") // the path of a socket is short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &Screen{t, filepath.Join(dir, "s")}
	args := []string{"-f", "/dev/null", "new-session", "-d", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height), "env",
		"PATH=" + bin + ":" + os.Getenv("PATH"), "LANG=C.UTF-8", "PS1=ready$ "}
	s.tmux(append(append(args, env...), "sh")...)
	t.Cleanup(func() { _ = exec.Command("tmux", "-S", s.socket, "kill-server").Run() })
	s.Shows("ready$")
	return s
}

func (s *Screen) tmux(args ...string) string {
	s.t.Helper()
	cmd := exec.Command("tmux", append([]string{"-u", "-S", s.socket}, args...)...)
	cmd.Env = append(CleanEnv(), "LANG=C.UTF-8")
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("tmux %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// Keys types them, by tmux's names: "Enter", "C-d", or text.
func (s *Screen) Keys(keys ...string) {
	s.t.Helper()
	for _, k := range keys {
		s.tmux("send-keys", k)
	}
}

// Shows waits until the screen has all of the words.
func (s *Screen) Shows(words ...string) string {
	s.t.Helper()
	var text string
	Eventually(s.t, 30*time.Second, "the screen", func() string {
		text = s.tmux("capture-pane", "-p")
		for _, w := range words {
			if !strings.Contains(text, w) {
				return fmt.Sprintf("no %q on it:\n%s", w, text)
			}
		}
		return ""
	})
	return text
}

// Modes are what a program may leave behind: the second screen, and reports of the mouse.
func (s *Screen) Modes() string {
	return strings.TrimSpace(s.tmux("display-message", "-p", "#{alternate_on} #{mouse_any_flag} #{cursor_flag}"))
}

// Sane demands a terminal that a person can go on in.
func (s *Screen) Sane() {
	s.t.Helper()
	Eventually(s.t, time.Minute, "the terminal", func() string {
		if m := s.Modes(); m != "0 0 1" {
			return "second screen, mouse, cursor: " + m
		}
		return ""
	})
	s.Keys("clear; stty -a | tr ' ;' '\\n\\n' | grep -xE 'icanon|echo|isig|opost' | tr '\\n' ' '", "Enter")
	s.Shows("isig icanon echo", "ready$") // and what was typed is seen
}

// Resize changes the terminal's size.
func (s *Screen) Resize(width, height int) {
	s.t.Helper()
	s.tmux("resize-window", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height))
}

package restic

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestOnlyTheFinalMessageSaysThatDataIsDamaged(t *testing.T) {
	const retry = "Load(<data/ef7b4b96a1>, 600434, 0) returned error, retrying after 1.3s: "
	stack := strings.Repeat("github.com/spf13/cobra.(*Command).execute\n\tgithub.com/spf13/cobra/command.go:916\nmain.main\n", 40)
	for _, c := range []struct {
		isRemote bool
		said     string
		want     error
	}{
		{true, "Fatal: cannot dump file: ReadFull(<data/ef7b4b96a1>): unexpected EOF", nil},
		{false, "Fatal: cannot dump file: ReadFull(<data/ef7b4b96a1>): unexpected EOF", ErrDamaged},
		{true, "Fatal: cannot dump file: The specified bucket does not exist.", nil},
		{true, "Fatal: cannot dump file: The AWS Access Key Id you provided does not exist in our records.", nil},
		{true, "Load(<lock/eae60e4530>, 0, 0) failed: The specified key does not exist.\nFatal: cannot dump file: 503 Service Unavailable", nil},
		{false, retry + "unexpected EOF\n", nil}, // restic was killed.
		{true, retry + "i/o timeout\nFatal: cannot dump file: The specified key does not exist.", ErrDamaged},
		{false, "unable to create lock in backend: LoadRaw(<lock/eae60e4530>): invalid data returned", errNoLock},
		{false, "write /r/locks/22-tmp-19: no space left on device\n" + stack + "unable to create lock in backend\n", ErrFull},
		{false, "Fatal: unable to save snapshot: write /scratch/restic-temp-pack-12: no space left on device", nil},
		{false, "id 2f71b294 not found in repository\n" + stack, ErrDamaged},
	} {
		var m messages
		_, _ = io.WriteString(&m, c.said)
		if said, cause := m.result(c.isRemote); !errors.Is(cause, c.want) || said == "" {
			t.Errorf("%.120q gives %v and %q, want %v", c.said, cause, said, c.want)
		}
	}
}

func TestALostLockEndsRestic(t *testing.T) {
	var isStopped bool
	m := messages{stop: func() { isStopped = true }}
	_, _ = io.WriteString(&m, "Fatal: failed to refresh lock in time\n")
	if said, cause := m.result(false); !isStopped || cause != nil || said == "" {
		t.Errorf("restic was stopped: %t, with %v and %q", isStopped, cause, said)
	}
}

package compat

import (
	"cmp"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func TestHcpctlCommands(t *testing.T) {
	t.Parallel()
	current := names{} // The baselines share most commands, and each is looked up once.
	forEachBaseline(t, func(t *testing.T, dir string) {
		writeFile(t, hcpctlCommands(t).String(), dir, "hcpctl.txt")
	}, func(t *testing.T, dir string) {
		// Each recorded spelling is looked up, so a renamed command passes if its old name is an alias.
		baseline := parseNames(t, readFile(t, dir, "hcpctl.txt"))
		output(t, command(t, "hcpctl", "help")) // A program that cannot run is one failure, not one per command.
		var unknown []string
		for name := range baseline {
			if _, found := current[name]; !found {
				unknown = append(unknown, name)
			}
		}
		for name, help := range askHcpctl(t, "help", unknown) {
			current[name] = hcpctlFlags(help)
		}
		checkNames(t, baseline, current)
	})
}

// askHcpctl runs help or __complete for commands such as "hcpctl vm list", and returns the output of those that succeed.
// There are about a thousand commands, so it uses every core.
func askHcpctl(t *testing.T, verb string, commands []string) map[string]string {
	var (
		running sync.WaitGroup
		mu      sync.Mutex
	)
	outputs, slots := map[string]string{}, make(chan struct{}, runtime.GOMAXPROCS(0))
	for _, name := range commands {
		cmd := command(t, "hcpctl", append([]string{verb}, strings.Fields(name)[1:]...)...)
		if verb == "__complete" {
			cmd.Args = append(cmd.Args, "") // This is the word to complete.
		}
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			if out, err := cmd.Output(); err == nil {
				mu.Lock()
				defer mu.Unlock()
				outputs[name] = string(out)
			}
		})
	}
	running.Wait()
	return outputs
}

// hcpctlCommands returns every command and its aliases. It reads the tree one level at a time.
func hcpctlCommands(t *testing.T) names {
	all := names{}
	for level := []string{"hcpctl"}; len(level) > 0; {
		helps := askHcpctl(t, "help", level)
		var groups []string
		for name, help := range helps {
			all[name] = hcpctlFlags(help)
			parent := name[:strings.LastIndex(name, " ")+1]
			for _, aliases := range matches(`^Aliases:\n  (.*)`, help) {
				for alias := range strings.SplitSeq(aliases[1], ", ") {
					all[parent+alias] = hcpctlFlags(help)
				}
			}
			if strings.Contains(help, name+" COMMAND") {
				groups = append(groups, name)
			}
		}
		completions := askHcpctl(t, "__complete", groups)
		if len(helps) != len(level) || len(completions) != len(groups) {
			t.Fatalf("hcpctl failed to describe one of %q", level)
		}
		level = nil
		for group, children := range completions {
			for _, child := range matches(`^([\w-]+)\t`, children) {
				level = append(level, group+" "+child[1])
			}
		}
	}
	return all
}

// hcpctlFlags lists each flag in a help text as --name=type, and each shorthand as -n=--name.
func hcpctlFlags(help string) (flags []string) {
	for _, m := range matches(`^  (?:(-\w),|   ) (--[\w.-]+)(?: (\S+))?  `, help) {
		flags = append(flags, m[2]+"="+cmp.Or(m[3], "bool"))
		if m[1] != "" {
			flags = append(flags, m[1]+"="+m[2])
		}
	}
	return flags
}

func TestHcpdCommands(t *testing.T) {
	t.Parallel()
	forEachBaseline(t, func(t *testing.T, dir string) {
		writeFile(t, hcpdCommands(t).String(), dir, "hcpd.txt")
		// The help of hcpd shows no types, so the check is that each flag still accepts its old default.
		var args strings.Builder
		for _, m := range matches("^\\| \\S+ \\| `(--\\S+)` \\| \\S+ \\| `([^$`]+)` \\|", readFile(t, *recordFrom, "docs/operators/configuration.md")) {
			if m[2] == "false" { // A switch also works without a value, and the default then turns it off again.
				args.WriteString(m[1] + "\n")
			}
			args.WriteString(m[1] + "=" + m[2] + "\n")
		}
		writeFile(t, args.String(), dir, "hcpd-args.txt")
	}, func(t *testing.T, dir string) {
		checkNames(t, parseNames(t, readFile(t, dir, "hcpd.txt")), hcpdCommands(t))
		args := strings.Fields(readFile(t, dir, "hcpd-args.txt"))
		output(t, command(t, "hcpd", append([]string{"config", "print"}, args...)...))
	})
}

func hcpdCommands(t *testing.T) names {
	help := func(args ...string) string { return output(t, command(t, "hcpd", append(args, "--help")...)) }
	all, general := names{}, help()
	for _, m := range matches(`^  (--[\w.-]+)`, general) {
		all["hcpd"] = append(all["hcpd"], m[1])
	}
	// A synopsis looks like "hcpd backup create|verify FILE [--replace] [flags]".
	for _, m := range matches(`^  (hcpd [a-z][a-z-]*)(?: \[?([a-z|]+)\]?)?(?: [A-Z]+)?(?: \[(--[\w-]+)\])?`, general+help("backup")) {
		for verb := range strings.SplitSeq(strings.TrimPrefix(m[2], "flags"), "|") {
			name := strings.TrimSpace(m[1] + " " + verb)
			all[name] = append(all[name], strings.Fields(m[3])...)
		}
	}
	for _, m := range matches(`^  -([\w.-]+) ?(\w*)`, help("sim")) {
		all["hcpd sim"] = append(all["hcpd sim"], "--"+m[1]+"="+cmp.Or(m[2], "bool"))
	}
	return all
}

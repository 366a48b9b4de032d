package compat

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

func TestHcpctlCommands(t *testing.T) {
	t.Parallel()
	current := names{} // The baselines share most commands, and each is looked up once.
	forEachBaseline(t, func(t *testing.T, dir string) {
		all := names{}
		addHcpctlCommands(t, all, nil)
		writeFile(t, all.String(), dir, "hcpctl.txt")
	}, func(t *testing.T, dir string) {
		// Each recorded spelling is looked up, so a renamed command passes if its old name is an alias.
		baseline := parseNames(t, readFile(t, dir, "hcpctl.txt"))
		output(t, command(t, "hcpctl", "help")) // A program that cannot run is one failure, not one per command.
		for name := range baseline {
			if _, found := current[name]; found {
				continue
			}
			args := append([]string{"help"}, strings.Fields(name)[1:]...)
			if help, err := command(t, "hcpctl", args...).Output(); err == nil {
				current[name] = hcpctlFlags(string(help))
			}
		}
		checkNames(t, baseline, current)
	})
}

// addHcpctlCommands adds the command at path, its aliases and its subcommands.
func addHcpctlCommands(t *testing.T, all names, path []string) {
	help := output(t, command(t, "hcpctl", append([]string{"help"}, path...)...))
	words := append([]string{"hcpctl"}, path...)
	all[strings.Join(words, " ")] = hcpctlFlags(help)
	for _, aliases := range matches(`^Aliases:\n  (.*)`, help) {
		for alias := range strings.SplitSeq(aliases[1], ", ") {
			all[strings.Join(words[:len(path)], " ")+" "+alias] = hcpctlFlags(help)
		}
	}
	if !strings.Contains(help, strings.Join(words, " ")+" COMMAND") {
		return
	}
	completions := output(t, command(t, "hcpctl", slices.Concat([]string{"__complete"}, path, []string{""})...))
	for _, child := range matches(`^([\w-]+)\t`, completions) {
		addHcpctlCommands(t, all, append(slices.Clone(path), child[1]))
	}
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

package main

import (
	"errors"
	"flag"
	"io"
	"strings"
	"time"
)

// backupOptions are the flags that hcpd backup has besides the settings.
type backupOptions struct {
	mayReplace, withoutImages, withoutJournal bool

	target, credentialsFile, region string

	// failedAt is when the last hcpd stopped. It is zero without --failed-at, and if that says unknown.
	failedAt         time.Time
	isFailureUnknown bool
}

// parseBackupOptions returns the arguments that are left for the settings.
func parseBackupOptions(verb string, args []string) (o backupOptions, rest []string, _ error) {
	flags := flag.NewFlagSet(verb, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	if verb != "list" {
		flags.BoolVar(&o.withoutImages, "without-images", false, "")
	}
	if verb == "restore" {
		flags.BoolVar(&o.mayReplace, "replace", false, "")
		flags.BoolVar(&o.withoutJournal, "without-journal", false, "")
		flags.Func("failed-at", "", o.setFailedAt)
	}
	texts := map[string]*string{"target": &o.target, "target-credentials": &o.credentialsFile, "target-region": &o.region}
	if verb != "create" {
		for name, value := range texts {
			flags.Func(name, "", nonEmptyInto(value))
		}
	}
	var own []string
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(strings.TrimPrefix(args[i], "--"), "=")
		if !strings.HasPrefix(args[i], "--") || flags.Lookup(name) == nil {
			rest = append(rest, args[i])
			continue
		}
		own = append(own, args[i])
		if (texts[name] != nil || name == "failed-at") && !hasValue && i+1 < len(args) {
			i++
			own = append(own, args[i])
		}
	}
	if err := flags.Parse(own); err != nil {
		return o, nil, usageError{err}
	}
	isAboutJournal := o.withoutJournal || o.isFailureUnknown || !o.failedAt.IsZero()
	if o.target == "" && (verb == "list" || o.credentialsFile != "" || o.region != "" || isAboutJournal) {
		return o, nil, usageError{errors.New("--target is missing; give the endpoint of the backup target, and see hcpd backup --help")}
	}
	return o, rest, nil
}

func (o *backupOptions) setFailedAt(text string) error {
	at, err := time.Parse(time.RFC3339, text)
	o.failedAt, o.isFailureUnknown = at, text == "unknown"
	if err != nil && !o.isFailureUnknown {
		return errors.New("give a time with its zone, such as 2026-12-17T14:05:00Z or 2026-12-17T15:05:00+01:00, or unknown")
	}
	return nil
}

func nonEmptyInto(value *string) func(string) error {
	return func(text string) error {
		if *value = text; text == "" {
			return errors.New("it is empty")
		}
		return nil
	}
}

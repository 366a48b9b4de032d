package command

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// MaxExact is the size of the largest write-only value that HCP accepts.
const MaxExact = 64 << 10

// ReadExact returns the bytes of the file that a flag names, or of standard input for "-", without any decoding or trimming.
// No error repeats the path, which may be the secret itself by mistake.
func (a *App) ReadExact(flag, path string, limit int64) ([]byte, error) {
	raw, err := a.readExact(a.ExpandHome(path), limit)
	_, isLarge := errors.AsType[tooLarge](err)
	switch {
	case IsCancelled(err):
		return nil, &failure.Error{Code: failure.CodeInterrupted, Message: "interrupted while reading the input; nothing was done",
			Hint: "end typed input with Ctrl-D, or give a file with --" + flag}
	case isLarge:
		return nil, failure.Usage("too_large", "--%s: the input is larger than the limit of %d bytes, so nothing was done", flag, limit)
	case errors.Is(err, fs.ErrNotExist):
		return nil, failure.Usage("unreadable", "the file for --%s does not exist; give a file, or - for standard input", flag)
	case err != nil:
		return nil, failure.Usage("unreadable", "cannot read the file for --%s: %s", flag,
			strings.Replace(err.Error(), a.ExpandHome(path), "FILE", 1))
	case len(raw) == 0:
		return nil, failure.Usage("invalid_flag", "--%s: the input is empty, so nothing was done", flag)
	}
	return raw, nil
}

func (a *App) readExact(path string, limit int64) ([]byte, error) {
	if path != "-" {
		f, err := OpenFile(path)
		if err != nil {
			return nil, err
		}
		defer func() { _ = f.Close() }()
		return readAtMost(f, limit)
	}
	in, _ := a.IO.In.(Interruptible)
	if !isTerminal(in.Reader) {
		return readAtMost(a.IO.In, limit)
	}
	fd := int(in.Reader.(*os.File).Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = term.Restore(fd, before) }()
	// Enter cannot end the input, because the other lines of a pasted text would go to the shell.
	_, _ = io.WriteString(a.IO.Err, "Type or paste the input, which is not shown, and then press Ctrl-D.\r\n")
	return readTyped(bufio.NewReader(in), limit)
}

// readTyped reads keys from a terminal in raw mode until Ctrl-D. The Enter after a single line is not part of the input.
func readTyped(keys io.ByteReader, limit int64) (typed []byte, _ error) {
	const ctrlC, ctrlD, backspace, del = 0x03, 0x04, 0x08, 0x7f
	for {
		switch key, err := keys.ReadByte(); {
		case err != nil:
			return nil, err
		case key == ctrlC:
			return nil, context.Canceled
		case key == ctrlD && int64(len(typed)) > limit:
			return nil, tooLarge(limit)
		case key == ctrlD:
			if line, rest, _ := bytes.Cut(typed, []byte("\n")); len(rest) == 0 {
				return line, nil
			}
			return typed, nil
		case int64(len(typed)) > limit: // The rest is discarded, so that it does not reach the shell.
		case key == backspace || key == del:
			_, size := utf8.DecodeLastRune(typed)
			typed = typed[:len(typed)-size]
		case key == '\r':
			typed = append(typed, '\n')
		default:
			typed = append(typed, key)
		}
	}
}

// readWriteOnly adds the value of a write-only field to a body, under the name of its twin in base64 if it is not text.
func (a *App) readWriteOnly(f v1.KindField, fields []v1.KindField, flag, path string, body map[string]any) error {
	raw, err := a.ReadExact(flag, path, MaxExact)
	twin := slices.IndexFunc(fields, func(other v1.KindField) bool { return other.Base64Of == f.Name })
	switch {
	case err != nil:
		return err
	case utf8.Valid(raw) && !slices.Contains(raw, 0):
		body[f.Name] = string(raw)
	case twin >= 0:
		body[fields[twin].Name] = base64.StdEncoding.EncodeToString(raw)
	default:
		return failure.Usage("invalid_flag", "--%s: the input is not UTF-8 text, so nothing was done", flag)
	}
	return nil
}

// withFlags leaves out the twins in base64, which get their value from the flag of another field.
func withFlags(fields []v1.KindField) []v1.KindField {
	return slices.DeleteFunc(slices.Clone(fields), func(f v1.KindField) bool { return f.Base64Of != "" })
}

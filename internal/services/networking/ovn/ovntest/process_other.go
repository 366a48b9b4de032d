//go:build !linux

package ovntest

import "syscall"

func dieWithTest() *syscall.SysProcAttr { return nil }

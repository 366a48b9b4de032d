package main

import "github.com/lotuscloud/hcp/internal/platform/buildinfo"

// version is set by the linker. Read it through programVersion.
var version = ""

func programVersion() string { return buildinfo.Version(version) }

// Package buildinfo determines the version that a program reports. It must not import other packages of HCP, because
// every program links it. Start reading at Version.
package buildinfo

import "runtime/debug"

// Version returns the version that the linker has set. Without one, it returns the module version that the go command
// recorded, as go install does, or else "dev".
func Version(linked string) string {
	info, _ := debug.ReadBuildInfo() // It is nil in a program that was built without modules.
	return choose(linked, info)
}

func choose(linked string, info *debug.BuildInfo) string {
	if linked != "" {
		return linked
	}
	if info == nil || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "dev"
	}
	return info.Main.Version
}

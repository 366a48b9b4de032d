// Package upgrade installs each earlier release on real engines, uses it through that release's own clients, and upgrades
// it to the current code. It builds the releases from the git history.
package upgrade

// Package display formats values for a terminal: it escapes control characters, measures and shortens text, and applies
// colours.
package display

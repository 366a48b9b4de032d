// Package system has the commands that show and operate the installation itself.
package system

// Package doctor has the commands that diagnose a setup: doctor, context test and support-bundle.
package doctor

// Package job has the commands that show, wait for, cancel and repair jobs.
package job

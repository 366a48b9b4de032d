// Package catalog has the commands for flavors, zones, placement groups and reservations.
package catalog

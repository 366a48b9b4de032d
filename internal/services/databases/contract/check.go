package contract

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var plainVerifier = regexp.MustCompile(`^[A-Za-z0-9+/=:$*-]+$`)

// Check says why the texts of a configuration are not safe in the engine's files and statements.
func (e Engine) Check(c Config) error {
	var errs []error
	checkName := func(name, builtIn string) {
		if name != builtIn {
			errs = append(errs, e.CheckName(name))
		}
	}
	for name, value := range c.Parameters {
		errs = append(errs, e.CheckParameter(name, value))
	}
	for name, verifier := range c.Users {
		checkName(name, Admin)
		if !plainVerifier.MatchString(verifier) {
			errs = append(errs, fmt.Errorf("user %q has no password verifier", name))
		}
	}
	for name, database := range c.Databases {
		checkName(name, DefaultDatabase)
		checkName(database.Owner, Admin)
		for _, extension := range database.Extensions {
			if !slices.Contains(e.Extensions, extension) {
				errs = append(errs, fmt.Errorf("extension %q is not available in this image; upgrade the database", extension))
			}
		}
	}
	for _, repo := range c.Repositories() {
		if strings.ContainsAny(repo.Bucket+repo.Region+repo.AccessKey+repo.SecretKey+repo.Passphrase, "\r\n") {
			errs = append(errs, errors.New("a setting of the archive contains a line break"))
		}
	}
	return errors.Join(errs...)
}

// Repositories returns those that the configuration has keys for.
func (c Config) Repositories() []Repository {
	var all []Repository
	if c.Backups != nil {
		all = append(all, c.Backups.Repository)
	}
	if c.Restore != nil {
		all = append(all, c.Restore.Repository)
	}
	return all
}

// Bucket returns that of Backups, if any.
func (c Config) Bucket() string {
	if c.Backups == nil {
		return ""
	}
	return c.Backups.Bucket
}

// ExpiresAfter returns the age at which the backups in a bucket expire. mayExpire is false while a restore may be reading
// them, and for a bucket that is no longer that of Backups.
func (c Config) ExpiresAfter(bucket string) (days int, mayExpire bool) {
	if c.Backups == nil || c.Backups.Bucket != bucket || len(c.Readers) > 0 {
		return 0, false
	}
	return c.Backups.RetentionDays, true
}

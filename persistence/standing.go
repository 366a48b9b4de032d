package persistence

// MarkStanding says that all that the commit takes of quotas, clusters and placement groups is in use already.
func (c *Commit) MarkStanding() {
	for i := range c.Holds {
		c.Holds[i].Standing = true
	}
	for i := range c.Claims {
		c.Claims[i].Standing = true
	}
	for i := range c.Groups {
		c.Groups[i].Standing = true
	}
}

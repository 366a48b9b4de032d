package image

import "testing"

func TestTheChunkSizeRecoversUpToTheGatewayLimit(t *testing.T) {
	c := chunkSize{bytes: 1 << 20, limit: 1 << 20}
	for c.shrink(c.bytes) {
	}
	for range 100 {
		c.succeeded()
	}
	if c.bytes != 1<<20 {
		t.Errorf("the size is %d", c.bytes)
	}
}

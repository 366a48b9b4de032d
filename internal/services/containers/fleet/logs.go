package fleet

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// followLog passes on a pod's output from a time on. The stream ends with each container, so it asks again.
func (f *Fleet) followLog(ctx context.Context, c *cluster, appID, name string, since time.Time) {
	for ctx.Err() == nil {
		query := url.Values{"container": {containerName}, "follow": {"true"}, "timestamps": {"true"}}
		if !since.IsZero() {
			query.Set("sinceTime", since.Format(time.RFC3339))
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Endpoint+podsPath+"/"+name+"/log?"+query.Encode(), nil)
		if err != nil {
			return
		}
		if response, err := c.streams.RoundTrip(request); err == nil {
			if seen := since; response.StatusCode == http.StatusOK {
				readLines(bufio.NewReaderSize(response.Body, workload.MaxLineBytes), func(line workload.Line) {
					if line.Time.After(seen) { // The parameter has only whole seconds.
						since, line.Replica = line.Time, name
						f.Log(appID, line)
					}
				})
			}
			_ = response.Body.Close() // It was only read.
		}
		Pause(ctx, f.Clock, time.Second, nil)
	}
}

// readLines cuts a line that does not fit the reader's buffer.
func readLines(stream *bufio.Reader, use func(workload.Line)) {
	for {
		start, err := stream.ReadSlice('\n')
		stamp, text, _ := strings.Cut(strings.TrimRight(string(start), "\r\n"), " ")
		if at, stampErr := time.Parse(time.RFC3339Nano, stamp); stampErr == nil {
			use(workload.Line{Time: at, Text: text})
		}
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = stream.ReadSlice('\n')
		}
		if err != nil {
			return
		}
	}
}

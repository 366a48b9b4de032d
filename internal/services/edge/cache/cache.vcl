vcl 4.1;

import std;

backend haproxy {
    .path = "/run/hcp-haproxy/origin.sock";
}

# This sets the lifetimes and the key of a request. It pipes one whose response is never kept.
sub apply_route {
{{- range .Routes}}
    if (req.http.X-Hcp-Route == "{{.ID}}") {
        {{- range $i, $rule := .Rules}}
        {{if $i}}else {{end}}if (req.http.X-Hcp-Path ~ "{{pattern $rule}}") {
            {{if $rule.TTLSeconds}}set req.http.X-Hcp-Rule-Ttl = "{{$rule.TTLSeconds}}s";{{else}}return (pipe);{{end}}
        }
        {{- end}}
        set req.http.X-Hcp-Default-Ttl = "{{.DefaultTTLSeconds}}s";
        set req.http.X-Hcp-Grace = "{{.StaleSeconds}}s";
        set req.http.X-Hcp-Timeout = "{{.TimeoutSeconds}}s";
        set req.http.X-Hcp-Key = {{if .IgnoresQuery}}req.http.X-Hcp-Path{{else}}req.url{{end}};
        {{- if .IgnoresQuery}}
        set req.http.X-Hcp-Ignores-Query = "yes";
        {{- end}}
        return;
    }
{{- end}}
    return (pipe);
}

# A request restarts with one of these in X-Hcp-Step:
#   refresh  It has found an expired object, and asks the origin.
#   stale    The origin has failed, so it takes that object.
#   pipe     The response may not fit in memory, or only a part of it is needed. Only a pipe reads from the origin as slowly
#            as the client does.
sub vcl_recv {
    if (req.restarts == 0) {
        call start_request;
    } else if (req.http.X-Hcp-Step == "refresh") {
        set req.grace = 0s;
    } else if (req.http.X-Hcp-Step == "stale") {
        set req.grace = 10y;
    } else {
        return (pipe);
    }
    return (hash);
}

sub start_request {
    if (req.method == "OPTIONS" && !req.http.X-Hcp-Route) {
        return (synth(204));
    }
    # Varnish has appended the address of its socket.
    if (req.http.X-Forwarded-For ~ ",") {
        set req.http.X-Forwarded-For = regsub(req.http.X-Forwarded-For, ",[^,]*$", "");
    } else {
        unset req.http.X-Forwarded-For;
    }
    unset req.http.X-Hcp-Step;
    unset req.http.X-Hcp-Rule-Ttl;
    if (req.method !~ "^(GET|HEAD)$" || req.http.Authorization || req.http.Accept ~ "text/event-stream") {
        return (pipe);
    }
    set req.http.Host = std.tolower(req.http.Host);
    set req.http.X-Hcp-Path = regsub(req.url, "\?.*", "");
    call apply_route;
}

sub vcl_pipe {
    unset bereq.http.X-Varnish;
}

sub vcl_hash {
    hash_data(req.http.X-Hcp-Route);
    hash_data(req.http.X-Forwarded-Proto);
    hash_data(req.http.Host);
    hash_data(req.http.X-Hcp-Key);
    # These requests share only responses that are explicitly public, and never displace those of the others.
    if (req.http.Cookie) {
        hash_data("cookie");
    }
    return (lookup);
}

sub vcl_hit {
    if (obj.ttl > 0s) {
        set req.http.X-Hcp-Outcome = "HIT";
    } else if (req.restarts == 0) {
        set req.http.X-Hcp-Step = "refresh";
        set req.http.X-Hcp-Deadline = std.integer(time = now + std.duration(req.http.X-Hcp-Timeout, 0s) + 1s);
        return (restart);
    } else {
        set req.http.X-Hcp-Outcome = "STALE";
    }
    return (deliver);
}

sub vcl_miss {
    # Requests for one object take turns. Without a deadline, each would wait for the timeouts of all before it.
    if (req.http.X-Hcp-Step == "refresh" && std.integer(time = now) >= std.integer(req.http.X-Hcp-Deadline, 0)) {
        set req.http.X-Hcp-Step = "stale";
        return (restart);
    }
    # A fetch is always a GET of the whole response, which is wasted if the last one was not kept.
    if (req.is_hitmiss && (req.http.Range || req.method == "HEAD")) {
        set req.http.X-Hcp-Step = "pipe";
        return (restart);
    }
    set req.http.X-Hcp-Outcome = "MISS";
    return (fetch);
}

sub vcl_deliver {
    if (resp.http.X-Hcp-Pipe) {
        set req.http.X-Hcp-Step = "pipe";
        return (restart);
    }
    set resp.http.X-Cache = req.http.X-Hcp-Outcome;
    if (obj.uncacheable) {
        set resp.http.X-Cache = "PASS";
    } else if (resp.http.X-Cache != "MISS") {
        unset resp.http.X-Hcp-Target; # HAProxy logs it, but this request has reached no target.
    }
    unset resp.http.X-Hcp-Route;
    unset resp.http.X-Hcp-Path;
    unset resp.http.X-Varnish;
    unset resp.http.Via;
    return (deliver);
}

sub vcl_synth {
    if (req.http.X-Hcp-Step == "refresh") {
        set req.http.X-Hcp-Step = "stale";
        return (restart);
    }
    set resp.http.X-Cache = "PASS";
    unset resp.http.X-Varnish;
    unset resp.http.Server;
    return (deliver);
}

sub vcl_backend_fetch {
    # A stale hit starts such a fetch, although the origin has just failed.
    if (bereq.is_bgfetch) {
        return (abandon);
    }
    unset bereq.http.X-Varnish;
    unset bereq.http.X-Hcp-Buffered;
    unset bereq.body;
    # A ban misses the responses that have yet to arrive, so the agent first renames this file.
    unset bereq.http.X-Hcp-Epoch;
    {{- range $i, $path := .Epochs}}
    {{if $i}}else {{end}}if (std.file_exists("{{$path}}")) { set bereq.http.X-Hcp-Epoch = "{{$path}}"; }
    {{- end}}
    return (fetch);
}

sub vcl_backend_response {
    call keep_expired_object_on_error;
    call label;
    call set_lifetime;
    # A redirect may copy, add or remove a query. Without that in the key, other clients would get it, or loop.
    if (beresp.ttl <= 0s || beresp.http.Set-Cookie || beresp.http.Vary ~ "\*" ||
        (beresp.http.Location && bereq.http.X-Hcp-Ignores-Query) ||
        beresp.http.Cache-Control ~ "(?i)private|no-store|no-cache" ||
        (bereq.http.Cookie && beresp.http.Cache-Control !~ "(?i)(^|,)\s*public\s*(,|$)") ||
        !bereq.http.X-Hcp-Epoch || !std.file_exists(bereq.http.X-Hcp-Epoch)) {
        # For this long, requests for it do not wait for each other.
        set beresp.ttl = 2m;
        set beresp.grace = 0s;
        set beresp.uncacheable = true;
    }
    call choose_storage;
    return (deliver);
}

sub keep_expired_object_on_error {
    if (beresp.status >= 500 && bereq.http.X-Hcp-Step == "refresh") {
        return (abandon);
    }
}

# Bans select objects by these headers.
sub label {
    set beresp.http.X-Hcp-Route = bereq.http.X-Hcp-Route;
    set beresp.http.X-Hcp-Path = bereq.http.X-Hcp-Path;
    unset beresp.http.X-Hcp-Pipe;
}

# Other responses, such as 404, are kept only for as long as the origin says.
sub set_lifetime {
    set beresp.grace = std.duration(bereq.http.X-Hcp-Grace, 0s);
    if (beresp.status != 200 && beresp.status != 203 && beresp.status != 204 && beresp.status != 301) {
        return;
    }
    if (bereq.http.X-Hcp-Rule-Ttl) {
        set beresp.ttl = std.duration(bereq.http.X-Hcp-Rule-Ttl, 0s);
    } else if (!beresp.http.Expires && beresp.http.Cache-Control !~ "(?i)max-?age") {
        set beresp.ttl = std.duration(bereq.http.X-Hcp-Default-Ttl, 0s);
    }
}

# A slow client holds on to the memory of its response. A pipe needs none, but costs the origin a second request.
sub choose_storage {
    set beresp.storage = storage.small;
    if (beresp.uncacheable) {
        set beresp.storage = storage.Transient;
    }
    if (!beresp.http.Content-Length) {
        # Only the type suggests the size.
        if (beresp.status == 200 &&
            beresp.http.Content-Type !~ "(?i)^(text/(html|css|plain)|image/|font/|[^;]*[/+](javascript|json|xml|wasm)\s*(;|$))") {
            return (error(700));
        }
    } else if (std.bytes(beresp.http.Content-Length + "B", 1TB) > 16MB) {
        return (error(700));
    } else if (std.bytes(beresp.http.Content-Length + "B", 1TB) > 256KB) {
        if (!beresp.uncacheable) {
            set beresp.storage = storage.large;
            # Slow clients may leave nothing to evict. A pipe can take over only until the response has begun.
            if (storage.large.free_space < 64MB) {
                set beresp.do_stream = false;
                set bereq.http.X-Hcp-Buffered = "yes";
            }
        } else if (storage.Transient.free_space < 64MB) {
            return (error(700));
        }
    }
}

sub vcl_backend_error {
    call label;
    set beresp.storage = storage.Transient;
    set beresp.ttl = 2m;
    set beresp.grace = 0s;
    unset beresp.http.Server;
    if (beresp.status != 700) {
        call keep_expired_object_on_error;
    }
    if (beresp.status == 700 || bereq.http.X-Hcp-Buffered) {
        set beresp.http.X-Hcp-Pipe = "yes";
    } else {
        set beresp.uncacheable = true;
    }
    return (deliver);
}

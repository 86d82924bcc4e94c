package balancer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

var errNoInstance = errors.New("no instance is ready")

// badAnswer says that a task has begun to answer, so it has had the request.
type badAnswer struct{ error }

// Unwrap returns the reason.
func (e badAnswer) Unwrap() error { return e.error }

type buffer = [32 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

func getBuffer() *buffer {
	b, _ := buffers.Get().(*buffer)
	return b
}

// forward sends the request to a task and its answer to the client.
func (x *exchange) forward() {
	x.upgrade = wantedUpgrade(x.r)
	if x.route.Sticky {
		x.readCookie()
	}
	if x.r.ContentLength != 0 && !x.takeBody() {
		return
	}
	defer x.endWatch()
	defer x.upload.stop()
	defer x.dropLink()
	res, err := x.send()
	x.upload.answered()
	x.await(false)
	switch {
	case err != nil:
		x.explain(err)
	case res.StatusCode == http.StatusSwitchingProtocols:
		x.switchProtocols(res)
	default:
		x.relay(res)
	}
}

// send tries backends until one answers. It tries another after a failure only if nothing
// was sent, or the request changes nothing.
func (x *exchange) send() (res *http.Response, err error) {
	if err = x.first(x.ctx, &x.b.backlog); err != nil {
		return nil, err
	}
	resends, began := 0, time.Now()
	for more := true; more; more = x.pick() {
		if x.route.Protocol == dcos.RouteHTTP2 && x.upgrade == "" {
			res, err = x.sendHTTP2()
		} else {
			res, err = x.sendHTTP1()
		}
		if err == nil || x.ctx.Err() != nil {
			return res, err
		}
		unsent, reused := errors.As(err, &dialError{}), x.link != nil && x.link.reused
		x.dropLink()
		switch {
		case isSilence(err) || unsent && !reused:
			x.failed(err)
		case reused: // it may just have closed its connections
			x.to.closeIdle(0)
		case isProtocolError(err): // the transport takes a new connection, on which the task may answer
		default:
			x.tried = append(x.tried, x.to)
		}
		if !unsent {
			if resends++; resends > maxResends || !x.repeatable() || errors.As(err, &badAnswer{}) {
				break
			}
		}
		if time.Since(began) > triesTimeout {
			break
		}
		x.release()
	}
	return nil, err
}

// streamError has the fields of net/http's error for a reset stream, which converts itself to such a type.
type streamError struct {
	StreamID, Code uint32
	Cause          error
}

// Error implements error.
func (e streamError) Error() string { return fmt.Sprintf("stream error %d", e.Code) }

// protocolError is the code PROTOCOL_ERROR of HTTP/2.
const protocolError = 1

func isProtocolError(err error) bool {
	reset, ok := errors.AsType[streamError](err)
	return ok && reset.Code == protocolError
}

func (x *exchange) repeatable() bool {
	m := x.r.Method
	return x.upload == nil && (m == http.MethodGet || m == http.MethodHead || m == http.MethodOptions)
}

// explain answers a request that no task has answered.
func (x *exchange) explain(err error) {
	if fault := x.upload.fault(); fault != nil {
		x.refuseBody(fault)
		return
	}
	slow := errors.Is(context.Cause(x.ctx), errSlow)
	if x.ctx.Err() != nil && !slow {
		panic(http.ErrAbortHandler) // the client has gone, or must not take silence for an empty answer
	}
	switch x.failure = err; {
	case slow:
		x.failure = errSlow
		x.refuse(http.StatusGatewayTimeout, "timeout", fmt.Sprintf("The edge passed the request on, but the app did not answer within %v.", x.timeout()))
	case errors.Is(err, errNoInstance):
		x.refuse(http.StatusServiceUnavailable, "no-instance", "The edge has a route for this request, but no instance of its app is ready.")
	case errors.Is(err, errAsleep):
		x.refuse(http.StatusServiceUnavailable, "no-instance", fmt.Sprintf("The app was asleep, and no instance became ready within %v.", x.route.timeout))
	case errors.Is(err, errCrowded):
		x.w.Header().Set("Retry-After", "1")
		x.refuse(http.StatusServiceUnavailable, "no-instance", "The app is waking up, and too many requests wait for it already.")
	case errors.As(err, &tlsError{}):
		x.refuse(http.StatusBadGateway, "tls", "The edge has reached the app, but TLS with it fails: it may have another certificate than the route expects.")
	case errors.As(err, &dialError{}):
		x.refuse(http.StatusBadGateway, "unreachable", "The edge has a route for this request, but cannot connect to any instance of its app.")
	case errors.As(err, &badAnswer{}):
		x.refuse(http.StatusBadGateway, "broken", "The edge passed the request on, but cannot read the app's answer as HTTP.")
	default:
		x.refuse(http.StatusBadGateway, "broken", "The edge passed the request on, but the connection to the app ended without an answer.")
	}
}

func (x *exchange) refuseBody(err error) {
	x.badBody = true
	x.w.Header().Set("Connection", "close")
	switch large, isLarge := errors.AsType[*http.MaxBytesError](err); {
	case isLarge:
		x.refuse(http.StatusRequestEntityTooLarge, "limit", fmt.Sprintf("The body of the request is larger than the %d bytes that the route allows.", large.Limit))
	case errors.Is(err, os.ErrDeadlineExceeded):
		x.refuse(http.StatusRequestTimeout, "bad-request", "The body of the request did not reach the edge in time.")
	default:
		x.refuse(http.StatusBadRequest, "bad-request", "The body of the request is incomplete or malformed.")
	}
}

func (x *exchange) sendHTTP2() (*http.Response, error) {
	to := &url.URL{Scheme: "http", Host: x.to.addr.String(), Opaque: x.sent, RawQuery: strings.TrimPrefix(x.query, "?"), ForceQuery: x.query == "?"}
	if x.to.tls != nil {
		to.Scheme = "https"
	}
	if strings.HasPrefix(x.sent, "//") { // as Opaque it would be read as a host
		to.Opaque, to.Path, to.RawPath = "", traffic.Unescape(x.sent, "/"), x.sent
	}
	out := &http.Request{Method: x.r.Method, URL: to, Host: x.innerHost(), Header: make(http.Header), ContentLength: x.r.ContentLength}
	x.headers(out.Header.Add)
	if out.Header["User-Agent"] == nil {
		out.Header.Set("User-Agent", "") // or Go names itself
	}
	if x.upload != nil {
		out.GetBody, out.Trailer = x.upload.lend, x.upload.trailer
	} else if len(x.body) > 0 {
		out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(x.body)), nil }
	}
	if out.GetBody != nil {
		var err error
		if out.Body, err = out.GetBody(); err != nil {
			return nil, err
		}
	}
	x.watch()
	x.await(true)
	ctx := context.WithValue(x.ctx, lastKey{}, x.last)
	res, err := x.to.transport(x.proxyHeader()).RoundTrip(out.WithContext(ctx))
	if err == nil && (res.StatusCode < http.StatusOK || res.StatusCode > 999) {
		res.Body.Close()
		return nil, badAnswer{fmt.Errorf("status %d", res.StatusCode)}
	}
	return res, err
}

// relay gives the client an answer as it arrives.
func (x *exchange) relay(res *http.Response) {
	x.passHeaders(res)
	h := x.w.Header()
	if _, ok := h["Content-Type"]; !ok {
		h["Content-Type"] = nil // or the server guesses one
	}
	if x.link == nil {
		defer res.Body.Close()
	} else if isEventStream(res) {
		x.relax()
	}
	x.refused = res.StatusCode >= http.StatusBadRequest
	if s := x.route.steps; s != nil && !x.verbatim {
		if x.refused && x.ownPage(res.StatusCode, "") {
			return
		}
		if s.Compress {
			defer x.compress(res)()
		}
	}
	for name := range res.Trailer {
		h.Add("Trailer", name)
		delete(h, "Content-Length")
	}
	if x.r.Method == http.MethodGet && isEventStream(res) && x.r.Header.Get("Accept") == "text/event-stream" { // an EventSource reconnects
		defer x.to.tunnel()()
	}
	x.begin(res.StatusCode)
	if res.Body != http.NoBody && !x.copyBody(res) {
		panic(http.ErrAbortHandler) // the client must not take a part for the whole
	}
	for name, values := range res.Trailer {
		delete(h, name)
		h[http.TrailerPrefix+name] = values
	}
	x.judgeCall(res)
	if x.link != nil && !res.Close {
		x.keepLink()
	}
}

// judgeCall notes the status of gRPC that a whole answer may have. Its status in HTTP is 200 in
// any case.
func (x *exchange) judgeCall(res *http.Response) {
	switch code := cmp.Or(res.Trailer.Get("Grpc-Status"), res.Header.Get("Grpc-Status")); code {
	case "2", "4", "12", "13", "14", "15": // unknown, deadline exceeded, unimplemented, internal, unavailable, data loss
		x.failure = fmt.Errorf("gRPC status %s", code)
	case "", "0":
	default:
		x.refused = true
	}
}

func isEventStream(res *http.Response) bool {
	return res.ContentLength < 0 && strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream")
}

// copyBody reports whether the client has got all of the body.
func (x *exchange) copyBody(res *http.Response) bool {
	var buf []byte
	if isEventStream(res) { // mostly idle, and there may be many
		buf = make([]byte, 2<<10)
	} else {
		pooled := getBuffer()
		defer buffers.Put(pooled)
		buf = pooled[:]
	}
	out := http.NewResponseController(x.w)
	if res.ContentLength < 0 && (x.link == nil || x.in.Buffered() == 0) {
		_ = out.Flush() // a stream may begin with a pause; Write reports errors
	}
	for {
		x.await(res.ContentLength > 0) // only a body with a length is known not to pause
		n, err := res.Body.Read(buf)
		x.await(false)
		end := errors.Is(err, io.EOF)
		flush := !end || len(res.Trailer) > 0
		if x.compressor != nil && res.ContentLength > 0 { // it does not pause, and larger blocks are smaller
			flush = false
		}
		if (n > 0 || end && x.compressor != nil) && x.write(out, buf[:n], flush, end) != nil {
			return false
		}
		if err != nil && !end && x.r.Context().Err() == nil && x.upload.fault() == nil {
			x.failure = fmt.Errorf("the answer broke off: %w", err)
		}
		if err != nil {
			return end
		}
	}
}

// write sends a part of the body. The kernel ends a connection whose client does not read,
// but a stream of HTTP/2 can stall alone.
func (x *exchange) write(out *http.ResponseController, p []byte, flush, last bool) (err error) {
	if x.r.ProtoMajor > 1 && (flush || x.compressor != nil || len(p) > 4<<10) {
		_ = out.SetWriteDeadline(time.Now().Add(x.b.stall)) // HTTP/2 has deadlines
		defer func() { _ = out.SetWriteDeadline(time.Time{}) }()
	}
	var n int
	if x.compressor == nil {
		n, err = x.w.Write(p)
	} else if n, err = x.compressor.Write(p); err == nil && last {
		err = x.compressor.Close()
	} else if err == nil && flush {
		err = x.compressor.Flush()
	}
	if x.bytes += int64(n); err == nil && flush {
		err = out.Flush()
	}
	return err
}

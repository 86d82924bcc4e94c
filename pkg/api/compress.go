package api

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
	"strings"

	"github.com/klauspost/compress/flate"
)

// recentBytes is the size of the dictionary: how far back a compressed stream
// may refer.
const recentBytes = 8 << 10

// Compress returns a writer that compresses a stream with gzip if the client
// accepts that. end writes the trailer. The client can decode each write as soon
// as it arrives. An idle stream holds a few kilobytes and no compressor, so that
// many clients can listen.
func Compress(w http.ResponseWriter, r *http.Request) (out http.ResponseWriter, end func()) {
	w.Header().Set("Vary", "Accept-Encoding")
	if !acceptsGzip(r.Header) {
		return w, func() {}
	}
	w.Header().Set("Content-Encoding", "gzip")
	z := &compressed{ResponseWriter: w}
	return z, z.end
}

// acceptsGzip reports whether Accept-Encoding names gzip, with a weight above 0.
func acceptsGzip(h http.Header) bool {
	for coding := range strings.SplitSeq(strings.Join(h.Values("Accept-Encoding"), ","), ",") {
		name, weight, _ := strings.Cut(coding, ";")
		if strings.EqualFold(strings.TrimSpace(name), "gzip") {
			q, weighted := strings.CutPrefix(strings.TrimSpace(weight), "q=")
			n, err := strconv.ParseFloat(q, 64)
			return !weighted || err == nil && n > 0
		}
	}
	return false
}

// compressed is a response whose body is gzip.
type compressed struct {
	http.ResponseWriter
	recent []byte // the last bytes written, as the dictionary of the next write
	begun  bool
	sum    uint32 // CRC-32 of everything written
	size   uint32 // its length modulo 2^32
}

// Write compresses p on its own, with the bytes before it as dictionary.
func (c *compressed) Write(p []byte) (int, error) {
	if !c.begun {
		c.begun = true
		if _, err := c.ResponseWriter.Write([]byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff}); err != nil {
			return 0, fmt.Errorf("begin gzip: %w", err)
		}
	}
	if len(p) == 0 {
		return 0, nil
	}
	if err := flate.StatelessDeflate(c.ResponseWriter, p, false, c.recent); err != nil {
		return 0, fmt.Errorf("compress: %w", err)
	}
	c.sum, c.size = crc32.Update(c.sum, crc32.IEEETable, p), c.size+uint32(len(p))
	c.remember(p)
	return len(p), nil
}

func (c *compressed) remember(p []byte) {
	if len(p) >= recentBytes {
		c.recent = append(c.recent[:0], p[len(p)-recentBytes:]...)
		return
	}
	keep := min(len(c.recent), recentBytes-len(p))
	n := copy(c.recent, c.recent[len(c.recent)-keep:])
	c.recent = append(c.recent[:n], p...)
}

// end writes the trailer. It ignores errors: they mean that the client is gone.
func (c *compressed) end() {
	if !c.begun || flate.StatelessDeflate(c.ResponseWriter, nil, true, nil) != nil {
		return
	}
	tail := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, c.sum), c.size)
	_, _ = c.ResponseWriter.Write(tail)
}

// Unwrap lets http.ResponseController reach flushing and deadlines.
func (c *compressed) Unwrap() http.ResponseWriter { return c.ResponseWriter }

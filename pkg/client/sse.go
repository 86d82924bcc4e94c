package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// frame is a server-sent event. A comment is a frame without data.
type frame struct {
	id, name string
	data     []byte
}

// maxFrame is the maximum size of an event, and of a line of a log.
const maxFrame = 64 << 20

// frames reads server-sent events.
type frames struct{ r *bufio.Reader }

func newFrames(r io.Reader) *frames { return &frames{bufio.NewReaderSize(r, 32<<10)} }

// next returns the next event. It returns comments immediately as empty frames,
// which show that the server is alive.
func (s *frames) next() (frame, error) {
	var f frame
	begun := false
	for {
		line, err := s.line(maxFrame - len(f.data))
		if err != nil {
			return frame{}, err
		}
		if len(line) == 0 {
			if begun {
				return f, nil
			}
			continue
		}
		field, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch string(field) {
		case "":
			if !begun {
				return frame{}, nil
			}
			continue
		case "id":
			f.id = string(value)
		case "event":
			f.name = string(value)
		case "data":
			if f.data != nil {
				f.data = append(f.data, '\n')
			}
			f.data = append(f.data, value...)
		}
		begun = true
	}
}

// line returns the next line without its line ending. most is its maximum size.
func (s *frames) line(most int) ([]byte, error) {
	var long []byte
	for {
		part, err := s.r.ReadSlice('\n')
		if len(long)+len(part) > most {
			return nil, fmt.Errorf("%w: an event is larger than %d bytes", dcos.ErrExhausted, maxFrame)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			long = append(long, part...)
			continue
		}
		if err != nil {
			return nil, err
		}
		if long != nil {
			part = append(long, part...)
		}
		return bytes.TrimRight(part, "\r\n"), nil
	}
}

// lines returns the lines of an answer.
func (c *Client) lines(ctx context.Context, k call) iter.Seq2[frame, error] {
	return func(yield func(frame, error) bool) {
		res, err := c.send(ctx, k)
		if err != nil {
			yield(frame{}, err)
			return
		}
		defer res.Body.Close()
		c.warnings(res.Header)
		s := newFrames(res.Body)
		for {
			line, err := s.line(maxFrame)
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				yield(frame{}, k.lost(ctx, err))
				return
			}
			if len(line) > 0 && !yield(frame{data: line}, nil) {
				return
			}
		}
	}
}

// Package mirror makes a directory equal to one on another machine, in passes over one
// connection. The first pass sends what the target lacks, and later ones the blocks that have
// changed. It keeps owners, modes, times, links, extended attributes, special files and holes.
//
// After each pass the copy is verified and durable. It equals the source if that did not change
// during the pass. The source is only read. Neither side follows a symbolic link or leaves its
// directory, whatever happens in it and whatever the other side sends. The package does not
// decide who may read a directory, nor when it has stopped changing.
package mirror

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	blockSize = 256 << 10 // the unit in which files are compared
	pageSize  = 4 << 10   // the unit of holes
	maxDepth  = 512
	maxHeader = 1 << 20
)

// ErrBroken means that the connection has failed. A new one continues where it ended.
var ErrBroken = fmt.Errorf("%w: the connection broke", dcos.ErrUnavailable)

var errProtocol = fmt.Errorf("%w: the other machine sent something unexpected", dcos.ErrInvalid)

type op uint8

// The target begins with opKey and a list of what it has, and asks for each pass. Lists and
// passes walk the tree: messages refer to the directory and the file that were named last.
const (
	opKey    op = iota + 1 // with the key of the checksums
	opPass                 // N is 1 for the last one
	opEnter                // a directory
	opLeave                // with the directory's Meta
	opRemove               // an entry and all below it
	opCreate               // anything but a directory; N is 1 for a file without holes
	opUpdate               // a file that the target has; N as before
	opBlock                // number N: its checksum in a list, its bytes in a pass, or nothing for zeros
	opEnd                  // with the digest of the tree
	opFail                 // with the text of an error
)

type message struct {
	_    struct{} `cbor:",toarray"`
	Op   op
	Name []byte
	N    int64
	Meta *meta

	data []byte // valid until the next read
}

// stream carries messages. It keeps the first error of writing, and writes no more.
type stream struct {
	r   *bufio.Reader
	w   *bufio.Writer
	buf []byte
	err error
}

func newStream(c io.ReadWriter) *stream {
	return &stream{r: bufio.NewReaderSize(c, 64<<10), w: bufio.NewWriterSize(c, 64<<10), buf: make([]byte, maxHeader+blockSize)}
}

func (s *stream) send(m message) {
	if s.err != nil {
		return
	}
	var head []byte
	if head, s.err = cbor.Marshal(&m); s.err != nil {
		return
	}
	b := binary.BigEndian.AppendUint32(s.w.AvailableBuffer(), uint32(len(head)))
	b = binary.BigEndian.AppendUint32(b, uint32(len(m.data)))
	_, _ = s.w.Write(append(b, head...)) // the next write repeats its error
	_, err := s.w.Write(m.data)
	s.err = broken(err)
}

func (s *stream) flush() error {
	if s.err == nil {
		s.err = broken(s.w.Flush())
	}
	return s.err
}

func (s *stream) read() (m message, err error) {
	if _, err := io.ReadFull(s.r, s.buf[:8]); err != nil {
		return m, broken(err)
	}
	head, data := binary.BigEndian.Uint32(s.buf), binary.BigEndian.Uint32(s.buf[4:])
	if head > maxHeader || data > blockSize {
		return m, errProtocol
	}
	if _, err := io.ReadFull(s.r, s.buf[:head+data]); err != nil {
		return m, broken(err)
	}
	if cbor.Unmarshal(s.buf[:head], &m) != nil {
		return m, errProtocol
	}
	m.data = s.buf[head : head+data]
	file := m.Op == opCreate || m.Op == opUpdate
	switch {
	case m.Op == opFail:
		return m, fmt.Errorf("the source reports: %.500s", m.data)
	case (file || m.Op == opEnter || m.Op == opRemove) && !validName(string(m.Name)),
		(file || m.Op == opLeave) && (m.Meta == nil || m.Meta.Size < 0), m.N < 0:
		return m, errProtocol
	}
	return m, nil
}

func validName(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= 255 && !strings.ContainsAny(name, "/\x00")
}

func broken(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrBroken, err)
}

// budget bounds what the other side can make this one store, in bytes.
type budget int64

// budgetFor leaves room for a volume that is a little too large, or that compresses well.
func budgetFor(size int64) budget { return budget(4*size + 64<<20) }

const entryCost = 2 << 10

var errTooLarge = errors.New("the volume holds far more than its size: raise that first")

func (b *budget) spend(n int) error {
	if *b -= budget(n); *b < 0 {
		return errTooLarge
	}
	return nil
}

type checksum [16]byte

// summer computes GMACs under a key that lasts for one connection. They are several times faster
// than SHA-256, and whoever writes to the volume cannot make two collide. One nonce serves for all,
// since only the holders of the key see them.
type summer struct{ gcm cipher.AEAD }

func newSummer(key []byte) (summer, error) {
	c, err := aes.NewCipher(key)
	if err != nil {
		return summer{}, errProtocol
	}
	gcm, err := cipher.NewGCM(c)
	return summer{gcm}, err
}

var zeros [blockSize]byte

func (s summer) of(data []byte) (sum checksum) {
	s.gcm.Seal(sum[:0], zeros[:s.gcm.NonceSize()], nil, data) //nolint:gosec // nothing is encrypted; see summer
	return sum
}

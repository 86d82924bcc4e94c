// Package jmx reads numbers from a Java server on this machine, without starting a JVM.
//
// It speaks the four calls of JMX over RMI that this takes. It connects only to 127.0.0.1,
// whatever the server says, changes nothing there, and builds no objects from the answers.
package jmx

import (
	"bytes"
	"context"
	"crypto/sha1" //nolint:gosec // the protocol's name of a method
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"slices"
	"time"
	"unicode/utf16"
)

// ErrNoBean means that the server has no such bean, as is usual while it starts.
var ErrNoBean = errors.New("no such bean")

var errAnswer = errors.New("the answer is not that of JMX over plain RMI")

// The marks of Java's serialization.
const (
	streamStart = "\xac\xed\x00\x05"
	tagNull     = 0x70
	tagClass    = 0x72
	tagObject   = 0x73
	tagString   = 0x74
	tagArray    = 0x75
	tagBlock    = 0x77
	tagEndBlock = 0x78
)

const (
	maxAnswer = 1 << 20
	maxText   = 4096
	idSize    = 22
)

// remote is an object in the server. The registry has the id zero.
type remote struct {
	port uint16
	id   [idSize]byte
}

// Session is a login at a server. It holds no connection.
type Session struct{ at remote }

// Open logs in at the server on a port of 127.0.0.1. login is a user and a password, or nil.
func Open(ctx context.Context, port uint16, login []string) (*Session, error) {
	const lookup, registryHash, stringsVersion = 2, 0x44154dc9d4e63bdf, 0xadd256e7e91d7b47
	server, err := remoteIn(remote{port: port}.call(ctx, lookup, registryHash, text(tagString, "jmxrmi")))
	if err != nil {
		return nil, fmt.Errorf("find JMX on port %d: %w", port, err)
	}
	credentials := []byte{tagNull}
	if login != nil {
		credentials = binary.BigEndian.AppendUint32(class(tagArray, "[Ljava.lang.String;", stringsVersion, 2), uint32(len(login)))
		for _, s := range login {
			credentials = append(credentials, text(tagString, s)...)
		}
	}
	at, err := remoteIn(server.invoke(ctx, "newClient(Ljava/lang/Object;)Ljavax/management/remote/rmi/RMIConnection;", credentials))
	if err != nil {
		return nil, fmt.Errorf("log in to JMX on port %d: %w", port, err)
	}
	return &Session{at}, nil
}

// Number returns an attribute that is a number, or a truth value as 0 or 1.
func (s *Session) Number(ctx context.Context, bean, attribute string) (n float64, err error) {
	const method = "getAttribute(Ljavax/management/ObjectName;Ljava/lang/String;Ljavax/security/auth/Subject;)Ljava/lang/Object;"
	const nameVersion = 1081892073854801359
	value, err := s.at.invoke(ctx, method, slices.Concat(
		class(tagObject, "javax.management.ObjectName", nameVersion, 3), text(tagString, bean), []byte{tagEndBlock},
		text(tagString, attribute), []byte{tagNull},
	))
	if err == nil {
		n, err = numberIn(value)
	}
	if err != nil {
		return 0, fmt.Errorf("read %s of %s: %w", attribute, bean, err)
	}
	return n, nil
}

// Close ends the session. If that fails, the server ends it after a while.
func (s *Session) Close(ctx context.Context) { _, _ = s.at.invoke(ctx, "close()V", nil) }

// invoke calls a method, which RMI names by a hash of its signature.
func (r remote) invoke(ctx context.Context, signature string, args []byte) ([]byte, error) {
	sum := sha1.Sum(text(0, signature)[1:]) //nolint:gosec // the protocol's name of a method
	return r.call(ctx, math.MaxUint32, binary.LittleEndian.Uint64(sum[:]), args)
}

// call returns the serialized result of a call. Each has a connection of its own, whose end
// is that of the result: no object needs to be decoded to find it.
func (r remote) call(ctx context.Context, operation uint32, hash uint64, args []byte) ([]byte, error) {
	const singleCall = "JRMI\x00\x02\x4c\x50"
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), r.port).String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	head := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(r.id[:], operation), hash)
	if _, err := conn.Write(slices.Concat([]byte(singleCall+streamStart), []byte{tagBlock, byte(len(head))}, head, args)); err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(io.LimitReader(conn, maxAnswer))
	if err != nil {
		return nil, err
	}
	return resultIn(answer)
}

// text serializes a string, in Java's variant of UTF-8, after a tag. It cuts what no name or
// password is as long as.
func text(tag byte, s string) []byte {
	out := []byte{tag, 0, 0}
	for _, c := range utf16.Encode([]rune(s[:min(len(s), maxText)])) {
		switch {
		case c > 0 && c < 0x80:
			out = append(out, byte(c))
		case c < 0x800:
			out = append(out, 0xc0|byte(c>>6), 0x80|byte(c&0x3f))
		default:
			out = append(out, 0xe0|byte(c>>12), 0x80|byte(c>>6&0x3f), 0x80|byte(c&0x3f))
		}
	}
	binary.BigEndian.PutUint16(out[1:], uint16(len(out)-3))
	return out
}

// class begins a value of a class without fields, code base and parent.
func class(tag byte, name string, version uint64, flags byte) []byte {
	out := binary.BigEndian.AppendUint64(append([]byte{tag}, text(tagClass, name)...), version)
	return append(out, flags, 0, 0, tagNull, tagEndBlock, tagNull)
}

// cutText returns the string with which b begins, and what follows; nothing if b is too short.
func cutText(b []byte) (s string, rest []byte) {
	if len(b) < 2 {
		return "", nil
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	if len(b) < end {
		return "", nil
	}
	return string(b[2:end]), b[end:]
}

// classOf returns the class of a serialized object, or "", and what follows its name.
func classOf(value []byte) (name string, rest []byte) {
	if rest, ok := bytes.CutPrefix(value, []byte{tagObject, tagClass}); ok {
		return cutText(rest)
	}
	return "", nil
}

// resultIn returns the value in an answer, or its exception as an error.
func resultIn(answer []byte) ([]byte, error) {
	const headSize, returned = 15, 1
	rest, ok := bytes.CutPrefix(answer, append([]byte("\x51"+streamStart), tagBlock, headSize))
	if !ok || len(rest) < headSize {
		return nil, errAnswer
	}
	if rest[0] == returned {
		return rest[headSize:], nil
	}
	name, _ := classOf(rest[headSize:])
	if name == "javax.management.InstanceNotFoundException" {
		return nil, ErrNoBean
	}
	return nil, fmt.Errorf("the server answers with %.100q", name)
}

// remoteIn returns the object that the result of a call stands for. The host in it is ignored.
func remoteIn(value []byte, err error) (remote, error) {
	if err != nil {
		return remote{}, err
	}
	_, rest, ok := bytes.Cut(value, []byte("\x00\x0aUnicastRef"))
	if !ok {
		_, rest, _ = bytes.Cut(value, []byte("\x00\x0bUnicastRef2\x00")) // without a factory of sockets, as TLS has
	}
	if _, rest = cutText(rest); len(rest) < 4+idSize {
		return remote{}, errAnswer
	}
	return remote{port: binary.BigEndian.Uint16(rest[2:]), id: [idSize]byte(rest[4:])}, nil
}

// numberIn reads a boxed number, whose only field comes last.
func numberIn(value []byte) (float64, error) {
	if name, rest := classOf(value); len(rest) >= 8 {
		switch last := binary.BigEndian.Uint64(rest[len(rest)-8:]); name {
		case "java.lang.Long":
			return float64(int64(last)), nil
		case "java.lang.Integer":
			return float64(int32(last)), nil
		case "java.lang.Short":
			return float64(int16(last)), nil
		case "java.lang.Byte", "java.lang.Boolean":
			return float64(int8(last)), nil
		case "java.lang.Double":
			return math.Float64frombits(last), nil
		case "java.lang.Float":
			return float64(math.Float32frombits(uint32(last))), nil
		}
	}
	return 0, errors.New("it is not a number")
}

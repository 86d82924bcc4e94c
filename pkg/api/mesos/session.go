package mesos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// recordStream writes the output of a program as a stream of ProcessIO records.
type recordStream struct {
	mu  sync.Mutex // standard output and standard error may be written at the same time
	w   http.ResponseWriter
	rc  *http.ResponseController
	out mesos.Encoding
}

// startRecords sends the response's header immediately, because clients wait
// for it before they send input.
func startRecords(w http.ResponseWriter, out mesos.Encoding) (*recordStream, error) {
	w.Header().Set("Content-Type", typeStream)
	w.Header().Set("Message-Content-Type", out.MediaType())
	w.WriteHeader(http.StatusOK)
	s := &recordStream{w: w, rc: http.NewResponseController(w), out: out}
	return s, s.rc.Flush()
}

func (s *recordStream) writer(name agentpb.ProcessIO_Data_Type) io.Writer {
	return recordWriter{s, name}
}

type recordWriter struct {
	*recordStream
	name agentpb.ProcessIO_Data_Type // STDOUT or STDERR
}

// Write sends p as one record.
func (s recordWriter) Write(p []byte) (int, error) {
	message := s.out.Marshal(&agentpb.ProcessIO{Type: new(agentpb.ProcessIO_DATA), Data: &agentpb.ProcessIO_Data{Type: &s.name, Data: p}})
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := s.w.Write(mesos.AppendRecord(nil, message)); err != nil {
		return 0, fmt.Errorf("%w: the client is gone: %w", dcos.ErrUnavailable, err)
	}
	return len(p), s.rc.Flush()
}

// launch runs a program in the container of a task until the client
// disconnects. Errors after the start of the response are sent as the program's
// standard error.
func (a *agentServer) launch(w http.ResponseWriter, r *http.Request, l *agentpb.Call_LaunchNestedContainerSession, out mesos.Encoding) error {
	name, task, err := parseContainerID(l.GetContainerId())
	if err != nil {
		return err
	}
	if name == "" {
		return fmt.Errorf("%w: container_id.parent: expected the container of a task", dcos.ErrInvalid)
	}
	p, err := programOf(l)
	if err != nil {
		return err
	}
	if err := a.Console.CanExec(task); err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrNotFound, err)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	s := &session{controls: make(chan dcos.Control), cancel: cancel, ended: make(chan struct{})}
	p.Input, s.in = io.Pipe()
	defer p.Input.Close() // unblocks the client's input if Exec has failed without reading it
	p.Controls = s.controls
	if err := a.sessions.add(name, s); err != nil {
		return err
	}
	status := int32(127 << 8)
	defer func() { a.sessions.end(name, s, status) }()
	records, err := startRecords(w, out)
	if err != nil {
		return nil // the client is gone
	}
	p.Output, p.Errors = records.writer(agentpb.ProcessIO_Data_STDOUT), records.writer(agentpb.ProcessIO_Data_STDERR)
	code, err := a.Console.Exec(ctx, api.UserOf(r), task, p)
	switch {
	case err == nil:
		status = int32(code) << 8
	case ctx.Err() != nil:
		status = 9 // killed
	default:
		fmt.Fprintln(p.Errors, err)
	}
	return nil
}

// programOf returns the program of a session.
func programOf(l *agentpb.Call_LaunchNestedContainerSession) (dcos.Program, error) {
	c := l.GetCommand()
	if c.GetValue() == "" {
		return dcos.Program{}, fmt.Errorf("%w: command.value: expected a command", dcos.ErrInvalid)
	}
	p := dcos.Program{Argv: []string{"/bin/sh", "-c", c.GetValue()}, User: c.GetUser(), Env: map[string]string{}}
	if c.Shell != nil && !*c.Shell {
		p.Argv = []string{c.GetValue()}
		if len(c.Arguments) > 1 { // the first argument is the program's name
			p.Argv = append(p.Argv, c.Arguments[1:]...)
		}
	}
	for _, v := range c.GetEnvironment().GetVariables() {
		if v.Secret != nil || v.GetType() == mesospb.Environment_Variable_SECRET {
			return p, fmt.Errorf("%w: command.environment: %.80s: secrets are not supported", dcos.ErrInvalid, v.GetName())
		}
		p.Env[v.GetName()] = v.GetValue()
	}
	in := l.GetContainer()
	switch {
	case len(c.Uris) > 0 || len(in.GetVolumes()) > 0 || in.GetMesos().GetImage() != nil:
		return p, fmt.Errorf("%w: a session has the files of its task: expected no command.uris, container.volumes or image", dcos.ErrInvalid)
	case in != nil && in.GetType() != mesospb.ContainerInfo_MESOS:
		return p, fmt.Errorf("%w: container.type: expected MESOS", dcos.ErrInvalid)
	case in.GetTtyInfo() != nil:
		p.Terminal = cmp.Or(sizeOf(in.TtyInfo), &dcos.TerminalSize{Rows: 24, Cols: 80})
	}
	return p, nil
}

func sizeOf(t *mesospb.TTYInfo) *dcos.TerminalSize {
	size := t.GetWindowSize()
	if size == nil {
		return nil
	}
	return &dcos.TerminalSize{Rows: uint16(min(size.GetRows(), 1<<16-1)), Cols: uint16(min(size.GetColumns(), 1<<16-1))}
}

// attachOutput sends the output of a task until the task ends.
func (a *agentServer) attachOutput(w http.ResponseWriter, r *http.Request, id *mesospb.ContainerID, out mesos.Encoding) error {
	name, task, err := parseContainerID(id)
	if err != nil {
		return err
	}
	if name != "" {
		return fmt.Errorf("%w: container_id: the output of a session goes only to the client that launched it", dcos.ErrInvalid)
	}
	if err := a.Console.CanExec(task); err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrNotFound, err)
	}
	records, err := startRecords(w, out)
	if err != nil {
		return nil // the client is gone
	}
	streams := dcos.Streams{Output: records.writer(agentpb.ProcessIO_Data_STDOUT), Errors: records.writer(agentpb.ProcessIO_Data_STDERR)}
	if _, err := a.Console.Attach(r.Context(), api.UserOf(r), task, streams); err != nil && r.Context().Err() == nil {
		fmt.Fprintln(streams.Errors, err)
	}
	return nil
}

// wait responds when a session has ended.
func (a *agentServer) wait(w http.ResponseWriter, r *http.Request, id *mesospb.ContainerID, out mesos.Encoding, answer func(status *int32) *agentpb.Response) error {
	s, err := a.sessions.find(id)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", out.MediaType())
	w.WriteHeader(http.StatusOK)
	if http.NewResponseController(w).Flush() != nil { // a master that forwards the call waits only briefly for the header
		return nil
	}
	select {
	case <-s.ended:
	case <-r.Context().Done():
		return nil
	}
	if _, err := w.Write(out.Marshal(answer(&s.status))); err != nil {
		panic(http.ErrAbortHandler) // the response has already started
	}
	return nil
}

// attachInput reads the input for a session, or for the terminal of a task, as
// a stream of calls. The first call names the container.
func (a *agentServer) attachInput(w http.ResponseWriter, r *http.Request, in mesos.Encoding) error {
	from := mesos.NewRecords(r.Body, maxAgentCall)
	first, err := nextInput(from, in)
	if err != nil {
		return err
	}
	if first.GetType() != agentpb.Call_AttachContainerInput_CONTAINER_ID {
		return fmt.Errorf("%w: first record: expected the type CONTAINER_ID", dcos.ErrInvalid)
	}
	name, task, err := parseContainerID(first.GetContainerId())
	if err != nil {
		return err
	}
	if name != "" {
		s, err := a.sessions.find(first.GetContainerId())
		if err != nil {
			return err
		}
		return s.feedUntilEnd(w, from, in)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	s := &session{controls: make(chan dcos.Control), ended: make(chan struct{})}
	streams := dcos.Streams{Output: io.Discard, Errors: io.Discard, Controls: s.controls}
	streams.Input, s.in = io.Pipe()
	fed := make(chan error, 1)
	go func() { // ends when the client has sent everything or the task has ended
		fed <- s.feedUntilEnd(w, from, in)
		cancel()
	}()
	_, err = a.Console.Attach(ctx, api.UserOf(r), task, streams)
	close(s.ended)
	streams.Input.Close() // unblocks feedUntilEnd if Attach has failed without reading the input
	if feedErr := <-fed; errors.Is(feedErr, dcos.ErrInvalid) {
		return feedErr
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// nextInput reads the next call of the stream.
func nextInput(from *mesos.Records, in mesos.Encoding) (*agentpb.Call_AttachContainerInput, error) {
	record, err := from.Next()
	if err != nil {
		return nil, err
	}
	var c agentpb.Call
	if err := in.Unmarshal(record, &c); err != nil {
		return nil, err
	}
	if c.GetType() != agentpb.Call_ATTACH_CONTAINER_INPUT || c.AttachContainerInput == nil {
		return nil, fmt.Errorf("%w: call of type %s in a stream, expected ATTACH_CONTAINER_INPUT", dcos.ErrInvalid, c.GetType())
	}
	return c.AttachContainerInput, nil
}

// feedUntilEnd is like feed, but does not wait for more input once the session
// has ended.
func (s *session) feedUntilEnd(w http.ResponseWriter, from *mesos.Records, in mesos.Encoding) error {
	var watch sync.WaitGroup
	fed := make(chan struct{})
	watch.Go(func() {
		select {
		case <-s.ended:
			_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // unblocks feed; only tests have connections without deadlines
		case <-fed:
		}
	})
	defer func() { close(fed); watch.Wait() }()
	return s.feed(from, in)
}

// feed passes input and controls to the session until the stream or the session
// ends.
func (s *session) feed(from *mesos.Records, in mesos.Encoding) error {
	for {
		next, err := nextInput(from, in)
		select {
		case <-s.ended:
			return nil
		default:
		}
		switch {
		case errors.Is(err, dcos.ErrInvalid):
			return err
		case err != nil: // the end of the stream, or the client is gone
			return nil
		case next.ProcessIo == nil:
			return fmt.Errorf("%w: record without process_io", dcos.ErrInvalid)
		}
		p := next.ProcessIo
		switch stdin := p.GetData().GetType() == agentpb.ProcessIO_Data_STDIN; {
		case stdin && len(p.Data.Data) == 0:
			s.in.Close()
		case stdin:
			_, _ = s.in.Write(p.Data.Data) // fails only if the program has ended
		case p.GetControl().GetTtyInfo() != nil:
			select {
			case s.controls <- dcos.Control{Size: sizeOf(p.Control.TtyInfo)}:
			case <-s.ended:
			}
		case p.Control != nil: // a heartbeat
		default:
			return fmt.Errorf("%w: process_io of type %s: expected data for STDIN, or a control", dcos.ErrInvalid, p.GetType())
		}
	}
}

package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/doctor"
	"github.com/dcos-go/dcos/pkg/machine/ssh"
)

// Question is what `dcos node doctor` has to know about a machine on which dcos may not
// be installed yet.
type Question struct {
	Role string `json:"role"`
	// Settings are configuration keys, for a machine that has no configuration yet.
	Settings map[string]any `json:"settings"`
}

// Steps of the examination, which `dcos node doctor --step` carries out on a machine.
const (
	StepFacts  = "facts"  // reads a Question, writes doctor.Facts
	StepListen = "listen" // reads and writes probes; ends with its input
	StepReach  = "reach"  // reads and writes probes
)

// Doctor collects the facts about all machines, and has them try each other's ports. It
// changes nothing on them.
func (f *Fleet) Doctor(ctx context.Context, targets []Target) ([]doctor.Machine, error) {
	hosts, out := make([]*host, len(targets)), make([]doctor.Machine, len(targets))
	at := map[string]*doctor.Machine{}
	for i, t := range targets {
		hosts[i] = &host{Target: t}
		out[i] = doctor.Machine{Address: t.Address, Role: t.Role}
		at[t.Address] = &out[i]
	}
	defer f.leave(ctx, hosts)
	f.each(ctx, hosts, func(h *host) error { return f.facts(ctx, h, at[h.Address]) })
	for i, h := range hosts {
		out[i].Error = h.result.Error
	}
	if ctx.Err() == nil {
		f.reach(ctx, hosts, at)
	}
	return out, ctx.Err()
}

func (f *Fleet) facts(ctx context.Context, h *host, to *doctor.Machine) error {
	f.Say(h.Address, "connecting")
	var err error
	if h.conn, err = f.Dialer.Dial(ctx, ssh.Login(h.SSH)); err != nil {
		return err
	}
	if err := h.readClock(ctx); err != nil {
		return err
	}
	to.Ahead = h.ahead
	if h.binary, err = f.Binary.bring(ctx, h.conn, func(text string) { f.Say(h.Address, text) }); err != nil {
		return err
	}
	f.Say(h.Address, "examining")
	q := Question{Role: h.Role, Settings: maps.Clone(h.Settings)}
	if _, given := q.Settings["advertise"]; !given && net.ParseIP(h.Address) != nil {
		if q.Settings == nil {
			q.Settings = map[string]any{}
		}
		q.Settings["advertise"] = h.Address
	}
	text, err := h.step(ctx, StepFacts, q)
	if err != nil {
		return err
	}
	to.Facts, err = doctor.ReadFacts(text)
	return err
}

// step carries out a step on a machine.
func (h *host) step(ctx context.Context, name string, ask any) ([]byte, error) {
	in, err := json.Marshal(ask)
	if err != nil {
		return nil, err
	}
	var out answer
	if err := h.conn.Run(ctx, bytes.NewReader(in), &out, nil, h.binary, "node", "doctor", "--step", name); err != nil {
		return nil, reason(err)
	}
	return out.text, nil
}

// answer keeps what a machine writes. One that never ends is cut off.
type answer struct {
	text  []byte
	limit int    // 0 means maxAnswer
	ready func() // called with the first line, if it is not nil
}

const maxAnswer = 16 << 20

func (a *answer) Write(b []byte) (int, error) {
	if limit := cmp.Or(a.limit, maxAnswer); len(a.text)+len(b) > limit {
		return 0, fmt.Errorf("%w: the machine answers with more than %d bytes", dcos.ErrInvalid, limit)
	}
	a.text = append(a.text, b...)
	if a.ready != nil && bytes.IndexByte(b, '\n') >= 0 {
		a.ready()
	}
	return len(b), nil
}

// reach has the machines try each other's ports.
func (f *Fleet) reach(ctx context.Context, hosts []*host, at map[string]*doctor.Machine) {
	all := make([]doctor.Machine, len(hosts))
	for i, h := range hosts {
		all[i] = *at[h.Address]
	}
	probes := doctor.Probes(all)
	if len(probes) == 0 {
		return
	}
	to := map[string][]doctor.Probe{}
	for _, list := range probes {
		for _, p := range list {
			to[p.To] = append(to[p.To], p)
		}
	}
	var mu sync.Mutex // guards tried, seen and listening
	var tried []doctor.Probe
	seen, listening := map[doctor.Probe]bool{}, map[string]bool{}

	// All machines listen before one of them tries, and until the last one has.
	stop := make(chan struct{})
	var ready, done sync.WaitGroup
	for _, h := range hosts {
		if h.result.err != nil {
			continue
		}
		ready.Add(1)
		done.Go(func() {
			once := sync.OnceFunc(ready.Done)
			defer once()
			arrived, err := h.listen(ctx, to[h.Address], stop, once)
			mu.Lock()
			defer mu.Unlock()
			listening[h.Address] = err == nil
			for _, p := range arrived {
				p.To = h.Address
				seen[p] = true
			}
		})
	}
	ready.Wait()
	f.each(ctx, hosts, func(h *host) error {
		f.Say(h.Address, "trying the ports of the others")
		text, err := h.step(ctx, StepReach, probes[h.Address])
		var list []doctor.Probe
		if err == nil {
			err = json.Unmarshal(text, &list)
		}
		if err != nil {
			return fmt.Errorf("try the ports of the others: %w", err)
		}
		mu.Lock()
		defer mu.Unlock()
		tried = append(tried, outcomes(probes[h.Address], list)...)
		return nil
	})
	close(stop)
	done.Wait()
	for _, p := range tried {
		m := at[p.To]
		if m == nil || !listening[p.To] {
			continue // so a port that is closed says nothing
		}
		if p.UDP {
			p.OK = seen[doctor.Probe{From: p.From, To: p.To, Port: p.Port, UDP: true, OK: true, Kind: p.Kind}]
		}
		m.Tried = append(m.Tried, p)
	}
	for _, h := range hosts {
		at[h.Address].Error = h.result.Error
	}
}

// outcomes returns the probes that a machine was asked to try, with the results that it
// reports. The rest of its answer is dropped: the doctor would advise opening those ports on
// other machines.
func outcomes(asked, reported []doctor.Probe) []doctor.Probe {
	out := slices.Clone(asked)
	for i := range min(len(out), len(reported)) {
		out[i].OK = reported[i].OK
	}
	return out
}

// maxListen bounds how long machines listen.
const maxListen = 10 * time.Minute

// listen has a machine listen on its ports until stop is closed. It calls ready once
// the machine does, and returns the UDP probes that have arrived there.
func (h *host) listen(ctx context.Context, ports []doctor.Probe, stop <-chan struct{}, ready func()) ([]doctor.Probe, error) {
	ctx, cancel := context.WithTimeout(ctx, maxListen)
	defer cancel()
	ask, err := json.Marshal(ports)
	if err != nil {
		return nil, err
	}
	in, end := io.Pipe()
	defer in.Close()
	go func() { // ends with stop or ctx
		_, _ = end.Write(append(ask, '\n')) // fails if the command has ended
		select {
		case <-stop:
		case <-ctx.Done():
		}
		_ = end.Close()
	}()
	out := &answer{ready: ready}
	if err := h.conn.Run(ctx, in, out, nil, h.binary, "node", "doctor", "--step", StepListen); err != nil {
		return nil, err
	}
	_, last, ok := bytes.Cut(out.text, []byte("\n"))
	if !ok {
		return nil, errors.New("the machine did not listen")
	}
	var seen []doctor.Probe
	return seen, json.Unmarshal(last, &seen)
}

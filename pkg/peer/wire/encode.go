package wire

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The field numbers of the messages in the envelope (see wire.proto). A number is
// never reused.
const (
	numHello protowire.Number = iota + 1
	numWelcome
	numRedirect
	numRefused
	numAssign
	numReport
	numAck
	numBeat
	numBeatAck
	numProbeAsk
	numProbeAnswer
	numBye

	numWatch   protowire.Number = 130
	numAnswers protowire.Number = 131

	numTables      protowire.Number = 150
	numTableReport protowire.Number = 151

	numExecutorMessage protowire.Number = 231

	numRead     protowire.Number = 280
	numReadings protowire.Number = 281
)

// encoder appends protobuf fields. As in proto3, zero values are omitted.
type encoder struct{ b []byte }

func (e *encoder) uint(n protowire.Number, v uint64) {
	if v != 0 {
		e.b = protowire.AppendVarint(protowire.AppendTag(e.b, n, protowire.VarintType), v)
	}
}

func (e *encoder) int(n protowire.Number, v int64) { e.uint(n, uint64(v)) }

func (e *encoder) bool(n protowire.Number, v bool) {
	if v {
		e.uint(n, 1)
	}
}

func (e *encoder) str(n protowire.Number, s string) {
	if s != "" {
		e.elem(n, s)
	}
}

// elem writes an element of a list, which may be empty. It replaces invalid UTF-8,
// which the reader would reject.
func (e *encoder) elem(n protowire.Number, s string) {
	e.b = protowire.AppendString(protowire.AppendTag(e.b, n, protowire.BytesType), strings.ToValidUTF8(s, "\uFFFD"))
}

func (e *encoder) bytes(n protowire.Number, b []byte) {
	if len(b) > 0 {
		e.b = protowire.AppendBytes(protowire.AppendTag(e.b, n, protowire.BytesType), b)
	}
}

func (e *encoder) msg(n protowire.Number, fill func(*encoder)) {
	e.b = protowire.AppendTag(e.b, n, protowire.BytesType)
	start := len(e.b)
	fill(e)
	var size [binary.MaxVarintLen64]byte
	e.b = slices.Insert(e.b, start, protowire.AppendVarint(size[:0], uint64(len(e.b)-start))...)
}

// uints writes a packed list.
func (e *encoder) uints(n protowire.Number, vs []uint64) {
	if len(vs) == 0 {
		return
	}
	var packed []byte
	for _, v := range vs {
		packed = protowire.AppendVarint(packed, v)
	}
	e.b = protowire.AppendBytes(protowire.AppendTag(e.b, n, protowire.BytesType), packed)
}

func (e *encoder) strs(n protowire.Number, ss []string) {
	for _, s := range ss {
		e.elem(n, s)
	}
}

func (e *encoder) strMap(n protowire.Number, m map[string]string) {
	keys := slices.AppendSeq(make([]string, 0, len(m)), maps.Keys(m))
	slices.Sort(keys)
	for _, k := range keys {
		e.msg(n, func(e *encoder) { e.str(1, k); e.str(2, m[k]) })
	}
}

func appendMsg(b []byte, m Msg) ([]byte, error) {
	e := encoder{b: b}
	switch m := m.(type) {
	case Hello:
		e.msg(numHello, func(e *encoder) { encodeHello(e, m) })
	case Welcome:
		e.msg(numWelcome, func(e *encoder) {
			e.uint(1, uint64(m.Version))
			e.uint(2, uint64(m.Term))
			e.int(3, m.BeatMillis)
			e.uint(4, m.Level)
			e.bool(130, m.Names)
			e.bool(150, m.Tables)
		})
	case Redirect:
		e.msg(numRedirect, func(e *encoder) { e.str(1, m.Leader) })
	case Refused:
		e.msg(numRefused, func(e *encoder) { e.str(1, m.Why); e.int(2, m.RetryMillis); e.bool(3, m.Removed) })
	case Assign:
		e.msg(numAssign, func(e *encoder) { encodeAssign(e, m) })
	case Report:
		e.msg(numReport, func(e *encoder) {
			for _, s := range m.Statuses {
				e.msg(1, func(e *encoder) { encodeStatus(e, s) })
			}
		})
	case Ack:
		e.msg(numAck, func(e *encoder) { e.uints(1, m.Seqs) })
	case Beat:
		e.msg(numBeat, func(e *encoder) { encodeBeat(e, m) })
	case BeatAck:
		e.msg(numBeatAck, func(e *encoder) {
			e.uint(1, m.N)
			e.int(2, m.BeatMillis)
			e.uint(3, m.Lease)
			e.uint(4, uint64(m.Port))
			e.bool(260, m.Measure)
			for _, id := range m.InTurn {
				e.elem(511, string(id))
			}
			for _, id := range m.Held {
				e.elem(560, string(id))
			}
			encodeSized(e, m.Sized)
		})
	case ProbeAsk:
		e.msg(numProbeAsk, func(e *encoder) { e.uint(1, m.ID); e.str(2, m.Target) })
	case ProbeAnswer:
		e.msg(numProbeAnswer, func(e *encoder) { e.uint(1, m.ID); e.bool(2, m.Alive) })
	case Watch:
		e.msg(numWatch, func(e *encoder) { e.strs(1, m.Add); e.strs(2, m.Drop) })
	case Answers:
		e.msg(numAnswers, func(e *encoder) {
			for _, a := range m.Answers {
				e.msg(1, func(e *encoder) { encodeAnswer(e, a) })
			}
		})
	case Tables:
		e.msg(numTables, func(e *encoder) { encodeTables(e, m) })
	case Read:
		e.msg(numRead, func(e *encoder) { encodeRead(e, m) })
	case Readings:
		e.msg(numReadings, func(e *encoder) { encodeReadings(e, m) })
	case TableReport:
		e.msg(numTableReport, func(e *encoder) { e.bytes(1, m.Body) })
	case ExecutorMessage:
		e.msg(numExecutorMessage, func(e *encoder) { e.str(1, string(m.Task)); e.bytes(2, m.Data) })
	case Bye:
		e.msg(numBye, func(*encoder) {})
	default:
		return b, fmt.Errorf("%w: %T is not a session message", dcos.ErrInvalid, m)
	}
	return e.b, nil
}

func encodeHello(e *encoder, m Hello) {
	e.uint(1, uint64(m.Versions.Min))
	e.uint(2, uint64(m.Versions.Max))
	e.msg(3, func(e *encoder) { encodeNode(e, m.Node) })
	e.str(4, m.Cluster)
	e.uint(5, uint64(m.Term))
	e.uint(6, m.Seq)
	encodeRefs(e, 7, m.Tasks)
	e.uint(9, m.Conn)
	e.uint(numFeatures, uint64(m.Features))
	for _, n := range featureFlags {
		e.bool(n, m.Features >= 1)
	}
}

const (
	// numFeatures is the field number of Hello.Features.
	numFeatures protowire.Number = 130
	// lastFeatureFlag is set only by agents that set all featureFlags.
	lastFeatureFlag protowire.Number = 110
)

// featureFlags are the fields of Hello in which masters that do not read Features
// look for the features of version 1, one by one.
var featureFlags = [...]protowire.Number{8, 50, 60, 62, 70, 100, lastFeatureFlag}

func encodeRefs(e *encoder, n protowire.Number, refs []TaskRef) {
	for _, t := range refs {
		e.msg(n, func(e *encoder) {
			e.str(1, string(t.ID))
			e.uint(2, uint64(t.Epoch))
			e.uint(3, uint64(t.State))
			e.int(110, int64(t.Version))
		})
	}
}

func encodeAssign(e *encoder, m Assign) {
	e.uint(1, uint64(m.Term))
	e.uint(2, m.Seq)
	e.bool(3, m.Full)
	for _, l := range m.Run {
		e.msg(4, func(e *encoder) { encodeLaunch(e, l) })
	}
	encodeRefs(e, 5, m.Keep)
	encodeRefs(e, 6, m.Stop)
	for _, g := range m.Graces {
		e.msg(120, func(e *encoder) { e.str(1, string(g.Task)); e.uints(2, g.Millis); e.bool(226, g.Exact) })
	}
	e.uint(7, m.Hash)
	for _, v := range m.Destroy {
		e.elem(70, string(v))
	}
	for _, x := range m.Executors {
		e.msg(231, func(e *encoder) { encodeExecutorTasks(e, x) })
	}
	encodeSized(e, m.Sized)
}

func encodeBeat(e *encoder, m Beat) {
	e.uint(1, m.N)
	e.uint(2, uint64(m.Term))
	e.uint(3, m.Seq)
	e.uint(4, m.Hash)
	u := m.Usage
	e.msg(5, func(e *encoder) {
		for i, v := range []int64{u.CPUMilli, u.MemBytes, u.DiskBytes, u.Tasks, u.MemTotal, u.DiskTotal, u.LoadMilli} {
			e.int(protowire.Number(i+1), v)
		}
		encodeNet(e, u.Net)
		e.int(260, u.Lend.CPUMilli)
		e.int(261, u.Lend.MemBytes)
		e.bool(262, u.Lend.Known)
		e.bool(840, u.Cold.On)
		e.int(841, u.Cold.Bytes)
		e.int(842, u.Cold.SavedBytes)
		e.str(843, u.Cold.Refused)
	})
	e.uint(501, uint64(m.Firewall))
	e.str(561, m.NoOverlay)
	e.str(562, m.NoOverlayIn)
	e.uint(510, uint64(m.Shutdown))
	for _, id := range m.Sick {
		e.elem(560, string(id))
	}
	e.bool(140, m.Measured)
	for _, a := range m.Apps {
		e.msg(141, func(e *encoder) {
			e.str(1, string(a.App))
			e.int(2, a.CPUMilli)
			e.int(3, a.MemBytes)
			encodeNet(e, a.Net)
			e.int(260, a.Tasks)
			e.int(261, a.PeakCPUMilli)
			e.int(262, a.PeakMemBytes)
			e.int(805, a.GPUMilli)
			e.bool(806, a.GPUKnown)
		})
	}
	for _, v := range m.Destroyed {
		e.elem(70, string(v))
	}
}

func encodeNet(e *encoder, n NetUse) {
	e.int(140, n.In)
	e.int(141, n.Out)
	e.bool(142, n.Known)
}

func encodeNode(e *encoder, n dcos.Node) {
	e.str(1, string(n.ID))
	e.str(2, n.Hostname)
	e.str(3, n.Addr)
	e.str(4, n.IP)
	e.str(5, n.Boot)
	e.str(6, n.Version)
	e.str(7, n.Region)
	e.str(8, n.Zone)
	e.strMap(9, n.Attributes)
	e.msg(10, func(e *encoder) { encodeSet(e, n.Total) })
	e.uint(11, uint64(n.Isolation))
	e.strs(12, n.NotEnforced)
	e.str(716, n.Arch)
	e.strs(722, n.Drivers)
	encodeRanges(e, 120, n.Named)
	for _, d := range n.Disks {
		e.msg(440, func(e *encoder) {
			e.str(1, d.Path)
			e.bool(2, d.Whole)
			e.str(3, d.Profile)
			e.int(4, int64(d.Size))
		})
	}
	e.uint(500, uint64(n.Firewall))
	e.str(561, n.NoOverlay)
	e.str(562, n.NoOverlayIn)
	e.strs(803, n.GPUFaults)
	if n.Tunnel != nil {
		e.msg(830, func(e *encoder) { encodeTunnel(e, n.Tunnel) })
	}
}

func encodeSet(e *encoder, s resource.Set) {
	e.int(1, int64(s.CPUs))
	e.int(2, int64(s.Mem))
	e.int(3, int64(s.Disk))
	e.int(4, s.GPUs)
	encodeRanges(e, 5, s.Ports)
	for _, h := range s.Shares {
		e.msg(800, func(e *encoder) { e.int(1, int64(h.GPU)); e.int(2, int64(h.Part)) })
	}
}

func encodeRanges(e *encoder, n protowire.Number, rs resource.Ranges) {
	for _, r := range rs {
		e.msg(n, func(e *encoder) { e.uint(1, uint64(r.First)); e.uint(2, uint64(r.Last)) })
	}
}

func encodeLaunch(e *encoder, l dcos.Launch) {
	e.str(1, string(l.Task))
	e.str(2, string(l.App))
	e.uint(3, uint64(l.Epoch))
	e.str(4, l.Instance)
	e.str(5, l.Image)
	e.bool(6, l.ForcePull)
	e.str(7, l.Cmd)
	e.strs(8, l.Args)
	e.str(9, l.User)
	e.strMap(10, l.Env)
	e.msg(11, func(e *encoder) { encodeSet(e, l.Need) })
	ports := make([]uint64, len(l.Ports))
	for i, p := range l.Ports {
		ports[i] = uint64(p)
	}
	e.uints(12, ports)
	e.int(13, l.KillGraceMillis)
	e.bool(14, l.Fenced)
	for _, a := range l.Fetch {
		e.msg(50, func(e *encoder) {
			e.str(1, a.URI)
			e.str(2, a.Dest)
			e.bool(3, a.Extract)
			e.bool(4, a.Executable)
			e.bool(5, a.Cache)
			e.str(6, a.Checksum)
		})
	}
	for _, c := range l.Checks {
		e.msg(40, func(e *encoder) { encodeCheck(e, c) })
	}
	for _, m := range l.Mounts {
		e.msg(70, func(e *encoder) {
			e.str(1, m.Target)
			e.bool(2, m.ReadOnly)
			e.str(3, m.HostPath)
			e.str(4, m.SandboxPath)
			e.str(5, string(m.Volume))
			e.int(6, int64(m.Size))
			e.str(440, m.Disk)
			e.str(60, m.Shared)
			e.bool(120, m.Borrowed)
			e.bool(711, m.Joint)
			e.str(537, m.Instance)
			encodeNetworkVolume(e, m.Network)
		})
	}
	if p := l.Process; p != nil {
		e.msg(60, func(e *encoder) { encodeProcess(e, p) })
	}
	if r := l.Limits; r != nil {
		e.msg(61, func(e *encoder) { e.int(1, int64(r.CPUs)); e.int(2, int64(r.Mem)) })
	}
	for _, c := range l.Containers {
		e.msg(62, func(e *encoder) { encodeContainer(e, c) })
	}
	if l.Bridge != nil {
		e.msg(100, func(e *encoder) { encodeBridge(e, l.Bridge) })
	}
	e.int(110, int64(l.Version))
	for _, f := range l.Files {
		e.msg(120, func(e *encoder) { encodeFile(e, f) })
	}
	e.bool(125, l.Explains)
	e.strMap(185, l.SecretEnv)
	e.bytes(186, l.Logins)
	if l.Executor != nil {
		e.msg(231, func(e *encoder) { encodeExecutor(e, l.Executor) })
	}
	e.int(226, l.MaxRunMillis)
	e.bool(245, l.BestEffort)
	if h := l.Pause; h != nil {
		e.msg(720, func(e *encoder) { e.str(1, h.Before); e.str(2, h.After) })
	}
	e.int(821, l.Guess)
}

func encodeFile(e *encoder, f dcos.LaunchFile) {
	e.str(1, f.Path)
	e.uint(2, uint64(f.Mode))
	e.bytes(3, f.Text)
	e.bool(185, f.Plain)
	e.bool(186, f.InPlace)
	e.bool(360, f.Binary)
	e.bytes(361, f.Secrets)
}

func encodeStatus(e *encoder, s dcos.Status) {
	e.str(1, string(s.Task))
	e.uint(2, uint64(s.Epoch))
	e.uint(3, s.Seq)
	e.uint(4, uint64(s.State))
	e.str(5, string(s.Reason))
	e.str(6, s.Message)
	if x := s.Exit; x != nil {
		e.msg(7, func(e *encoder) {
			e.int(1, int64(x.Code))
			e.int(2, int64(x.Signal))
			e.bool(3, x.OOM)
			e.bool(4, x.Unknown)
			e.int(5, int64(x.At))
		})
	}
	e.int(8, int64(s.At))
	e.uint(9, uint64(s.Health))
	e.strs(50, s.Digests)
	for _, c := range s.Containers {
		e.msg(61, func(e *encoder) { encodeContainerState(e, c) })
	}
	e.str(100, s.IP)
	if s.Update != nil {
		e.msg(231, func(e *encoder) { encodeUpdate(e, s.Update) })
	}
	if r := s.Remains; r != nil {
		e.msg(240, func(e *encoder) {
			e.int(1, r.MemPeak)
			e.int(2, r.MemLimit)
			e.str(3, r.Stdout)
			e.str(4, r.Stderr)
			e.bool(5, r.Withheld)
			e.int(820, int64(r.Used.CPUs))
			e.int(821, int64(r.Used.Mem))
		})
	}
}

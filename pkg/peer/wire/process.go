package wire

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// maxRlimits is the maximum number of rlimits, more than any kernel has.
const maxRlimits = 64

func encodeProcess(e *encoder, p *dcos.Process) {
	if c := p.Caps; c != nil {
		e.msg(1, func(e *encoder) { e.uint(1, c.Bounding); e.uint(2, c.Effective); e.bool(3, c.Ambient) })
	}
	for _, r := range p.Rlimits {
		e.msg(2, func(e *encoder) { e.uint(1, uint64(r.Kind)); e.uint(2, r.Soft); e.uint(3, r.Hard) })
	}
	e.bool(3, p.TTY)
	e.str(4, p.WorkDir)
	e.int(5, int64(p.StopSignal))
	e.int(6, p.Pids)
	e.int(7, p.ShmBytes)
	e.strs(8, p.Entrypoint)
	e.bool(9, p.NoEntrypoint)
	e.str(10, p.Hostname)
	e.bool(11, p.ReadOnly)
	e.uint(195, uint64(p.Session))
	e.str(227, p.Argv0)
	e.bool(520, p.Isolated)
	e.bool(706, p.Privileged)
	e.strs(707, p.Devices)
}

func (d *decoder) limits(l *dcos.ResourceLimits, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			l.CPUs = resource.Scalar(int64(f.u))
		case 2:
			l.Mem = resource.Scalar(int64(f.u))
		}
		return nil
	})
}

func (d *decoder) process(p *dcos.Process, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			p.Caps = &dcos.Caps{}
			return d.each(f.b, func(f field) error {
				switch f.num {
				case 1:
					p.Caps.Bounding = f.u
				case 2:
					p.Caps.Effective = f.u
				case 3:
					p.Caps.Ambient = f.u != 0
				}
				return nil
			})
		case 2:
			if len(p.Rlimits) == maxRlimits {
				return fmt.Errorf("more than %d rlimits", maxRlimits)
			}
			var r dcos.Rlimit
			err := d.each(f.b, func(f field) error {
				switch f.num {
				case 1:
					return small(&r.Kind, f)
				case 2:
					r.Soft = f.u
				case 3:
					r.Hard = f.u
				}
				return nil
			})
			p.Rlimits = append(p.Rlimits, r)
			return err
		case 3:
			p.TTY = f.u != 0
		case 4:
			return set(&p.WorkDir, f)
		case 5:
			p.StopSignal = int(int64(f.u))
		case 6:
			p.Pids = int64(f.u)
		case 7:
			p.ShmBytes = int64(f.u)
		case 8:
			return d.strs(&p.Entrypoint, f)
		case 9:
			p.NoEntrypoint = f.u != 0
		case 10:
			return set(&p.Hostname, f)
		case 11:
			p.ReadOnly = f.u != 0
		case 195:
			return small(&p.Session, f)
		case 227:
			return set(&p.Argv0, f)
		case 520:
			p.Isolated = f.u != 0
		case 706:
			p.Privileged = f.u != 0
		case 707:
			return d.strs(&p.Devices, f)
		}
		return nil
	})
}

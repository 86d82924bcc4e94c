package wire

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func encodeBridge(e *encoder, b *dcos.Bridge) {
	for _, p := range b.Ports {
		e.msg(1, func(e *encoder) {
			e.uint(1, uint64(p.Host))
			e.uint(2, uint64(p.Task))
			e.bool(3, p.TCP)
			e.bool(4, p.UDP)
		})
	}
	e.str(160, b.IP)
	e.str(161, string(b.Networks))
	e.bool(761, b.Cut)
}

func (d *decoder) bridge(l *dcos.Launch, f field) error {
	if l.Bridge == nil {
		l.Bridge = &dcos.Bridge{}
	}
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
		case 160:
			return set(&l.Bridge.IP, f)
		case 161:
			return set(&l.Bridge.Networks, f)
		case 761:
			l.Bridge.Cut = f.u != 0
			return nil
		default:
			return nil
		}
		if len(l.Bridge.Ports) == dcos.MaxPortMaps {
			return fmt.Errorf("more than %d port maps", dcos.MaxPortMaps)
		}
		if err := d.count(); err != nil {
			return err
		}
		var p dcos.PortMap
		err := d.each(f.b, func(f field) error {
			switch f.num {
			case 1:
				return small(&p.Host, f)
			case 2:
				return small(&p.Task, f)
			case 3:
				p.TCP = f.u != 0
			case 4:
				p.UDP = f.u != 0
			}
			return nil
		})
		l.Bridge.Ports = append(l.Bridge.Ports, p)
		return err
	})
}

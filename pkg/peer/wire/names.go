package wire

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits of names.
const (
	// MaxName is the maximum length of a DNS name, in bytes.
	MaxName = 253
	// MaxNames is the maximum number of names that an agent may watch.
	MaxNames = 4096
	// MaxHosts is the maximum number of hosts in an answer.
	MaxHosts = 128
	// MaxOnly is the maximum length of Answer.Only, in bytes.
	MaxOnly = 4096
	// AnswerLife is how long clients may keep an answer.
	AnswerLife = time.Second
)

func encodeAnswer(e *encoder, a Answer) {
	e.str(1, a.Name)
	e.bool(2, a.Exists)
	for _, h := range a.Hosts {
		e.msg(3, func(e *encoder) { e.str(1, h.Addr().String()); e.uint(2, uint64(h.Port())) })
	}
	e.str(563, string(a.Only))
}

func (d *decoder) watch(f field) (Msg, error) {
	var m Watch
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return d.name(&m.Add, f)
		case 2:
			return d.name(&m.Drop, f)
		}
		return nil
	})
	return m, err
}

func (d *decoder) name(to *[]string, f field) error {
	if err := d.count(); err != nil {
		return err
	}
	if len(*to) == MaxNames {
		return fmt.Errorf("more than %d names", MaxNames)
	}
	s, err := text(f.b, MaxName)
	*to = append(*to, s)
	return err
}

func (d *decoder) answers(f field) (Msg, error) {
	var m Answers
	err := d.each(f.b, func(f field) error {
		if f.num != 1 {
			return nil
		}
		if err := d.count(); err != nil {
			return err
		}
		var a Answer
		err := d.answer(&a, f)
		m.Answers = append(m.Answers, a)
		return err
	})
	return m, err
}

func (d *decoder) answer(a *Answer, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return setLong(&a.Name, f, MaxName)
		case 2:
			a.Exists = f.u != 0
		case 563:
			return setLong(&a.Only, f, MaxOnly)
		case 3:
			if err := d.count(); err != nil {
				return err
			}
			if len(a.Hosts) == MaxHosts {
				return fmt.Errorf("more than %d hosts", MaxHosts)
			}
			h, err := d.host(f)
			a.Hosts = append(a.Hosts, h)
			return err
		}
		return nil
	})
}

func (d *decoder) host(f field) (netip.AddrPort, error) {
	var ip string
	var port uint16
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&ip, f)
		case 2:
			return small(&port, f)
		}
		return nil
	})
	if err != nil {
		return netip.AddrPort{}, err
	}
	addr, err := netip.ParseAddr(ip)
	if err != nil || addr.Zone() != "" {
		return netip.AddrPort{}, fmt.Errorf("%w: address %.64q", dcos.ErrInvalid, ip)
	}
	return netip.AddrPortFrom(addr, port), nil
}

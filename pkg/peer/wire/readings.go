package wire

import "github.com/dcos-go/dcos/pkg/dcos"

type (
	// Read asks an agent for figures of its tasks. It answers with Readings, and keeps nothing.
	Read struct {
		Gauges []Gauge
	}
	// Gauge names a figure of a task: how full its volumes are, or a number that it serves.
	Gauge struct {
		Task dcos.TaskID
		Disk bool
		// The number is read by HTTP. Local, Port and Path are as in the checks of a launch.
		Local bool
		Port  uint16
		Path  string
		// Sample is a dcos.Sample, or "" if the answer is a plain number.
		Sample string
		// List asks for the text of the answer, in place of a number.
		List bool
	}
	// Readings answers some gauges of a Read.
	Readings struct {
		Readings []Reading
	}
	// Reading is the figure of a Gauge. It is never stored.
	Reading struct {
		App  dcos.AppID
		Task dcos.TaskID
		Disk bool
		// Milli is the task's number in thousandths, or the thousandths in use of its
		// fullest volume.
		Milli int64
		// Why is set if there is no figure.
		Why string
		// List is that of the gauge. Text then takes the place of Milli.
		List bool
		Text string
	}
)

// MaxList bounds Reading.Text, in bytes.
const MaxList = 64 << 10

func (Read) isMsg()     {}
func (Readings) isMsg() {}

func encodeRead(e *encoder, m Read) {
	for _, g := range m.Gauges {
		e.msg(1, func(e *encoder) {
			e.str(1, string(g.Task))
			e.bool(2, g.Disk)
			e.uint(3, uint64(g.Port))
			e.str(4, g.Path)
			e.str(5, g.Sample)
			e.bool(6, g.Local)
			e.bool(840, g.List)
		})
	}
}

func encodeReadings(e *encoder, m Readings) {
	for _, r := range m.Readings {
		e.msg(1, func(e *encoder) {
			e.str(1, string(r.App))
			e.str(2, string(r.Task))
			e.bool(3, r.Disk)
			e.int(4, r.Milli)
			e.str(5, r.Why)
			e.bool(840, r.List)
			e.str(841, r.Text)
		})
	}
}

// elements reads the list of messages in field 1 of a message. set stores a field of one.
func elements[T any](d *decoder, f field, set func(*T, field) error) (list []T, err error) {
	err = d.each(f.b, func(f field) error {
		if f.num != 1 {
			return nil
		}
		if err := d.count(); err != nil {
			return err
		}
		list = append(list, *new(T))
		return d.each(f.b, func(f field) error { return set(&list[len(list)-1], f) })
	})
	return list, err
}

func (d *decoder) read(f field) (Msg, error) {
	all, err := elements(d, f, func(g *Gauge, f field) error {
		switch f.num {
		case 1:
			return set(&g.Task, f)
		case 2:
			g.Disk = f.u != 0
		case 3:
			return small(&g.Port, f)
		case 4:
			return setLong(&g.Path, f, dcos.MaxCheckText)
		case 5:
			return setLong(&g.Sample, f, dcos.MaxCheckText)
		case 6:
			g.Local = f.u != 0
		case 840:
			g.List = f.u != 0
		}
		return nil
	})
	return Read{all}, err
}

func (d *decoder) readings(f field) (Msg, error) {
	all, err := elements(d, f, func(r *Reading, f field) error {
		switch f.num {
		case 1:
			return set(&r.App, f)
		case 2:
			return set(&r.Task, f)
		case 3:
			r.Disk = f.u != 0
		case 4:
			r.Milli = int64(f.u)
		case 5:
			return setLong(&r.Why, f, dcos.MaxMessage)
		case 840:
			r.List = f.u != 0
		case 841:
			return setLong(&r.Text, f, MaxList)
		}
		return nil
	})
	return Readings{all}, err
}

package wire

import "github.com/dcos-go/dcos/pkg/dcos"

// body decodes the message in a field of the envelope. It returns nil if the kind
// of message is unknown.
func (d *decoder) body(f field) (Msg, error) {
	switch f.num {
	case numHello:
		return d.hello(f)
	case numWelcome:
		return d.welcome(f)
	case numRedirect:
		var m Redirect
		err := d.each(f.b, func(f field) error {
			if f.num == 1 {
				return set(&m.Leader, f)
			}
			return nil
		})
		return m, err
	case numRefused:
		return d.refused(f)
	case numAssign:
		return d.assign(f)
	case numReport:
		return d.report(f)
	case numAck:
		var m Ack
		err := d.each(f.b, func(f field) error {
			if f.num != 1 {
				return nil
			}
			return d.uints(f, func(v uint64) error { m.Seqs = append(m.Seqs, v); return nil })
		})
		return m, err
	case numBeat:
		return d.beat(f)
	case numBeatAck:
		var m BeatAck
		err := d.each(f.b, func(f field) error {
			switch f.num {
			case 1:
				m.N = f.u
			case 2:
				m.BeatMillis = int64(f.u)
			case 3:
				m.Lease = f.u
			case 4:
				if f.u <= uint64(PortClosed) {
					m.Port = Port(f.u)
				}
			case 260:
				m.Measure = f.u != 0
			case 511:
				return appendID(d, &m.InTurn, f)
			case numSized:
				return d.appendSized(&m.Sized, f)
			case 560:
				return appendID(d, &m.Held, f)
			}
			return nil
		})
		return m, err
	case numProbeAsk:
		return d.probeAsk(f)
	case numProbeAnswer:
		var m ProbeAnswer
		err := d.each(f.b, func(f field) error {
			switch f.num {
			case 1:
				m.ID = f.u
			case 2:
				m.Alive = f.u != 0
			}
			return nil
		})
		return m, err
	case numWatch:
		return d.watch(f)
	case numAnswers:
		return d.answers(f)
	case numTables:
		return d.tables(f)
	case numRead:
		return d.read(f)
	case numReadings:
		return d.readings(f)
	case numTableReport:
		return d.tableReport(f)
	case numExecutorMessage:
		return d.executorMessage(f)
	case numBye:
		return Bye{}, d.each(f.b, func(field) error { return nil })
	}
	return nil, nil
}

func (d *decoder) hello(f field) (Msg, error) {
	var m Hello
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return small(&m.Versions.Min, f)
		case 2:
			return small(&m.Versions.Max, f)
		case 3:
			return d.node(&m.Node, f)
		case 4:
			return set(&m.Cluster, f)
		case 5:
			m.Term = dcos.Term(f.u)
		case 6:
			m.Seq = f.u
		case 7:
			return d.refs(&m.Tasks, f)
		case 9:
			m.Conn = f.u
		case numFeatures:
			var v uint32
			err := small(&v, f)
			m.Features = max(m.Features, v)
			return err
		case lastFeatureFlag:
			if f.u != 0 {
				m.Features = max(m.Features, 1)
			}
		}
		return nil
	})
	return m, err
}

func (d *decoder) welcome(f field) (Msg, error) {
	var m Welcome
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return small(&m.Version, f)
		case 2:
			m.Term = dcos.Term(f.u)
		case 3:
			m.BeatMillis = int64(f.u)
		case 4:
			m.Level = f.u
		case 130:
			m.Names = f.u != 0
		case 150:
			m.Tables = f.u != 0
		}
		return nil
	})
	return m, err
}

func (d *decoder) refused(f field) (Msg, error) {
	var m Refused
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&m.Why, f)
		case 2:
			m.RetryMillis = int64(f.u)
		case 3:
			m.Removed = f.u != 0
		}
		return nil
	})
	return m, err
}

func (d *decoder) assign(f field) (Msg, error) {
	var m Assign
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			m.Term = dcos.Term(f.u)
		case 2:
			m.Seq = f.u
		case 3:
			m.Full = f.u != 0
		case 4:
			if err := d.count(); err != nil {
				return err
			}
			var l dcos.Launch
			err := d.launch(&l, f)
			m.Run = append(m.Run, l)
			return err
		case 5:
			return d.refs(&m.Keep, f)
		case 6:
			return d.refs(&m.Stop, f)
		case 7:
			m.Hash = f.u
		case 70:
			return appendID(d, &m.Destroy, f)
		case 231:
			return d.executorTasks(&m.Executors, f)
		case 120:
			return d.grace(&m.Graces, f)
		case numSized:
			return d.appendSized(&m.Sized, f)
		}
		return nil
	})
	return m, err
}

func (d *decoder) grace(to *[]Grace, f field) error {
	if err := d.count(); err != nil {
		return err
	}
	var g Grace
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&g.Task, f)
		case 2:
			return d.uints(f, func(v uint64) error { g.Millis = append(g.Millis, v); return nil })
		case 226:
			g.Exact = f.u != 0
		}
		return nil
	})
	*to = append(*to, g)
	return err
}

func (d *decoder) report(f field) (Msg, error) {
	var m Report
	err := d.each(f.b, func(f field) error {
		if f.num != 1 {
			return nil
		}
		if err := d.count(); err != nil {
			return err
		}
		var s dcos.Status
		err := d.status(&s, f)
		m.Statuses = append(m.Statuses, s)
		return err
	})
	return m, err
}

func (d *decoder) beat(f field) (Msg, error) {
	var m Beat
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			m.N = f.u
		case 2:
			m.Term = dcos.Term(f.u)
		case 3:
			m.Seq = f.u
		case 4:
			m.Hash = f.u
		case 5:
			return d.usage(&m.Usage, f)
		case 70:
			return appendID(d, &m.Destroyed, f)
		case 501:
			m.Firewall = dcos.Firewall(f.u)
		case 561:
			return set(&m.NoOverlay, f)
		case 562:
			return set(&m.NoOverlayIn, f)
		case 510:
			m.Shutdown = Shutdown(f.u)
		case 560:
			return appendID(d, &m.Sick, f)
		case 140:
			m.Measured = f.u != 0
		case 141:
			if err := d.count(); err != nil {
				return err
			}
			var a AppUse
			err := d.appUse(&a, f)
			m.Apps = append(m.Apps, a)
			return err
		}
		return nil
	})
	return m, err
}

func (d *decoder) usage(u *Usage, f field) error {
	to := [...]*int64{&u.CPUMilli, &u.MemBytes, &u.DiskBytes, &u.Tasks, &u.MemTotal, &u.DiskTotal, &u.LoadMilli}
	return d.each(f.b, func(f field) error {
		if i := int(f.num) - 1; i < len(to) {
			*to[i] = int64(f.u)
		}
		switch f.num {
		case 260:
			u.Lend.CPUMilli = int64(f.u)
		case 261:
			u.Lend.MemBytes = int64(f.u)
		case 262:
			u.Lend.Known = f.u != 0
		case 840:
			u.Cold.On = f.u != 0
		case 841:
			u.Cold.Bytes = int64(f.u)
		case 842:
			u.Cold.SavedBytes = int64(f.u)
		case 843:
			return setLong(&u.Cold.Refused, f, dcos.MaxMessage)
		}
		u.Net.set(f)
		return nil
	})
}

func (d *decoder) appUse(a *AppUse, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&a.App, f)
		case 2:
			a.CPUMilli = int64(f.u)
		case 3:
			a.MemBytes = int64(f.u)
		case 260:
			a.Tasks = int64(f.u)
		case 261:
			a.PeakCPUMilli = int64(f.u)
		case 262:
			a.PeakMemBytes = int64(f.u)
		case 805:
			a.GPUMilli = int64(f.u)
		case 806:
			a.GPUKnown = f.u != 0
		}
		a.Net.set(f)
		return nil
	})
}

// set stores a field of the message that contains the traffic.
func (n *NetUse) set(f field) {
	switch f.num {
	case 140:
		n.In = int64(f.u)
	case 141:
		n.Out = int64(f.u)
	case 142:
		n.Known = f.u != 0
	}
}

func (d *decoder) probeAsk(f field) (Msg, error) {
	var m ProbeAsk
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			m.ID = f.u
		case 2:
			return set(&m.Target, f)
		}
		return nil
	})
	return m, err
}

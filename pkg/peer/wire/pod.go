package wire

import (
	"errors"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func encodeContainer(e *encoder, c dcos.ContainerLaunch) {
	e.uint(1, uint64(c.Kind))
	e.msg(2, func(e *encoder) { encodeLaunch(e, c.Launch) })
}

// container decodes a container of a pod. Containers cannot be nested.
func (d *decoder) container(l *dcos.Launch, f field) error {
	if len(l.Containers) == dcos.MaxContainers {
		return fmt.Errorf("more than %d containers", dcos.MaxContainers)
	}
	if err := d.count(); err != nil {
		return err
	}
	if d.inPod {
		return errors.New("container inside a container")
	}
	d.inPod = true
	defer func() { d.inPod = false }()
	var c dcos.ContainerLaunch
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return small(&c.Kind, f)
		case 2:
			return d.launch(&c.Launch, f)
		}
		return nil
	})
	l.Containers = append(l.Containers, c)
	return err
}

func encodeContainerState(e *encoder, s dcos.ContainerState) {
	e.uint(1, uint64(s.State))
	e.bool(2, s.OOM)
	e.uint(3, uint64(s.Signal))
	e.int(4, int64(s.Code))
	e.int(5, int64(s.Since))
}

func (d *decoder) containerState(s *dcos.Status, f field) error {
	if len(s.Containers) == dcos.MaxContainers {
		return fmt.Errorf("more than %d containers", dcos.MaxContainers)
	}
	var c dcos.ContainerState
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return small(&c.State, f)
		case 2:
			c.OOM = f.u != 0
		case 3:
			return small(&c.Signal, f)
		case 4:
			c.Code = int32(int64(f.u))
		case 5:
			c.Since = dcos.Time(f.u)
		}
		return nil
	})
	s.Containers = append(s.Containers, c)
	return err
}

func (d *decoder) hooks(l *dcos.Launch, f field) error {
	l.Pause = &dcos.BackupHooks{}
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&l.Pause.Before, f)
		case 2:
			return set(&l.Pause.After, f)
		}
		return nil
	})
}

package rehearsal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// lose takes the machine of the first instance away, and brings it back when the
// instance was replaced.
func (s *stage) lose(def *service.Definition) error {
	status, err := service.StatusOf(s.view, s.id, s.now)
	if err != nil || len(status.Instances) == 0 {
		return err
	}
	i := status.Instances[0]
	n, ok := s.view.Node(i.Node)
	if !ok {
		return fmt.Errorf("%w: node %s", dcos.ErrNotFound, i.Node)
	}
	siblings := 0
	for _, o := range status.Instances {
		if podOf(o.Name) == podOf(i.Name) {
			siblings++
		}
	}
	replaced := def.ReplaceAfter > 0 && siblings > 1 && s.play.Machines > siblings
	title := fmt.Sprintf("The machine of %s is lost for more than %s", i.Name, def.ReplaceAfter)
	switch {
	case def.ReplaceAfter == 0:
		title = fmt.Sprintf("The machine of %s is lost and comes back: replace-after is 0", i.Name)
	case siblings == 1:
		title = fmt.Sprintf("The machine of %s is lost and comes back: there is no other instance that has its data", i.Name)
	case !replaced:
		title = fmt.Sprintf("The machine of %s is lost and comes back: there is no other machine for it", i.Name)
	}
	if err := s.cluster.lose(n); err != nil {
		return err
	}
	if !replaced {
		if err := s.comeBack(); err != nil {
			return err
		}
	}
	s.scene("lose", title)
	return s.comeBack()
}

// podOf returns the type of pod in the name of an instance.
func podOf(name string) string { return name[:strings.LastIndexByte(name, '-')] }

// scale adds an instance and removes it again, if an option says how many there are and
// there is a machine for it.
func (s *stage) scale(def *service.Definition) error {
	more, ok := s.play.findOption(def, func(before, after *service.Definition) bool {
		tooMany := func(t service.PodType) bool { return int(t.Count) > s.play.Machines }
		return growsByOne(before, after) && !slices.ContainsFunc(after.Pods, tooMany)
	})
	if !ok {
		return nil
	}
	less := more.before
	if err := s.configure("grow", fmt.Sprintf("One more instance: %s", more.change), more.after); err != nil {
		return err
	}
	if !s.report.Ended() {
		return nil
	}
	return s.configure("shrink", fmt.Sprintf("One fewer instance: %s", more.back), less)
}

// change changes an option that processes see.
func (s *stage) change(def *service.Definition) error {
	o, ok := s.play.findOption(def, restarts)
	if !ok {
		return nil
	}
	return s.configure("change", "An option is changed: "+o.change, o.after)
}

func (s *stage) configure(name, title string, options []byte) error {
	cfg, err := s.play.Configure(options)
	if err != nil {
		return err
	}
	cmd, err := service.Configure(s.view, s.id, cfg, nil)
	if err != nil {
		return err
	}
	s.scene(name, title, cmd)
	return nil
}

// plans starts the package's own plans, one after the other.
func (s *stage) plans(def *service.Definition) error {
	for _, t := range def.Plans {
		params := make(map[string]string)
		for _, p := range t.Params {
			if p.Default == nil {
				params[p.Name] = "rehearsal"
			}
		}
		cmd, err := service.StartPlan(s.view, s.id, t.Name, params)
		if err != nil {
			return err
		}
		if s.scene("plan-"+t.Name, fmt.Sprintf("The plan %s runs", t.Name), cmd); !s.report.Ended() {
			return nil
		}
	}
	return nil
}

func (s *stage) uninstall(*service.Definition) error {
	cmd, err := service.Uninstall(s.view, s.id, false)
	if err != nil {
		return err
	}
	s.scene("uninstall", "The service is uninstalled", cmd)
	return nil
}

// explain returns why a pod has no machine, "" if it has one or does not exist.
func explain(v state.View, id dcos.AppID, now dcos.Time) (string, error) {
	if _, ok := v.App(id); !ok {
		return "", nil
	}
	why, err := scheduler.Explain(v, id, now)
	if err != nil || len(why.Holds) == 0 {
		return "", err
	}
	return why.Holds[0].Words, nil
}

package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// Grower adds instances to services whose options allow that. It adds one at a time, and judges
// again only after the service has been whole and at rest for the time of its rule, so a new leader
// begins from nothing. It removes only instances on demand. It is not safe for concurrent use.
type Grower struct {
	// lacks says what the instance that a command adds would lack, or "" if it would run.
	lacks   func(v state.View, now dcos.Time, cmd state.Command) string
	defs    definitions
	watched map[typeKey]*watched
	figures map[dcos.AppID]*[signals]figure // of the watched instances
	demands map[dcos.AppID]*demand          // of the instances that are asked
}

// The signals by which a pod grows.
const (
	byCPU = iota
	byDisk
	signals
)

var (
	signalWords = [signals]string{"their CPUs", "their volumes"}
	// figureLife is how long a figure counts. Agents report more often.
	figureLife = [signals]time.Duration{45 * time.Second, 3 * time.Minute}
)

// figure is the last word on an instance: thousandths of a core, or of its fullest volume.
type figure struct {
	at    dcos.Time
	milli int64
	why   string // there is none
}

type typeKey struct {
	service dcos.AppID
	pod     string
}

// watched is a type of pod that may grow.
type watched struct {
	config  uint64
	windows [signals]window
	refused string // why the last attempt came to nothing
	note    string // why it does not grow now
	demand  string // in place of that for instances on demand, a whole sentence
}

// window holds the means of a signal over the time of a rule, in a few parts.
type window []windowPart

type windowPart struct {
	from   dcos.Time
	sum, n float64
}

const windowParts = 10

// add adds a value, and returns the mean once the values cover the span.
func (w *window) add(now dcos.Time, span time.Duration, value float64) (mean float64, whole bool) {
	if n := len(*w); n == 0 || now >= (*w)[n-1].from.Add(span/windowParts) {
		*w = append(*w, windowPart{from: now})
	}
	for len(*w) > 1 && (*w)[1].from.Add(span) <= now {
		*w = (*w)[1:]
	}
	last := &(*w)[len(*w)-1]
	last.sum, last.n = last.sum+value, last.n+1
	var sum, n float64
	for _, p := range *w {
		sum, n = sum+p.sum, n+p.n
	}
	return sum / n, (*w)[0].from.Add(span) <= now
}

// NewGrower returns a grower without figures. lacks says what the instance that a command adds
// would lack to run, or "": a plan that waits for room would hold up every repair.
func NewGrower(lacks func(v state.View, now dcos.Time, cmd state.Command) string) *Grower {
	return &Grower{lacks: lacks, defs: definitions{known: make(map[definitionKey]opened)}}
}

// UsesCPU notes how many thousandths of a core a pod uses. It ignores pods that cannot grow.
func (g *Grower) UsesCPU(now dcos.Time, pod dcos.AppID, milli int64) {
	if f := g.figures[pod]; f != nil && milli >= 0 {
		f[byCPU] = figure{at: now, milli: milli}
	}
}

// UsesDisk notes the thousandths in use of a pod's fullest volume, or why they are not known.
func (g *Grower) UsesDisk(now dcos.Time, pod dcos.AppID, milli int64, why string) {
	if f := g.figures[pod]; f != nil && milli >= 0 && milli <= 1000 {
		f[byDisk] = figure{at: now, milli: milli, why: why}
	}
}

// Explain says for each type of pod of a service that may grow why it does not now.
func (g *Grower) Explain(v state.View, id dcos.AppID) (out []string) {
	for _, pod := range growing(v, id) {
		if w := g.watched[typeKey{id, pod}]; w != nil {
			out = append(out, cmp.Or(w.demand, pod+" does not grow now: "+w.note))
		}
	}
	return out
}

// growing returns the types of pod of a service that may grow.
func growing(v state.View, id dcos.AppID) []string {
	if s, ok := v.Service(id); ok {
		if cfg, ok := v.ServiceConfig(id, s.Target); ok {
			return cfg.Grows
		}
	}
	return nil
}

// Decide returns at most one command for each service. It is to be called every few seconds.
func (g *Grower) Decide(v state.View, now dcos.Time) (cmds []state.Command) {
	before, known, asked := g.watched, g.figures, g.demands
	g.watched, g.figures, g.demands = map[typeKey]*watched{}, map[dcos.AppID]*[signals]figure{}, map[dcos.AppID]*demand{}
	for s := range v.Services() {
		var grows state.Command
		for _, pod := range growing(v, s.ID) {
			key := typeKey{s.ID, pod}
			w := before[key]
			if w == nil || w.config != s.Target {
				w = &watched{config: s.Target}
			}
			g.watched[key] = w
			e := newEngine(v, s, now, &g.defs)
			if def, err := g.defs.open(v, s.ID, s.Target); err == nil && def.podType(pod).OnDemand {
				if w.demand = g.meet(e, def, pod, asked); grows == nil {
					grows = e.next()
				}
				continue
			}
			own := slices.DeleteFunc(slices.Clone(e.all), func(i *instance) bool { return i.pod != pod })
			for _, i := range own {
				if g.figures[i.row.App.ID] = known[i.row.App.ID]; known[i.row.App.ID] == nil || i.down != "" {
					g.figures[i.row.App.ID] = new([signals]figure)
				}
			}
			if grows == nil {
				grows = g.judge(e, w, pod, own)
			}
		}
		if grows != nil {
			cmds = append(cmds, grows)
		}
	}
	return cmds
}

// judge returns the command that adds an instance to a type of pod, or nil.
func (g *Grower) judge(e *engine, w *watched, pod string, own []*instance) state.Command {
	def, err := e.defs.open(e.view, e.s.ID, e.s.Target)
	if err != nil {
		w.note = err.Error()
		return nil
	}
	if w.note = e.unrest(); w.note != "" {
		w.windows, w.refused = [signals]window{}, ""
		return nil
	}
	t := def.podType(pod)
	need := g.weigh(e.now, w, t.Grow, own)
	switch {
	case need == "":
		return nil
	case t.Count >= t.Grow.Max:
		w.note = fmt.Sprintf("%s, but it has its max of %d: raise that with `dcos package update`", need, t.Grow.Max)
		return nil
	}
	grown := map[string]dcos.Growth{}
	maps.Copy(grown, def.Config.Grown)
	grown[pod] = dcos.Growth{Count: t.Count + 1, At: e.now, Why: need}
	cmd, err := configure(e.view, e.s.ID, *def.Config, nil, grown)
	lacks := ""
	if err != nil {
		lacks = err.Error()
	} else {
		cmd.By = "add " + InstanceName(pod, t.Count) + ", because " + need
		lacks = g.lacks(e.view, e.now, cmd)
	}
	// Trying is costly, so the next attempt needs a whole new window.
	w.windows, w.refused, w.note = [signals]window{}, "", InstanceName(pod, t.Count)+" is being added"
	if lacks != "" {
		w.refused = fmt.Sprintf("%s, but %s cannot be added: %s", need, InstanceName(pod, t.Count), lacks)
		w.note = w.refused
		return nil
	}
	return cmd
}

// unrest says why the use of a service is no sign of its load, or returns "".
func (e *engine) unrest() string {
	for i := range e.s.Plans {
		if p := &e.s.Plans[i]; p.EndedAt == 0 {
			return "plan " + p.Name + " is under way"
		}
	}
	if e.s.Target != e.s.Deployed {
		return "its last update is not complete"
	}
	for _, i := range e.all {
		if i.down != "" && !e.onDemand(i) {
			return i.name() + " is down"
		}
	}
	return ""
}

// weigh adds the present figures to the windows. It returns why another instance is needed, or
// else "" and leaves a note.
func (g *Grower) weigh(now dcos.Time, w *watched, rule GrowRule, own []*instance) (need string) {
	settled := true
	for signal, limit := range [signals]int64{rule.CPU, rule.Disk} {
		if limit == 0 {
			continue
		}
		percent, words := g.mean(now, signal, own)
		if words != "" {
			w.windows[signal] = nil
		} else {
			mean, whole := w.windows[signal].add(now, rule.After, percent)
			words = fmt.Sprintf("its instances use %.0f%% of %s", mean, signalWords[signal])
			switch {
			case mean <= float64(limit):
				words += fmt.Sprintf(", which is not above %d%%", limit)
			case whole:
				return fmt.Sprintf("its instances have used %.0f%% of %s for %v, which is above %d%%", mean, signalWords[signal], rule.After, limit)
			default:
				words, settled = words+fmt.Sprintf(", but not yet for %v", rule.After), false
			}
		}
		if w.note != "" {
			w.note += "; "
		}
		w.note += words
	}
	if settled {
		w.refused = ""
	} else if w.refused != "" {
		w.note = w.refused
	}
	return ""
}

// mean returns the mean use of instances in percent, or why it is not known. The mean decides,
// not the highest: a new instance may take nothing from a full one, and growth would not end.
func (g *Grower) mean(now dcos.Time, signal int, own []*instance) (percent float64, missing string) {
	for _, i := range own {
		f := g.figures[i.row.App.ID][signal]
		switch {
		case f.at == 0 || f.at.Add(figureLife[signal]) < now:
			return 0, fmt.Sprintf("the use of %s is not known, because there is no figure of %s", signalWords[signal], i.name())
		case f.why != "":
			return 0, fmt.Sprintf("the use of %s is not known, because of %s: %s", signalWords[signal], i.name(), f.why)
		}
		whole := 1.0
		if signal == byCPU {
			whole = max(i.row.App.Need.CPUs.Float(), 0.001)
		}
		percent += float64(f.milli) / 10 / whole / float64(len(own))
	}
	return percent, ""
}

// growthOf says how the types of pod of a definition may grow, and when they last did.
func growthOf(def *Definition) (out []string) {
	for _, t := range def.Pods {
		if t.Grow.Max > 0 {
			out = append(out, fmt.Sprintf("%s grows %v", t.Name, t.Grow))
		}
		if t.Most > 0 {
			out = append(out, fmt.Sprintf("%s follows demand, with up to %s", t.Name, english.Count(int(t.Most), "instance")))
		}
		if g, ok := def.Config.Grown[t.Name]; ok {
			out = append(out, fmt.Sprintf("%s has %d instances instead of %d. It last grew at %v, because %s", t.Name, t.Count, def.asked[t.Name], g.At, g.Why))
		}
	}
	return out
}

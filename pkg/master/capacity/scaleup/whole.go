package scaleup

import "slices"

// wholeOnly returns the work for another plan if this one finds room for only a part of a gang. The
// first such gang is tried on new machines alone, since those that exist may tie it to a zone that the
// pools lack. Then it is left out, with the later ones that are no smaller and have no place either.
func (p *planner) wholeOnly(work []Work) (rest []Work, changed bool) {
	bought := map[*pending]bool{}
	for _, m := range p.machines {
		for _, l := range m.load {
			bought[l.work] = true
		}
	}
	first := slices.IndexFunc(p.work, func(w *pending) bool { return w.Whole && w.Count > 0 && (bought[w] || w.tied()) })
	if first < 0 || p.allowed.all.machines == 0 { // the next plan continues
		return work, false
	}
	rest = slices.Clone(work[:first])
	for i, w := range work[first:] {
		alike := w.Whole && p.work[first+i].Count > 0 && w.Count >= work[first].Count && p.work[first].need.within(p.work[first+i].need)
		switch {
		case !alike:
		case p.work[first].tied():
			w.Home = 0
		default:
			continue
		}
		rest = append(rest, w)
	}
	return rest, true
}

// tied reports whether the nodes that some of the tasks have got may have decided where the others go.
func (w *pending) tied() bool { return w.Home > 0 && len(w.Request.Placed) > 0 && !w.Request.Local() }

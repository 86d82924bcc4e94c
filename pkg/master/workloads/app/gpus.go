package app

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func (d *draft) gpus(path string, v any) {
	if n, ok := v.(json.Number); ok {
		if x, _ := n.Float64(); x > 0 && x < 1 {
			d.rule(path, "must be a whole number; for a part of one GPU, write gpuShare: %s", n)
			return
		}
	}
	d.app.Need.GPUs, _ = d.whole(path, v, maxGPUs)
}

// gpuShare reads a part of one GPU. It is not a fraction in gpus, which clients read as a whole number.
func (d *draft) gpuShare(path string, v any) {
	x, ok := d.number(path, v, 0, maxGPUs)
	switch part := resource.Scalar(math.Round(x * 1000)); {
	case !ok:
	case x == 0:
		d.app.Need.Shares = nil
	case part == 0 || part >= resource.Whole(1):
		d.rule(path, "got %v, expected 0.001 to 0.999; ask for whole GPUs with gpus", x)
	default:
		d.app.Need.Shares = []resource.Share{{Part: part}}
	}
}

func (d *draft) gpuModel(path string, v any) {
	d.app.GPUModel, _ = d.text(path, v)
	blank := func(model string) bool {
		return !strings.ContainsFunc(model, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) })
	}
	if m := d.app.GPUModel; len(m) > dcos.MaxName || m != "" && slices.ContainsFunc(strings.Split(m, dcos.ModelSeparator), blank) {
		d.rule(path, `expected a model or several, such as "A100,H100", in at most %d bytes`, dcos.MaxName)
	}
}

func (d *draft) gpuMem(path string, v any) { d.app.GPUMem, _ = d.whole(path, v, math.MaxInt32) }

// settleGPUs checks the fields about GPUs against each other, and turns model and memory into
// constraints, which follow those of the user.
func (d *draft) settleGPUs() {
	a := &d.app
	need := a.Need
	if a.Pod != nil {
		need = a.Pod.Need()
	}
	switch {
	case len(need.Shares) == 0:
	case need.GPUs > 0:
		d.rule("/gpuShare", "must not be given beside gpus: a task gets whole GPUs, or a part of one; set the other to 0")
	case a.Resident():
		d.rule("/gpuShare", "must not be given with persistent volumes, whose instances reserve whole GPUs; use gpus")
	}
	a.Constraints = ownConstraints(a)
	ask := func(field string, op dcos.Operator, value string) {
		if need.AllGPUs() == 0 {
			d.rule("/"+field, "asks for a kind of GPU, but for none of them: give gpus too")
		}
		a.Constraints = append(slices.Clip(a.Constraints), dcos.Constraint{Field: field, Operator: op, Value: value})
	}
	if a.GPUModel != "" {
		ask(dcos.AttributeGPUModel, dcos.Matches, a.GPUModel)
	}
	if a.GPUMem > 0 {
		ask(dcos.AttributeGPUMem, dcos.AtLeast, strconv.FormatInt(a.GPUMem, 10))
	}
}

// ownConstraints returns the constraints without those that settleGPUs adds.
func ownConstraints(a *dcos.App) (own []dcos.Constraint) {
	if !slices.ContainsFunc(a.Constraints, dcos.Constraint.ForGPUs) {
		return a.Constraints
	}
	for _, c := range a.Constraints {
		if !c.ForGPUs() {
			own = append(own, c)
		}
	}
	return own
}

package controllers

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/master/control"
)

// Rent divides what rented machines cost among the work on them.
func Rent() control.Controller {
	return control.Controller{Name: "rent", Every: cost.MeterEvery, Begin: func(dcos.Time) control.Step {
		return control.Decide(new(cost.Meter).Step)
	}}
}

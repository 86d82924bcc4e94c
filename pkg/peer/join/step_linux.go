package join

import (
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// StepRoute is where the leader has a master or agent take a KeyStep.
const StepRoute = "/dcos/v1/internal/keys/step"

// KeyStep is a step in a rotation of the cluster's keys, which changes what admits a machine.
type KeyStep struct {
	Step dcos.KeyStep
	CA   string
}

// Reached reports whether a machine with these credentials has taken the step.
func (s KeyStep) Reached(c *link.Credentials) bool { return auth.Reached(c, s.Step, s.CA) }

// StepAnswer says why a machine has not taken a step.
type StepAnswer struct{ Problem string }

// Answer returns the answer of a machine whose attempt has ended with c and err.
func (s KeyStep) Answer(c *link.Credentials, err error) StepAnswer {
	switch {
	case err != nil:
		return StepAnswer{"has failed: " + err.Error()}
	case !s.Reached(c):
		return StepAnswer{"is behind the leader"}
	}
	return StepAnswer{}
}

package app

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// Warnings explains which labels for virtual IPs have no effect in a cluster, and which secrets
// it lacks. Neither is refused: earlier releases took any label, and Marathon any secret.
func Warnings(v state.View, a *dcos.App) []string {
	texts := append(traffic.VIPProblems(a), volumeWarnings(v, a)...)
	for _, vip := range traffic.VIPs(a) {
		if why := v.VIPProblem(vip.Name); why != "" {
			texts = append(texts, fmt.Sprintf("the virtual IP %s has no effect: %s", vip, why))
		}
	}
	for _, id := range v.MissingSecrets(a) {
		texts = append(texts, fmt.Sprintf("its tasks wait until the secret %s exists: set it with `dcos secret set %[1]s`", id))
	}
	texts = slices.Compact(texts[:min(len(texts), maxWarnings)])
	for i := range texts {
		texts[i] = string(a.ID) + ": " + texts[i]
	}
	return texts
}

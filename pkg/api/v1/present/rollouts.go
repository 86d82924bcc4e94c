package present

import (
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// CareOf returns how an app's deployment fares if it is a careful one, and its last return.
func CareOf(v state.View, row *state.AppRow) (care *client.Care, back *client.Return) {
	if d, ok := v.DeploymentOf(row.App.ID); ok {
		care = app.RenderCare(v, d)
	}
	return care, app.RenderReturn(row)
}

// failedVersions returns client.Service.FailedVersions.
func failedVersions(v state.View, row *state.AppRow, deploying bool) (out []string) {
	if len(row.Record.Failed) == 0 && !deploying || row.App.Managed() {
		return nil
	}
	config, failed := dcos.Version(0), false
	for a := range v.AppVersions(row.App.ID) {
		if a.Version == row.App.Version {
			continue
		}
		if a.LastConfigChange != config {
			config, failed = a.LastConfigChange, v.NeverCameUp(a)
		}
		if failed {
			out = append(out, a.Version.String())
		}
	}
	return out
}

// otherImageVersion returns client.Service.OtherImageVersion.
func otherImageVersion(v state.View, row *state.AppRow) string {
	if len(row.Pins) == 0 || row.App.Managed() {
		return ""
	}
	for a := range v.AppVersions(row.App.ID) {
		if v.OtherImage(row, a) && !v.NeverCameUp(a) {
			return a.Version.String()
		}
	}
	return ""
}

package service_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

func TestOnlyWhatNothingNeedsCanBeLeftOut(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]string{
		"level: 4\npods: {web: {image: i, ports: {p: {port: 80, if: false}}}}":                  "needs `level: 5`",
		"level: 5\npods: {web: {image: i, ports: {p: {port: 80, if: perhaps}}}}":                "true or false",
		"level: 5\npods: {web: {image: i, ports: {p: {port: 80, if: false}}, ready: {tcp: p}}}": "cannot be left out",
		"level: 5\npods: {web: {image: i, containers: {c: {if: false}}}}":                       "cannot be left out",
	} {
		if _, err := service.Open(&dcos.ServiceConfig{Service: "/s", Spec: spec}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", spec, err, want)
		}
	}
}

package packages_test

import "testing"

func TestOnlyTheWorkersOfSparkAreBestEffortAndOnlyIfAsked(t *testing.T) {
	t.Parallel()
	asked := define(t, "spark", `{"workers": {"priority": "best-effort"}, "job": {"file": "sum.py"}}`)
	worker, driver := instance(t, asked, "worker", 0, ""), instance(t, asked, "driver", 0, "")
	usual := instance(t, define(t, "spark", ""), "worker", 0, "")
	if !worker.BestEffort() || driver.BestEffort() || usual.BestEffort() {
		t.Errorf("the worker is %s, the driver %s, and a worker by default %s", worker.Priority, driver.Priority, usual.Priority)
	}
}

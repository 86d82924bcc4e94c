package launch

import (
	"fmt"
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ExecutorEnv adds the variables that only a custom executor gets, unless it sets them. Its
// agent adds the address of its endpoint.
func ExecutorEnv(l *dcos.Launch) {
	env := map[string]string{"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD": duration(l.KillGraceMillis), "MESOS_HTTP_COMMAND_EXECUTOR": "0"}
	if l.Executor.Checkpoint { // unset otherwise, since some libraries read 0 as true
		env["MESOS_CHECKPOINT"], env["MESOS_RECOVERY_TIMEOUT"], env["MESOS_SUBSCRIPTION_BACKOFF_MAX"] = "1", "15mins", "2secs"
	}
	maps.Copy(env, l.Env)
	l.Env = env
}

// duration formats milliseconds as Mesos does.
func duration(millis int64) string {
	if millis%1000 == 0 {
		return fmt.Sprintf("%dsecs", millis/1000)
	}
	return fmt.Sprintf("%dms", millis)
}

package integration

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// taskWith returns a task with more fields. They are given as the inside of a JSON object, and
// replace those that it has.
func (o mesosOffer) taskWith(t *testing.T, id, command, fields string) mesosObject {
	t.Helper()
	task := o.task(id, command)
	maps.Copy(task, objectOf(t, fields))
	return task
}

func objectOf(t *testing.T, fields string) (out mesosObject) {
	t.Helper()
	if err := json.Unmarshal([]byte("{"+fields+"}"), &out); err != nil {
		t.Fatalf("%s: %v", fields, err)
	}
	return out
}

// launchGroup returns the operation that launches tasks with a default executor, which has
// these fields too.
func launchGroup(executor string, fields mesosObject, tasks ...mesosObject) mesosObject {
	info := mesosObject{"type": "DEFAULT", "executor_id": mesosID{executor}, "resources": []mesosObject{mesosScalar("cpus", 0.05), mesosScalar("mem", 32)}}
	maps.Copy(info, fields)
	return mesosObject{"type": "LAUNCH_GROUP", "launch_group": mesosObject{"executor": info, "task_group": mesosObject{"tasks": tasks}}}
}

// sees takes the next updates of a task, one for each text. An update's JSON must have the parts
// of its text, which semicolons divide and which are written without quotes. It passes over
// repetitions, which come while the test waits for another task.
func (s *mesosScheduler) sees(task string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		e := s.next("UPDATE", func(e mesosEvent) bool {
			return e.Update.Status.Task.Value == task && !slices.Contains(s.seen, string(e.Update.Status.UUID))
		})
		got, u := strings.ReplaceAll(e.Raw, `"`, ""), e.Update.Status
		if slices.ContainsFunc(strings.Split(text, ";"), func(part string) bool { return !strings.Contains(got, part) }) {
			s.t.Fatalf("task %s: got %s, want %s", task, got, text)
		}
		if u.UUID != nil {
			s.seen = append(s.seen, string(u.UUID))
			s.call("ACKNOWLEDGE", mesosObject{"agent_id": u.Agent, "task_id": u.Task, "uuid": u.UUID})
		}
	}
}

// Scenarios 44, 47, 48, 49, 52, 53, 57, 58, 59 and 71.
func TestFrameworkCommandsAndGroupsEndAsUnderMesos(t *testing.T) {
	parallel(t)
	var sick atomic.Bool
	asked, trapped := make(chan struct{}, 1), make(chan struct{}, 1)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/slow":
			asked <- struct{}{}
			<-r.Context().Done()
		case r.URL.Path == "/trapped":
			trapped <- struct{}{}
		case sick.Load():
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(web.Close) // after the cluster, which may still be asking
	port := web.URL[strings.LastIndexByte(web.URL, ':')+1:]
	const often = `"delay_seconds":0,"interval_seconds":0.1`

	s := startDev(t).mesos(t).subscribe(t, objectOf(t, `"capabilities":[{"type":"TASK_KILLING_STATE"}]`))
	o := s.offer()
	s.accept(o, mesosObject{"type": "LAUNCH", "launch": mesosObject{"task_infos": []mesosObject{
		o.task("plain", `test "$MESOS_EXECUTOR_ID $MESOS_FRAMEWORK_ID $MARATHON_APP_ID" = "plain `+s.id+` " && test "$PWD $PWD" = "$MESOS_SANDBOX $MESOS_DIRECTORY"`),
		o.taskWith(t, "wrong", "true", `"resources":[]`),
		o.taskWith(t, "three", "", `"command":{"shell":false,"value":"/bin/sh","arguments":["mine","-c","test $0 = mine && exit 3"]}`),
		o.taskWith(t, "early", "", `"command":{"value":"true","uris":[{"value":"`+web.URL+`/slow"}]}`),
		o.taskWith(t, "deaf", "trap '' TERM; curl -s "+web.URL+"/trapped; sleep 600", `"kill_policy":{"grace_period":{"nanoseconds":600000000000}}`),
		o.task("greedy", "head -c 200M /dev/zero | tail"),
		o.taskWith(t, "sick", "sleep 600", `"health_check":{"type":"HTTP","http":{"port":`+port+`},"grace_period_seconds":0,`+often+`}`),
		o.taskWith(t, "checked", "sleep 600", `"check":{"type":"COMMAND","command":{"command":{"value":"curl -fs `+web.URL+`"}},`+often+`}`),
		o.taskWith(t, "slow", "sleep 600", `"max_completion_time":{"nanoseconds":1000000000}`),
	}}},
		launchGroup("e", nil, o.task("done", "true"), o.task("fails", "while curl -fs "+web.URL+"; do sleep 0.1; done; exit 7"), o.task("other", "sleep 600")),
		launchGroup("e", nil, o.task("fine", "true"), o.task("empty", "")),
	)
	const starting, running = "TASK_STARTING", "TASK_RUNNING"
	all := fmt.Sprintf(";uuid;agent_id:{value:%s};executor_id:{value:plain};container_id;ip_address;SOURCE_EXECUTOR", o.Agent.Value)
	s.sees("plain", starting+all, running+all, "TASK_FINISHED;Command exited with status 0"+all)
	s.sees("wrong", "TASK_ERROR;REASON_TASK_INVALID;SOURCE_MASTER")
	s.sees("three", starting, running, "TASK_FAILED;Command exited with status 3")
	s.sees("greedy", starting, running, "TASK_FAILED;REASON_CONTAINER_LIMITATION_MEMORY;limitation:{resources:[{name:mem;Requested: 32MB")
	s.sees("slow", starting, running, "TASK_FAILED;REASON_MAX_COMPLETION_TIME_REACHED")
	s.sees("fine", "TASK_ERROR;REASON_TASK_GROUP_INVALID")
	s.sees("empty", "TASK_ERROR;REASON_TASK_GROUP_INVALID")

	s.sees("sick", starting, running, running+";healthy:true;REASON_TASK_HEALTH_CHECK_STATUS_UPDATED")
	s.sees("checked", starting+";check_status:{type:COMMAND,command:{}}", running, running+";exit_code:0;REASON_TASK_CHECK_STATUS_UPDATED")
	s.sees("done", starting, running, "TASK_FINISHED")
	s.sees("fails", starting, running+";parent:")
	s.sees("other", starting, running)
	sick.Store(true)
	s.sees("sick", running+";healthy:false", "TASK_KILLED;healthy:false")
	s.sees("checked", running+";exit_code:22")
	s.sees("fails", "TASK_FAILED;Command exited with status 7")
	s.sees("other", "TASK_KILLED;another task of its group has failed")

	s.sees("deaf", starting, running)
	eventually(t, setupLimit, "two tasks have asked the server", func() error {
		if n := len(asked) + len(trapped); n < 2 {
			return fmt.Errorf("%d have", n)
		}
		return nil
	})
	for _, id := range []string{"early", "deaf", "checked"} {
		s.call("KILL", mesosObject{"task_id": mesosID{id}})
	}
	s.sees("early", "TASK_KILLED;REASON_TASK_KILLED_DURING_LAUNCH")
	s.sees("checked", "TASK_KILLING", "TASK_KILLED;Command terminated with signal Terminated")
	s.sees("deaf", "TASK_KILLING")
	s.call("KILL", objectOf(t, `"task_id":{"value":"deaf"},"kill_policy":{"grace_period":{"nanoseconds":500000000}}`))
	s.sees("deaf", "TASK_KILLED;Command terminated with signal Killed")
}

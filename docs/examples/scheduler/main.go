// Command scheduler is a small Mesos framework: it runs a shell command a number of times, wherever
// there is room, and ends when all copies have ended. It needs only Go's standard library.
//
//	go run ./docs/examples/scheduler -tasks 10 'echo "part $PART"'
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"time"
)

// The size of each task.
const (
	taskCPUs = 0.1
	taskMem  = 32.0
)

type scheduler struct {
	master   *master
	role     string
	command  string
	waiting  []int          // the parts that need a task
	running  map[string]int // the part of each task, by the task's id
	launched int
	failed   int
}

func main() {
	url := flag.String("master", "http://127.0.0.1:5050", "any master; a login is read from MESOS_USER and MESOS_PASSWORD")
	role := flag.String("role", "*", "the role whose share the tasks use")
	tasks := flag.Int("tasks", 3, "how many times to run the command")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: scheduler [flags] COMMAND")
	}
	if *tasks < 1 {
		log.Fatalf("-tasks: got %d, expected 1 or more", *tasks)
	}
	s := &scheduler{master: &master{url: *url}, role: *role, command: flag.Arg(0), running: map[string]int{}}
	for part := range *tasks {
		s.waiting = append(s.waiting, part+1)
	}
	if err := s.run(); err != nil {
		log.Fatal(err)
	}
	if s.failed > 0 {
		log.Fatalf("%d of %d tasks failed", s.failed, *tasks)
	}
}

// run handles events until the work is done or the user presses Ctrl-C. TEARDOWN ends all tasks.
func (s *scheduler) run() error {
	interrupt := make(chan os.Signal, 1)
	signal.Notify(interrupt, os.Interrupt)
	events, err := s.subscribe()
	for err == nil && len(s.waiting)+len(s.running) > 0 {
		select {
		case <-interrupt:
			s.failed += len(s.waiting) + len(s.running)
			return s.master.call("TEARDOWN", nil)
		case e, open := <-events:
			switch {
			case !open:
				events, err = s.subscribeAgain(interrupt)
			case e.Type == "ERROR":
				err = fmt.Errorf("the master says: %s", e.Error.Message)
			default:
				if err := s.handle(e); err != nil { // a new subscription repeats what was missed
					log.Print(err)
					s.master.hangUp()
				}
			}
		}
	}
	if err != nil {
		return err
	}
	return s.master.call("TEARDOWN", nil)
}

func (s *scheduler) subscribe() (<-chan event, error) {
	return s.master.subscribe(object{
		"name": "example", "user": "", "role": s.role,
		"failover_timeout": 60, // seconds for which the tasks outlive a broken connection
	})
}

// subscribeAgain waits for the masters to have a leader again.
func (s *scheduler) subscribeAgain(interrupt <-chan os.Signal) (events <-chan event, err error) {
	for range 60 {
		select {
		case <-interrupt:
			return nil, errors.New("interrupted without a master; the tasks end with the failover timeout")
		case <-time.After(time.Second):
		}
		if events, err = s.subscribe(); err == nil {
			break
		}
	}
	return events, err
}

func (s *scheduler) handle(e event) error {
	switch e.Type {
	case "SUBSCRIBED":
		s.master.framework = e.Subscribed.FrameworkID.Value
		fmt.Println("subscribed as", s.master.framework)
		var tasks []object // a launch may have been lost with the connection
		for name := range s.running {
			tasks = append(tasks, object{"task_id": id{name}})
		}
		return s.master.call("RECONCILE", object{"tasks": tasks})
	case "OFFERS":
		for _, o := range e.Offers.Offers {
			if err := s.use(o); err != nil {
				return err
			}
		}
		if len(s.waiting) == 0 {
			return s.master.call("SUPPRESS", nil) // leave the offers to others
		}
	case "UPDATE":
		return s.update(e.Update.Status)
	}
	return nil
}

// use launches as many tasks as fit into an offer. Launching none declines it.
func (s *scheduler) use(o offer) error {
	var tasks []object
	for cpus, mem := o.amount("cpus"), o.amount("mem"); len(s.waiting) > 0 && cpus >= taskCPUs && mem >= taskMem; cpus, mem = cpus-taskCPUs, mem-taskMem {
		part := s.waiting[0]
		s.launched++
		name := fmt.Sprintf("part-%d.%d", part, s.launched)
		s.waiting, s.running[name] = s.waiting[1:], part
		tasks = append(tasks, object{
			"name": fmt.Sprint("part-", part), "task_id": id{name}, "agent_id": o.AgentID,
			"resources": []object{scalar("cpus", taskCPUs), scalar("mem", taskMem)},
			"command":   object{"value": s.command, "environment": object{"variables": []object{{"name": "PART", "value": fmt.Sprint(part)}}}},
		})
	}
	return s.master.call("ACCEPT", object{
		"offer_ids": []id{o.ID}, "operations": []object{{"type": "LAUNCH", "launch": object{"task_infos": tasks}}},
	})
}

// update may see the same status twice.
func (s *scheduler) update(st status) error {
	part, ours := s.running[st.TaskID.Value]
	ended := st.State != "TASK_STAGING" && st.State != "TASK_STARTING" && st.State != "TASK_RUNNING"
	if ours && ended {
		delete(s.running, st.TaskID.Value)
		fmt.Printf("part %d: %s %s\n", part, st.State, st.Message)
		if st.State == "TASK_LOST" { // its agent is gone, or somebody else took the resources first
			s.waiting = append(s.waiting, part)
			if err := s.master.call("REVIVE", nil); err != nil {
				return err
			}
		} else if st.State != "TASK_FINISHED" {
			s.failed++
		}
	}
	if st.UUID == nil {
		return nil
	}
	return s.master.call("ACKNOWLEDGE", object{"agent_id": st.AgentID, "task_id": st.TaskID, "uuid": st.UUID})
}

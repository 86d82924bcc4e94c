//go:build proof

package integration

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// offerWith takes offers until one has all texts in the JSON of its resources. As in Mesos, what is
// freed while an offer is outstanding comes in an offer of its own.
func (s *mesosScheduler) offerWith(texts ...string) mesosOffer {
	s.t.Helper()
	for range 100 {
		o := s.offer()
		b, _ := json.Marshal(o.Resources) // they came as JSON
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(b), text) }) {
			return o
		}
		s.call("DECLINE", mesosObject{"offer_ids": []mesosID{o.ID}, "filters": mesosObject{"refuse_seconds": 0.2}})
	}
	s.t.Fatalf("no offer has %q", texts)
	return mesosOffer{}
}

func (c *cluster) scheduler(t *testing.T, info string) *mesosScheduler {
	t.Helper()
	return mesosMaster{apiURL(c.masters[0]) + "/mesos", c.token, &http.Client{Transport: c.http.Transport}}.subscribe(t, objectOf(t, info))
}

func TestFrameworkVolumesOutliveTheirTasksAndTheMachine(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	agent, s := c.agents[0], c.scheduler(t, `"role":"db","user":"nobody"`)
	const (
		disk   = `{"name":"disk","type":"SCALAR","scalar":{"value":10},"role":"db","reservation":{}`
		volume = disk + `,"disk":{"persistence":{"id":"books"},"volume":{"mode":"RW","container_path":"data"}}}`
		takes  = `"resources":[{"name":"mem","type":"SCALAR","scalar":{"value":32}},` + volume + `]`
	)
	operation := func(kind, list, resource string) mesosObject {
		return objectOf(t, fmt.Sprintf(`"type":%q,%q:{%q:[%s]}`, kind, strings.ToLower(kind), list, resource))
	}
	o := s.offer()
	s.accept(o, operation("RESERVE", "resources", disk+"}"), operation("CREATE", "volumes", volume),
		mesosObject{"type": "LAUNCH", "launch": mesosObject{"task_infos": []mesosObject{o.taskWith(t, "write", "echo first > data/book && sync data/book data", takes)}}})
	s.reaches("write", "TASK_FINISHED")
	o = s.offerWith("cpus", "mem")
	s.launch(o, o.task("witness", "sleep 600")) // its loss shows that the master knows of the reboot
	s.reaches("witness", "TASK_RUNNING")

	if err := agent.PowerOff(); err != nil {
		t.Fatal(err)
	}
	if err := agent.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.reaches("witness", "TASK_LOST")
	// The executor has the volume, and its tasks reach it through the executor's sandbox.
	mount := func(at string) string {
		return `"volumes":[{"mode":"RW","container_path":"` + at + `","source":{"type":"SANDBOX_PATH","sandbox_path":{"type":"PARENT","path":"data"}}}]`
	}
	o = s.offerWith("books", "cpus", "mem")
	s.accept(o, launchGroup("e", objectOf(t, takes),
		o.taskWith(t, "read", "grep -qx first /books/book && echo second > /books/next", `"container":{"type":"MESOS","mesos":{"image":{"type":"DOCKER","docker":{"name":"busybox:1"}}},`+mount("/books")+`}`),
		o.taskWith(t, "wait", "until test -e here/last; do sleep 0.1; done", `"container":{"type":"MESOS",`+mount("here")+`}`)))
	s.reaches("read", "TASK_FINISHED")
	o = s.offerWith("cpus")
	s.accept(o, launchGroup("e", objectOf(t, takes), o.taskWith(t, "guest", "cp there/next there/last", `"container":{"type":"MESOS",`+mount("there")+`}`)))
	s.reaches("guest", "TASK_FINISHED")
	s.reaches("wait", "TASK_FINISHED")

	s.accept(s.offerWith("books"), operation("DESTROY", "volumes", volume), operation("UNRESERVE", "resources", disk+"}"))
	eventually(t, time.Minute, "the files are gone", func() error {
		out, _, err := agent.Run(t.Context(), "find", "/var/lib/dcos", "-name", "book")
		if err == nil && out != "" {
			err = fmt.Errorf("found %s", out)
		}
		return err
	})
}

func TestFrameworkTasksHaveImagesNetworksAndSecrets(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	s := c.scheduler(t, `"name":"shop"`)
	secret := `{"type":"VALUE","value":{"data":"` + base64.StdEncoding.EncodeToString([]byte("hunter2")) + `"}}`
	serve := `"command":{"value":"mkdir /www; echo $KEY $(cat /key) $(hostname) > /www/index.html; exec httpd -f -p 80 -h /www",
		"environment":{"variables":[{"name":"KEY","type":"SECRET","secret":` + secret + `}]}},
		"health_check":{"type":"HTTP","http":{"port":80},"delay_seconds":0,"interval_seconds":0.2},`
	key := `"volumes":[{"mode":"RO","container_path":"/key","source":{"type":"SECRET","secret":` + secret + `}}]`
	o := s.offer()
	s.launch(o,
		o.taskWith(t, "bridged", "", serve+`"resources":[{"name":"mem","type":"SCALAR","scalar":{"value":32}},{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":31500,"end":31501}]}}],
			"container":{"type":"DOCKER","hostname":"till",`+key+`,"docker":{"image":"busybox:1","network":"BRIDGE","port_mappings":[{"host_port":31501,"container_port":80}]}}`),
		o.taskWith(t, "overlaid", "", serve+`"container":{"type":"MESOS","hostname":"shelf",`+key+`,"network_infos":[{"name":"dcos"}],"mesos":{"image":{"type":"DOCKER","docker":{"name":"busybox:1"}}}},
			"discovery":{"visibility":"CLUSTER","ports":{"ports":[{"number":80,"labels":{"labels":[{"key":"VIP_0","value":"/shelf:8080"}]}}]}}`),
		o.taskWith(t, "absent", "true", `"container":{"type":"DOCKER","docker":{"image":"busybox:absent"}}`),
	)
	s.sees("absent", "TASK_FAILED;REASON_CONTAINER_LAUNCH_FAILED;SOURCE_AGENT")
	s.sees("bridged", "TASK_STARTING", "TASK_RUNNING", "healthy:true")
	s.sees("overlaid", "TASK_STARTING", "TASK_RUNNING", "healthy:true")
	if page := fetches(t, c.masters[0], "http://"+c.agents[0].IP()+":31501"); page != "hunter2 hunter2 till\n" {
		t.Errorf("the task on the bridge serves %q", page)
	}
	o = s.offerWith("cpus")
	s.launch(o, o.task("client", "for i in $(seq 100); do curl -sS -m 2 shelf.shop.l4lb.thisdcos.directory:8080 | grep -qx 'hunter. hunter. shelf' && exit; sleep 0.2; done; false"))
	s.reaches("client", "TASK_FINISHED")

	for _, h := range c.all() { // the tasks have written it into their own files, which lie on the agent
		out, _, _ := h.Run(t.Context(), "grep", "-rlE", "--exclude=index.html", "hunter2|aHVudGVyMg", "/var/lib/dcos") // fails if it finds nothing
		if out != "" {
			t.Errorf("%s has the secret in %s", h.Name(), out)
		}
	}
}

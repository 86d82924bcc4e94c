// This program creates, scales, rolls back and deletes a group with go-marathon. Its arguments are
// the URL of Marathon's API and a token. It is a module of its own, so that dcos does not depend on
// the library.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	marathon "github.com/gambol99/go-marathon"
)

const patience = 2 * time.Minute

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func shop(instances int, command string) *marathon.Group {
	db, web := new(marathon.Application), new(marathon.Application)
	db.Name("/shop/db").Command("sleep 3600").CPU(0.01).Memory(16).Count(1)
	web.Name("/shop/web").Command(command).CPU(0.01).Memory(16).Count(instances).DependsOn("/shop/db")
	return marathon.NewApplicationGroup("/shop").App(web).App(db)
}

func main() {
	config := marathon.NewDefaultConfig()
	config.URL, config.DCOSToken, config.PollingWaitTime = os.Args[1], os.Args[2], 100*time.Millisecond
	api := must(marathon.NewClient(config))
	show := func(after string) {
		check(api.WaitOnGroup("/shop", patience))
		web := must(api.Application("/shop/web"))
		fmt.Printf("%s: %d apps, %d of %q, first task %s\n", after, len(must(api.Group("/shop")).Apps), web.TasksRunning, *web.Cmd, web.Tasks[0].ID)
	}
	check(api.CreateGroup(shop(1, "sleep 3601")))
	show("created")

	check(api.WaitOnDeployment(must(api.UpdateGroup("/shop", shop(3, "sleep 3601"), false)).DeploymentID, patience))
	show("scaled")

	stuck := shop(3, "sleep 3602")
	stuck.Apps[0].AddConstraint("hostname", "IS", "nowhere")
	id := must(api.UpdateGroup("/shop", stuck, false)).DeploymentID
	_, err := api.DeleteGroup("/shop", false)
	refusal, ok := err.(*marathon.APIError)
	fmt.Println("locked:", ok && refusal.ErrCode == marathon.ErrCodeAppLocked, "deployments:", len(must(api.Deployments())))
	check(api.WaitOnDeployment(must(api.DeleteDeployment(id, false)).DeploymentID, patience))
	show("rolled back")

	check(api.WaitOnDeployment(must(api.DeleteGroup("/shop", false)).DeploymentID, patience))
	fmt.Println("exists:", must(api.HasGroup("/shop")))
}

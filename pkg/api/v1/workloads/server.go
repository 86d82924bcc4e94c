// Package workloads serves services, tasks, deployments, jobs and `dcos apply`.
package workloads

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
)

type server struct {
	*endpoint.Server
	outlook outlook
}

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	rt.Get("tasks", "/apps", s.tasks, endpoint.Lists[client.Task]("List the tasks", present.HistoryParam()))
	rt.Get("tasks/{id}", "/apps", s.task, endpoint.Views[client.Task]("Show a task"))
	rt.Post("tasks/{id}/kill", "/apps", s.killTask, endpoint.Shows[client.Task]("Kill a task, which its app then replaces"))
	rt.Get("services", "/apps", s.services, endpoint.Lists[client.Service]("List the apps, pods and services"))
	rt.Get("services/{id...}", "/apps", s.service, endpoint.Views[client.Service]("Show an app, pod or service"))
	rt.Get("client-files/{file}/{id...}", "/apps", s.clientFile, endpoint.Shows[client.ServiceEndpoint]("Show a service's file for clients with its passwords, which need grants on /secret-values")).By(api.LeaderOnly)
	rt.Get("deployments", "/apps", s.deployments, endpoint.Lists[client.DeploymentInfo]("List the deployments in progress"))
	rt.Post("deployments/{id}/promote", "/apps", s.promote, endpoint.Does("Let the canaries of a deployment replace the old version", nil))
	s.addJobs(rt)
	s.addGroups(rt)
	s.applyRoutes(rt)
	s.imageRoutes(rt)
	rt.Get("packages", "/packages", s.packages, endpoint.Lists[client.InstalledPackage]("List the installed packages"))
}

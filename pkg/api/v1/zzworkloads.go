package v1

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZworkloads(rt *Router) {
	rt.Get("tasks", "/apps", s.tasks, lists[client.Task]("List the tasks", historyParam()))
	rt.Get("tasks/{id}", "/apps", s.task, views[client.Task]("Show a task"))
	rt.Post("tasks/{id}/kill", "/apps", s.killTask, shows[client.Task]("Kill a task, which its app then replaces"))
	rt.Get("services", "/apps", s.services, lists[client.Service]("List the apps, pods and services"))
	rt.Get("services/{id...}", "/apps", s.service, views[client.Service]("Show an app, pod or service"))
	rt.Get("client-files/{file}/{id...}", "/apps", s.clientFile, shows[client.ServiceEndpoint]("Show a service's file for clients with its passwords, which need grants on /secret-values")).By(api.LeaderOnly)
	rt.Get("deployments", "/apps", s.deployments, lists[client.DeploymentInfo]("List the deployments in progress"))
	rt.Post("deployments/{id}/promote", "/apps", s.promote, does("Let the canaries of a deployment replace the old version", nil))
	s.addJobs(rt)
	s.addGroups(rt)
	s.applyRoutes(rt)
	rt.Get("packages", "/packages", s.packages, lists[client.InstalledPackage]("List the installed packages"))
}

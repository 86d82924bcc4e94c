package main

import (
	"github.com/dcos-go/dcos/pkg/agent/fetch"
	"github.com/dcos-go/dcos/pkg/postgres"
)

// runHelper does not return if this process was started to fetch a task's files or to keep
// its PostgreSQL. Otherwise it does nothing.
func runHelper() {
	fetch.Init()
	postgres.Init()
}

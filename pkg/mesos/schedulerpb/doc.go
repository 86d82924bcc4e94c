// Package schedulerpb holds the calls and events of Mesos' scheduler API.
// `make proto` generates them from scheduler.proto; package mesos encodes them.
package schedulerpb

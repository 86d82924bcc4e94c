// Package masterpb holds the calls, answers and events of Mesos' operator API on masters.
// `make proto` generates them from master.proto; package mesos encodes them.
package masterpb

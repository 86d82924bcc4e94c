// Package executorpb holds the calls and events of Mesos' executor API.
// `make proto` generates them from executor.proto; package mesos encodes them.
package executorpb

// Package mesospb holds the messages that all parts of Mesos' API share.
// `make proto` generates them from mesos.proto; package mesos encodes them.
package mesospb

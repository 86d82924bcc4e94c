// Package agentpb holds the calls and answers of Mesos' operator API on agents.
// `make proto` generates them from agent.proto; package mesos encodes them.
package agentpb

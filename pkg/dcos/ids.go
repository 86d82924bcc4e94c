// Package dcos defines the types that all other packages share: ids, nodes,
// apps, tasks and their states, launches and exits, and the kinds of error.
//
// It also holds the rules for single values, such as which task state may
// follow which and which ids are valid. There is no clock, randomness or IO
// here, so every value can be stored, compared and replayed.
package dcos

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// Index is a position in the raft log. It grows by one with each entry.
type Index uint64

// Term is a raft term.
type Term uint64

// RestoreStep is the least distance by which a restored or recovered cluster
// raises the index and term of the state from which it continues. Terms never
// grow that much otherwise, so an agent that sees such a step knows that the
// masters may have lost some of its reports.
const RestoreStep = 1 << 20

// restoreEpoch, the start of 2026, is the origin of the indexes and terms of restored clusters.
const restoreEpoch Time = 1_767_225_600_000

// RestoredIndex returns the least index of a cluster that is restored at a time.
func RestoredIndex(at Time) Index { return Index(max(at-restoreEpoch, 0)/1000) * RestoreStep }

// RestoredAt returns when a cluster with this index was last restored, if it ever was. That is a
// second late for each RestoreStep of entries since.
func (i Index) RestoredAt() Time { return restoreEpoch + Time(i/RestoreStep)*1000 }

// NodeID identifies a node. It lasts as long as the machine's disk.
type NodeID string

// MasterID is the number of a raft member; 0 means none.
type MasterID uint64

// AppID is the absolute path of an app, like "/group/name".
type AppID string

// TaskID identifies one attempt at an instance of an app. It is never reused.
type TaskID string

// DeploymentID identifies a deployment. It is a UUID.
type DeploymentID string

// Epoch orders the tasks of an instance: a task with a higher epoch replaces
// one with a lower epoch. It is the log index at which the task was placed.
type Epoch uint64

// ProposalID identifies a proposal, so that the state can drop it if it arrives
// twice. Raft assigns the Proposer, who counts Seq up.
type ProposalID struct {
	Proposer uint64 `cbor:"1,keyasint"`
	Seq      uint64 `cbor:"2,keyasint"`
}

// IsZero reports whether the id is unset. Such a proposal may be applied twice.
func (p ProposalID) IsZero() bool { return p == ProposalID{} }

// String returns PROPOSER.SEQ.
func (p ProposalID) String() string { return fmt.Sprintf("%d.%d", p.Proposer, p.Seq) }

// maxAppID bounds an app id, in bytes. Marathon's limit is the size of a
// ZooKeeper node name.
const maxAppID = 512

// ParseAppID normalises a path and checks it against Marathon's rules for ids. It
// resolves . and .., and adds or removes slashes where needed.
func ParseAppID(path string) (AppID, error) {
	if len(path) > maxAppID {
		return "", fmt.Errorf("%w: app id of %d bytes, expected at most %d", ErrInvalid, len(path), maxAppID)
	}
	var segments []string
	for s := range strings.SplitSeq(path, "/") {
		switch s {
		case "", ".":
			continue
		case "..":
			if len(segments) == 0 {
				return "", fmt.Errorf("%w: app id %q leads above the root", ErrInvalid, path)
			}
			segments = segments[:len(segments)-1]
			continue
		}
		if !validSegment(s) {
			return "", fmt.Errorf("%w: app id %q: segment %q must consist of lower-case letters, digits, dashes and dots, and begin and end with a letter or digit", ErrInvalid, path, s)
		}
		segments = append(segments, s)
	}
	if len(segments) == 0 {
		return "", fmt.Errorf("%w: app id %q names the root, expected a path like /group/name", ErrInvalid, path)
	}
	switch last := segments[len(segments)-1]; last {
	case "restart", "tasks", "versions":
		return "", fmt.Errorf("%w: app id %q must not end in the reserved word %q", ErrInvalid, path, last)
	}
	return AppID("/" + strings.Join(segments, "/")), nil
}

func validSegment(s string) bool {
	for part := range strings.SplitSeq(s, ".") {
		if part == "" || part[0] == '-' || part[len(part)-1] == '-' {
			return false
		}
		for _, c := range []byte(part) {
			if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' {
				return false
			}
		}
	}
	return true
}

// InstanceID returns the id of an instance, which all attempts at it share. It
// has Marathon's form: the app's path with underscores, ".instance-" and a
// UUID. It depends only on the arguments, so that a repeated proposal names the
// same instance.
func InstanceID(app AppID, incarnation Index, ordinal uint32) string {
	var buf [128]byte
	return string(appendInstanceID(buf[:0], app, incarnation, ordinal))
}

func appendInstanceID(to []byte, app AppID, incarnation Index, ordinal uint32) []byte {
	for i := range len(app) {
		switch c := app[i]; {
		case c != '/':
			to = append(to, c)
		case i > 0:
			to = append(to, '_')
		}
	}
	to = append(to, ".instance-"...)
	return appendUUID(to, "instance", string(app), uint64(incarnation), uint64(ordinal))
}

// NewTaskID returns the id of an attempt at an instance in Marathon's form,
// INSTANCE._app.ATTEMPT. Attempts count from 1.
func NewTaskID(app AppID, incarnation Index, ordinal, attempt uint32) TaskID {
	var buf [128]byte
	return TaskID(AppendTaskID(buf[:0], app, incarnation, ordinal, attempt))
}

// AppendTaskID appends what NewTaskID returns. It is for callers that need many
// ids.
func AppendTaskID(to []byte, app AppID, incarnation Index, ordinal, attempt uint32) []byte {
	to = append(appendInstanceID(to, app, incarnation, ordinal), "._app."...)
	return strconv.AppendUint(to, uint64(attempt), 10)
}

// NewDeploymentID returns the id of the nth deployment that the log entry at an
// index starts.
func NewDeploymentID(app AppID, at Index, n uint64) DeploymentID {
	return DeploymentID(uuidOf("deployment", string(app), uint64(at), n))
}

// InstanceOf returns the id of a task's instance.
func InstanceOf(id TaskID) string {
	if instance, _, _, ok := id.Parts(); ok {
		return instance
	}
	return string(id)
}

// appContainer takes the place of a container's name in the ids of apps' tasks.
const appContainer = "_app"

// ContainerTaskID returns the id of one container of a pod's task.
func ContainerTaskID(task TaskID, name string) TaskID {
	instance, _, attempt, ok := task.Parts()
	if !ok {
		return task
	}
	return TaskID(instance + "." + name + "." + attempt)
}

// Parts splits an id of the form INSTANCE.CONTAINER.ATTEMPT. The container is
// "_app" for apps' tasks and for pods' tasks as a whole. Parts reports false
// for other ids.
func (id TaskID) Parts() (instance, container, attempt string, ok bool) {
	s := string(id)
	last := strings.LastIndexByte(s, '.')
	first := strings.LastIndexByte(s[:max(last, 0)], '.')
	if first <= 0 || first+1 == last || last+1 == len(s) || strings.Trim(s[last+1:], "0123456789") != "" {
		return "", "", "", false
	}
	return s[:first], s[first+1 : last], s[last+1:], true
}

// Row returns the id of the row in the state that describes the task. For a
// container of a pod, that is the pod's task; otherwise the id itself.
func (id TaskID) Row() TaskID {
	if _, container, _, ok := id.Parts(); !ok || container == appContainer {
		return id
	}
	return ContainerTaskID(id, appContainer)
}

// uuidOf returns a UUID made from a hash of its arguments: version 8 of RFC
// 9562, whose content is up to its maker.
func uuidOf(kind, name string, a, b uint64) string {
	var buf [128]byte
	return string(appendUUID(buf[:0], kind, name, a, b))
}

// appendUUID appends what uuidOf returns.
func appendUUID(to []byte, kind, name string, a, b uint64) []byte {
	var buf [256]byte
	in := append(append(append(append(buf[:0], kind...), 0), name...), 0)
	in = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(in, a), b)
	u := sha256.Sum256(in)
	u[6] = u[6]&0x0f | 0x80
	u[8] = u[8]&0x3f | 0x80
	to = append(hex.AppendEncode(to, u[0:4]), '-')
	to = append(hex.AppendEncode(to, u[4:6]), '-')
	to = append(hex.AppendEncode(to, u[6:8]), '-')
	to = append(hex.AppendEncode(to, u[8:10]), '-')
	return hex.AppendEncode(to, u[10:16])
}

package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// The types of nodes that hold data.
const (
	File    = "file"
	Dir     = "dir"
	Symlink = "symlink"
)

// Node is an entry of a directory. Its name and target may have any bytes.
type Node struct {
	Name       string      `json:"name"`
	Type       string      `json:"type"`
	Mode       fs.FileMode `json:"mode"`
	ModTime    time.Time   `json:"mtime"`
	ChangeTime time.Time   `json:"ctime,omitzero"`
	UID        uint32      `json:"uid"`
	GID        uint32      `json:"gid"`
	// Files with several Links are one if they agree in Inode and Device.
	Inode      uint64      `json:"inode,omitempty"`
	Device     uint64      `json:"device_id,omitempty"`
	Links      uint64      `json:"links,omitempty"`
	Size       int64       `json:"size,omitempty"`
	Target     string      `json:"linktarget,omitempty"`
	Attributes []Attribute `json:"extended_attributes,omitempty"`
	Content    []ID        `json:"content"`
	Subtree    ID          `json:"subtree,omitzero"`
}

// Attribute is an extended attribute.
type Attribute struct {
	Name  string `json:"name"`
	Value []byte `json:"value"`
}

type nodeJSON struct {
	Node
	AccessTime time.Time `json:"atime"`
	RawTarget  []byte    `json:"linktarget_raw,omitempty"`
}

const (
	treeStart = `{"nodes":[`
	maxDepth  = 2048 // of directories, as in the longest path
)

// SaveTree saves a directory. The function returns its nodes in the order of their names, and
// nil for those that are to be left out.
func (w *Writer) SaveTree(count int, node func(i int) (*Node, error)) (ID, error) {
	out := bytes.NewBuffer(append(make([]byte, 0, 330*count), treeStart...))
	to := json.NewEncoder(out)
	for i := range count {
		n, err := node(i)
		if err != nil {
			return ID{}, err
		} else if n == nil {
			continue
		}
		j, quoted := nodeJSON{Node: *n}, strconv.Quote(n.Name)
		if year := n.ModTime.Year(); year < 0 || year > 9999 { // JSON has no such times
			j.ModTime = time.Unix(0, 0).UTC()
		}
		if j.Name, j.AccessTime = quoted[1:len(quoted)-1], j.ModTime; !utf8.ValidString(n.Target) {
			j.RawTarget = []byte(n.Target)
		}
		if err := to.Encode(&j); err != nil {
			return ID{}, err
		}
		out.Bytes()[out.Len()-1] = ','
	}
	data := append(bytes.TrimSuffix(out.Bytes(), []byte(",")), "]}\n"...)
	h := handle{hash(data), true}
	_, err := w.save(h, data)
	return h.id, err
}

// Nodes visits the entries of a directory, in the order of their names.
func (r *Repo) Nodes(ctx context.Context, tree ID, visit func(*Node) error) error {
	last := ""
	return decodeTree(ctx, r, tree, func(j *nodeJSON) error {
		name, err := strconv.Unquote(`"` + j.Name + `"`)
		if err != nil || name <= last || name == "." || name == ".." || strings.ContainsAny(name, "/\x00") {
			return badTree(tree)
		}
		if j.Name, last = name, name; j.RawTarget != nil {
			j.Target = string(j.RawTarget)
		}
		return visit(&j.Node)
	})
}

func badTree(id ID) error { return Damaged("tree "+id.String(), "is no directory") }

// decodeTree decodes one node at a time, since a directory may have millions.
func decodeTree[T any](ctx context.Context, r *Repo, tree ID, visit func(*T) error) error {
	data, err := r.loadTree(ctx, tree)
	if err != nil {
		return err
	}
	in := json.NewDecoder(bytes.NewReader(data))
	for _, want := range []json.Token{json.Delim('{'), "nodes", json.Delim('[')} {
		if got, _ := in.Token(); got != want {
			return badTree(tree)
		}
	}
	for in.More() {
		node := new(T)
		if in.Decode(node) != nil {
			return badTree(tree)
		}
		if err := visit(node); err != nil {
			return err
		}
	}
	return ctx.Err()
}

const maxCached = 16 << 20 // bytes

// loadTree fetches whole packs, or each directory would cost a request.
func (r *Repo) loadTree(ctx context.Context, id ID) ([]byte, error) {
	h := handle{id, true}
	if b, p := r.locate(h); p != nil && p.size <= 2*treePackSize {
		if r.cache[p] == nil {
			for old, data := range r.cache {
				if r.cached > maxCached {
					r.cached -= len(data)
					delete(r.cache, old)
				}
			}
			data := make([]byte, p.size)
			if err := r.readAt(ctx, p, data, 0); err != nil && !unreadable(err) {
				return nil, err
			}
			r.cache[p], r.cached = data, r.cached+len(data)
		}
		if data, ok := r.open(nil, &b, r.cache[p][b.offset:][:b.length]); ok {
			return data, nil
		}
	}
	return r.load(ctx, h)
}

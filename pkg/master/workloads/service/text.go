package service

import (
	"fmt"
	"slices"
	"strings"
	"text/template/parse"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// text is a value in a service.yaml. It may be a template. The zero text is one
// that the author has not given.
type text struct {
	path   string // such as "pods.node.mem"
	line   int    // of the first line of source in the file
	source string
	tree   *parse.Tree // nil if it is no template
	fields [][]string  // the keys that the template reads, to explain errors
	nodes  int         // in the tree
	newer  string      // something in it that needs level 4, "" if there is nothing
	rack   bool        // whether it asks for the rack
	tls    bool        // whether it asks for a key or a certificate
}

func (t text) given() bool { return t.line != 0 }

// parseTemplate sets the tree of a text that contains actions. It returns an
// error with the line in the text, from 1.
//
// The tree differs from what the author wrote in two ways: the result of each
// action passes through the function _text, which refuses what has no clear
// form as text, and loops call the functions _size and _step, which end
// templates that take too long.
func (t *text) parseTemplate() (line int, err error) {
	if !strings.Contains(t.source, "{{") {
		return 0, nil
	}
	tree := parse.New("t")
	tree.Mode = parse.SkipFuncCheck
	all := map[string]*parse.Tree{}
	if tree, err = tree.Parse(t.source, "", "", all); err != nil {
		return explainParse(err)
	}
	if len(all) > 1 {
		return 1, fmt.Errorf("define and block are not supported")
	}
	w := &treeWalk{text: t}
	w.list(tree.Root)
	if w.err != nil {
		return 1 + strings.Count(t.source[:min(int(w.at), len(t.source))], "\n"), w.err
	}
	t.tree, t.nodes = tree, w.nodes
	return 0, nil
}

// treeWalk checks and changes the tree of a template.
type treeWalk struct {
	text  *text
	nodes int // visited so far
	err   error
	at    parse.Pos
}

func (w *treeWalk) fail(n parse.Node, format string, args ...any) {
	if w.err == nil {
		w.err, w.at = fmt.Errorf(format, args...), n.Position()
	}
}

func (w *treeWalk) list(l *parse.ListNode) {
	if l == nil {
		return
	}
	for i, n := range l.Nodes {
		w.nodes++
		switch n := n.(type) {
		case *parse.ActionNode:
			w.pipe(n.Pipe)
			if len(n.Pipe.Decl) == 0 {
				n.Pipe.Cmds = append(n.Pipe.Cmds, call("_text", w.place(l, i)))
			}
		case *parse.IfNode:
			w.branch(&n.BranchNode)
		case *parse.WithNode:
			w.branch(&n.BranchNode)
		case *parse.RangeNode:
			before := w.nodes
			w.branch(&n.BranchNode)
			n.Pipe.Cmds = append(n.Pipe.Cmds, call("_size"))
			step := &parse.ActionNode{NodeType: parse.NodeAction, Pos: n.Pos, Line: n.Line, Pipe: &parse.PipeNode{
				NodeType: parse.NodePipe, Pos: n.Pos, Line: n.Line, Cmds: []*parse.CommandNode{call("_step", w.nodes-before+1)},
			}}
			n.List.Nodes = append([]parse.Node{step}, n.List.Nodes...)
		case *parse.TemplateNode:
			w.fail(n, "template is not supported")
		}
	}
}

// Where in its line an action is.
const (
	placeAlone = iota // it may give whole lines
	placeKey          // before =
	placeValue
)

// place returns where in its line a node of a list is.
func (w *treeWalk) place(l *parse.ListNode, i int) int {
	if i+1 < len(l.Nodes) {
		if next, ok := l.Nodes[i+1].(*parse.TextNode); ok && len(next.Text) > 0 && next.Text[0] == '=' {
			return placeKey
		}
	}
	before := w.text.source[:min(int(l.Nodes[i].Position()), len(w.text.source))]
	before = before[max(len(before)-200, 0):]
	if before = before[strings.LastIndexByte(before, '\n')+1:]; strings.Contains(strings.ReplaceAll(before, ":=", ""), "=") {
		return placeValue
	}
	return placeAlone
}

// call returns a call of an own function.
func call(name string, args ...int) *parse.CommandNode {
	c := &parse.CommandNode{NodeType: parse.NodeCommand, Args: []parse.Node{parse.NewIdentifier(name)}}
	for _, n := range args {
		c.Args = append(c.Args, &parse.NumberNode{NodeType: parse.NodeNumber, IsInt: true, Int64: int64(n), Text: fmt.Sprint(n)})
	}
	return c
}

func (w *treeWalk) branch(n *parse.BranchNode) {
	w.pipe(n.Pipe)
	w.list(n.List)
	w.list(n.ElseList)
}

func (w *treeWalk) pipe(p *parse.PipeNode) {
	if p == nil {
		return
	}
	for _, c := range p.Cmds {
		if len(c.Args) == 2 && isFunction(c.Args[0], "fact") {
			name, ok := c.Args[1].(*parse.StringNode)
			w.text.rack = w.text.rack || ok && name.Text == dcos.FactRack
		}
		for _, a := range c.Args {
			w.argument(a)
		}
	}
}

func isFunction(n parse.Node, name string) bool {
	f, ok := n.(*parse.IdentifierNode)
	return ok && f.Ident == name
}

func (w *treeWalk) argument(n parse.Node) {
	w.nodes++
	switch n := n.(type) {
	case *parse.PipeNode:
		w.pipe(n)
	case *parse.ChainNode:
		w.argument(n.Node)
	case *parse.FieldNode:
		w.text.fields = append(w.text.fields, n.Ident)
	case *parse.VariableNode:
		if n.Ident[0] == "$" && len(n.Ident) > 1 {
			w.text.fields = append(w.text.fields, n.Ident[1:])
		}
	case *parse.IdentifierNode:
		w.text.tls = w.text.tls || n.Ident == "tls"
		switch {
		case slices.Contains(functionNames, n.Ident), w.err != nil:
		case slices.Contains(newerFunctions, n.Ident):
			w.text.newer = "the function " + n.Ident
		default:
			w.fail(n, "there is no function %q%s", n.Ident, hint(n.Ident, slices.Concat(functionNames, newerFunctions)))
		}
	}
}

// explainParse turns an error of the parser, "template: t:3: unexpected ...", into
// its line and message.
func explainParse(err error) (int, error) {
	var line int
	text := strings.TrimPrefix(err.Error(), "template: t:")
	number, rest, ok := strings.Cut(text, ": ")
	if _, e := fmt.Sscan(number, &line); e != nil || !ok {
		return 1, fmt.Errorf("%s", text)
	}
	return line, fmt.Errorf("not a valid template: %s", rest)
}

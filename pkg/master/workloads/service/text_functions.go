package service

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/quote"
)

// functionNames are the functions that authors can call. and, or, not, len and the
// comparisons are those of text/template.
var functionNames = []string{
	"and", "or", "not", "len", "eq", "ne", "lt", "le", "gt", "ge",
	"host", "hosts", "addresses", "join", "index", "print", "quote", "json", "yaml", "xml", "shell",
	"add", "sub", "mul", "div", "mod", "min", "max", "secret", "fact",
}

// newerFunctions need level 4.
var newerFunctions = []string{"property", "propertyKey", "jvm", "awk", "cql", "cqlName", "line", "has", "list", "matches", "tls", "login"}

// facts are those that a file can contain; newerFacts need level 4.
var (
	facts      = []string{dcos.FactIP, dcos.FactHostname, dcos.FactNode, dcos.FactZone, dcos.FactRegion}
	newerFacts = []string{dcos.FactRack, dcos.FactRacks}
)

func (r *renderer) functions() template.FuncMap {
	text := func(f func(v any) (string, error)) func(v any) (string, error) {
		return func(v any) (string, error) {
			s, err := f(v)
			r.quoted = s
			return s, r.charge(s, err)
		}
	}
	all := template.FuncMap{
		"_text": r.write, "_step": r.step, "_size": r.loopOver,
		"has": r.has, "matches": r.matches, "list": r.list,
		"host": r.host, "hosts": r.hosts, "addresses": r.addresses,
		"secret": r.secret, "fact": r.fact, "tls": r.tls, "login": r.login, "index": index,
		"quote": text(func(v any) (string, error) {
			s, err := scalarText(v)
			if err != nil {
				return "", err
			}
			return jsonText(s)
		}),
		"json": text(jsonText), "yaml": text(yamlText), "xml": text(xmlText), "shell": text(shellText),
		"print": func(all ...any) (string, error) {
			var b strings.Builder
			for _, v := range all {
				s, err := scalarText(v)
				if b.WriteString(s); err != nil || b.Len() > maxResult {
					return "", r.charge(b.String(), err)
				}
			}
			return b.String(), r.charge(b.String(), nil)
		},
		"join": func(separator string, list any) (string, error) {
			parts, err := texts(list)
			if err == nil && (len(separator)*len(parts) > maxResult || r.spend(len(parts)) != nil) {
				return "", errTooMuch
			}
			s := strings.Join(parts, separator)
			return s, r.charge(s, err)
		},
		"add": integers((*big.Int).Add), "sub": integers((*big.Int).Sub), "mul": integers((*big.Int).Mul),
		"div": divide((*big.Int).Quo), "mod": divide((*big.Int).Rem),
		"min": integers(func(z, a, b *big.Int) *big.Int {
			if a.Cmp(b) < 0 {
				return z.Set(a)
			}
			return z.Set(b)
		}),
		"max": integers(func(z, a, b *big.Int) *big.Int {
			if a.Cmp(b) > 0 {
				return z.Set(a)
			}
			return z.Set(b)
		}),
	}
	if r.def.spec.level >= level4 {
		all["json"], all["yaml"] = text(unmarked(jsonText)), text(unmarked(yamlText))
		for _, name := range quote.Names() {
			all[name] = text(quoting(name))
		}
	}
	return all
}

// write returns the result of an action as text.
func (r *renderer) write(place int, v any) (string, error) {
	s, err := scalarText(v)
	if err == nil {
		err = r.checkUnquoted(place, s)
	}
	return s, r.charge(s, err)
}

// list returns its arguments. It measures them, because a list that holds itself twice,
// again and again, takes no room until it is written.
func (r *renderer) list(all ...any) ([]any, error) {
	left := roomAfter(all, maxResult)
	if left < 0 {
		return nil, errTooMuch
	}
	return all, r.spend(maxResult - left)
}

// roomAfter subtracts the elements and bytes of a value from room. It stops below 0.
func roomAfter(v any, room int) int {
	if room--; room < 0 {
		return room
	}
	switch v := v.(type) {
	case string:
		room -= len(v)
	case []string:
		for _, e := range v {
			room = roomAfter(e, room)
		}
	case []any:
		for _, e := range v {
			room = roomAfter(e, room)
		}
	case map[string]any:
		for k, e := range v {
			room = roomAfter(e, room-len(k))
		}
	}
	return room
}

// has reports whether an object has a key, or a list an element.
func (r *renderer) has(in, v any) (bool, error) {
	s, err := scalarText(v)
	if err != nil {
		return false, err
	}
	if object, ok := in.(map[string]any); ok {
		_, ok = object[s]
		return ok, nil
	}
	all, err := texts(in)
	if err != nil {
		return false, fmt.Errorf("expected an object or a list of texts")
	}
	return slices.Contains(all, s), r.spend(len(all))
}

// matches reports whether a regular expression matches a part of a text.
func (r *renderer) matches(pattern string, v any) (bool, error) {
	s, err := scalarText(v)
	if err != nil {
		return false, err
	}
	re, size, err := input.Regexp(pattern)
	if err == nil {
		err = r.spend(size + len(pattern) + size*len(s)/bytesPerWork)
	}
	return err == nil && re.MatchString(s), err
}

// loopOver is called before a loop, which sorts all keys of an object even if it ends early.
func (r *renderer) loopOver(v any) (any, error) {
	object, _ := v.(map[string]any)
	return v, r.spend(4 * len(object))
}

// step is called in each turn of a loop with the number of nodes in it.
func (r *renderer) step(nodes int) (string, error) {
	if r.steps -= nodes; r.steps < 0 {
		return "", errTooMuch
	}
	return "", r.spend(nodes)
}

// charge returns err, or an error if functions have returned too much text.
func (r *renderer) charge(s string, err error) error {
	over := r.spend(len(s)/bytesPerWork) != nil
	if r.bytes -= len(s); err == nil && (len(s) > maxResult || r.bytes < 0 || over) {
		return errTooMuch
	}
	return err
}

// scalarText returns a value as text if there is only one way to write it.
func scalarText(v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case bool:
		return strconv.FormatBool(v), nil
	case int:
		return strconv.Itoa(v), nil
	case int64:
		return strconv.FormatInt(v, 10), nil
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), nil
	case nil:
		return "", fmt.Errorf("the value is missing")
	case secretOption:
		return "", v.refuse()
	case []any, []string:
		return "", fmt.Errorf("the value is a list: write it with join, json, yaml or range")
	}
	return "", fmt.Errorf("the value is an object: name one of its keys, or write it with json or yaml")
}

// texts returns a list of scalars as texts.
func texts(list any) ([]string, error) {
	switch list := list.(type) {
	case []string:
		return list, nil
	case []any:
		out := make([]string, len(list))
		for i, v := range list {
			s, err := scalarText(v)
			if err != nil {
				return nil, err
			}
			out[i] = s
		}
		return out, nil
	}
	return nil, fmt.Errorf("expected a list")
}

// index returns an element of a list or object. Unlike the function of
// text/template, it refuses missing keys.
func index(v any, keys ...any) (any, error) {
	for _, k := range keys {
		switch at := v.(type) {
		case map[string]any:
			name, _ := k.(string)
			e, ok := at[name]
			if !ok {
				return nil, fmt.Errorf("there is no %v%s", k, hint(name, slices.Sorted(maps.Keys(at))))
			}
			v = e
		case []any:
			i, err := position(k, len(at))
			if err != nil {
				return nil, err
			}
			v = at[i]
		case []string:
			i, err := position(k, len(at))
			if err != nil {
				return nil, err
			}
			v = at[i]
		default:
			return nil, fmt.Errorf("the value is neither a list nor an object")
		}
	}
	return v, nil
}

func position(k any, length int) (int64, error) {
	i, err := integer(k)
	if err != nil || i.Int64() < 0 || i.Int64() >= int64(length) {
		return 0, fmt.Errorf("the list has %d elements, there is no number %v (they count from 0)", length, k)
	}
	return i.Int64(), nil
}

func integer(v any) (*big.Int, error) {
	switch v := v.(type) {
	case int:
		return big.NewInt(int64(v)), nil
	case int64:
		return big.NewInt(v), nil
	case string:
		if n, err := strconv.ParseInt(v, 10, 64); err == nil {
			return big.NewInt(n), nil
		}
	}
	return nil, fmt.Errorf("got %.50v, expected a whole number", v)
}

// integers returns a function that reduces whole numbers to one.
func integers(f func(z, a, b *big.Int) *big.Int) func(first any, more ...any) (int64, error) {
	return func(first any, more ...any) (int64, error) {
		sum, err := integer(first)
		for i := 0; i < len(more) && err == nil; i++ {
			var next *big.Int
			if next, err = integer(more[i]); err != nil {
				break
			}
			if f(sum, sum, next); !sum.IsInt64() {
				err = fmt.Errorf("the result is too large")
			}
		}
		if err != nil {
			return 0, err
		}
		return sum.Int64(), nil
	}
}

func divide(f func(z, a, b *big.Int) *big.Int) func(a, b any) (int64, error) {
	both := integers(f)
	return func(a, b any) (int64, error) {
		if n, err := integer(b); err == nil && n.Sign() == 0 {
			return 0, fmt.Errorf("division by 0")
		}
		return both(a, b)
	}
}

// host returns the name of an instance, which every machine of the cluster can
// resolve.
func (r *renderer) host(pod string, n any) (string, error) {
	if _, ok := r.counts[pod]; !ok {
		return "", fmt.Errorf("there is no pod %q%s", pod, hint(pod, slices.Sorted(maps.Keys(r.counts))))
	}
	i, err := integer(n)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s-%s.%s", pod, i, r.def.Config.Service.Domain()), nil
}

// hosts returns the names of the first instances of a type, or of all.
func (r *renderer) hosts(pod string, first ...any) ([]string, error) {
	count := int64(r.counts[pod])
	for _, n := range first {
		i, err := integer(n)
		if err != nil {
			return nil, err
		}
		if i.IsInt64() {
			count = min(count, max(i.Int64(), 0))
		}
	}
	if _, err := r.host(pod, 0); err != nil {
		return nil, err
	}
	if _, err := r.step(int(count)); err != nil {
		return nil, err
	}
	out := make([]string, count)
	for i := range out {
		out[i], _ = r.host(pod, i)
	}
	return out, nil
}

// addresses returns what hosts returns, each with the number of a port.
func (r *renderer) addresses(pod, port string, first ...any) ([]string, error) {
	all, err := r.hosts(pod, first...)
	if err != nil {
		return nil, err
	}
	number, err := index(r.data, "ports", pod, port)
	for i := range all {
		all[i] = fmt.Sprintf("%s:%v", all[i], number)
	}
	return all, err
}

// secretOption takes the place of a secret in the options. It is the option's path.
// A template can ask whether it is given, and nothing else.
type secretOption string

func (o secretOption) refuse() error {
	return fmt.Errorf("the option is secret: use {{ secret %q }} in one of the files", string(o))
}

// MarshalJSON returns an error.
func (o secretOption) MarshalJSON() ([]byte, error) { return nil, o.refuse() }

// MarshalYAML returns an error.
func (o secretOption) MarshalYAML() (any, error) { return nil, o.refuse() }

// hide puts a secretOption into options.
func hide(options map[string]any, path string) { setOption(options, path, secretOption(path)) }

func setOption(options map[string]any, path string, value any) {
	names := strings.Split(path, ".")
	for _, name := range names[:len(names)-1] {
		below, ok := options[name].(map[string]any)
		if !ok {
			below = map[string]any{}
			options[name] = below
		}
		options = below
	}
	options[names[len(names)-1]] = value
}

// valuePrefix begins the path of a secret that is one of the service's values.
const valuePrefix = "value."

// sealed returns a sealed secret by its path; nil if it has not been given.
func (r *renderer) sealed(path string) ([]byte, error) {
	if name, ok := strings.CutPrefix(path, valuePrefix); ok && r.def.spec.values[name] == kindPassword {
		sealed, err := base64.StdEncoding.DecodeString(r.values[name])
		if err != nil || len(sealed) == 0 {
			return nil, fmt.Errorf("the service has no value %q", name)
		}
		return sealed, nil
	}
	if sealed := r.def.Config.Secrets[path]; sealed != nil {
		return sealed, nil
	}
	keys := []any{"options"}
	for k := range strings.SplitSeq(path, ".") {
		keys = append(keys, k)
	}
	if v, err := index(r.data, keys...); err != nil || v != "" {
		return nil, fmt.Errorf("there is no secret option %q%s", path, hint(path, slices.Sorted(maps.Keys(r.def.Config.Secrets))))
	}
	return nil, nil
}

func (r *renderer) secret(path string) (string, error) {
	if !r.inFile {
		return "", fmt.Errorf("a secret can only be in one of the files, so that it is shown nowhere")
	}
	sealed, err := r.sealed(path)
	if err != nil || sealed == nil {
		return "", err
	}
	return markBegin + "secret:" + path + markEnd, nil
}

func (r *renderer) fact(name string) (string, error) {
	switch {
	case slices.Contains(newerFacts, name):
		if r.def.spec.level < level4 || !r.inFile {
			return "", fmt.Errorf("the fact %s can only be in files, and needs `level: 4` at the top of the file", name)
		}
	case !slices.Contains(facts, name):
		return "", fmt.Errorf("there is no fact %q, only %s", name, strings.Join(slices.Concat(facts, newerFacts), ", "))
	case !r.inFile:
		return "", fmt.Errorf("facts can only be in files; in commands, a shell knows $DCOS_%s", strings.ToUpper(name))
	}
	return markBegin + "fact:" + name + markEnd, nil
}

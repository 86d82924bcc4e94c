package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/installer"
)

// listTraits prints the options with which the data directory is mounted, and the host name.
const listTraits = `dir=/var/lib/dcos/; [ -d $dir ] || dir=/var/lib/
echo ",$(findmnt -n -o OPTIONS -T $dir 2>/dev/null | tail -n 1), $(uname -n)"`

// askAgents returns the line that a script prints on each machine that runs tasks.
func (f *Fleet) askAgents(ctx context.Context, hosts []*host, script string) map[*host]string {
	var mu sync.Mutex // guards lines
	lines := map[*host]string{}
	f.each(ctx, hosts, func(h *host) error {
		if h.Role == roleMaster {
			return nil
		}
		text, _ := h.conn.Line(ctx, script) // the installation notices a machine that is gone
		mu.Lock()
		defer mu.Unlock()
		lines[h] = text
		return nil
	})
	return lines
}

// firewalled returns a warning about the agents that have found their tasks' traffic dropped.
func (f *Fleet) firewalled(ctx context.Context, hosts []*host) []string {
	if ctx.Err() != nil { // machines that were installed must not count as interrupted
		return nil
	}
	var found []string
	for h, status := range f.askAgents(ctx, hosts, "systemctl show --property=StatusText "+installer.Unit) {
		if strings.Contains(status, installer.Firewalled) {
			found = append(found, h.Address)
		}
	}
	if slices.Sort(found); len(found) == 0 {
		return nil
	}
	return []string{"on " + strings.Join(found, ", ") + " " + installer.Firewalled}
}

// warnings returns what does not stop an installation, but will stop some tasks.
func (f *Fleet) warnings(ctx context.Context, hosts []*host) []string {
	traits := f.askAgents(ctx, hosts, listTraits)
	var out, noExec []string
	named := map[string][]string{}
	for _, h := range hosts {
		options, name, ok := strings.Cut(traits[h], ", ")
		if !ok {
			continue
		}
		if given, _ := h.Settings["node_name"].(string); given != "" {
			name = given
		}
		if named[name] = append(named[name], h.Address); strings.Contains(options+",", ",noexec,") {
			noExec = append(noExec, h.Address)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		if all := named[name]; len(all) > 1 {
			out = append(out, fmt.Sprintf("%s have the same host name %.64q, so constraints on hostname, which services use too, count them as one machine: "+
				"give each the setting node_name in the file, and run the command again", strings.Join(all, ", "), name))
		}
	}
	if len(noExec) > 0 {
		out = append(out, fmt.Sprintf("the data directory of %s is mounted noexec, so programs in the sandboxes and volumes of tasks fail with \"Permission denied\": "+
			"`dcos doctor` prints the command that changes it", strings.Join(noExec, ", ")))
	}
	return out
}

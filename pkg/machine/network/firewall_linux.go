package network

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/machine/nft"
)

const (
	// firewallRest gathers the changes of programs that write one rule at a time.
	firewallRest = 500 * time.Millisecond
	// iptablesLimit includes the wait for the lock of iptables-legacy.
	iptablesLimit = 30 * time.Second
)

// Firewalled lets tasks through Docker's rules, and then reports what the machine drops of what
// they send to each other or, with names, to its name server, and of what a machine with the
// address own sends to them. Where nobody else has rules, it runs no program and sends no packet.
// The answer is DropsNothing if it could not try.
func (h *Host) Firewalled(ctx context.Context, own netip.Addr, names bool) (dropped dcos.Firewall, err error) {
	for range 2 { // the rules may be changing, or the machine may stall
		var fw firewall
		if fw, err = h.readFirewall(); err != nil || !fw.exists {
			return dcos.DropsNothing, err
		}
		var gates []gate
		if gates, err = h.admit(ctx, fw, true); slices.ContainsFunc(gates, gate.forRealLink) {
			own = netip.Addr{}
		}
		var tryErr error
		if dropped, tryErr = tryTasks(ctx, h.c.Subnet, own, names); dropped == dcos.DropsNothing || tryErr != nil {
			return dcos.DropsNothing, errors.Join(err, tryErr)
		}
	}
	return dropped, err
}

// WatchFirewall calls Firewalled at once and whenever the rules of others have changed, and
// reports every answer, until ctx ends.
func (h *Host) WatchFirewall(ctx context.Context, own netip.Addr, names bool, report func(dropped dcos.Firewall)) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	changed := make(chan struct{}, 1)
	watcher.Go(func() { // until ctx ends
		if err := nft.WatchOthers(ctx, tablePrefix, func() { signal(changed) }); err != nil {
			h.c.Log.Warn("changes of the machine's firewall go unnoticed", "why", err)
		}
	})
	var legacy uint32
	var due, retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-coarse.After(healLatest): // iptables-legacy announces nothing
			if crc32.ChecksumIEEE(legacyRules()) != legacy {
				signal(changed)
			}
		case <-retry:
			signal(changed)
		case <-changed:
			if due == nil {
				due = time.After(firewallRest)
			}
		case <-due:
			due, retry, legacy = nil, nil, crc32.ChecksumIEEE(legacyRules())
			dropped, err := h.Firewalled(ctx, own, names)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				h.c.Log.Warn("the machine's firewall could not be checked; will retry", "why", err)
			}
			if dropped != dcos.DropsNothing || err == nil {
				report(dropped)
			}
			switch { // the cure may be an element of a set, which is not watched
			case dropped > dcos.DropsMapped || err != nil:
				retry = coarse.After(healEvery)
			case dropped == dcos.DropsMapped: // seldom, since it may be meant
				retry = coarse.After(10 * healEvery)
			}
		}
	}
}

// LeaveFirewall removes what Firewalled has added to Docker's rules, and the table of a trial
// that was killed.
func (h *Host) LeaveFirewall(ctx context.Context) error {
	fw, err := h.readFirewall()
	if fw.trial && err == nil {
		err = kernel{}.removeTable(tryTable)
	}
	if err != nil || !fw.admitted {
		return err
	}
	_, err = h.admit(ctx, fw, false)
	return err
}

// firewall is what the kernel tells about the rules of others.
type firewall struct {
	exists      bool
	variants    []string // of iptables, that have a table filter
	docker      bool     // one of them has Docker's chain
	admitted    bool     // one of them has this agent's
	trial       bool     // the table of a trial exists
	closesPorts bool     // another table may drop what is sent to the machine
}

func (h *Host) chain() string { return chainPrefix + idOf(h.c.Agent) }

func (h *Host) readFirewall() (fw firewall, _ error) {
	if old := legacyRules(); old != nil {
		fw = firewall{
			exists: true, variants: []string{"iptables-legacy"},
			docker: bytes.Contains(old, []byte("DOCKER\x00")), admitted: bytes.Contains(old, []byte(h.chain())),
		}
	}
	c, err := conn()
	if err != nil {
		return fw, err
	}
	all, err := c.ListChains()
	if err != nil {
		return fw, fmt.Errorf("nftables: list chains: %w", err)
	}
	for _, ch := range all {
		t := ch.Table
		fw.trial = fw.trial || t.Name == tryTable
		if strings.HasPrefix(t.Name, tablePrefix) || t.Family != nftables.TableFamilyIPv4 && t.Family != nftables.TableFamilyINet {
			continue
		}
		fw.exists = true
		switch input := ch.Hooknum != nil && *ch.Hooknum == *nftables.ChainHookInput; {
		case t.Family == nftables.TableFamilyIPv4 && t.Name == "filter" && (!input || ch.Name == "INPUT"):
			fw.variants = slices.Compact(append(fw.variants, "iptables-nft"))
			fw.docker, fw.admitted = fw.docker || ch.Name == "DOCKER", fw.admitted || ch.Name == h.chain()
		case input && !IsBlocklist(t.Name):
			rules, err := c.GetRules(t, ch)
			fw.closesPorts = fw.closesPorts || err != nil || slices.ContainsFunc(rules, mayDrop) || ch.Policy != nil && *ch.Policy == nftables.ChainPolicyDrop
		}
	}
	return fw, nil
}

// IsBlocklist reports whether a table of nftables is that of fail2ban, CrowdSec or sshguard. They
// keep out some addresses, and close no port.
func IsBlocklist(table string) bool {
	return slices.Contains([]string{"f2b-table", "crowdsec", "crowdsec6", "sshguard"}, table)
}

// mayDrop reports whether a rule ends in anything else than an accept or a counter.
func mayDrop(r *nftables.Rule) bool {
	if len(r.Exprs) == 0 {
		return true
	}
	switch last := r.Exprs[len(r.Exprs)-1].(type) {
	case *expr.Verdict:
		return last.Kind != expr.VerdictAccept
	case *expr.Counter:
		return false
	}
	return true
}

// admit writes or removes the agent's chain, in one transaction for each variant of iptables.
// It uses their programs, which Docker needs too, since they misread rules that others write.
func (h *Host) admit(ctx context.Context, fw firewall, wanted bool) (gates []gate, failed error) {
	if !fw.docker && !fw.admitted {
		return nil, nil
	}
	tables := map[string]filter{}
	for _, variant := range fw.variants {
		text, err := iptables(ctx, variant, "", "-S")
		if err == nil {
			tables[variant] = parseFilter(text)
		}
		gates, failed = both(gates, tables[variant].gates()), errors.Join(failed, err)
	}
	if fw.closesPorts || failed != nil {
		gates = []gate{{}}
	}
	for variant, f := range tables {
		var rules []string
		if wanted {
			rules = f.admission(h.links, h.device(), gates)
		}
		if change := f.change(h.chain(), rules); change != "" {
			h.c.Log.Info("updating the chain that lets tasks through Docker's rules", "chain", h.chain(), "rules", len(rules))
			_, err := iptables(ctx, variant+"-restore", change, "--noflush")
			failed = errors.Join(failed, err)
		}
	}
	return gates, failed
}

func iptables(ctx context.Context, program, input, option string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, iptablesLimit)
	defer cancel()
	if _, err := exec.LookPath(program); err != nil {
		program = "/usr/sbin/" + program // su keeps the user's PATH
	}
	var said strings.Builder
	cmd := exec.CommandContext(ctx, program, "--wait", option)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &said
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %.300s", program, err, strings.TrimSpace(said.String()))
	}
	return string(out), nil
}

// legacyRules returns the table filter of iptables-legacy in the kernel's format, without its
// counters. It returns nil if there is none, or if it changes meanwhile.
func legacyRules() []byte {
	// From linux/netfilter_ipv4/ip_tables.h, for 64 bits.
	const (
		getInfo, infoLen, infoSize          = 64, 84, 80
		getEntries, entriesLen, entriesSize = 65, 40, 32
		entryLen, entryNext, entryCounters  = 112, 90, 96
	)
	// Asking for the table would create it.
	if names, _ := os.ReadFile("/proc/thread-self/net/ip_tables_names"); !bytes.Contains(names, []byte("filter")) {
		return nil
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	get := func(option uintptr, b []byte) bool {
		copy(b, "filter")
		n := uint32(len(b))
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_IP, option, uintptr(unsafe.Pointer(&b[0])), uintptr(unsafe.Pointer(&n)), 0) //nolint:gosec // no wrapper passes a filled buffer
		return errno == 0
	}
	info := make([]byte, infoLen)
	if !get(getInfo, info) {
		return nil
	}
	all := make([]byte, entriesLen+binary.NativeEndian.Uint32(info[infoSize:]))
	if copy(all[entriesSize:], info[infoSize:]); !get(getEntries, all) {
		return nil
	}
	for e := all[entriesLen:]; len(e) >= entryLen; e = e[binary.NativeEndian.Uint16(e[entryNext:]):] {
		clear(e[entryCounters:entryLen])
	}
	return all
}

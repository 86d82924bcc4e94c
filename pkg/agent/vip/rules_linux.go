package vip

import (
	"net/netip"
	"strconv"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/machine/nft"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// The table, as nft would print it. KEY is "ip daddr . meta l4proto . th dport", and
// dcXXXXX* are the tasks' interfaces. Chains of type nat see only a connection's first packet.
//
//	set addresses   all virtual IPs that the node knows
//	set closed      those whose other ports are refused
//	map ports       KEY : goto pickN, or goto refuse
//	map backendN    KEY : address . port, of the Nth backend
//	set selves      address . address, of backends on this machine with a network of their own
//	set remote      addresses of backends on other machines
//	set used        filled by packets: the addresses with recent connections
//	set wanted      filled by packets: addresses in the range that the node does not know
//
//	chain output, prerouting      nat, dstnat:   [iifname dcXXXXX*] ip daddr @addresses goto known
//	chain known                                  update @used { ip daddr }
//	                                             KEY vmap @ports   (twice)
//	chain pickN                                  numgen random mod N 0 dnat ip to KEY map @backendN
//	                                             the same for N-1 to 1
//	                                             drop
//	chain refuse                                 meta l4proto tcp reject with tcp reset
//	                                             reject
//	chain output-rest, prerouting-rest
//	                              nat, dstnat+1: [iifname dcXXXXX*] ip daddr @closed goto refuse
//	                                             [iifname dcXXXXX*] ip daddr RANGE goto unknown
//	chain unknown                                add @wanted { ip daddr }
//	                                             drop
//	chain postrouting             nat, srcnat+1: ct status dnat ip saddr . ip daddr @selves masquerade
//	                                             ct status dnat ip saddr != NODE ip daddr @remote fib saddr type local masquerade
//	chain input                   nat, srcnat:   iifname dcXXXXX* meta l4proto udp ct status dnat snat to ip daddr
//
// The chains for the rest come later, so that another agent on the machine can translate
// what this one does not know. A packet can meet a change between two lookups. It then finds
// its port at the second attempt, or is dropped and sent again, but is not refused.
//
// One map with the backend's number in its key would do, but nft could not read that back
// from a saved ruleset, and would then load none of the machine's firewall.

// layout describes the table of one Host.
type layout struct {
	table *nftables.Table
	sets  [allSets]*nftables.Set
	links string
	own   [4]byte // the node's address
}

func newLayout(name, links string, addr netip.Addr) layout {
	ip, port, both := nftables.TypeIPAddr, nftables.TypeInetService, nftables.MustConcatSetType
	l := layout{table: &nftables.Table{Family: nftables.TableFamilyIPv4, Name: name}, links: links}
	if addr.Is4() {
		l.own = addr.As4()
	}
	l.sets = [allSets]*nftables.Set{
		addressSet: {Name: "addresses", KeyType: ip},
		closedSet:  {Name: "closed", KeyType: ip},
		portMap:    {Name: "ports", IsMap: true, Concatenation: true, KeyType: both(ip, nftables.TypeInetProto, port), DataType: nftables.TypeVerdict},
		selfSet:    {Name: "selves", Concatenation: true, KeyType: both(ip, ip)},
		remoteSet:  {Name: "remote", KeyType: ip},
		usedSet:    {Name: "used", KeyType: ip, Dynamic: true, HasTimeout: true, Timeout: 3 * auditEvery, Size: 2 * table.MaxWatched},
		wantedSet:  {Name: "wanted", KeyType: ip, Dynamic: true, HasTimeout: true, Timeout: 3 * time.Second, Size: maxStrays},
	}
	for i := range maxBackends {
		s := *l.sets[portMap]
		s.Name, s.DataType = "backend"+strconv.Itoa(i+1), both(ip, port)
		l.sets[backendMaps+i] = &s
	}
	for i, s := range l.sets {
		s.Table, s.ID = l.table, uint32(i+1) // the library's own counter is not safe for concurrent use
	}
	return l
}

func natChain(name string, hook *nftables.ChainHook, priority nftables.ChainPriority, rules ...[]expr.Any) nft.Chain {
	return nft.Chain{Chain: nftables.Chain{Name: name, Type: nftables.ChainTypeNAT, Hooknum: hook, Priority: &priority}, Rules: rules}
}

func plainChain(name string, rules ...[]expr.Any) nft.Chain {
	return nft.Chain{Chain: nftables.Chain{Name: name}, Rules: rules}
}

// chains returns all chains but those that pick, each after the ones that it refers to.
// named is the range of named virtual IPs, or invalid.
func (l layout) chains(named netip.Prefix) []nft.Chain {
	lookUpPort := nft.All(key(), l.lookUp(portMap, unix.NFT_REG_VERDICT))
	out := []nft.Chain{
		plainChain(refuseChain,
			nft.All(nft.Proto(tcp), nft.One(&expr.Reject{Type: unix.NFT_REJECT_TCP_RST})),
			nft.One(&expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable})),
		plainChain("known", l.note(usedSet, unix.NFT_DYNSET_OP_UPDATE), lookUpPort, lookUpPort),
		plainChain("unknown", l.note(wantedSet, unix.NFT_DYNSET_OP_ADD), nft.Drop()),
		natChain("postrouting", nftables.ChainHookPostrouting, *nftables.ChainPriorityNATSource+1,
			nft.All(nft.Translated(), nft.LoadAddr(nft.From, 1), nft.LoadAddr(nft.To, 9),
				nft.One(&expr.Lookup{SourceRegister: 1, SetName: l.sets[selfSet].Name, SetID: l.sets[selfSet].ID}), nft.One(&expr.Masq{})),
			nft.All(nft.Translated(), nft.LoadAddr(nft.From, 1), nft.One(&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: l.own[:]}),
				nft.In(l.sets[remoteSet], nft.To), nft.FromLocal(), nft.One(&expr.Masq{}))),
		// A server on all addresses of the machine would answer a task from that of its gateway.
		natChain("input", nftables.ChainHookInput, *nftables.ChainPriorityNATSource,
			nft.All(nft.By(expr.MetaKeyIIFNAME, l.links), nft.Proto(udp), nft.Translated(), nft.LoadAddr(nft.To, 1),
				nft.One(&expr.NAT{Type: expr.NATTypeSourceNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1}))),
	}
	for _, way := range []struct {
		name string
		hook *nftables.ChainHook
		from []expr.Any
	}{{"output", nftables.ChainHookOutput, nil}, {"prerouting", nftables.ChainHookPrerouting, nft.By(expr.MetaKeyIIFNAME, l.links)}} {
		rest := [][]expr.Any{nft.All(way.from, nft.In(l.sets[closedSet], nft.To), nft.Goto(refuseChain))}
		if named.IsValid() {
			rest = append(rest, nft.All(way.from, nft.Addr(nft.To, named), nft.Goto("unknown")))
		}
		out = append(out,
			natChain(way.name, way.hook, *nftables.ChainPriorityNATDest, nft.All(way.from, nft.In(l.sets[addressSet], nft.To), nft.Goto("known"))),
			natChain(way.name+"-rest", way.hook, *nftables.ChainPriorityNATDest+1, rest...))
	}
	return out
}

const portUnreachable = 3 // the code in ICMP

// pick returns the chain that picks one of n backends.
func (l layout) pick(n int) nft.Chain {
	var rules [][]expr.Any
	for left := n; left > 0; left-- {
		var chance []expr.Any
		if left > 1 {
			chance = []expr.Any{
				&expr.Numgen{Register: 1, Modulus: uint32(left), Type: unix.NFT_NG_RANDOM},
				&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: make([]byte, 4)},
			}
		}
		rules = append(rules, nft.All(chance, key(), l.lookUp(backendMaps+left-1, 1),
			nft.One(&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1, RegProtoMin: 9})))
	}
	return plainChain(pickChain(n), append(rules, nft.Drop())...)
}

// key loads the address, the protocol and the port to which a packet goes.
func key() []expr.Any {
	return append(nft.LoadAddr(nft.To, 1),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 9},
		&expr.Payload{DestRegister: 10, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2})
}

func (l layout) lookUp(set int, into uint32) []expr.Any {
	return nft.One(&expr.Lookup{SourceRegister: 1, DestRegister: into, IsDestRegSet: true, SetName: l.sets[set].Name, SetID: l.sets[set].ID})
}

// note puts a packet's destination into a set. A full set ends the rule.
func (l layout) note(set int, op uint32) []expr.Any {
	return append(nft.LoadAddr(nft.To, 1), &expr.Dynset{SrcRegKey: 1, SetName: l.sets[set].Name, SetID: l.sets[set].ID, Operation: op})
}

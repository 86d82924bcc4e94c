// Package membership tells which machines of the cluster are up, by gossip.
//
// It contains this process's serf member: its keys, its tags, and what it learns about
// others. Every packet is encrypted and authenticated with the cluster's key, machines
// of other clusters are rejected, and slow or hostile peers cannot make it queue without
// bound. Its information is a hint, seconds old and possibly wrong. It must not decide who
// votes, who leads or which tasks are lost; consensus and sessions do.
package membership

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Config describes this machine and how it gossips.
type Config struct {
	Cluster string
	Node    dcos.NodeID   // "" if it is not an agent
	Master  dcos.MasterID // 0 if it is not a master
	Version string        // of the binary
	API     string        // a master's API, host:port
	Peer    string        // a master's mTLS port, host:port
	Region  string
	Zone    string

	Bind string // host:port for TCP and UDP; port 0 selects a free port
	// Advertise is the address that others use, if it differs from Bind.
	Advertise string
	// Keys are the cluster's gossip keys, used if KeyringFile does not exist. The
	// first one encrypts.
	Keys [][]byte
	// KeyringFile stores the keys from SetKeys and FetchKeys. If it is "", they
	// are kept in memory only.
	KeyringFile string
	// FetchKeys asks a master for the keys and the serial of their change, over
	// an authenticated connection. It is called when masters announce other keys,
	// and when no member can be reached. If it is nil, the owner calls SetKeys.
	FetchKeys func(ctx context.Context) (keys [][]byte, serial uint64, err error)
	// Seeds returns gossip addresses of other members. They are tried repeatedly
	// while this machine knows nobody.
	Seeds func() []string
	Log   *slog.Logger // nil disables logging

	tune func(*serf.Config) // for tests
}

// State is the state of a member as seen by gossip.
type State uint8

// The states of a member.
const (
	Alive State = iota + 1
	Failed
	Left
)

var stateNames = [...]string{"", "alive", "failed", "left"}

// String returns the word for logs.
func (s State) String() string { return stateNames[s] }

// Member is a machine as seen by gossip.
type Member struct {
	Name    string // unique in the cluster
	Node    dcos.NodeID
	Master  dcos.MasterID
	Version string
	API     string
	Peer    string
	Region  string
	Zone    string
	Gossip  netip.AddrPort
	State   State
	// Leads is the term in which the member claims to lead; 0 for none. If
	// several claim to lead, the highest term is the newest.
	Leads dcos.Term
	// Ring identifies the gossip keys of the cluster according to a master.
	Ring Ring
}

// IsMaster reports whether m is a member of the consensus group or about to join
// it.
func (m Member) IsMaster() bool { return m.Master != 0 }

// Leader returns the living master that claims to lead in the highest term.
func Leader(members []Member) (Member, bool) {
	var out Member
	for _, m := range members {
		if m.State == Alive && m.IsMaster() && m.Leads > out.Leads {
			out = m
		}
	}
	return out, out.Leads != 0
}

// Tag names are short, because all tags of a member share 512 bytes.
const (
	tagCluster = "c"
	tagNode    = "n"
	tagMaster  = "m"
	tagVersion = "v"
	tagAPI     = "a"
	tagPeer    = "p"
	tagRegion  = "r"
	tagZone    = "z"
	tagLeads   = "l"
	tagRing    = "k" // of masters: the cluster's gossip keys
)

// maxTag is the maximum length of a tag in bytes, so that all tags fit.
const maxTag = 64

func (c Config) name() string {
	if c.Node != "" {
		return string(c.Node)
	}
	return fmt.Sprintf("master-%016x", uint64(c.Master))
}

func (c Config) tags() (map[string]string, error) {
	if c.Cluster == "" || c.Node == "" && c.Master == 0 {
		return nil, fmt.Errorf("%w: gossip needs a cluster id and the id of a node or master", dcos.ErrInvalid)
	}
	out := map[string]string{}
	for k, v := range map[string]string{
		tagCluster: c.Cluster, tagNode: string(c.Node), tagVersion: c.Version, tagAPI: c.API,
		tagPeer: c.Peer, tagRegion: c.Region, tagZone: c.Zone,
	} {
		if len(v) > maxTag {
			return nil, fmt.Errorf("%w: %.20q... is too long for gossip: %d bytes, expected at most %d", dcos.ErrInvalid, v, len(v), maxTag)
		}
		if v != "" && plain(v) { // the gate would refuse this very member; a zone such as Köln is in the node's row
			out[k] = v
		}
	}
	if c.Master != 0 {
		out[tagMaster] = strconv.FormatUint(uint64(c.Master), 16)
	}
	return out, nil
}

// memberOf converts a member of serf. Tags that are malformed or too long count
// as empty.
func memberOf(m serf.Member) Member {
	hex := func(s string) uint64 { n, _ := strconv.ParseUint(s, 16, 64); return n }
	tag := func(k string) string {
		if v := m.Tags[k]; plain(v) {
			return v
		}
		return ""
	}
	out := Member{
		Name: m.Name, Node: dcos.NodeID(tag(tagNode)), Master: dcos.MasterID(hex(tag(tagMaster))),
		Version: tag(tagVersion), API: tag(tagAPI), Peer: tag(tagPeer),
		Region: tag(tagRegion), Zone: tag(tagZone), Leads: dcos.Term(hex(tag(tagLeads))), Ring: parseRing(tag(tagRing)),
	}
	if ip, ok := netip.AddrFromSlice(m.Addr); ok {
		out.Gossip = netip.AddrPortFrom(ip.Unmap(), m.Port)
	}
	switch m.Status {
	// A member that restarts quickly can stay "leaving" for good, if the others hear of its leave
	// after its return. One that does leave is "left" a moment later.
	case serf.StatusAlive, serf.StatusLeaving:
		out.State = Alive
	case serf.StatusFailed:
		out.State = Failed
	default:
		out.State = Left
	}
	return out
}

func sortMembers(ms []Member) {
	slices.SortFunc(ms, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
}

// serfConfig returns the configuration for serf.
func (c Config) serfConfig(keyring *memberlist.Keyring) (*serf.Config, error) {
	tags, err := c.tags()
	if err != nil {
		return nil, err
	}
	ml := memberlist.DefaultLANConfig()
	ml.Keyring = keyring
	ml.GossipVerifyIncoming, ml.GossipVerifyOutgoing = true, true
	ml.EnableCompression = false // packets are small, and a decompressor is a risk
	ml.TCPTimeout = joinTimeout
	ml.DeadNodeReclaimTime = reclaim
	ml.HandoffQueueDepth = 1024
	ml.GossipNodes = roundNodes
	ml.GossipInterval = ml.ProbeInterval // see spreadNews
	if ml.BindAddr, ml.BindPort, err = hostPort(c.Bind); err != nil {
		return nil, err
	}
	ml.AdvertisePort = ml.BindPort
	if c.Advertise != "" {
		if ml.AdvertiseAddr, ml.AdvertisePort, err = hostPort(c.Advertise); err != nil {
			return nil, err
		}
	}
	out := serf.DefaultConfig()
	out.NodeName = c.name()
	out.Tags = tags
	out.MemberlistConfig = ml
	out.DisableCoordinates = true
	// If two machines claim a name, the older one keeps it. Gossip shuts down
	// nobody; masters refuse the session of the second machine by its boot id.
	out.EnableNameConflictResolution = false
	// Keys are distributed by SetKeys and FetchKeys only. Answers to queries are
	// too short for a key, so that a member with an old key cannot ask for the
	// new one.
	out.QueryResponseSizeLimit, out.QuerySizeLimit, out.UserEventSizeLimit = maxAnswer, maxQuery, maxQuery
	out.EventBuffer, out.QueryBuffer = 64, 64
	out.MaxQueueDepth, out.QueueCheckInterval = maxBroadcasts, queueCheck
	out.BroadcastTimeout = leaveTimeout
	out.LeavePropagateDelay = leaveDelay
	out.ReconnectInterval, out.ReapInterval = reconnect, reconnect
	out.ReconnectTimeoutOverride = forgetTransient{}
	return out, nil
}

// transientMemory is how long a pool's machine is remembered after it has failed or left. Others are
// for a day.
const transientMemory = 5 * time.Minute

// forgetTransient keeps returned machines from filling the list of members, and from using up the
// attempts to reach failed ones. One that was only cut off finds the others again by itself.
type forgetTransient struct{}

// ReconnectTimeout implements serf.ReconnectTimeoutOverrider.
func (forgetTransient) ReconnectTimeout(m *serf.Member, usual time.Duration) time.Duration {
	if dcos.NodeID(m.Name).Transient() {
		return min(usual, transientMemory)
	}
	return usual
}

func hostPort(addr string) (string, int, error) {
	host, port, err := net.SplitHostPort(addr)
	n, perr := strconv.ParseUint(port, 10, 16)
	// memberlist would take a host name for "all addresses".
	if ip, ierr := netip.ParseAddr(host); err != nil || perr != nil || ierr != nil || ip.Zone() != "" {
		return "", 0, fmt.Errorf("%w: gossip address %q: expected IP:port", dcos.ErrInvalid, addr)
	}
	return host, int(n), nil
}

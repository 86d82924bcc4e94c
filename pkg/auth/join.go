package auth

import (
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// maxJoinFrame bounds the size of each message of a join.
const maxJoinFrame = 64 << 10

// frameLimit is maxJoinFrame, with room for all generations of keys in a master's answer.
func frameLimit(msg any) uint32 {
	switch msg.(type) {
	case JoinAnswer, *JoinAnswer:
		return maxJoinFrame + maxPEM
	}
	return maxJoinFrame
}

// joinVersion is the version of the protocol. A server also answers requests of
// lower versions.
const joinVersion = 1

// JoinRequest asks for a certificate. The first one requires a token; later
// ones are requested over a connection that presents the current certificate.
type JoinRequest struct {
	Version uint      `cbor:"1,keyasint"`
	Token   string    `cbor:"2,keyasint,omitempty"` // the token's id
	Secret  []byte    `cbor:"3,keyasint,omitempty"`
	Role    dcos.Role `cbor:"4,keyasint"`
	ID      string    `cbor:"5,keyasint"` // the machine's id in that role, as in dcos.Identity
	// Cluster is set by a machine that already has data of a cluster.
	Cluster string   `cbor:"6,keyasint,omitempty"`
	CSR     []byte   `cbor:"7,keyasint"`
	Hosts   []string `cbor:"8,keyasint,omitempty"` // names and addresses, for a master's certificate
	Peer    string   `cbor:"9,keyasint,omitempty"` // the mTLS port, host:port
	API     string   `cbor:"10,keyasint,omitempty"`
	Build   string   `cbor:"11,keyasint,omitempty"` // version of its binary
	Level   uint64   `cbor:"12,keyasint,omitempty"` // highest feature level it supports
	// Keys only asks for the gossip keys, over a connection that presents the
	// certificate. CSR is empty then.
	Keys bool `cbor:"13,keyasint,omitempty"`
	// Leave removes the machine from the cluster for good, over a connection
	// that presents the certificate. CSR is empty then.
	Leave bool `cbor:"14,keyasint,omitempty"`
	// Ask only asks whether the master belongs to a cluster yet. CSR is empty then.
	Ask bool `cbor:"15,keyasint,omitempty"`
	// Proof is set by an agent that is a member, but whose certificate is too old.
	Proof *Proof `cbor:"16,keyasint,omitempty"`
	// Seed and Instance come with the token of a pool; see Joining.
	Seed     string `cbor:"323,keyasint,omitempty"`
	Instance string `cbor:"324,keyasint,omitempty"`
	// Notice says in how many milliseconds the cloud takes the machine back, over a connection
	// that presents the certificate. CSR is empty then.
	Notice *int64 `cbor:"325,keyasint,omitempty"`

	had    *link.Credentials // from which the sender makes Proof
	proven bool              // the receiver has checked Proof
}

// String omits the secret.
func (r JoinRequest) String() string {
	return fmt.Sprintf("join request of %s %s with token %q", r.Role, r.ID, r.Token)
}

// GoString returns the same as String.
func (r JoinRequest) GoString() string { return r.String() }

// JoinMaster is the location of a master.
type JoinMaster struct {
	ID   dcos.MasterID `cbor:"1,keyasint"`
	Peer string        `cbor:"2,keyasint"` // host:port of the mTLS port
	API  string        `cbor:"3,keyasint"` // host:port of the API
}

// JoinAnswer contains the certificate and everything else that a machine needs
// in the cluster, or a refusal.
type JoinAnswer struct {
	Refusal     string       `cbor:"1,keyasint,omitempty"` // kind of error, or "" if accepted
	Message     string       `cbor:"2,keyasint,omitempty"`
	Certificate []byte       `cbor:"3,keyasint,omitempty"` // DER
	CA          []byte       `cbor:"4,keyasint,omitempty"` // DER
	Cluster     string       `cbor:"5,keyasint,omitempty"`
	Gossip      [][]byte     `cbor:"6,keyasint,omitempty"`
	Masters     []JoinMaster `cbor:"7,keyasint,omitempty"`
	ClusterKeys []byte       `cbor:"8,keyasint,omitempty"` // PEM; for masters only
	Ring        uint64       `cbor:"9,keyasint,omitempty"` // serial number of the gossip keys
	Alone       *Alone       `cbor:"10,keyasint,omitempty"`
	// Also is link.Credentials.Also, in DER.
	Also []byte `cbor:"540,keyasint,omitempty"`
	// Shown is the hash of another CA under which the master accepts join tokens.
	Shown []byte `cbor:"541,keyasint,omitempty"`
}

// Alone is part of the answer of a master that belongs to no cluster yet, but has the
// secret of one.
type Alone struct {
	ID string `cbor:"1,keyasint"` // distinguishes the machines
	// Masters are the first masters of the cluster according to this one, sorted.
	Masters []string `cbor:"2,keyasint"`
}

// String omits the keys.
func (a JoinAnswer) String() string {
	if a.Refusal != "" {
		return "join refused: " + a.Message
	}
	return "join accepted into cluster " + a.Cluster
}

// GoString returns the same as String.
func (a JoinAnswer) GoString() string { return a.String() }

var joinDecoder = func() cbor.DecMode {
	m, err := cbor.DecOptions{
		DupMapKey: cbor.DupMapKeyEnforcedAPF, IndefLength: cbor.IndefLengthForbidden, TagsMd: cbor.TagsForbidden,
		MaxNestedLevels: 8, MaxArrayElements: 64, MaxMapPairs: 64,
	}.DecMode()
	if err != nil {
		panic("auth: options of the join decoder: " + err.Error())
	}
	return m
}()

// writeJoin sends a message, prefixed with its length.
func writeJoin(w io.Writer, msg any) error {
	b, err := cbor.Marshal(msg)
	if err != nil {
		return fmt.Errorf("encode join message: %w", err)
	}
	if len(b) > int(frameLimit(msg)) {
		return fmt.Errorf("%w: join message of %d bytes, at most %d", dcos.ErrExhausted, len(b), frameLimit(msg))
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	return err
}

// readJoin receives a message. It allocates no more than the announced length,
// which is limited.
func readJoin(r io.Reader, msg any) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return fmt.Errorf("read join message: %w", err)
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > frameLimit(msg) {
		return fmt.Errorf("%w: join message of %d bytes, at most %d", dcos.ErrInvalid, n, frameLimit(msg))
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return fmt.Errorf("read join message: %w", err)
	}
	if err := joinDecoder.Unmarshal(b, msg); err != nil {
		return fmt.Errorf("%w: join message: %w", dcos.ErrInvalid, err)
	}
	return nil
}

// Roster is the part of the state needed to decide about joins. state.View
// implements it.
type Roster interface {
	Rentals
	Token(id string) (*dcos.JoinToken, bool)
	Node(id dcos.NodeID) (*dcos.Node, bool)
	Masters() iter.Seq[*dcos.Master]
}

// errWrongToken is a separate error because it counts as a failed attempt of
// the host.
var errWrongToken = fmt.Errorf("%w: the join token is wrong, expired, revoked, or was for one machine and has been used; get a valid one from an administrator of the cluster", dcos.ErrDenied)

// AdmitJoin decides whether a machine gets the requested certificate, and
// returns the identity in it. peer is the identity from the machine's current
// certificate, or zero if it has none.
func AdmitJoin(roster Roster, cluster string, req JoinRequest, peer dcos.Identity) (dcos.Identity, error) {
	id := dcos.Identity{Cluster: cluster, Role: req.Role, ID: req.ID}
	if err := req.checkVersion(); err != nil {
		return id, err
	}
	if req.Keys && (req.Token != "" || peer == (dcos.Identity{})) {
		return id, fmt.Errorf("%w: gossip keys are only given to members that present their certificate; join the machine with a token", dcos.ErrDenied)
	}
	if (req.Leave || req.Notice != nil) && (req.Token != "" || peer == (dcos.Identity{})) {
		return id, fmt.Errorf("%w: leaving the cluster, or announcing that, requires the machine's certificate", dcos.ErrDenied)
	}
	if req.Token == "" && peer != (dcos.Identity{}) {
		if id.Role == dcos.RoleMaster && len(req.CSR) > 0 { // the answer would contain all secrets of the cluster
			return id, fmt.Errorf("%w: masters sign their own certificates; a master that has lost its data must join again with a token", dcos.ErrDenied)
		}
		return id, admitRenewal(roster, id, peer)
	}
	row, ok := roster.Token(req.Token)
	if !ok {
		row = nil
	}
	if !matches(row, req.Secret) {
		return id, errWrongToken
	}
	if err := id.Check(); err != nil {
		return id, err
	}
	if row.Role != req.Role {
		return id, fmt.Errorf("%w: join token %s is for the role %s, not %s; use the token of that role", dcos.ErrDenied, row.ID, row.Role, req.Role)
	}
	if req.Cluster != "" && req.Cluster != cluster {
		return id, fmt.Errorf("%w: the machine has data of cluster %.64s, but this is cluster %s; join the masters of its own cluster, or use another data directory; only if you can lose the data of the old cluster, run `dcos uninstall` on it", dcos.ErrConflict, req.Cluster, cluster)
	}
	if node, ok := id.Node(); ok {
		if n, member := roster.Node(node); member {
			return id, admitAgain(n, id, req)
		}
		if node.Transient() {
			return id, fmt.Errorf("%w: agent %s is a machine of a pool; to make it one of your own, run `dcos uninstall` on it first", dcos.ErrDenied, node)
		}
	}
	if votes(roster, id) {
		return id, fmt.Errorf("%w: %s %s is already a member; if this machine is a copy of that one, move its data directory elsewhere so that it gets its own id; if it is the same machine, remove it from the cluster first", dcos.ErrConflict, id.Role, id.ID)
	}
	return id, nil
}

// admit decides about a request with a token of any kind, or none. It also returns the rental that
// a pool's token is for.
func (s *ClusterKeys) admit(roster Roster, req JoinRequest, peer dcos.Identity, now time.Time) (dcos.Identity, *dcos.Rental, error) {
	if (Token{id: req.Token}).Rented() {
		return s.admitRented(roster, req)
	}
	other, both := s.other(false)
	req.proven = req.proves(s.CA) || both && req.proves(other.ca)
	id, err := AdmitJoin(roster, s.CA.Cluster(), req, peer)
	if end := TermsOf(req.Token); err == nil && end.Expired(now) {
		err = fmt.Errorf("%w: join token %s expired at %s: create a new one (dcos token create %s)", dcos.ErrDenied, req.Token, end.Until.Format(time.RFC3339), req.Role)
	}
	return id, nil, err
}

func (r JoinRequest) checkVersion() error {
	if r.Version == 0 || r.Version > joinVersion {
		return fmt.Errorf("%w: join request of version %d, but this master supports versions up to %d: install the cluster's version of dcos on the machine", dcos.ErrInvalid, r.Version, joinVersion)
	}
	return nil
}

func admitRenewal(roster Roster, id, peer dcos.Identity) error {
	if id != peer {
		return fmt.Errorf("%w: %s requests a certificate for %s", dcos.ErrDenied, peer, id)
	}
	if !isMember(roster, id) {
		return fmt.Errorf("%w: %s %s is no longer a member of the cluster; join it again with a token", dcos.ErrDenied, id.Role, id.ID)
	}
	return nil
}

func isMember(roster Roster, id dcos.Identity) bool {
	if n, ok := id.Node(); ok {
		_, have := roster.Node(n)
		return have
	}
	m, ok := id.Master()
	if !ok {
		return false
	}
	for row := range roster.Masters() {
		if row.ID == m {
			return true
		}
	}
	return false
}

// votes reports whether a master has completed its join. One that does not vote
// yet may never have received the answer, so it may ask again.
func votes(roster Roster, id dcos.Identity) bool {
	m, ok := id.Master()
	if !ok {
		return false
	}
	for row := range roster.Masters() {
		if row.ID == m {
			return row.Voter
		}
	}
	return false
}

// AnswerJoin returns the answer to an admitted machine.
func AnswerJoin(s *ClusterKeys, roster Roster, req JoinRequest, id dcos.Identity, now time.Time, random io.Reader) (JoinAnswer, error) {
	if req.Keys {
		return JoinAnswer{Cluster: s.CA.Cluster(), Gossip: s.Gossip, Ring: s.Ring}, nil
	}
	cert, err := s.CA.Sign(req.CSR, id, req.Hosts, now, random)
	if err != nil {
		return JoinAnswer{}, err
	}
	a := JoinAnswer{Certificate: cert.Raw, CA: s.CA.cert.Raw, Cluster: s.CA.Cluster(), Gossip: s.Gossip, Ring: s.Ring}
	if also := s.also(); also != nil {
		a.Also = also.Raw
	}
	if other := s.OtherJoinCA(); other != nil {
		hash := link.CAHash(other.cert)
		a.Shown = hash[:]
	}
	for m := range roster.Masters() {
		a.Masters = append(a.Masters, JoinMaster{ID: m.ID, Peer: m.Peer, API: m.API})
	}
	if id.Role == dcos.RoleMaster {
		if a.ClusterKeys, err = EncodeClusterKeys(s); err != nil {
			return JoinAnswer{}, err
		}
	}
	return a, nil
}

// refusals maps kinds of errors to their names in refusals.
var refusals = []struct {
	word string
	kind error
}{
	{"invalid", dcos.ErrInvalid},
	{"conflict", dcos.ErrConflict},
	{"denied", dcos.ErrDenied},
	{"exhausted", dcos.ErrExhausted},
	{"unavailable", dcos.ErrUnavailable},
}

// refuseJoin returns the refusal for an error. The text of an error without a
// known kind is internal and is not sent.
func refuseJoin(err error) JoinAnswer {
	for _, r := range refusals {
		if errors.Is(err, r.kind) {
			return JoinAnswer{Refusal: r.word, Message: err.Error()}
		}
	}
	return JoinAnswer{Refusal: "unavailable", Message: dcos.ErrUnavailable.Error() + ": internal error, see the master's log; try again"}
}

// refused returns the error that a refusal stands for, or nil if the join was
// accepted.
func (a JoinAnswer) refused() error {
	if a.Refusal == "" {
		return nil
	}
	kind := dcos.ErrUnavailable
	for _, r := range refusals {
		if r.word == a.Refusal {
			kind = r.kind
		}
	}
	return fmt.Errorf("%w: the master answered: %.1000s", kind, a.Message)
}

// certs parses the two certificates of an answer.
func (a JoinAnswer) certs() (leaf, ca *x509.Certificate, err error) {
	if leaf, err = x509.ParseCertificate(a.Certificate); err != nil {
		return nil, nil, fmt.Errorf("%w: certificate in the master's answer: %w", dcos.ErrInvalid, err)
	}
	if ca, err = x509.ParseCertificate(a.CA); err != nil {
		return nil, nil, fmt.Errorf("%w: CA in the master's answer: %w", dcos.ErrInvalid, err)
	}
	return leaf, ca, nil
}

package rekey

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
	"github.com/dcos-go/dcos/pkg/state"
)

const clusterID = "c0ffee00-0000-4000-8000-000000000001"

func got[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// world is three masters and two nodes with real keys, on a clock of its own.
type world struct {
	t       *testing.T
	store   *state.Store
	now     dcos.Time
	keys    [3]*auth.ClusterKeys
	creds   map[Machine]*link.Credentials
	leader  int
	answers Answers
	away    Machine
}

var machines = []Machine{{Master: 1}, {Master: 2}, {Master: 3}, {Node: "n1"}, {Node: "n2"}}

func newWorld(t *testing.T, level uint64) *world {
	w := &world{t: t, now: dcos.TimeOf(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)), creds: map[Machine]*link.Credentials{}, answers: Answers{}}
	first := got(auth.NewBackdatedClusterKeys(clusterID, w.now.Std(), rand.Reader))
	w.keys = [3]*auth.ClusterKeys{first, first, first}
	w.found(level)
	for _, m := range machines {
		w.issue(m, first)
	}
	return w
}

// found makes the state that of a new cluster.
func (w *world) found(level uint64) {
	w.store = state.New()
	w.do(state.InitCluster{Info: dcos.ClusterInfo{ID: clusterID, Level: level}})
	for _, m := range machines {
		if name := string(m.Node); name != "" {
			w.do(state.PutNode{Node: dcos.Node{
				ID: m.Node, Hostname: name, Addr: name + ":1", IP: "192.0.2." + name[1:], Boot: "b", Isolation: dcos.IsolationProcess, Total: resource.Set{CPUs: 1, Mem: 1},
			}})
		} else {
			w.do(state.PutMaster{Master: dcos.Master{ID: m.Master, Name: "m", Peer: "m:1", API: "m:2", Voter: true, Level: state.Level}})
		}
	}
	w.do(state.PutToken{Token: dcos.JoinToken{ID: "old", Role: dcos.RoleAgent, SecretHash: make([]byte, 32)}}, state.PutUser{User: dcos.User{ID: "ann"}})
}

func (w *world) do(cmds ...state.Command) {
	w.t.Helper()
	for _, c := range cmds {
		at := w.store.View().Index() + 1
		p := got(state.EncodeProposal(state.Proposal{ID: dcos.ProposalID{Proposer: 1, Seq: uint64(at)}, Commands: []state.Command{c}}))
		if _, results, err := w.store.Apply(at, state.EncodeEntry(w.now, p)); err != nil || results[0].Err() != nil {
			w.t.Fatalf("%T: %v %+v", c, err, results)
		}
	}
}

func (w *world) row() dcos.Rotation { return w.store.View().Rotation() }

func (w *world) issue(m Machine, by *auth.ClusterKeys) {
	c := got(by.Issue(dcos.AgentIdentity(clusterID, "any"), nil, w.now.Std(), rand.Reader))
	w.creds[m] = got(auth.DecodeCredentials(got(auth.EncodeCredentials(c))))
}

// follow has a master take the step of the state, and restart.
func (w *world) follow(i int) *auth.ClusterKeys {
	if next, err := w.keys[i].Follow(w.row()); err == nil && next != w.keys[i] {
		w.keys[i] = got(auth.DecodeClusterKeys(got(auth.EncodeClusterKeys(next))))
	}
	return w.keys[i]
}

// begin leaves the third master without the keys.
func (w *world) begin(grace time.Duration) {
	c := got(Begin(w.store.View(), w.follow(0), client.KeyRotation{GraceSeconds: new(int64(grace.Seconds()))}, w.now, rand.Reader))
	w.keys[0], w.keys[1] = got(w.keys[0].WithOffer(c.Keys)), got(w.follow(1).WithOffer(c.Keys))
	w.do(c.Command)
}

func (w *world) turn() {
	w.now = w.now.Add(time.Second)
	r, keys := w.row(), w.follow(w.leader)
	if r.Step == dcos.KeysTrust && w.away.Master != 3 && !w.keys[2].Has(r.CA) {
		w.keys[2] = got(w.keys[2].WithOffer(w.follow(0).Newest()))
	}
	turn := Next(w.store.View(), keys, w.answers, w.now, rand.Reader)
	for _, m := range turn.Ask {
		if w.answers[m] = "does not answer"; m == w.away {
			continue
		}
		by := keys
		if m.Master != 0 {
			by = w.follow(int(m.Master) - 1)
		}
		if w.issue(m, by); auth.Reached(w.creds[m], r.Step, r.CA) {
			w.answers[m] = ""
		}
		w.allAgree()
	}
	if turn.Gossip {
		ring := got(keys.SealGossip(1, dcos.GossipSettled, keys.Gossip, rand.Reader))
		if info, _ := w.store.View().Cluster(); info.Gossip != nil {
			ring.Serial += info.Gossip.Serial
		}
		w.do(state.PutGossip{Ring: ring})
	}
	if w.do(turn.Commands...); w.row().Step != r.Step {
		clear(w.answers)
	}
}

func (w *world) allAgree() {
	for a, one := range w.creds {
		for b, other := range w.creds {
			if len(w.row().Skipped) == 0 && !slices.ContainsFunc(one.Trusted(), other.CA.Equal) {
				w.t.Fatalf("in step %s, %v refuses %v", w.row().Step, a, b)
			}
		}
	}
	for _, one := range w.keys {
		for _, other := range w.keys {
			if _, err := one.OpenPresented("test", got(other.Seal("test", nil, rand.Reader))); err != nil {
				w.t.Fatalf("in step %s: %v", w.row().Step, err)
			}
		}
	}
}

// restsAt lets the rotation go as far as it can.
func (w *world) restsAt(want dcos.KeyStep) {
	w.t.Helper()
	for range 40 {
		w.turn()
	}
	if w.row().Step != want {
		w.t.Fatalf("%+v, want step %s", w.row(), want)
	}
}

func (w *world) loginOf(keys *auth.ClusterKeys) string {
	return got(auth.IssueBearer(keys, &dcos.User{ID: "ann"}, w.now.Std(), time.Hour))
}

func (w *world) authenticate(token string) error {
	_, err := auth.NewGate(func() *auth.ClusterKeys { return w.follow(0) }, w.now.Std).Authenticate(w.store.View(), token)
	return err
}

func TestMachinesAcceptEachOtherWhoeverLeadsOrIsAway(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, sizetest.Pick[uint64](2, 8)) {
		w, dice := newWorld(t, state.Level), mathrand.New(mathrand.NewPCG(seed, 0))
		for range 3 {
			w.begin(time.Duration(dice.IntN(2)) * 20 * time.Second)
			for range 60 {
				if dice.IntN(8) == 0 {
					w.leader, w.answers = dice.IntN(3), Answers{}
				}
				if dice.IntN(5) == 0 {
					w.away = machines[dice.IntN(len(machines))]
				}
				w.turn()
			}
			w.away = Machine{}
			w.restsAt(dcos.KeysDone)
		}
	}
}

func TestOldKeysOpenNothingAfterTheGraceOrARestore(t *testing.T) {
	t.Parallel()
	w := newWorld(t, state.Level)
	old := w.keys[0]
	set := got(secret.Set(old, "/db", []byte("value"), rand.Reader))
	w.do(set)
	before := w.store.View()
	w.now = w.now.Add(400 * day)
	w.begin(defaultGrace)
	w.restsAt(dcos.KeysGrace)
	if err := w.authenticate(w.loginOf(old)); err != nil {
		t.Errorf("an old login during the grace: %v", err)
	}
	w.now = w.now.Add(auth.BearerLife)
	w.restsAt(dcos.KeysGrace)
	check := func() {
		t.Helper()
		v, keys := w.store.View(), w.follow(0)
		if err := w.authenticate(w.loginOf(old)); !errors.Is(err, auth.ErrExpired) || keys.SignAgain(w.loginOf(old), keys) != "" {
			t.Errorf("a login by the old key: %v", err)
		}
		if _, err := keys.OpenPresented("pass", got(old.Seal("pass", nil, rand.Reader))); err == nil {
			t.Error("a pass by the old key opens")
		}
		if _, ok := v.Token("old"); ok {
			t.Error("the old join token is there")
		}
		value := []byte("value")
		if secret.Holds(v, old, "/db", value) || !secret.Holds(v, keys, "/db", value) || !secret.Holds(before, keys, "/db", value) {
			t.Error("want the secret closed to the old keys, and open to the new ones, also in the past")
		}
		if _, err := ForRestore(v, old); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("a restore with the old keys: %v", err)
		}
	}
	check()
	w.now = w.now.Add(defaultGrace)
	w.restsAt(dcos.KeysDone)
	w.found(state.Level)
	w.do(set)
	w.keys[0] = got(ForRestore(w.store.View(), w.keys[0]))
	w.restsAt(dcos.KeysDone)
	check()
}

func TestAnAbsentNodeIsNamedUntilItIsSkipped(t *testing.T) {
	t.Parallel()
	w := newWorld(t, state.Level)
	w.away = Machine{Node: "n2"}
	w.begin(0)
	w.restsAt(dcos.KeysTrust)
	w.now = w.now.Add(day)
	w.restsAt(dcos.KeysTrust)
	if p := Problems(w.row(), w.keys[0], w.now); len(p) != 1 || !strings.Contains(p[0].Cause, "waits for n2.") {
		t.Errorf("%+v", p)
	}
	if _, err := Begin(w.store.View(), w.keys[0], client.KeyRotation{}, w.now, rand.Reader); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("a second rotation: %v", err)
	}
	if _, err := Skip(w.store.View(), []string{"0000000000000001"}); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("skipping a master: %v", err)
	}
	w.do(got(Skip(w.store.View(), []string{"n2"})).Command)
	w.restsAt(dcos.KeysDone)
}

func TestNewKeysThatTheLeaderHasLostAreReplaced(t *testing.T) {
	t.Parallel()
	w := newWorld(t, state.Level)
	old := w.keys[0]
	w.begin(0)
	w.turn()
	w.keys[0], w.answers, w.now = got(ForRestore(w.store.View(), old)), Answers{}, w.now.Add(time.Minute)
	w.begin(0)
	w.restsAt(dcos.KeysDone)
}

func TestAClusterAtTheEndOfItsCAIsWarnedAndRotatesInTime(t *testing.T) {
	t.Parallel()
	w := newWorld(t, state.Level)
	end := dcos.TimeOf(w.keys[0].Expiry())
	for left, want := range map[time.Duration]string{200 * day: "", 100 * day: "warn", 2 * day: "bad"} {
		if p := append(Problems(w.row(), w.keys[0], end.Add(-left)), client.Attention{}); p[0].Severity != want {
			t.Errorf("%v before the end: %+v", left, p)
		}
	}
	w.now = end.Add(-2 * day)
	var files []map[string]string
	certify := func(trust dcos.ServiceTrust) *x509.Certificate {
		f := got(w.keys[0].CertifyTask("/db", "a", &dcos.ServiceCertificates{Issued: w.now, Until: w.now.Add(90 * day), Trust: trust}, nil))
		files = append(files, f)
		return got(tls.X509KeyPair([]byte(f[dcos.FactCertificate]), []byte(f[dcos.FactKey]))).Leaf
	}
	w.begin(defaultGrace)
	w.turn()
	leaves := []*x509.Certificate{certify(0), certify(1), certify(2), certify(3)}
	if !leaves[0].NotAfter.Equal(end.Std()) {
		t.Errorf("a certificate lasts until %v, its CA until %v", leaves[0].NotAfter, end)
	}
	for i, want := range []string{"yynn", "yyyy", "yyyy", "nnyy"} {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(files[i][dcos.FactAuthority]))
		for j, leaf := range leaves {
			if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: w.now.Std()}); (err == nil) != (want[j] == 'y') {
				t.Errorf("an instance at %d meets one at %d: %v", i, j, err)
			}
		}
	}
	w.restsAt(dcos.KeysGrace)
	w.now = w.now.Add(day)
	w.restsAt(dcos.KeysDone)
	if p := Problems(w.row(), w.keys[0], end); p != nil {
		t.Errorf("afterwards: %+v", p)
	}
}

func TestARotationNeedsTheUpgradeAndAGoodRequest(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	if _, err := Begin(w.store.View(), w.keys[0], client.KeyRotation{}, w.now, rand.Reader); err == nil || !strings.Contains(err.Error(), "upgrade finish") {
		t.Errorf("at level 3: %v", err)
	}
	w.restsAt(0)
	w.do(state.RaiseLevel{Level: 4})
	next := func(id string, years int) string {
		return got(auth.NextClusterSecret(id, w.now.Std().AddDate(years, 0, 0), rand.Reader)).Reveal()
	}
	good := next(clusterID, 0)
	for name, in := range map[string]client.KeyRotation{
		"a negative grace": {GraceSeconds: new(int64(-1))}, "an endless one": {GraceSeconds: new(int64(1 << 62))},
		"a cut secret": {Secret: good[:len(good)-1]}, "a founding one": {Secret: next("", 0)}, "a wrong clock": {Secret: next(clusterID, -20)},
		"another cluster": {Secret: next("d"+clusterID[1:], 0)}, "a bad old one": {Secret: good, OldSecret: "x"},
	} {
		if _, err := Begin(w.store.View(), w.keys[0], in, w.now, rand.Reader); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
	w.begin(0)
	w.restsAt(dcos.KeysDone)
}

func TestLoginsOfRepositoriesAndCAsAreResealedFromLevel5(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{4, 5} {
		w := newWorld(t, level)
		old := w.keys[0]
		seal := func(purpose string) []byte { return got(old.Seal(purpose, []byte("login"), rand.Reader)) }
		ca := &dcos.Issuer{Source: dcos.CertificateACME, Directory: "https://ca.test", SealedKey: seal(auth.ForCertificates), SealedBinding: seal(auth.ForCertificates)}
		if level == 5 {
			ca.Former = &dcos.FormerAccount{SealedKey: seal(auth.ForCertificates)}
		}
		w.do(state.AgreeToACME{Issuer: *ca}, state.PutRepository{Repository: dcos.Repository{Name: "own", URI: "https://repo.test", Sealed: seal(auth.ForRepositories)}})
		w.begin(0)
		w.restsAt(dcos.KeysDone)
		check := func(purpose string, sealed []byte) {
			if _, err := old.Open(purpose, sealed); (err == nil) != (level == 4) || string(got(w.follow(0).Open(purpose, sealed))) != "login" {
				t.Errorf("level %d, %s under the old keys: %v", level, purpose, err)
			}
		}
		ca, _ = w.store.View().Issuer(ca.Source)
		check(auth.ForRepositories, w.store.View().Repositories()[0].Sealed)
		if check(auth.ForCertificates, ca.SealedBinding); level == 5 {
			check(auth.ForCertificates, ca.Former.SealedKey)
		}
	}
}

func TestSecretsOfServicesAndFrameworksAreResealedFromLevel5(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{4, 5} {
		w := newWorld(t, level)
		old := w.keys[0]
		seal := func(purpose string) []byte { return got(old.Seal(purpose, []byte("login"), rand.Reader)) }
		w.do(state.SetSecret{ID: "/key", Sealed: seal(auth.ForSecret("/key"))})
		key, _ := w.store.View().Secret("/key")
		cfg := &dcos.ServiceConfig{Service: "/db", Number: 1, Secrets: map[string][]byte{"own": seal(auth.ForServices), "named": key.AsOption()}}
		w.do(state.PutService{Service: dcos.Service{ID: "/db", Target: 1}, Add: cfg})
		w.begin(0)
		w.restsAt(dcos.KeysDone)
		cfg, _ = w.store.View().ServiceConfig("/db", 1)
		for name, option := range cfg.Secrets {
			if _, err := old.OpenOption(option); (err == nil) != (level == 4) || string(got(w.follow(0).OpenOption(option))) != "login" {
				t.Errorf("level %d, %s under the old keys: %v", level, name, err)
			}
		}
		if _, err := old.OpenSecret(dcos.InlineSecret, seal(purposeOf(state.SealedValue{Table: state.TableFrameworkTasks}))); err != nil {
			t.Error(err)
		}
	}
}

package fleet

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const example = `
masters: [10.0.0.1, 10.0.0.2, 10.0.0.3]
agents:
- 10.0.0.3
- 10.0.1.7-9
- {address: 10.0.2.1, ssh: {host: bastion-1, port: 2222}, settings: {attributes: {rack: a}}}
ssh: {user: admin, key: ~/.ssh/dc}
settings: {region: eu}
`

func TestReadGivesEachMachineWhatAppliesToIt(t *testing.T) {
	t.Parallel()
	for _, text := range []string{example, "\ufeff" + strings.ReplaceAll(example, "\n", "\r\n")} {
		f, err := Read([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		all, err := f.Targets()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range all {
			got = append(got, m.Role+" "+m.Address+" "+m.SSH.User+"@"+m.SSH.Host)
		}
		want := []string{
			"master 10.0.0.1 admin@10.0.0.1", "master 10.0.0.2 admin@10.0.0.2", "both 10.0.0.3 admin@10.0.0.3",
			"agent 10.0.1.7 admin@10.0.1.7", "agent 10.0.1.8 admin@10.0.1.8", "agent 10.0.1.9 admin@10.0.1.9", "agent 10.0.2.1 admin@bastion-1",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		last := all[len(all)-1]
		if last.SSH.Port != 2222 || last.Settings["region"] != "eu" || settingText(last.Settings["attributes"]) != "rack=a" || all[0].Settings["attributes"] != nil {
			t.Errorf("%+v and %+v", last, all[0])
		}
	}
}

func TestReadNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"masters: [a, b]":                                  "got 2, expected 1, 3 or 5",
		"agents: [a]":                                      "got 0, expected 1",
		"masters: [a]\nagents: [b, b]":                     "b is listed twice",
		"masters: [a:22]":                                  "without a port",
		"masters: [admin@a]":                               "expected an address or name",
		"masters: [10.0.0.9-3]":                            "no range of addresses",
		"masters: [10.0.0.300]":                            "expected an address or name",
		"masters: [10.0.0]":                                "expected an address or name",
		"masters: [nonsense!!]":                            "expected an address or name",
		"masters: [a]\nmaster: b":                          `line 2: unknown field "master"`,
		"masters:\n- {address: a, user: x}":                `line 2: unknown key "user"`,
		"masters: [a]\nssh: {username: x}":                 `unknown key "username"`,
		"masters: [a]\nsettings: {api_prot: 1}":            `no configuration key "api_prot"`,
		"masters: [a]\nsecret: cluster-x":                  "the cluster secret is incomplete",
		"masters: [\"$(reboot)\"]":                         "expected an address or name",
		"masters: [{address: 10.0.0.1-3, ssh: {host: h}}]": "several machines cannot have one ssh host",
		strings.Repeat("#", maxFile+1):                     "expected at most",
	} {
		if _, err := Read([]byte(text)); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: %v, want %q", text, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(example))
	f.Add([]byte("masters: &a [x]\nagents: *a"))
	f.Fuzz(func(t *testing.T, text []byte) {
		file, err := Read(text)
		if err != nil {
			return
		}
		if all, err := file.Targets(); err != nil || len(all) == 0 || len(all) > maxMachines+256 {
			t.Errorf("%d machines, %v", len(all), err)
		}
	})
}

func machines(text string) []*host {
	var out []*host
	for word := range strings.FieldsSeq(text) {
		role, name, _ := strings.Cut(word, ":")
		h := &host{Target: Target{Address: name, Role: role}, leads: strings.HasSuffix(name, "*")}
		if strings.HasSuffix(name, "!") {
			h.fail(errors.New("broken"))
		}
		out = append(out, h)
	}
	return out
}

func TestWavesLeaveTheLeaderForLastAndGrow(t *testing.T) {
	t.Parallel()
	text := "master:m1* both:m2 master:m3"
	for range 30 {
		text += " agent:a"
	}
	var sizes []int
	var first []string
	for _, w := range waves(machines(text + " agent:x!")) {
		sizes = append(sizes, len(w))
		first = append(first, w[0].Address)
	}
	if diff := cmp.Diff([]int{1, 1, 1, 1, 4, 6, 6, 6, 6, 1}, sizes); diff != "" || strings.Join(first[:3], " ") != "m2 m3 m1*" {
		t.Errorf("%v, %s", first[:3], diff)
	}
}

func TestANewClusterNeedsAllItsMasters(t *testing.T) {
	t.Parallel()
	if err := whole(machines("master:a master:b! agent:c")); err == nil || !strings.Contains(err.Error(), "b! is not ready") {
		t.Errorf("a master is missing: %v", err)
	}
	if err := whole(machines("master:a agent:c!")); err != nil {
		t.Errorf("an agent is missing: %v", err)
	}
	old := machines("master:a master:b!")
	old[0].joined = true
	if err := whole(old); err != nil {
		t.Errorf("the cluster exists: %v", err)
	}
}

func TestAWrongClockIsFoundByThoseOfTheOthers(t *testing.T) {
	t.Parallel()
	all := machines("master:a agent:b agent:c agent:d")
	for i, ahead := range []time.Duration{20 * time.Minute, 20*time.Minute + time.Second, -40 * time.Minute, 20 * time.Minute} {
		all[i].ahead = ahead // the operator's clock is the one that is 20 minutes behind
	}
	compareClocks(all)
	for i, h := range all {
		if (h.result.err != nil) != (i == 2) {
			t.Errorf("%s: %v", h.Address, h.result.err)
		}
	}
	if !strings.Contains(all[2].result.Error, "-1h0m0s") {
		t.Error(all[2].result.Error)
	}
}

package openstack

import (
	"encoding/base64"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

var (
	launch  = cloud.Launch{Rental: "r1", Type: "m1.small", Zone: "nova", UserData: userData}
	encoded = base64.StdEncoding.EncodeToString([]byte(userData))
)

const (
	byCredential = `{"auth": {"identity": {"methods": ["application_credential"], "application_credential": {"id": "abc", "secret": "hunter2"}}}}`
	byPassword   = `{"auth": {"identity": {"methods": ["password"], "password": {"user": {"name": "me", "password": "hunter2", "domain": {"name": "people"}}}},
		"scope": {"project": {"name": "shop", "domain": {"id": "default"}}}}}`
)

func (f *fake) loggedIn(t *testing.T, conf cloud.Config, want string) {
	t.Helper()
	_, err := f.open(t, conf).List(t.Context())
	must(t, err)
	if d := cmp.Diff(decoded(t, want), decoded(t, f.bodies[logIn][0])); d != "" {
		t.Error(d)
	}
}

func TestEveryUsualLoginReachesKeystone(t *testing.T) {
	const where = "export OS_AUTH_URL=https://stack.test/identity\r\nexport OS_REGION_NAME=North\r\n"
	for secret, want := range map[string]string{
		cloudsFile: byCredential,
		"\ufeff" + strings.ReplaceAll(cloudsFile, "\n", "\r\n"):                                                                      byCredential,
		"#!/bin/bash\n" + where + "OS_APPLICATION_CREDENTIAL_ID=abc\nOS_APPLICATION_CREDENTIAL_SECRET=hunter2\nOS_PROJECT_NAME=shop": byCredential,
		where + "OS_USERNAME=me\nOS_PASSWORD='hunter2'\nOS_USER_DOMAIN_NAME=people\nOS_PROJECT_NAME=shop":                            byPassword,
	} {
		conf := config()
		conf.Secret = []byte(secret)
		newFake().loggedIn(t, conf, want)
	}
}

func TestWithoutASecretTheLeadersSettingsLogIn(t *testing.T) {
	conf, dir := config(), t.TempDir()
	conf.Secret, conf.Pool.Provider.Secret, conf.Pool.Provider.Endpoint, conf.Pool.Region = nil, "", "https://stack.test/identity/v3", "North"
	for name, value := range map[string]string{
		"OS_CLOUD": "", "OS_CLIENT_CONFIG_FILE": filepath.Join(dir, "clouds.yaml"), "OS_INTERFACE": "publicURL",
		"OS_APPLICATION_CREDENTIAL_ID": "abc", "OS_APPLICATION_CREDENTIAL_SECRET": "hunter2",
	} {
		t.Setenv(name, value)
	}
	newFake().loggedIn(t, conf, byCredential)
	t.Setenv("OS_CLOUD", "b")
	_, err := open(conf, nil)
	refused(t, err, cloud.Login, "clouds.yaml cannot be read")
	must(t, os.WriteFile(filepath.Join(dir, "clouds.yaml"), []byte("clouds: {a: {}, b: {auth: {username: me, user_domain_name: people, project_name: shop}}}"), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "secure.yaml"), []byte("clouds: {b: {auth: {password: hunter2}}}"), 0o600))
	newFake().loggedIn(t, conf, byPassword)
}

func TestAServerIsAskedForWithItsTagsAndOnceMoreOnlyAfterAnExpiredToken(t *testing.T) {
	f, conf := newFake(), config()
	p := f.open(t, conf)
	m, err := p.Start(t.Context(), launch)
	must(t, err)
	f.tokens++
	conf.Pool.Provider.OpenStack.DiskGiB = 40
	_, err = p.Start(t.Context(), launch)
	must(t, err)
	common := `{"server": {"name": "dcos-burst-r1", "flavorRef": "2", "availability_zone": "nova", "key_name": "me", "user_data": "` + encoded + `",
		"networks": [{"uuid": "` + networkID + `"}], "security_groups": [{"name": "dcos"}], ` + strings.Replace(ourServers, "{", `{"team": "ops", `, 1)
	volume := `, "imageRef": "", "block_device_mapping_v2": [{"source_type": "image", "uuid": "` + imageID + `", "boot_index": 0,
		"destination_type": "volume", "volume_size": 40, "delete_on_termination": true}]}}`
	want := []any{cloud.Instance{ID: "s1", Rental: "r1", Type: "m1.small", Zone: "nova"}, 2, 3, decoded(t, common+`, "imageRef": "`+imageID+`"}}`), decoded(t, common+volume)}
	sent := f.bodies[create]
	if d := cmp.Diff(want, []any{m, len(f.bodies[logIn]), len(sent), decoded(t, sent[0]), decoded(t, sent[len(sent)-1])}); d != "" {
		t.Error(d)
	}
}

func TestARefusalHasItsKindAndIsNotRepeated(t *testing.T) {
	says := func(status int, words string) reply {
		return reply{status: status, body: `{"fault": {"code": 1, "message": "` + words + `"}}`}
	}
	for _, tt := range []struct {
		reply reply
		kind  cloud.Kind
		words string
	}{
		{says(403, "Quota exceeded for cores"), cloud.Quota, "(Quota exceeded for cores): ask for a higher quota"},
		{says(403, "Policy doesn't allow os_compute_api:servers:create"), cloud.Permission, "role member"},
		{says(400, "The requested availability zone is not available"), cloud.Capacity, "other flavors or zones"},
		{says(400, "Invalid user_data. Value: "+encoded), cloud.Invalid, "Value: (secret)"},
		{says(409, "Multiple possible networks found"), cloud.Invalid, "name the networks"},
		{says(429, ""), cloud.Throttled, "status 429"},
		{says(500, "No valid host"), cloud.Unsure, "later"},
		{says(302, ""), cloud.Unsure, "catalog"},
		{reply{status: 202, body: "<html>"}, cloud.Unsure, "no usable answer to the request to create"},
		{reply{status: 202, body: "{}"}, cloud.Unsure, "names no server"},
		{reply{err: io.ErrUnexpectedEOF}, cloud.Unsure, "EOF"},
	} {
		f := newFake()
		f.replies[create] = tt.reply
		_, err := f.open(t, config()).Start(t.Context(), launch)
		if refused(t, err, tt.kind, tt.words); len(f.bodies[create]) != 1 {
			t.Errorf("%+v: %d requests", tt.reply, len(f.bodies[create]))
		}
	}
}

func TestTheListHasAllPagesAndOnlyThePoolsServers(t *testing.T) {
	const more = `"servers_links": [{"rel": "next", "href": "http://inside.test/"}]`
	f := newFake()
	f.replies[listFirst] = reply{status: 200, body: `{` + more + `, "servers": [
		{"id": "a", "status": "BUILD", "OS-EXT-STS:task_state": null, "addresses": {"net": [{"addr": "192.0.2.1"}]}, ` + ourServers + `},
		{"id": "b", "status": "ACTIVE", "created": "", "metadata": {"dcos-cluster": "c2", "dcos-pool": "burst"}}]}`}
	f.replies[listFirst+"?marker=b"] = reply{status: 200, body: `{"servers": [
		{"id": "c", "status": "ERROR", "fault": {"message": "No valid host was found."}, ` + ourServers + `},
		{"id": "d", "status": "ACTIVE", "OS-EXT-STS:task_state": "deleting", ` + ourServers + `},
		{"id": "e", "status": "SHUTOFF", ` + ourServers + `}, {"id": "f", "status": "SOFT_DELETED", ` + ourServers + `}, {"id": "g"}]}`}
	p := f.open(t, config())
	got, err := p.List(t.Context())
	must(t, err)
	want := []cloud.Instance{
		{ID: "a", Addresses: []string{"192.0.2.1"}},
		{ID: "c", State: cloud.Failed, Cause: "OpenStack says: No valid host was found: " + forCapacity},
		{ID: "d", State: cloud.Ending},
		{ID: "e", State: cloud.Failed, Cause: "its status is SHUTOFF"},
		{ID: "f", State: cloud.Gone},
	}
	for i := range want {
		want[i].Rental, want[i].Type = "r1", "m1.small"
	}
	if d := cmp.Diff(want, got.Instances); d != "" {
		t.Error(d)
	}
	for _, second := range []reply{{status: 503}, {status: 200, body: "{}"}, {status: 200, body: `{"servers": [], "servers_links": 1}`}, f.replies[listFirst]} {
		f.replies[listFirst+"?marker=b"] = second
		got, err := p.List(t.Context())
		if refused(t, err, cloud.Unreachable, "list servers"); got.Instances != nil {
			t.Errorf("a part of the list: %+v", got)
		}
	}
}

func TestOnlyThePoolsLivingServersAreDeleted(t *testing.T) {
	const at = " /compute/v2.1/servers/"
	f := newFake()
	for id, rest := range map[string]string{"ours": ourServers, "locked": ourServers, "theirs": `"metadata": {"dcos-pool": "burst"}`, "ending": `"OS-EXT-STS:task_state": "deleting", ` + ourServers} {
		f.replies["GET"+at+id] = reply{status: 200, body: `{"server": {"id": "` + id + `", "status": "ACTIVE", ` + rest + `}}`}
		f.replies["DELETE"+at+id] = reply{status: 204}
	}
	f.replies["DELETE"+at+"locked"] = reply{status: 409, body: `{"conflictingRequest": {"message": "Instance is locked"}}`}
	p := f.open(t, config())
	refused(t, p.Stop(t.Context(), "theirs"), cloud.Invalid, "left alone")
	refused(t, p.Stop(t.Context(), "locked"), cloud.Permission, "unlock")
	for _, id := range []string{"ours", "ending", "gone"} {
		must(t, p.Stop(t.Context(), id))
	}
	for id, want := range map[string]int{"ours": 1, "theirs": 0, "ending": 0, "gone": 0} {
		if got := len(f.bodies["DELETE"+at+id]); got != want {
			t.Errorf("%s was deleted %d times", id, got)
		}
	}
}

func TestCheckTellsSizesAndWarnsOfWhatItCannotSee(t *testing.T) {
	f, conf := newFake(), config()
	got, err := f.open(t, conf).Check(t.Context())
	must(t, err)
	want := cloud.Offer{Types: []dcos.MachineType{{Name: "m1.small", Size: resource.Set{CPUs: resource.Whole(2), Mem: resource.Whole(2048), Disk: resource.Whole(20 << 10)}}}}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	conf.Pool.Max, f.replies["GET /compute/v2.1/os-availability-zone"] = 11, reply{status: 403}
	got, err = f.open(t, conf).Check(t.Context())
	must(t, err)
	if all := strings.Join(got.Warnings, "\n"); !strings.Contains(all, "zones is not checked") || !strings.Contains(all, "at most 10 of the pool's 11") {
		t.Errorf("the warnings are %q", all)
	}
}

func TestCheckRefusesByName(t *testing.T) {
	secret := func(old, with string) func(*cloud.Config, *fake) {
		return func(c *cloud.Config, _ *fake) { c.Secret = []byte(strings.Replace(cloudsFile, old, with, 1)) }
	}
	answer := func(call string, status int, body string) func(*cloud.Config, *fake) {
		return func(_ *cloud.Config, f *fake) { f.replies[call] = reply{status: status, body: body} }
	}
	for _, tt := range []struct {
		spoil func(*cloud.Config, *fake)
		kind  cloud.Kind
		words string
	}{
		{answer(logIn, 401, `{"error": {"message": "Wrong: hunter2"}}`), cloud.Login, "the login (Wrong: (secret)): store a valid login in the secret /os"},
		{answer(logIn, 404, ""), cloud.Login, "identity service's address"},
		{answer(logIn, 502, ""), cloud.Unreachable, "status 502"},
		{secret("clouds:", "clouds:\n  other: {}"), cloud.Login, "2 clouds"},
		{secret(`"hunter2"`, `[hunter2]`), cloud.Login, "not a valid clouds.yaml"},
		{secret("application_credential_id", "id"), cloud.Login, "it needs"},
		{secret("https://", ""), cloud.Login, "auth_url"},
		{secret("stack.test", "wrong.test"), cloud.Unreachable, "wrong.test"},
		{secret(`"public"`, "internal"), cloud.Unreachable, "inside.test"},
		{secret("North", ""), cloud.Invalid, "the regions North, South"},
		{secret("North", "West"), cloud.Invalid, `region "West"`},
		{func(c *cloud.Config, _ *fake) { c.Pool.Spot = true }, cloud.Invalid, "no spot"},
		{func(c *cloud.Config, _ *fake) { c.Pool.Types[0].Name = "m1.smal" }, cloud.Invalid, "did you mean m1.small?"},
		{func(c *cloud.Config, _ *fake) { c.Pool.Zones[0] = "b" }, cloud.Invalid, "openstack availability zone list"},
		{func(c *cloud.Config, _ *fake) { c.Pool.Provider.OpenStack.KeyName = "you" }, cloud.Invalid, "key pair you"},
		{func(c *cloud.Config, _ *fake) { c.Pool.Provider.OpenStack.Image = imageID }, cloud.Invalid, "no image " + imageID},
		{answer("GET /image/v2/images?name=debian&status=active", 200, `{"images": [{"name": "debian"}, {"name": "debian"}]}`), cloud.Invalid, "2 images named debian"},
		{answer("GET /network/v2.0/networks?name=net", 200, `{"networks": []}`), cloud.Invalid, "no network net"},
		{answer("GET /network/v2.0/networks?name=net", 403, ""), cloud.Permission, "or give the network by its id"},
		{answer("GET /network/v2.0/security-groups?name=dcos", 200, `{"security_groups": []}`), cloud.Invalid, "no security group dcos"},
	} {
		f, conf := newFake(), config()
		tt.spoil(&conf, f)
		p, err := open(conf, &http.Client{Transport: f})
		if err == nil {
			_, err = p.Check(t.Context())
		}
		refused(t, err, tt.kind, tt.words)
	}
}

// FuzzSecretAndAnswers gives the same answer to every call but the login.
func FuzzSecretAndAnswers(f *testing.F) {
	f.Add([]byte(cloudsFile), `{"servers": [null, {"id": "a", `+ourServers+`}], "server": null, "flavors": [{"name": "m1.small", "vcpus": -1}],
		"images": [{"name": "debian"}], "networks": [{"name": "net"}]}`)
	f.Add([]byte(cloudsFile), `null`)
	f.Add([]byte(`{"clouds": {"": null}}`), `[]`)
	f.Fuzz(func(t *testing.T, secret []byte, body string) {
		conf, stack := config(), newFake()
		conf.Secret, stack.other = secret, &reply{status: 200, body: body}
		p, err := open(conf, &http.Client{Transport: stack})
		if err != nil {
			return
		}
		_, _ = p.Check(t.Context())
		_, _ = p.Start(t.Context(), launch)
		_ = p.Stop(t.Context(), "a")
		if _, err := p.List(t.Context()); err == nil && !strings.Contains(body, "[") {
			t.Error("an answer without a list is taken for an empty one")
		}
	})
}

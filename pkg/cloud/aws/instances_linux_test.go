package aws

import (
	"context"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

var launch = cloud.Launch{Rental: "r1", Type: "m5.large", Zone: "a", UserData: "#cloud-config\ntoken"}

func image(arch string, disks ...string) string {
	return element("imagesSet", element("item", element("architecture", arch), element("rootDeviceName", "/dev/xvda"), element("blockDeviceMapping", disks...)))
}

func TestALaunchHasTagsAndIsRepeatedWordForWord(t *testing.T) {
	pool := testPool()
	pool.Spot = true
	pool.Provider.AWS = &dcos.AWSProvider{
		Image: "ami-1", Subnets: map[string]string{"a": "subnet-a"}, SecurityGroups: []string{"sg-1"}, Profile: "worker", KeyName: "ops",
		DiskGiB: 50, Tags: map[string]string{"team": "shop", "dcos-pool": "other"},
	}
	start := func(l cloud.Launch) url.Values { // each time as a new leader
		p, f := opened(t, pool)
		f.ec2("DescribeImages", image("x86_64"))
		f.ec2("RunInstances", element("instancesSet", instance("i-1", "pending", "", element("privateIpAddress", "10.0.0.5"))))
		got, err := p.Start(t.Context(), l)
		if want := (cloud.Instance{ID: "i-1", Rental: l.Rental, Addresses: []string{"10.0.0.5"}}); err != nil || !cmp.Equal(got, want) {
			t.Fatalf("got %+v, %v", got, err)
		}
		return f.sent("RunInstances")[0]
	}
	first := start(launch)
	wantParameters(t, first, map[string]string{
		"MinCount": "1", "MaxCount": "1", "ImageId": "ami-1", "InstanceType": "m5.large", "SubnetId": "subnet-a", "SecurityGroupId.1": "sg-1",
		"IamInstanceProfile.Name": "worker", "KeyName": "ops", "UserData": base64.StdEncoding.EncodeToString([]byte(launch.UserData)),
		"BlockDeviceMapping.1.DeviceName": "/dev/xvda", "BlockDeviceMapping.1.Ebs.VolumeSize": "50", "MetadataOptions.HttpTokens": "required",
		"InstanceMarketOptions.SpotOptions.MaxPrice": "1.040000", "InstanceMarketOptions.SpotOptions.SpotInstanceType": "one-time",
		"TagSpecification.1.ResourceType": "instance", "TagSpecification.2.ResourceType": "volume",
		"TagSpecification.1.Tag.2.Key": "dcos-cluster", "TagSpecification.1.Tag.2.Value": "c1",
		"TagSpecification.1.Tag.3.Key": "dcos-pool", "TagSpecification.1.Tag.3.Value": "burst",
		"TagSpecification.1.Tag.4.Key": "dcos-rental", "TagSpecification.1.Tag.4.Value": "r1",
		"TagSpecification.1.Tag.5.Key": "team", "DryRun": "",
	})
	if diff := cmp.Diff(first, start(launch)); diff != "" {
		t.Errorf("the repeated launch differs:\n%s", diff)
	}
	other := launch
	other.Rental = "r2"
	if token := first.Get("ClientToken"); len(token) > 64 || token == start(other).Get("ClientToken") {
		t.Errorf("the token %q is too long, or that of another rental", token)
	}
}

func TestARefusalHasItsKindAndNextStepAndIsNotRetried(t *testing.T) {
	encoded := base64.StdEncoding.EncodeToString([]byte(launch.UserData))
	for _, c := range []struct {
		reply reply
		kind  cloud.Kind
		words string
	}{
		{refused(401, "AuthFailure", "no"), cloud.Login, "store valid keys in the secret /cloud/aws"},
		{refused(403, "SignatureDoesNotMatch", "it should have been "+testKey), cloud.Login, "valid keys"},
		{refused(400, "RequestExpired", "late"), cloud.Login, "clocks"},
		{refused(403, "UnauthorizedOperation", "Encoded message"), cloud.Permission, "ec2:RunInstances"},
		{refused(403, "UnauthorizedOperation", "User x is not authorized to perform: iam:PassRole on y"), cloud.Permission, "iam:PassRole"},
		{refused(503, "RequestLimitExceeded", "slow down"), cloud.Throttled, "again later"},
		{refused(400, "VcpuLimitExceeded", "32 are allowed."), cloud.Quota, "(VcpuLimitExceeded: 32 are allowed): ask for more"},
		{refused(400, "MaxSpotInstanceCountExceeded", ""), cloud.Quota, "Service Quotas"},
		{refused(500, "InsufficientInstanceCapacity", "none in a"), cloud.Capacity, "other types or zones"},
		{refused(400, "Unsupported", "not in a"), cloud.Capacity, "other types or zones"},
		{refused(400, "SpotMaxPriceTooLow", ""), cloud.Capacity, "pricePerHour"},
		{refused(400, "InvalidParameterValue", "bad: "+encoded+" "+testKey), cloud.Invalid, "bad: (secret) (secret)"},
		{refused(400, "IdempotentParameterMismatch", ""), cloud.Unsure, "an earlier call"},
		{refused(500, "InternalError", ""), cloud.Unsure, "again later"},
		{reply{status: 502, body: "Bad Gateway"}, cloud.Unsure, "(status 502): it is tried again later"},
		{reply{status: 403, body: "<html>a proxy</html>"}, cloud.Unsure, "status 403"},
		{reply{status: 200, body: "<RunInstancesResponse><instancesSet><it"}, cloud.Unsure, "endpoint"},
		{reply{status: 200, body: "<html></html>"}, cloud.Unsure, "endpoint"},
		{reply{err: io.ErrUnexpectedEOF}, cloud.Unsure, "has not answered ec2:RunInstances (unexpected EOF)"},
		{reply{err: context.DeadlineExceeded}, cloud.Unsure, "in time"},
		{reply{err: &net.OpError{Op: "read", Err: syscall.ECONNRESET}}, cloud.Unsure, "reset"},
		{reply{err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}, cloud.Unreachable, "connection refused"},
	} {
		p, f := opened(t, testPool())
		f.on("RunInstances", c.reply)
		_, err := p.Start(t.Context(), launch)
		if wantRefusal(t, err, c.kind, c.words); len(f.calls) != 1 || err != nil && strings.Contains(err.Error(), testKey) {
			t.Errorf("%d calls, and %v", len(f.calls), err)
		}
	}
}

func TestTooMuchUserDataIsNotSent(t *testing.T) {
	p, _ := opened(t, testPool())
	_, err := p.Start(t.Context(), cloud.Launch{UserData: strings.Repeat("x", maxUserData+1)})
	wantRefusal(t, err, cloud.Invalid, "fewer settings")
}

func TestAListHasEveryPageAndOnlyThePoolsMachines(t *testing.T) {
	p, f := opened(t, testPool())
	spot := instance("i-1", "running", "burst", element("instanceLifecycle", "spot"))
	f.ec2("DescribeInstances",
		reservations(spot, instance("i-2", "stopped", "burst"))+element("nextToken", "two"),
		reservations()+element("nextToken", "three"),
		reservations(spot, instance("i-3", "shutting-down", "burst"), instance("i-5", "running", "other"), instance("i-6", "running", ""),
			instance("i-4", "terminated", "burst", element("stateReason", element("message", "Server.SpotInstanceTermination")))))
	f.ec2("DescribeSpotInstanceRequests", element("spotInstanceRequestSet", element("item", element("instanceId", "i-1"),
		element("status", element("code", "marked-for-termination"), element("updateTime", "2026-06-01T12:00:00.000Z")))))
	got, err := p.List(t.Context())
	want := []cloud.Instance{
		{ID: "i-1", Rental: "r-i-1", NoticeAt: dcos.TimeOf(time.Date(2026, 6, 1, 12, 2, 0, 0, time.UTC))},
		{ID: "i-2", Rental: "r-i-2", State: cloud.Failed, Cause: "it was stopped"},
		{ID: "i-3", Rental: "r-i-3", State: cloud.Ending},
		{ID: "i-4", Rental: "r-i-4", State: cloud.Gone, Cause: "Server.SpotInstanceTermination"},
	}
	if diff := cmp.Diff(want, got.Instances); err != nil || diff != "" {
		t.Fatalf("%v\n%s", err, diff)
	}
	wantParameters(t, f.sent("DescribeInstances")[2], map[string]string{
		"NextToken": "three", "Filter.1.Name": "tag:dcos-cluster", "Filter.1.Value.1": "c1", "Filter.2.Name": "tag:dcos-pool", "Filter.2.Value.1": "burst",
	})
}

func TestAMachineThatWasStoppedAndStartedKeepsItsAge(t *testing.T) {
	p, f := opened(t, testPool())
	f.ec2("DescribeInstances", reservations(instance("i-1", "running", "burst", element("launchTime", "2026-06-02T12:00:00.000Z"),
		element("networkInterfaceSet", element("item", element("attachment", element("attachTime", "2026-06-01T12:00:00.000Z")))))))
	got, err := p.List(t.Context())
	want := []cloud.Instance{{ID: "i-1", Rental: "r-i-1", StartedAt: dcos.TimeOf(time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC))}}
	if diff := cmp.Diff(want, got.Instances); err != nil || diff != "" {
		t.Fatalf("%v\n%s", err, diff)
	}
}

func TestAListIsNeverAPart(t *testing.T) {
	page := reply{status: 200, body: element("DescribeInstancesResponse", reservations(instance("i-1", "running", "burst")), element("nextToken", "more"))}
	for words, second := range map[string]reply{
		"InternalError":  refused(500, "InternalError", ""),
		"cannot be read": {status: 200, body: page.body[:len(page.body)/2]},
		"is no list":     {status: 200, body: "<DescribeInstancesResponse></DescribeInstancesResponse>"},
		"200 pages":      page,
	} {
		p, f := opened(t, testPool())
		f.on("DescribeInstances", page, second)
		got, err := p.List(t.Context())
		if wantRefusal(t, err, cloud.Unsure, words); len(got.Instances) > 0 {
			t.Errorf("%s: got %+v", words, got)
		}
	}
}

func TestOnlyALiveMachineOfThePoolIsTerminated(t *testing.T) {
	for _, c := range []struct {
		listed  string
		calls   int
		refusal string
	}{
		{reservations(instance("i-1", "running", "burst")), 1, ""},
		{reservations(instance("i-1", "stopped", "burst")), 1, ""},
		{reservations(instance("i-1", "shutting-down", "burst")), 0, ""},
		{reservations(instance("i-2", "running", "burst")), 0, ""},
		{reservations(), 0, ""},
		{reservations(instance("i-1", "running", "other")), 0, "left alone"},
		{reservations(instance("i-1", "running", "")), 0, "left alone"},
	} {
		p, f := opened(t, testPool())
		f.ec2("DescribeInstances", c.listed)
		f.ec2("TerminateInstances", "")
		if err := p.Stop(t.Context(), "i-1"); err != nil && c.refusal == "" {
			t.Error(err)
		} else if c.refusal != "" {
			wantRefusal(t, err, cloud.Invalid, c.refusal)
		}
		if sent := f.sent("TerminateInstances"); len(sent) != c.calls || c.calls > 0 && sent[0].Get("InstanceId.1") != "i-1" {
			t.Errorf("%s: sent %v", c.listed, sent)
		}
	}
}

func checkable(t *testing.T) (cloud.Provider, *fake) {
	t.Helper()
	pool := testPool()
	pool.Provider.AWS.Subnets = map[string]string{"a": "subnet-a"}
	p, f := opened(t, pool)
	f.ec2("DescribeInstances", reservations(instance("i-1", "running", "burst"), instance("i-2", "terminated", "burst")))
	gpus := element("gpuInfo", element("gpus", element("item", element("manufacturer", "NVIDIA"), element("count", "4"))))
	f.ec2("DescribeInstanceTypes", element("instanceTypeSet", instanceType("m5.large", architecture(), 2, 8192, gpus)))
	f.ec2("DescribeImages", image(architecture()))
	f.ec2("DescribeSubnets", element("subnetSet", element("item", element("availabilityZone", "a"))))
	f.on("RunInstances", refused(412, "DryRunOperation", ""))
	return p, f
}

func TestACheckFindsSizesAndStartsNothing(t *testing.T) {
	p, f := checkable(t)
	got, err := p.Check(t.Context())
	want := cloud.Offer{Present: 1, Types: []dcos.MachineType{{Name: "m5.large", Size: resource.Set{CPUs: resource.Whole(2), Mem: resource.Whole(8192), GPUs: 4}}}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Fatalf("%v\n%s", err, diff)
	}
	wantParameters(t, f.sent("RunInstances")[0], map[string]string{"DryRun": "true", "SubnetId": "subnet-a"})
}

func TestACheckRefusesWhatCouldNeverStartOrJoin(t *testing.T) {
	for _, c := range []struct{ action, answer, words string }{
		{"DescribeInstanceTypes", "<instanceTypeSet/>", "no type m5.large in eu-central-1"},
		{"DescribeInstanceTypes", element("instanceTypeSet", instanceType("m5.large", "i386", 2, 8192)), "choose a type for"},
		{"DescribeImages", "<imagesSet/>", "no image ami-1"},
		{"DescribeImages", image("i386"), "choose an image for"},
		{"DescribeSubnets", element("subnetSet", element("item", element("availabilityZone", "b"))), "is in b, not in a"},
	} {
		p, f := checkable(t)
		f.ec2(c.action, c.answer)
		_, err := p.Check(t.Context())
		wantRefusal(t, err, cloud.Invalid, c.words)
	}
	p, f := checkable(t)
	f.on("RunInstances", refused(403, "UnauthorizedOperation", ""))
	_, err := p.Check(t.Context())
	wantRefusal(t, err, cloud.Permission, "ec2:RunInstances")
}

// onlyFile leaves the SDK no place to look for a login but one file.
func onlyFile(t *testing.T, text string) {
	t.Helper()
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	file := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", file+".none")
}

func TestAStoredSecretOutranksTheMachinesLogin(t *testing.T) {
	onlyFile(t, "[default]\naws_access_key_id=AKIDFILE\naws_secret_access_key=x\n")
	t.Setenv("AWS_MAX_ATTEMPTS", "5")
	for secret, id := range map[string]string{"/cloud/aws": "AKIDTEST", "": "AKIDFILE"} {
		pool := testPool()
		pool.Provider.Secret = secret
		p, f := opened(t, pool)
		f.on("RunInstances", refused(500, "InternalError", ""))
		if _, err := p.Start(t.Context(), launch); err == nil || len(f.calls) != 1 || !strings.Contains(f.signed, "Credential="+id+"/") {
			t.Errorf("secret %q: %d calls, signed %q: %v", secret, len(f.calls), f.signed, err)
		}
	}
}

func TestAMissingLoginSaysWhereToPutOne(t *testing.T) {
	onlyFile(t, "")
	pool := testPool()
	_, err := open(cloud.Config{Pool: pool, Secret: []byte(`{"AccessKeyId": "a"}`)}, &http.Client{Transport: &fake{t: t}})
	wantRefusal(t, err, cloud.Login, "the secret /cloud/aws is no login to AWS")
	pool.Provider.Secret = ""
	p, _ := opened(t, pool)
	_, err = p.Start(t.Context(), launch)
	wantRefusal(t, err, cloud.Login, "name a secret in the pool")
}

func TestTypesHaveTheRootDiskOfTheImage(t *testing.T) {
	disk := func(device, gib string) string {
		return element("item", element("deviceName", device), element("ebs", element("volumeSize", gib)))
	}
	for disks, gib := range map[string]int64{
		disk("/dev/sdb", "500") + disk("/dev/xvda", "8") + disk("/dev/sdc", "700"): 8,
		element("item", element("deviceName", "/dev/xvda")):                        0, // an instance store
		disk("/dev/xvda", "-1"): 0,
	} {
		p, f := checkable(t)
		f.ec2("DescribeImages", image(architecture(), disks))
		if got, err := p.Check(t.Context()); err != nil || got.Types[0].Size.Disk != resource.Whole(gib<<10) {
			t.Errorf("%s: got %+v, %v, want %d GiB", disks, got.Types, err, gib)
		}
	}
}

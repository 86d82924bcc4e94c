package cosmos

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
)

func TestAPackageIsJudgedByWhatItsAppNeeds(t *testing.T) {
	t.Parallel()
	_, h := setup(t)
	const named = `"labels":{"DCOS_PACKAGE_FRAMEWORK_NAME":"a"}`
	for _, tt := range []struct {
		flag, fields, query string
		status              int
		want                string // in the error or the warning
	}{
		{"true", `"mem":64`, "", 200, ""},
		{"false", named, "", 200, ""},
		{"true", named, "", 200, "may want to start tasks"},
		{"false", `"env":{"MASTER":"leader.mesos:5050"}`, "", 200, "may want to start tasks"},
		{"true", `"env":{"MASTER":"leader.mesos:5050"}`, "", 200, "mesos_trust=/a=USER"},
		{"false", `"env":{"LIBPROCESS_IP":"a"}`, "", 200, "may need libmesos"},
		{"false", `"env":{"ZK":"master.mesos:2181"}`, "", 200, "install the package zookeeper"},
		{"false", `"labels":{"DCOS_COMMONS_API_VERSION":"v1"}`, "", 400, "needs libmesos"},
		{"false", named + `,"env":{"MASTER":"zk://a:2181,b:2181/mesos"}`, "", 400, "give it this address"},
		{"true", `"uris":["http://h/libmesos-bundle.tar.gz"]`, "", 400, "its app has libmesos"},
		{"false", `"maintainer":"someone"`, "", 200, "/maintainer is an unknown field"},
		{"false", `"maintainer":"someone"`, "&strict", 400, "/maintainer: unknown field"},
	} {
		template := base64.StdEncoding.EncodeToString([]byte(`{"id":"a","cmd":"sleep 1",` + tt.fields + `}`))
		w := apitest.Do(h, "POST", "/package/install?dryRun"+tt.query, `{"package":{"packagingVersion":"4.0","name":"own","version":"1","maintainer":"m",
			"description":"d","framework":`+tt.flag+`,"marathon":{"v2AppMustacheTemplate":"`+template+`"}}}`)
		got := w.Header().Get("Warning")
		if w.Code != 200 {
			got = w.Body.String()
		}
		if w.Code != tt.status || !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("framework %s with %s: %d %s, want %d %q", tt.flag, tt.fields, w.Code, got, tt.status, tt.want)
		}
	}
}

func TestAPackageThatNeedsLibmesosIsToldWhatReplacesIt(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"spark": "dcos spark run", "confluent-kafka": "bundled package kafka", "kafka-zookeeper": "bundled package zookeeper", "chronos": "dcos job", "other": "dcos package search",
	} {
		if got := wayForward(name, "libmesos"); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

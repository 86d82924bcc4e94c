package facts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/machine/capped"
)

// Region and zone of a machine come from the configuration or, for what it leaves
// out, from the source that the key fault_domain names.

const (
	locateTimeout = 10 * time.Second
	maxZoneAnswer = 64 << 10 // bytes
	// metadataURL is the same in all three clouds.
	metadataURL = "http://169.254.169.254"
)

// place is a region and a zone in it.
type place struct{ region, zone string }

// Locate fills in the region and zone that the configuration leaves out.
func Locate(ctx context.Context, c *config.Config) error {
	if c.FaultDomain == "" || c.Region != "" && c.Zone != "" {
		return nil
	}
	p, err := placeOf(ctx, c.FaultDomain, metadataURL)
	if err != nil {
		return fmt.Errorf("fault_domain %s: %w: set region and zone, or remove fault_domain", c.FaultDomain, err)
	}
	if c.Region == "" {
		c.Region = p.region
	}
	if c.Zone == "" {
		c.Zone = p.zone
	}
	return nil
}

func placeOf(ctx context.Context, how, metadata string) (place, error) {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	m := metadataAt(metadata)
	switch how {
	case "aws":
		return m.aws(ctx)
	case "gcp":
		return m.gcp(ctx)
	case "azure":
		return m.azure(ctx)
	}
	if !filepath.IsAbs(how) {
		return place{}, fmt.Errorf("%w: expected aws, gcp, azure or the path of a script", dcos.ErrInvalid)
	}
	return scriptPlace(ctx, how)
}

// scriptPlace runs a script and reads its output, which has the format of
// DC/OS' fault-domain-detect.
func scriptPlace(ctx context.Context, path string) (place, error) {
	cmd := exec.CommandContext(ctx, path)
	cmd.WaitDelay = time.Second
	out, stderr := capped.Buffer{Limit: maxZoneAnswer}, capped.Buffer{Limit: 1024}
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		if said := strings.TrimSpace(string(stderr.Bytes)); said != "" {
			err = fmt.Errorf("%w: %s", err, said)
		}
		return place{}, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	var answer struct {
		Domain struct {
			Region struct {
				Name string `json:"name"`
			} `json:"region"`
			Zone struct {
				Name string `json:"name"`
			} `json:"zone"`
		} `json:"fault_domain"`
	}
	err := json.Unmarshal(out.Bytes, &answer)
	if err != nil {
		err = errors.New(input.Explain(out.Bytes, err))
	}
	p := place{answer.Domain.Region.Name, answer.Domain.Zone.Name}
	if err == nil && (p.region == "" || p.zone == "") {
		err = errors.New("the names are missing")
	}
	if err != nil {
		return place{}, fmt.Errorf(`%w: it must print {"fault_domain": {"region": {"name": "..."}, "zone": {"name": "..."}}}: %w`, dcos.ErrInvalid, err)
	}
	return p, nil
}

// metadataService is a client of a cloud's metadata service.
type metadataService struct {
	url    string
	client *http.Client
}

func metadataAt(url string) metadataService {
	return metadataService{url: url, client: &http.Client{
		Transport: &http.Transport{Proxy: nil, DisableKeepAlives: true}, // the metadata service is specific to this machine
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}}
}

// errNoMetadata is the answer of a service that has nothing at a path.
var errNoMetadata = errors.New("status 404 Not Found")

func (m metadataService) ask(ctx context.Context, method, path string, headers ...string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, m.url+path, nil)
	if err != nil {
		return "", err
	}
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := m.client.Do(req)
	if err != nil {
		return "", fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(io.LimitReader(res.Body, maxZoneAnswer))
	if res.StatusCode == http.StatusNotFound {
		err = errNoMetadata
	}
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %s", res.Status)
	}
	if err != nil {
		return "", fmt.Errorf("%w: metadata %s: %w", dcos.ErrUnavailable, path, err)
	}
	return strings.TrimSpace(string(text)), nil
}

func (m metadataService) awsToken(ctx context.Context) (string, error) {
	return m.ask(ctx, http.MethodPut, "/latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds", "60")
}

func (m metadataService) aws(ctx context.Context) (place, error) {
	token, err := m.awsToken(ctx)
	if err != nil {
		return place{}, err
	}
	var p place
	if p.region, err = m.ask(ctx, http.MethodGet, "/latest/meta-data/placement/region", "X-aws-ec2-metadata-token", token); err == nil {
		p.zone, err = m.ask(ctx, http.MethodGet, "/latest/meta-data/placement/availability-zone", "X-aws-ec2-metadata-token", token)
	}
	return named("aws", p, err)
}

func (m metadataService) gcp(ctx context.Context) (place, error) {
	// projects/123456789/zones/europe-west1-b
	text, err := m.ask(ctx, http.MethodGet, "/computeMetadata/v1/instance/zone", "Metadata-Flavor", "Google")
	p := place{zone: text[strings.LastIndexByte(text, '/')+1:]}
	p.region = p.zone[:max(0, strings.LastIndexByte(p.zone, '-'))]
	return named("gcp", p, err)
}

func (m metadataService) azure(ctx context.Context) (place, error) {
	text, err := m.ask(ctx, http.MethodGet, "/metadata/instance/compute?api-version=2021-02-01", "Metadata", "true")
	if err != nil {
		return place{}, err
	}
	var answer struct{ Location, Zone, PlatformFaultDomain string }
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		return place{}, fmt.Errorf("%w: metadata: %w", dcos.ErrUnavailable, err)
	}
	p := place{answer.Location, answer.Zone}
	if p.zone == "" { // regions without zones have fault domains
		p.zone = answer.PlatformFaultDomain
	}
	return named("azure", p, nil)
}

// named prefixes region and zone with the cloud's name, as DC/OS does.
func named(cloud string, p place, err error) (place, error) {
	if err == nil && (p.region == "" || p.zone == "" || len(p.region)+len(p.zone) > 256) {
		err = fmt.Errorf("%w: invalid region %.80q or zone %.80q", dcos.ErrUnavailable, p.region, p.zone)
	}
	if err != nil {
		return place{}, err
	}
	return place{cloud + "/" + p.region, cloud + "/" + p.zone}, nil
}

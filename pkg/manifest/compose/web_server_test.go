package compose

import (
	"path/filepath"
	"testing"
)

func TestShipTheHostNameLeadsToTheApplication(t *testing.T) {
	t.Parallel()
	for services, port := range map[string]uint16{
		`admin: {image: a, ports: ["5050:80"]}, web: {build: ., ports: ["3000:3000"]}`:              0,
		`admin: {image: a, ports: ["127.0.0.1:5050:80"]}, web: {image: a, ports: ["3000:3000"]}`:    0,
		`api: {build: ., expose: [80]}, web: {image: a, ports: ["8080:8080"], depends_on: ["api"]}`: 0,
		`admin: {image: a, ports: ["5050:80"]}, web: {image: a, ports: ["8081:80"]}`:                8081,
	} {
		file := filepath.Join(folder(t, oneFile("services: {"+services+"}")), "compose.yaml")
		if got, _, err := WebServer(t.Context(), Options{Files: []string{file}}, port); got != "web" {
			t.Errorf("%s: got %q, %v", services, got, err)
		}
	}
}

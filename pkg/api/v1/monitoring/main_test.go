package monitoring_test

import (
	"testing"

	v1 "github.com/dcos-go/dcos/pkg/api/v1"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
)

func TestMain(m *testing.M) { v1test.Main(m, v1.Routes) }

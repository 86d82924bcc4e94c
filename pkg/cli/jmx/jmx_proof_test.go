//go:build proof

package jmx

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// startJava starts a JVM whose JMX wants a login, and returns the port.
func startJava(t *testing.T) uint16 {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port, dir := l.Addr().(*net.TCPAddr).Port, t.TempDir()
	l.Close()
	for name, content := range map[string]string{
		"passwords": "reader right\n", "access": "reader readonly\n",
		"Idle.java": "class Idle { public static void main(String[] a) throws Exception { System.out.println(); Thread.sleep(600000); } }",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args := []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:ActiveProcessorCount=3", "-Djava.rmi.server.hostname=127.0.0.1"}
	for _, s := range []string{fmt.Sprint("port=", port), "host=127.0.0.1", "ssl=false", "password.file=passwords", "access.file=access"} {
		args = append(args, "-Dcom.sun.management.jmxremote."+s)
	}
	cmd := exec.CommandContext(t.Context(), "java", append(args, "Idle.java")...)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	out, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	return uint16(port)
}

func TestDataNumbersAreReadFromARealJVM(t *testing.T) {
	ctx, port := t.Context(), startJava(t)
	for _, login := range [][]string{nil, {"reader", "wröng"}} {
		if _, err := Open(ctx, port, login); err == nil || !strings.Contains(err.Error(), "SecurityException") {
			t.Errorf("login %q: %v", login, err)
		}
	}
	s, err := Open(ctx, port, []string{"reader", "right"})
	if err != nil {
		t.Fatal(err)
	}
	const system, runtime = "java.lang:type=OperatingSystem", "java.lang:type=Runtime"
	for _, c := range []struct {
		bean, attribute string
		least, most     float64
	}{
		{system, "AvailableProcessors", 3, 3},
		{system, "SystemLoadAverage", 0, 1e4},
		{runtime, "StartTime", 1e12, 1e13},
		{"java.lang:type=Threading", "ThreadCpuTimeSupported", 1, 1},
	} {
		if n, err := s.Number(ctx, c.bean, c.attribute); err != nil || n < c.least || n > c.most {
			t.Errorf("%+v: %v, %v", c, n, err)
		}
	}
	if _, err := s.Number(ctx, "no:type=Such", "Value"); !errors.Is(err, ErrNoBean) {
		t.Errorf("a missing bean: %v", err)
	}
	if n, err := s.Number(ctx, runtime, "Name"); err == nil {
		t.Errorf("a text is read as %v", n)
	}
	s.Close(ctx)
	if _, err := s.Number(ctx, runtime, "StartTime"); err == nil {
		t.Error("the session outlives Close")
	}
}

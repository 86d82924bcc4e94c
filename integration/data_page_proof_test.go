//go:build proof

package integration

import "testing"

// Figures are read, and a volume is backed up, moved and restored, in the browser.
func TestDataPage(t *testing.T) {
	c := newCluster(t, 1, 2)
	for _, h := range c.all() {
		mustRun(t, h, "sh", "-c", "echo 'host_paths: [/srv]' >>/etc/dcos/config.yaml")
	}
	target := backupDisk(t)
	for _, h := range c.agents {
		if err := h.Share(target); err != nil {
			t.Fatal(err)
		}
		mustRun(t, h, "sh", "-ec", `mkdir -p /mnt/a /srv/backups; mount --bind `+target+` /srv/backups; mount -t tmpfs -o size=32m disk /mnt/a
			echo 'disks: ["mount:/mnt/a:fast", "path:/mnt/absent"]' >>/etc/dcos/config.yaml`)
	}
	for _, h := range c.all() {
		mustRun(t, h, "systemctl", "restart", "dcos")
	}
	c.mustBeHealthy(t)
	for name, locked := range map[string]string{"open": "false", "safe": "true"} {
		spec := gaugedPackage + "\nsecurity: {enabled: " + locked + "}"
		c.mustDcos(t, "package", "install", putPackage(t, t.TempDir(), name, map[string]string{"service.yaml": spec}), "--yes")
	}
	c.browse(t, "data", nil)
}

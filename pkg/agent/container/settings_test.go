package container

import (
	"testing"
)

func TestKillsAreFoundInTheKernelsLogByTheirGroup(t *testing.T) {
	t.Parallel()
	log := `6,1,1,-;oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=a,mems_allowed=0,oom_memcg=/x/dcos/n-1/other,task_memcg=/x/dcos/n-1/other,task=other,pid=1,uid=0
3,2,2,-;Memory cgroup out of memory: Killed process 1 (other) total-vm:9kB, anon-rss:9kB, file-rss:0kB, shmem-rss:0kB, UID:0 pgtables:76kB oom_score_adj:0
6,3,3,-;oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=a,mems_allowed=0,oom_memcg=/x/dcos/n-1/mine,task_memcg=/x/dcos/n-1/mine,task=a, b,pid=42,uid=0
3,4,4,-;Memory cgroup out of memory: Killed process 42 (a, b) total-vm:90000kB, anon-rss:30000kB, file-rss:720kB, shmem-rss:0kB, UID:0 pgtables:76kB oom_score_adj:0
3,5,5,-;Memory cgroup out of memory: Killed process 7 (x) total-vm:90000kB, anon-rss:1kB, file-rss:0kB, shmem-rss:0kB
garbage
`
	if k, ok := lastKill([]byte(log), "/dcos/n-1/mine"); !ok || k.String() != "process a, b (pid 42 on the host) was killed and held 30.0 MiB" {
		t.Errorf("found %t, %s", ok, k)
	}
	if k, ok := lastKill([]byte(log), "/dcos/n-1/nobody"); ok {
		t.Errorf("found %s", k)
	}
}

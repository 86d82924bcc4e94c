# One entry for each row of `dcos bench`: atMost, atLeast, or budget: none. With a floor, atMost is a multiple of its time.
rows:
  - name: dev-start
    what: dcos dev from start to the first task running
    unit: s
    atMost: 2
  - name: submit-start
    what: submit to process start, command task, idle cluster, p50
    unit: ms
    floor: container
    atMost: 5
  - name: image-start
    what: the same, task with an image that the node has
    unit: ms
    floor: container
    atMost: 15
  - name: image-pull
    what: the same, first task of an image of 100 MB, pulled from loopback and unpacked
    unit: s
    floor: disk
    atMost: 1000
  - name: exec-true
    what: exec of true in a command task, over the API, p50
    unit: ms
    floor: container
    atMost: 4
  - name: run-true
    what: dcos run -- true, from the start of the process to its exit, p50
    unit: ms
    budget: none
  - name: run-overhead
    what: run-true divided by submit-start on the same cluster
    unit: times
    atMost: 2
  - name: job-runs
    what: runs of a trivial job that one node finishes
    unit: /s
    budget: none
  - name: run-history
    what: memory that 100,000 finished runs add to a master
    unit: MB
    atMost: 50
  - name: apply-unchanged
    what: dcos apply of 1,000 files with unchanged apps, the whole command
    unit: s
    atMost: 1
  - name: alert-delay
    what: from the write that causes a problem to its alert at a webhook
    unit: s
    atMost: 5
  - name: task-memory-20
    what: memory added per running task, all dcos processes, 20 tasks
    unit: MB
    atMost: 0.3
  - name: task-memory-100
    what: the same, 100 tasks
    unit: MB
    atMost: 0.3
  - name: agent-rss
    what: idle agent, resident memory
    unit: MB
    atMost: 30
  - name: agent-cpu
    what: idle agent, share of a core
    unit: "%"
    floor: wakeup
    atMost: 6
  - name: agent-rss-500
    what: agent with 500 running tasks, resident memory
    unit: MB
    atMost: 60
  - name: agent-cpu-500
    what: the same, share of a core
    unit: "%"
    floor: wakeup
    atMost: 50
  - name: shim-memory
    what: the same, memory of each task's shim
    unit: MB
    atMost: 0.15
  - name: log-throughput
    what: log output of one task, with rotation
    unit: MB/s
    floor: disk
    atMost: 1
  - name: binary-size
    what: this binary
    unit: MB
    atMost: 70
  - name: decide-one-app
    what: placements decided, 1 app of 10,000 on 5,000 nodes, scheduler only
    unit: /s
    budget: none
  - name: decide-20-apps
    what: placements decided, 20 apps of 500 on 5,000 nodes, scheduler only
    unit: /s
    budget: none
  - name: decide-spread
    what: placements decided, 1 app of 10,000 spread over zones and a constraint
    unit: /s
    budget: none
  - name: commit-one-app
    what: placements committed, fsynced and applied, 1 master, 5,000 nodes, 1 app of 10,000
    unit: /s
    floor: https
    atMost: 0.5
  - name: commit-20-apps
    what: the same, 20 apps of 500
    unit: /s
    floor: https
    atMost: 0.5
  - name: commit-spread
    what: the same, 1 app of 10,000 spread over zones and a constraint
    unit: /s
    floor: https
    atMost: 0.5
  - name: read-app
    what: reads of a single app over HTTPS, linearizable, 1 master
    unit: /s
    floor: https
    atMost: 3
  - name: write-app
    what: apps created over HTTPS, 1 master
    unit: /s
    floor: https
    atMost: 8
  - name: write-3-masters
    what: apps created over HTTPS, 3 masters, through the leader
    unit: /s
    floor: https
    atMost: 20
  - name: team-read-app
    what: read-app among 200 teams, over an administrator's in a small cluster
    unit: times
    atMost: 1.1
  - name: team-list
    what: a team's list of tasks among 200 teams, over that of the only team
    unit: times
    atMost: 1.25
  - name: fleet-cpu
    what: 5,000 idle agents on the master, share of a core
    unit: "%"
    floor: wakeup
    atMost: 250
  - name: list-page
    what: pages of 100 from a list of 5,000 nodes
    unit: /s
    floor: https
    atMost: 10
  - name: list-whole
    what: complete lists of 5,000 nodes
    unit: /s
    floor: https
    atMost: 300
  - name: fleet-one-app
    what: POST of 1 app of 10,000 to the last task reported running by 5,000 simulated agents, 1 master
    unit: /s
    floor: https
    atMost: 4
  - name: fleet-20-apps
    what: the same, 20 apps of 500
    unit: /s
    floor: https
    atMost: 5
  - name: fleet-spread
    what: the same, 1 app of 10,000 spread over zones and a constraint
    unit: /s
    floor: https
    atMost: 4
  - name: fleet-batch
    what: the same, 1,000 apps of 1 task
    unit: /s
    budget: none
  - name: fleet-churn
    what: task ends and starts, scaling 10,000 tasks down by half and back
    unit: /s
    budget: none
  - name: fleet-memory
    what: master's resident memory, 5,000 agents and 50,000 tasks
    unit: MB
    atMost: 400
  - name: fleet-reconnect
    what: end of the old leader to 5,000 agents with a session to the new one
    unit: s
    floor: https
    atMost: 400000
  - name: steered-cpu
    what: scaling and sizing 10,000 apps on 5,000 agents, more of a core on the leader
    unit: "%"
    atMost: 10
  - name: steered-memory
    what: the same, more memory on the leader
    unit: MB
    atMost: 100
  - name: offer-pass
    what: slowest pass that offers 5,000 nodes to 200 frameworks, without the API
    unit: ms
    atMost: 200
  - name: framework-offer
    what: a framework's KILL to the offer of what the task held, 5,000 agents, p50
    unit: ms
    atMost: 20
  - name: framework-launch
    what: a framework's tasks, offered to running and acknowledged, 50,000 on 5,000 agents
    unit: /s
    floor: https
    atMost: 10
  - name: framework-memory
    what: master's resident memory, 5,000 agents and 200 frameworks with 10,000 tasks
    unit: MB
    atMost: 600
  - name: vip-connect
    what: a TCP connection through a virtual IP, against a direct one
    unit: times
    atMost: 1.1
  - name: vip-change
    what: request that withdraws a backend to the last of 5,000 watchers, 5,000 virtual IPs
    unit: s
    atMost: 1
  - name: vip-work
    what: master's CPU for a change with 10 watchers, 5,000 agents against 500
    unit: times
    atMost: 2
  - name: failover-killed
    what: leader's process killed to the next accepted write, 3 masters, p50
    unit: s
    atMost: 0.1
  - name: failover-killed-p99
    what: the same, p99
    unit: s
    atMost: 2
  - name: failover-silent
    what: leader silent to the next accepted write, p50
    unit: s
    atMost: 2
  - name: pool-call
    what: POST of an app that fits nowhere to the call of the pool's provider
    unit: s
    atMost: 1
  - name: pool-plan
    what: choosing among 13 types in 3 zones for 340 mixed tasks, beside 5,000 nodes
    unit: ms
    atMost: 350
  - name: pool-cost
    what: price of the machines on which 340 mixed tasks run, over a proven lower bound
    unit: times
    atMost: 1.02
  - name: pool-steady
    what: rented machines that an hour of steady load replaces
    unit: machines
    atMost: 0
  - name: pool-waves
    what: cost of a replayed day of waves, over a lower bound for machines sized for its peak
    unit: times
    atMost: 0.5
  - name: million-memory
    what: resident memory with 1,000,000 tasks
    unit: MB
    atMost: 1500
  - name: million-snapshot
    what: snapshot of 1,000,000 tasks
    unit: s
    floor: disk
    atMost: 600
  - name: million-restart
    what: restart with 1,000,000 tasks, from the snapshot and the log after it
    unit: s
    floor: map
    atMost: 10

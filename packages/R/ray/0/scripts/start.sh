#!/bin/sh
# Usage: start.sh POD INDEX MEM PERCENT ARGUMENT... -- runs a node of Ray. MEM is its memory in MiB,
# of which PERCENT hold objects. The arguments are for `ray start`.
set -eu
export RAY_NODE_TYPE_NAME="$1" RAY_CLOUD_INSTANCE_ID="$1-$2"
objects=$(($3 * $4 / 100))
memory=$(($3 - objects))
shift 4

# The machine's address, or in a team the task's own. Nothing is sent.
address=$(python -c '
import os, socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.connect((os.environ["DCOS_IP"], 9))
print(s.getsockname()[0])')

# With 0, the kernel chooses a free port.
exec ray start --block --node-ip-address "$address" --node-name "$RAY_CLOUD_INSTANCE_ID" \
	--memory $((memory << 20)) --object-store-memory $((objects << 20)) --object-spilling-directory "$MESOS_SANDBOX/spilled" \
	--min-worker-port 0 --max-worker-port 0 --dashboard-agent-listen-port 0 "$@"

"""A node provider for Ray's autoscaler that only keeps a list of workers, which dcos reads.

The autoscaler adds a worker for demand that fits nowhere, and removes one only after Ray
has drained it. The list is lost with the head, like all else that Ray knows.
"""

import http.server
import itertools
import random
import threading

from ray.autoscaler.node_provider import NodeProvider
from ray.autoscaler.tags import NODE_KIND_HEAD, TAG_RAY_NODE_KIND, TAG_RAY_USER_NODE_TYPE

HEAD = "head-0"


class Provider(NodeProvider):
    def __init__(self, provider_config, cluster_name):
        super().__init__(provider_config, cluster_name)
        self.lock = threading.Lock()
        self.tags = {HEAD: {TAG_RAY_NODE_KIND: NODE_KIND_HEAD, TAG_RAY_USER_NODE_TYPE: "head"}}
        # The workers of an earlier head are of no use, so their names should not come up again.
        self.numbers = itertools.count(random.randrange(1000))
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            timeout = 5

            def do_GET(self):
                text = "".join(name + "\n" for name in provider.non_terminated_nodes({}) if name != HEAD).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            def log_message(self, *args):
                pass

        server = http.server.ThreadingHTTPServer(("", provider_config["port"]), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def non_terminated_nodes(self, tag_filters):
        with self.lock:
            return [name for name, tags in self.tags.items() if tag_filters.items() <= tags.items()]

    def is_running(self, node_id):
        return node_id in self.tags

    def is_terminated(self, node_id):
        return node_id not in self.tags

    def node_tags(self, node_id):
        return self.tags.get(node_id, {})

    def create_node(self, node_config, tags, count):
        with self.lock:
            for _ in range(count):
                self.tags[f"{tags[TAG_RAY_USER_NODE_TYPE]}-{next(self.numbers)}"] = dict(tags)

    def terminate_node(self, node_id):
        with self.lock:
            self.tags.pop(node_id, None)

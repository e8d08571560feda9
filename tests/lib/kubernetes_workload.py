"""The workload of tests/system/kubernetes, and the record of what the API server acknowledged."""

import base64
import collections
import contextlib
import itertools
import json
import os
import threading
import time
import traceback

import background
from kubernetes_cluster import NETWORK_ERRORS, ResponseError, wait_until

NAMESPACE = "/api/v1/namespaces/load"
MAPS = f"{NAMESPACE}/configmaps"
DEPLOYMENTS = "/apis/apps/v1/namespaces/load/deployments"
REPLICAS = 10


def version(item):
    return int(item["metadata"]["resourceVersion"])


def versions(items):
    return {item["metadata"]["name"]: version(item) for item in items}


def create_objects(api):
    """Create nodes without kubelets, and a deployment whose pods can be scheduled on them."""
    api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "load"}})
    capacity = {"cpu": "64", "memory": "256Gi", "pods": "500"}
    for number in range(3):
        api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"node{number}"},
                                           "status": {"capacity": capacity, "allocatable": capacity}})
    pod = {"containers": [{"name": "web", "image": "example.invalid/web"}],
           "tolerations": [{"operator": "Exists"}], "terminationGracePeriodSeconds": 0}
    api.call("POST", DEPLOYMENTS, {"metadata": {"name": "web"}, "spec": {
        "replicas": REPLICAS, "revisionHistoryLimit": 2, "strategy": {"type": "Recreate"},
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": pod}}})
    api.call_once("POST", f"{NAMESPACE}/secrets", {"metadata": {"name": "large"}})


def finish_deletions(api, pods):
    """Remove terminating pods, as a kubelet would. A fault can interrupt a pod's deletion."""
    for metadata in (pod["metadata"] for pod in pods):
        if "deletionTimestamp" in metadata:
            try:
                api.call_once("DELETE", f"{NAMESPACE}/pods/{metadata['name']}")
            except ResponseError as error:
                if error.status != 404:
                    raise


def begin_rollout(api):
    """Replace all pods. Return a function that tells whether the new pods have been scheduled."""
    label = os.urandom(6).hex()
    api.call_once("PATCH", f"{DEPLOYMENTS}/web",
                  {"spec": {"template": {"metadata": {"labels": {"rollout": label}}}}})

    def is_done():
        pods = api.call_once("GET", f"{NAMESPACE}/pods")["items"]
        finish_deletions(api, pods)
        return REPLICAS <= sum(pod["metadata"]["labels"].get("rollout") == label
                               and "nodeName" in pod["spec"] for pod in pods)

    return is_done


class Workload:
    """Threads that use the API server until they are stopped. The record spans several runs.

    states      for each ConfigMap, what it may contain: (text, resource version), with the version
                None if the write is in doubt, or None if the ConfigMap may be absent
    errors      (time, text) for each failed request; these are acceptable during a fault
    violations  results that are wrong at any time
    """

    def __init__(self, api):
        self.api, self.names, self.states = api, itertools.count(), {}
        self.stopping, self.store, self.threads = threading.Event(), None, []
        self.errors, self.violations, self.counts = [], [], collections.Counter()
        self.writes, self.events, self.gaps, self.watched = [], set(), [], 0
        self.last_version = 0

    def start(self, store):
        self.store = store
        self.errors, self.violations, self.counts = [], [], collections.Counter()
        self.writes, self.events, self.gaps = [], set(), []
        self.watched = version(self.api.call_once("GET", MAPS))
        self.stopping.clear()
        steps = [(self.write_map, 0.3)] * 3 + [(self.roll_out, 3), (self.compare_with_store, 2),
                                               (self.write_secret, 10), (self.page_events, 10)]
        self.threads = [background.start(self.repeat, *step) for step in steps]
        background.start(self.watch, self.threads)

    def stop(self):
        """Stop the threads, and wait until the watch has reached the last write."""
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        last = max((written for _, written in self.writes), default=0)
        wait_until("the watch has caught up", lambda: self.watched >= last)
        self.threads = []

    @contextlib.contextmanager
    def recording_errors(self, name):
        try:
            yield
        except NETWORK_ERRORS as error:
            self.errors.append((time.monotonic(), f"{name}: {error!r}"))
            time.sleep(0.2)
        except Exception:  # A thread must not end unnoticed.
            self.violations.append(traceback.format_exc())
            time.sleep(1)

    def repeat(self, step, pause):
        while not self.stopping.is_set():
            with self.recording_errors(step.__name__):
                step()
                self.counts[step.__name__] += 1
            self.stopping.wait(pause)

    def write(self, method, path, name, metadata):
        """Create or replace a ConfigMap, record the outcome, and return the resource version."""
        text, earlier = os.urandom(500).hex(), self.last_version
        self.states.setdefault(name, {None}).add((text, None))
        written = version(self.api.call(method, path, {"metadata": dict(metadata, name=name),
                                                       "data": {"text": text}}))
        self.states[name] = {(text, written)}
        self.writes.append((name, written))
        if written <= earlier:
            self.violations.append(f"{name} got version {written} after version {earlier} was issued")
        self.last_version = max(self.last_version, written)
        return written

    def write_map(self):
        """Create, update and list a new ConfigMap, and usually delete it. An error abandons it."""
        number = next(self.names)
        name = f"map-{number}"
        created = self.write("POST", MAPS, name, {})
        updated = self.write("PUT", f"{MAPS}/{name}", name, {"resourceVersion": str(created)})
        listed = versions(self.api.call("GET", f"{MAPS}?fieldSelector=metadata.name%3D{name}")["items"])
        if listed != {name: updated}:
            self.violations.append(f"a list shows {listed} after {name} got version {updated}")
        if number % 8:
            self.states[name].add(None)
            self.api.call("DELETE", f"{MAPS}/{name}")
            self.states[name] = {None}

    def write_secret(self):
        """Update an object that is close to the size limit."""
        data = base64.b64encode(os.urandom(950_000)).decode()
        self.api.call_once("PATCH", f"{NAMESPACE}/secrets/large", {"data": {"random": data}})

    def roll_out(self):
        is_done = begin_rollout(self.api)
        while not is_done():
            if self.stopping.wait(1):
                return
        self.counts["rollouts"] += 1

    def compare_with_store(self):
        """Compare a list from the watch cache with the keys of one member at the same revision."""
        listed = self.api.call_once("GET", MAPS)
        member = self.store.members[self.counts["comparisons tried"] % 3]
        self.counts["comparisons tried"] += 1
        kvs = member.range("/registry/configmaps/load/", revision=version(listed), keys_only=True)
        stored = {base64.b64decode(kv["key"]).decode().rpartition("/")[2]: int(kv["mod_revision"])
                  for kv in kvs.get("kvs", [])}
        if difference := set(stored.items()) ^ set(versions(listed["items"]).items()):
            self.violations.append(f"the cache and {member.name} differ at revision "
                                   f"{version(listed)}: {sorted(difference)[:10]}")

    def page_events(self):
        """Read events, which have no cache, in pages, and check the number that remains."""
        totals, seen, token = set(), 0, ""
        for _ in range(5):
            page = self.api.call_once("GET", f"{NAMESPACE}/events?limit=20&continue={token}")
            seen += len(page["items"])
            totals.add(seen + page["metadata"].get("remainingItemCount", 0))
            if not (token := page["metadata"].get("continue")):
                break
        if len(totals) != 1:
            self.violations.append(f"the pages of one list add up to different totals: {totals}")

    def watch(self, threads):
        """Follow the ConfigMaps during one run, which is identified by its threads."""
        while self.threads is threads:
            with self.recording_errors("watch"), contextlib.closing(self.api.connect()) as connection:
                # An endless watch would delay the shutdown of the API server.
                connection.request("GET", f"{MAPS}?watch=1&timeoutSeconds=5&resourceVersion={self.watched}")
                response = connection.getresponse()
                if response.status != 200:
                    raise ResponseError(response.status, response.read().decode())
                while (line := response.readline()) and self.threads is threads:
                    self.record_event(json.loads(line))

    def record_event(self, event):
        item = event["object"]
        if event["type"] == "ERROR":
            if item["code"] == 410:
                # The cache was filled again, so the events until now are unavailable.
                now = version(self.api.call_once("GET", MAPS))
                self.gaps.append(range(self.watched + 1, now + 1))
                self.watched = now
            raise ResponseError(item["code"], item["message"])
        if version(item) <= self.watched:
            self.violations.append(f"the watch got version {version(item)} after {self.watched}")
        self.events.add((item["metadata"]["name"], version(item)))
        self.watched = version(item)

    def missed_events(self):
        return [f"no event for {name} at version {written}" for name, written in self.writes
                if (name, written) not in self.events and not any(written in gap for gap in self.gaps)]

    def lost_writes(self):
        """Describe each ConfigMap whose state contradicts an acknowledged write."""
        found = {item["metadata"]["name"]: (item["data"].get("text"), version(item))
                 for item in self.api.call_once("GET", MAPS)["items"]}
        lost = []
        for name, allowed in self.states.items():
            state = found.get(name)
            if state not in allowed and not (state and (state[0], None) in allowed):
                expected = [entry[1] if entry else "absent" for entry in allowed]
                lost.append(f"{name}: found {state[1] if state else 'nothing'}, expected {expected}")
        return lost

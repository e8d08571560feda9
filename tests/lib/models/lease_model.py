#!/usr/bin/python3
"""Runs commands and runbooks on a paxosd that has room for only 50 more long leases.

    lease_model.py SEED

The model fills the store that HOLDFAST_STORE names with leases until one is refused, and revokes
50 of them. It then stores ten times that number of results with --keep-for. The commands record
their effects in a file, outside the store. The model requires that:

- every call succeeds, has its effect once, and is replayed until its result expires;
- locks can be taken, whatever their TTL;
- dcount counts exactly the calls that it reports as successful;
- after --keep-for has passed, a command runs again, and `once gc` frees every result.

The exit status is 1 at the first contradiction.
"""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import random
import socket
import subprocess
import sys
import urllib.parse
import urllib.request

PATIENCE = 600  # seconds; the bound of every wait
CAPACITY = 50
LOAD = 10 * CAPACITY
CONNECTIONS, PIPELINED = 100, 50
KEEP_DAYS = 90
COMMAND = 'echo "$0" >>effects; echo "$0"'
RUNBOOK = f"once step work -- sh -c '{COMMAND}' \"$0\""


def require(condition, text):
    if not condition:
        sys.exit(f"contradiction: {text}")


def tool(*argv, statuses=(0,), days=0):
    """Run a client of the store, with a clock that is `days` ahead."""
    clock = ["faketime", "-f", f"+{days}d"] if days else []
    done = subprocess.run([*clock, *argv], stdin=subprocess.DEVNULL, text=True,
                          capture_output=True, timeout=PATIENCE, check=False)
    require(done.returncode in statuses, f"{argv} exits with {done.returncode}: {done.stderr}")
    return done


def fill_store(url):
    """Grant long leases until the store refuses one. This takes about a million requests."""
    body = json.dumps({"TTL": KEEP_DAYS * 86400})
    request = (f"POST /v3/lease/grant HTTP/1.1\r\nHost: {url.netloc}\r\n"
               f"Content-Length: {len(body)}\r\n\r\n{body}").encode()
    peers = [socket.create_connection((url.hostname, url.port), PATIENCE)
             for _ in range(CONNECTIONS)]
    is_full = False
    while not is_full:
        for peer in peers:
            peer.sendall(request * PIPELINED)
        for peer in peers:
            responses = b""
            while responses.count(b"HTTP/1.1 ") < PIPELINED:
                piece = peer.recv(1 << 16)
                require(piece, f"the store has closed a connection: {responses[-300:]}")
                responses += piece
            is_full |= b"HTTP/1.1 429" in responses
    for peer in peers:
        peer.close()


def leave_room():
    """Fill the store so that it grants exactly CAPACITY more long leases."""
    url = urllib.parse.urlsplit(os.environ["HOLDFAST_STORE"])

    def succeeds(verb, **fields):
        with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=PATIENCE)) as peer:
            peer.request("POST", f"/v3/lease/{verb}", json.dumps(fields))
            return peer.getresponse().status == 200

    spare = list(range(1, CAPACITY + CONNECTIONS + 1))
    require(all(succeeds("grant", ID=n, TTL=86400) for n in spare), "a first grant is refused")
    fill_store(url)
    # Concurrent grants may have passed the limit, by at most one for each connection.
    while not succeeds("grant", TTL=86400):
        require(succeeds("revoke", ID=spare.pop()), "a revocation is refused")
    for _ in range(CAPACITY):
        require(succeeds("revoke", ID=spare.pop()), "a revocation is refused")


def call(key, script, days=0):
    done = tool("once", "-q", "--keep-for", f"{KEEP_DAYS}d", key, "--", "sh", "-c", script, key,
                days=days)
    require(script == RUNBOOK or done.stdout == f"{key}\n", f"{key} prints {done.stdout!r}")


def require_effects(ledger):
    effects = collections.Counter(pathlib.Path("effects").read_text(encoding="ascii").split())
    require(effects == ledger, f"repeated: {effects - ledger}, missing: {ledger - effects}")


def use_other_tools():
    """Run the other users of leases while the store grants no long lease to a result."""
    for ttl in "10s", "2h":
        tool("dlock", "--ttl", ttl, "lock", "--", "true")
    tool("once", "--lost-after", "2h", "--keep-for", "1d", "slow", "--", "true")
    tool("dcount", "incr", "counter")
    status = tool("dcount", "incr", "--id", "call", "counter", statuses=(0, 69)).returncode
    count = int(tool("dcount", "get", "counter").stdout)
    require(count == (2 if status == 0 else 1), f"the count is {count} after status {status}")


def lease_usage():
    """Return the ratio that the alerting rule watches."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(os.environ["HOLDFAST_STORE"] + "/metrics", timeout=PATIENCE) as response:
        values = dict(line.rsplit(" ", 1) for line in response.read().decode().splitlines())
    return int(values["paxosd_store_lease_usage"]) / int(values["paxosd_store_lease_usage_limit"])


def main():
    rng = random.Random(int(sys.argv[1]))
    leave_room()

    scripts = {f"job-{n}": RUNBOOK if rng.random() < 0.1 else COMMAND for n in range(LOAD)}
    ledger = collections.Counter()
    for key, script in scripts.items():
        call(key, script)
        ledger[key] += 1
    use_other_tools()
    require(lease_usage() > 0.99, "the metrics do not show that the store is full")

    # The first results have leases, and the later ones have none.
    sample = ["job-0", *rng.sample(sorted(scripts), 10)]
    sample.append([key for key, script in scripts.items() if script == RUNBOOK][-1])
    tool("once", "gc", days=KEEP_DAYS - 1)
    for key in sample:
        call(key, scripts[key], days=KEEP_DAYS - 1)
    require_effects(ledger)
    for key in set(sample):
        call(key, scripts[key], days=KEEP_DAYS + 1)
        ledger[key] += 1
    require_effects(ledger)

    tool("once", "gc", days=2 * KEEP_DAYS + 2)
    left = tool("paxosctl", "get", "--prefix", "--keys-only", "holdfast/once",
                statuses=(0, 1)).stdout
    require("job-" not in left, f"once gc leaves {left[:300]}")
    tool("dcount", "incr", "--id", "later", "counter")  # once gc has freed the leases too


main()

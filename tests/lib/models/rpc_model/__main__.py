"""A model test of rpc, run by tests/e2e/rpc/model.bats in an empty directory.

    python3 -B tests/lib/models/rpc_model SEED STEPS
    python3 -B tests/lib/models/rpc_model SEED retention

Concurrent clients make random requests to real servers, while clients, servers and job runners are
killed, connections are cut and credentials are revoked. The seed fixes the choices of each client,
but not their timing, so a failure is reported with the lines of the history that led to it.

    record          the command of every method, which records what really ran
    history.py      requests, responses, faults and runs
    hosts.py        servers, proxies and faults
    clients.py      makes requests, and translates each response into a claim
    invariants.py   compares the claims with the runs
    retention.py    the second form: days pass, and a server fills up
"""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import random
import signal
import sys
import threading
import time

sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir, os.pardir))
import background
import clients
import hosts
import invariants
import retention
from history import Claim, History, Request, Revocation

HOST_NAMES = "abcd"
CLIENT_COUNT = 4
RERUN_VERBS = ["call", "fleet", "attach"]


class World:
    def __init__(self, host_names):
        hosts.write_private("key", os.urandom(32).hex())
        hosts.write_private("webhook.secret", hosts.WEBHOOK_SECRET)
        self.history = History()
        self.hosts = {name: hosts.Host(name, self.history) for name in host_names}
        self.revocation_kinds = itertools.cycle(["reload", "restart"])
        self.is_over = threading.Event()

    def release_blocked_commands(self):
        """Kill commands that wait for input from a dead server; see CAVEATS in rpc-serve(1)."""
        suspects = []
        while not self.is_over.wait(0.3):
            blocked = [run for run in self.history.runs() if run.attempt is None and any(
                fault.kind == "server" and fault.host == run.host and fault.end > run.started
                for fault in self.history.faults)]
            for run in blocked:
                if run in suspects:
                    self.hosts[run.host].kill_command(run)
            suspects = blocked


class Actor:
    """Plays random scenarios, each about one new request."""

    def __init__(self, world, seed, name, fault_rate):
        self.world, self.name, self.fault_rate = world, name, fault_rate
        self.rng = random.Random(f"{seed} {name}")
        self.client = clients.Client(world.history)
        self.request_count = 0

    def new_request(self, *methods, key=None):
        rng = self.rng
        self.request_count += 1
        name = f"{self.name}{self.request_count}"
        return Request(name, rng.choice(methods), key=key or name,
                       on_sigterm=rng.choice(["die", "die", "ignore", "linger"]),
                       seconds=rng.choice([0, 0, 0.02, 0.05, 0.2]),
                       lines=rng.choice([0, 1, 10, 100, 20000]),
                       padding=rng.choice([0, 0, 0, 100, 100000]),
                       failing_hosts="".join(h for h in HOST_NAMES if rng.random() < 0.25))

    def any_host(self):
        return self.world.hosts[self.rng.choice(HOST_NAMES)]

    def pause(self):
        """Wait for a random time, which only varies where a fault strikes."""
        time.sleep(self.rng.choice([0.003, 0.02, 0.1]) * self.rng.random())

    def wait_for_run(self, request, host):
        """Give the command a moment to start, and return its run or None."""
        for _ in range(40):
            for run in reversed(self.world.history.runs()):
                if (run.name, run.host) == (request.name, host.name):
                    return run
            time.sleep(0.005)
        return None

    def disturbance(self, request, host, is_webhook=False):
        """Choose what happens to the next exchange. A cut is arranged at once."""
        rng = self.rng
        if rng.random() >= self.fault_rate:
            return clients.Disturbance()
        kind = rng.choice(["cut", "server", "runner"] * 2 + ["client", "timeout"])
        if kind == "cut" or (is_webhook and kind in ("client", "timeout")):
            proxy = host.hook_proxy if is_webhook else host.proxy
            proxy.cut_next(rng.random() < 0.7, rng.randrange(2 if is_webhook else 6),
                           failed_retries=0 if is_webhook else rng.choice([0, 0, 2]))
            return clients.Disturbance()
        if kind == "timeout":
            return clients.Disturbance(timeout=f"{rng.randint(1, 80)}ms")
        awaits_run = rng.random() < 0.5
        server_signal = rng.choice([signal.SIGKILL] * 4 + [signal.SIGTERM])

        def strike():
            run = self.wait_for_run(request, host) if awaits_run else self.pause()
            if kind == "server":
                host.restart(server_signal, self.pause)
            elif kind == "runner":
                host.kill_runner(run, rng)

        client_signal = rng.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGINT])
        return clients.Disturbance(strike, client_signal if kind == "client" else None)

    def concurrently(self, *calls):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return [future.result() for future in [pool.submit(*call) for call in calls]]

    def follow(self, submission):
        """Attach to an accepted job or cancel it. The final audit attaches again."""
        host = self.world.hosts[submission.host]
        for _ in range(self.rng.randrange(3) if submission.job else 0):
            verb = self.client.cancel if self.rng.random() < 0.25 else self.client.attach
            verb(submission, host, self.disturbance(submission.request, host))

    def plain_call(self):
        request, host = self.new_request("work", "serial"), self.any_host()
        self.client.call(request, host, False, self.disturbance(request, host))

    def detached_call(self):
        request, host = self.new_request("work", "serial"), self.any_host()
        self.follow(self.client.detach(request, host, False, self.disturbance(request, host)))

    def shared_key(self):
        """Use one key for calls, jobs, fleets and webhooks: in turn, at once, and on other hosts."""
        rng, client, history = self.rng, self.client, self.world.history
        request, usual_host = self.new_request("work", "serial"), self.any_host()
        number = next(history.numbers)

        def fleet(request, host, is_keyed, disturbance, number):
            return client.fleet(request, [host], is_keyed, number, disturbance, is_resumed=True)

        verbs = rng.sample([client.call, client.detach, fleet], rng.randint(1, 3))
        for _ in range(rng.randint(2, 3)):
            host = usual_host if rng.random() < 0.85 else self.any_host()
            calls = [(rng.choice(verbs), request, host, True, self.disturbance(request, host),
                      number) for _ in range(rng.choice([1, 1, 2]))]
            self.follow(self.concurrently(*calls)[0])
        if rng.random() < 0.3:
            # The sender of webhooks is another caller, so the key must not suppress its request.
            self.webhook_deliveries(self.new_request(request.method, key=request.key), usual_host)
        if any(a.request is request and a.host == usual_host.name and a.claim == Claim.COMPLETED
               for a in history.attempts):
            client.misuse_key(rng.choice(["call", "detach", "fleet"]), request, usual_host, number,
                              changes_input=rng.random() < 0.5)

    def webhook_deliveries(self, request=None, host=None):
        request = request or self.new_request("work", "serial", "stream", "stream")
        host = host or self.any_host()
        number = next(self.world.history.numbers)
        for _ in range(self.rng.randint(1, 3)):
            self.concurrently(*[
                (self.client.deliver, request, host, number, self.disturbance(request, host, True))
                for _ in range(self.rng.choice([1, 1, 3]))])

    def fleet_runs(self):
        """Run a fleet. With a key, resume it, perhaps with other limits."""
        rng, request = self.rng, self.new_request("work")
        targets = rng.sample(list(self.world.hosts.values()), rng.randint(2, len(HOST_NAMES)))
        is_keyed, number = rng.random() < 0.6, next(self.world.history.numbers)
        for i in range(rng.randint(2, 3) if is_keyed else 1):
            limits = {rng.choice(["window", "batch"]): rng.randint(1, 3),
                      "max_failures": rng.randrange(3)}
            self.client.fleet(request, targets, is_keyed, number,
                              self.disturbance(request, rng.choice(targets)), is_resumed=i > 0,
                              **limits)

    def submit_job(self, request, host, is_webhook):
        """Submit a job, again if a cut meant for another client strikes the exchange."""
        history, calm = self.world.history, clients.Disturbance()
        number = next(history.numbers)
        for _ in range(20):
            if is_webhook:
                self.client.deliver(request, host, number, calm)
            else:
                self.client.detach(request, host, True, calm, number)
            if any(a.request is request and a.claim == Claim.ACCEPTED for a in history.attempts):
                return
        raise RuntimeError(f"server {host.name} does not accept the job {request.name}")

    def revocation(self):
        """Revoke a credential with one running job, behind which its jobs and others are queued."""
        rng, history, host = self.rng, self.world.history, self.any_host()

        def new_job(secret_file):
            # As a webhook, a request with a key of its own uses a token instead of a signature.
            request = self.new_request("gated")
            request.key += rng.choice(["", "k"])
            request.secret_file = secret_file
            return request

        running = new_job(host.secret_file)
        queue = [(new_job(secret_file), is_webhook) for secret_file in (host.secret_file, None)
                 for is_webhook in (False, True)]
        rng.shuffle(queue)
        server_signal = rng.choice([signal.SIGKILL, signal.SIGTERM])
        ends_while_down = rng.random() < 0.5
        # With the lock, no fault can end the running job, so the others are certainly queued.
        with host.lock, hosts.close_gate(running) as gate:
            self.submit_job(running, host, rng.random() < 0.5)
            hosts.wait_until(lambda: any(run.name == running.name and run.attempt
                                         for run in history.runs()), f"{running.name} runs")
            for request, is_webhook in queue:
                self.submit_job(request, host, is_webhook)
            kind = next(self.world.revocation_kinds)
            history.revocations.append(Revocation(kind, [r for r, _ in queue if r.secret_file]))
            history.note(f"revoke {kind} {host.name} -")
            host.replace_secret()
            if kind == "reload":
                host.reload()
            else:
                host.restart(server_signal, lambda: ends_while_down and (
                    host.server.wait(), gate.close(), self.pause()))

    def interrupted_run(self):
        """Kill the runner of an idempotent command that has begun its output, so that it reruns."""
        history, client, host = self.world.history, self.client, self.any_host()
        request, verb = self.new_request("idempotent"), self.rng.choice(RERUN_VERBS)
        request.failing_hosts, request.on_sigterm = "", "die"

        def kill_run(run):
            host.kill_runner(run, self.rng, is_outermost=True)
            hosts.wait_until(lambda: not hosts.lineage(run.pid), f"{request.name} is killed")

        def strike():
            if run := self.wait_for_run(request, host):
                self.pause()
                # A call is retried only if it also loses its connection, as at a reboot.
                if verb != "attach" or self.rng.random() < 0.5:
                    host.restart(signal.SIGKILL, lambda: (host.server.wait(), kill_run(run)))
                else:
                    kill_run(run)
            gate.close()

        disturbance = clients.Disturbance(
            strike, options=() if verb == "attach" else ("--retries", "20"))
        with host.lock, hosts.close_gate(request) as gate:
            if verb == "call":
                client.call(request, host, True, disturbance)
            elif verb == "fleet":
                client.fleet(request, [host], True, next(history.numbers), disturbance)
            elif (submission := client.detach(request, host, True, clients.Disturbance())).job:
                client.attach(submission, host, disturbance)

    def scenarios(self):
        return [self.plain_call, self.detached_call, self.shared_key, self.webhook_deliveries,
                self.fleet_runs, self.revocation, self.interrupted_run]

    def play(self, step_count):
        for _ in range(step_count):
            self.rng.choices(self.scenarios(), weights=[2, 2, 4, 3, 2, 1, 2])[0]()


def audit_jobs(world):
    """Once the faults have ended, wait for every accepted job, and ask for its final state."""
    client = clients.Client(world.history)
    for host in world.hosts.values():
        host.proxy.cuts.clear()
    submissions = {(a.host, a.job): a for a in world.history.attempts if a.job}
    with concurrent.futures.ThreadPoolExecutor(CLIENT_COUNT) as pool:
        list(pool.map(lambda a: client.audit(a, world.hosts[a.host]), submissions.values()))


def play(world, seed, step_count):
    background.start(world.release_blocked_commands)
    # Without random faults nothing may fail, so this prelude shows that every scenario can succeed.
    for scenario in Actor(world, seed, "p", fault_rate=0).scenarios():
        scenario()
    actors = [Actor(world, seed, f"r{i}.", fault_rate=0.3) for i in range(CLIENT_COUNT)]
    with concurrent.futures.ThreadPoolExecutor(CLIENT_COUNT) as pool:
        list(pool.map(lambda actor: actor.play(step_count // CLIENT_COUNT), actors))
    audit_jobs(world)


def play_retention(world, seed):
    actor = Actor(world, seed, "t", fault_rate=0)
    retention.passing_days(actor)
    retention.full_store(actor)


def drain(world):
    """Let the commands whose clients are gone end too: they might be second runs."""
    for host in world.hosts.values():
        host.check_alive()
        host.server.terminate()
    for host in world.hosts.values():
        if (status := host.server.wait(hosts.PATIENCE_SECONDS)) != 0:
            raise RuntimeError(f"server {host.name} drained with status {status}")


def print_evidence(name):
    """Print the lines of the history about a request, and the faults and revocations between."""
    with open("history") as file:
        lines = file.read().splitlines()
    indexes = [i for i, line in enumerate(lines) if line.split()[3:4] == [name]]
    involved = {lines[i].split()[2] for i in indexes}
    for i in range(indexes[0], indexes[-1] + 1):
        words = lines[i].split()
        if i in indexes or (words[2] in involved and words[3] == "-"):
            print("   ", lines[i])


def report(history, seed):
    failures = collections.defaultdict(list)
    for name, text in invariants.violations(history):
        failures[name].append(text)
    for name, texts in list(failures.items())[:5]:
        print(*(f"request {name} {text}" for text in texts), sep="\n")
        print_evidence(name)
    claims = collections.Counter(attempt.claim.name.lower() for attempt in history.attempts)
    faults = collections.Counter(fault.kind for fault in history.faults)
    revocations = collections.Counter(revocation.kind for revocation in history.revocations)
    print(f"seed {seed}: {len(failures)} requests with violations, {len(history.runs())} runs; "
          f"responses: {dict(claims)}; faults: {dict(faults)}; revocations: {dict(revocations)}")
    return 1 if failures else 0


def kill_descendants():
    while pids := hosts.descendants():
        for pid in pids:
            hosts.kill(pid)


def main(seed, steps):
    print(f"seed {seed}", flush=True)
    hosts.adopt_orphans()
    signal.signal(signal.SIGTERM, lambda *_: (kill_descendants(), os._exit(1)))
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(kill_descendants)
        world = World("" if steps == "retention" else HOST_NAMES)
        cleanup.callback(world.is_over.set)
        if steps == "retention":
            play_retention(world, seed)
        else:
            play(world, seed, int(steps))
        drain(world)
    return report(world.history, seed)


if __name__ == "__main__":
    background.run_main(main, int(sys.argv[1]), sys.argv[2])

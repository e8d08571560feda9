"""Lets days pass while a server is off, and offers a small server ten times what it can keep.

The history never forgets a run. A server may forget one after --keep-for, and must then say that
it does not know the job. Until then it must repeat its answer, even while it is full.

These scenarios need tests/lib/preload/old_clock.c in LD_PRELOAD.
"""

import collections
import dataclasses
import math
import os
import signal
import socket

import clients
import hosts
from history import Claim

KEEP_HOURS = 30 * 24  # the default of --keep-for
NO_JOB_STATUS = 66
DISK_BYTES = 2048  # enough for the records of about eight jobs
OVERLOAD_REQUESTS = 80
CLOCK_FILE = "old-clock"  # the clocks of servers and runners are behind while it exists
NO_RETRIES = clients.Disturbance(options=["--retries", "0"])

# A request that the server has accepted. hour is when it ended, and claim is its final result.
Entry = collections.namedtuple("Entry", "verb attempt hour claim")


def read_metrics(host):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(host.admin_address.removeprefix("unix:"))
        connection.sendall(b"GET /metrics HTTP/1.1\r\nHost: model\r\nConnection: close\r\n\r\n")
        lines = connection.makefile().read().splitlines()
    samples = (line.rpartition(" ") for line in lines if line.startswith("rpc_"))
    return {name: float(value) for name, _, value in samples}


def is_nearly_full(host):
    """Evaluate the rule RpcJobStoreNearlyFull of contrib/prometheus/rpc.rules.yml."""
    metrics = read_metrics(host)
    return any(metrics.get(used, 0) > 0.8 * metrics.get(limit, math.inf) for used, limit in (
        ("rpc_retained_jobs", "rpc_retained_jobs_limit"),
        ("rpc_job_disk_required_bytes", "rpc_job_disk_limit_bytes")))


class Timeline:
    """One server whose clock starts in the past, and reaches the present with the last absence."""

    def __init__(self, actor, name, absences, settings=""):
        self.actor, self.client, self.history = actor, actor.client, actor.world.history
        self.absences = list(absences)  # in hours
        self.hour = -sum(absences)
        self.kept = []
        self.verbs = [self.call, self.detach, self.fleet, self.deliver]
        hosts.write_private(CLOCK_FILE, "")
        self.host = hosts.Host(name, self.history, settings, self.clock_variables())
        actor.world.hosts[name] = self.host

    def clock_variables(self):
        return {"OLD_CLOCK": os.path.abspath(CLOCK_FILE),
                "OLD_CLOCK_SECONDS": str(-self.hour * 3600)}

    def require(self, condition, request, text):
        if not condition:
            self.history.violations.append((request.name, f"on {self.host.name}: {text}"))

    def new_request(self, method="work", key=None):
        return dataclasses.replace(self.actor.new_request(method, key=key), seconds=0, lines=1,
                                   padding=0, failing_hosts="")

    def call(self, request, number):
        return self.client.call(request, self.host, True, NO_RETRIES, number)

    def detach(self, request, number):
        return self.client.detach(request, self.host, True, NO_RETRIES, number)

    def fleet(self, request, number):
        return self.client.fleet(request, [self.host], True, number, NO_RETRIES, is_resumed=True)

    def deliver(self, request, number):
        return self.client.deliver(request, self.host, number, NO_RETRIES)

    def submit(self, verb, request):
        return verb(request, next(self.history.numbers))

    def await_result(self, verb, attempt, expected=Claim.COMPLETED):
        """Wait for an accepted request to end, and remember that the server must keep it."""
        claim = self.client.audit(attempt, self.host).claim if attempt.job else attempt.claim
        self.require(claim == expected, attempt.request, f"the result is {claim.name}")
        self.kept.append(Entry(verb, attempt, self.hour, expected))

    def run(self, verb, request):
        self.await_result(verb, self.submit(verb, request))

    def start_gated_job(self, request):
        attempt = self.submit(self.detach, request)
        hosts.wait_until(lambda: self.runs_of(request), f"{request.name} runs")
        return attempt

    def runs_of(self, request):
        return [run for run in self.history.runs() if run.name == request.name and run.attempt]

    def lose_job(self):
        """Leave a job whose outcome is unknown."""
        request = self.new_request()
        with hosts.close_gate(request):
            attempt = self.start_gated_job(request)
            self.host.kill_runner(self.runs_of(request)[0], self.actor.rng, is_outermost=True)
            self.await_result(self.detach, attempt, Claim.UNKNOWN)

    def pass_time(self, unfinished_count=0):
        """Keep the server off for the next absence, and then check all that it has accepted."""
        def while_down():
            self.host.server.wait()
            self.host.variables = self.clock_variables()
            if not self.absences:
                os.remove(CLOCK_FILE)  # this also advances the clocks of surviving runners

        self.hour += self.absences.pop(0)
        self.history.note(f"clock {self.hour}h {self.host.name} -")
        self.host.restart(self.actor.rng.choice([signal.SIGKILL, signal.SIGTERM]), while_down)
        expired = [entry for entry in self.kept if self.hour - entry.hour > KEEP_HOURS]
        self.kept = [entry for entry in self.kept if entry not in expired]
        count = len(self.kept) + unfinished_count
        hosts.wait_until(lambda: read_metrics(self.host)["rpc_retained_jobs"] <= count,
                         f"server {self.host.name} has deleted its expired jobs")
        self.check_kept()
        for entry in expired:
            self.check_expired(entry)
        return expired

    def check_kept(self):
        """Repeat each request. The invariants report a second run."""
        for verb, first, _, claim in self.kept:
            again = verb(first.request, first.number)
            is_same_job = again.claim == Claim.ACCEPTED and again.job == first.job
            self.require(again.claim == claim or is_same_job, first.request,
                         f"a repetition within --keep-for is answered with {again.claim.name}")

    def check_expired(self, entry):
        for verb in ("attach", "cancel", "rerun") if entry.attempt.job else ():
            result = clients.run_rpc(verb, [self.host.admin_address, entry.attempt.job])
            self.require(result.status == NO_JOB_STATUS, entry.attempt.request,
                         f"rpc {verb} answers for the expired job: {result}")


def passing_days(actor):
    """Visit each request an hour before its record expires, or an hour afterwards, or both."""
    absences = [KEEP_HOURS - 1, 2, KEEP_HOURS - 2 + actor.rng.choice([-1, 1]), KEEP_HOURS + 1]
    line = Timeline(actor, "e", absences)
    expired = []
    while len(line.absences) > 1:
        for verb in line.verbs:
            line.run(verb, line.new_request())
        line.lose_job()
        for entry in expired:  # other work under an expired key must not get the old result
            line.run(entry.verb, line.new_request(key=entry.attempt.request.key))
        expired = line.pass_time()

    # Retention begins at the end of a job, so a running and a queued job outlast any absence.
    running, queued = line.new_request("gated"), line.new_request("gated")
    with hosts.close_gate(running):
        attempts = [line.start_gated_job(running), line.submit(line.detach, queued)]
        line.pass_time(unfinished_count=len(attempts))
    for attempt in attempts:
        line.await_result(line.detach, attempt)
    line.host.reload()  # looks for expired jobs at once
    line.check_kept()


def full_store(actor):
    """A full server refuses work before it runs, shows that in its metrics, and recovers."""
    line = Timeline(actor, "f", [KEEP_HOURS - 1, 2], f"job-disk-max = {DISK_BYTES}\n")
    refused = []

    def new_request():
        return dataclasses.replace(line.new_request(), may_lose_output=True)

    with line.host.fault("capacity"):
        for _ in range(OVERLOAD_REQUESTS):
            verb = actor.rng.choice(line.verbs)
            attempt = line.submit(verb, new_request())
            if attempt.claim != Claim.NOT_RUN:
                line.await_result(verb, attempt)
                continue
            refused.append((verb, attempt))
            line.require(is_nearly_full(line.host), attempt.request,
                         "it was refused, but the metrics show no full store")
    if not refused or not line.kept:
        raise RuntimeError(f"server f refused {len(refused)} of {OVERLOAD_REQUESTS} requests")
    line.check_kept()
    plain = line.client.call(new_request(), line.host, False, NO_RETRIES)
    line.require(plain.claim == Claim.COMPLETED, plain.request, "a call without a key needs room")
    line.pass_time()
    line.pass_time()
    for verb, attempt in actor.rng.sample(refused, 3):  # a refusal has not used up the key
        line.await_result(verb, verb(attempt.request, attempt.number))
    line.require(not is_nearly_full(line.host), plain.request,
                 "the metrics still show a full store after its jobs have expired")

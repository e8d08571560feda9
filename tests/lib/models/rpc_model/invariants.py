"""Compares what clients were told with what the commands recorded."""

import collections

from history import NOT_RETRIED_REASON, TRUNCATED_STATUS, Claim

# With these verbs, the command's streams depend on the server or on the client's connection.
ATTACHED_VERBS = {"call", "fleet", "webhook-output"}
STARTING_VERBS = ATTACHED_VERBS | {"detach", "webhook"}


class Case:
    """The attempts and runs of one request on one host."""

    def __init__(self, attempts, runs, faults, revocation):
        self.attempts, self.runs, self.faults = attempts, runs, faults
        self.revocation = revocation  # the one that found the job in the queue, or None
        self.request, self.host = attempts[0].request, attempts[0].host
        self.begin = min(attempt.begin for attempt in attempts)

    def causes(self, attempt):
        """Return the kinds of fault that could have affected the result of an attempt."""
        causes = {fault.kind for fault in self.faults
                  if fault.begin < attempt.end and fault.end > self.begin}
        if any(other.is_disruptive and other.begin < attempt.end for other in self.attempts):
            causes.add("client")
        return causes

    def job_causes(self, attempt):
        """As causes, for the final state of a job, which must withstand more."""
        causes = self.causes(attempt)
        if any(other.verb in ATTACHED_VERBS for other in self.attempts):
            return causes
        causes -= {"connection", "client", "server"}
        if any(other.verb == "cancel" for other in self.attempts) and (
                attempt.claim != Claim.UNKNOWN):
            causes.add("cancel")
        return causes

    def run_limit(self):
        """Only a new call after a definite failure may run again. A timeout is not definite."""
        if self.request.method == "idempotent":
            return 1 + len(self.faults)
        calls = [a for a in self.attempts if a.verb in ("call", "fleet", "detach")]
        if self.request.status(self.host) != 0:
            return max(1, len(calls))
        return 1

    def violations(self):
        if len(self.runs) > self.run_limit():
            yield f"the command ran {len(self.runs)} times"
        if self.revocation and self.runs:
            yield f"the job started, although a {self.revocation.kind} revoked it in the queue"
        if any(run.is_truncated for run in self.runs):
            yield "the command mistook a part of its input for all of it"
        for run in self.runs:
            if all(attempt.claim == Claim.NOT_RUN for attempt in self.possible_starters(run)):
                yield "the command ran, although no attempt was told that it might"
        jobs = {attempt.job for attempt in self.attempts if attempt.job}
        if len(jobs) > self.run_limit() and not any(
                a.verb == "state" and a.claim == Claim.NOT_RUN for a in self.attempts):
            yield f"one key has several jobs: {sorted(jobs)}"
        for attempt in self.attempts:
            for text in self.attempt_violations(attempt):
                yield f"attempt {attempt.number} ({attempt.verb}, {attempt.claim.name}): {text}"

    def attempt_violations(self, attempt):
        if self.revocation and attempt.verb in ("attach", "state"):
            if attempt.claim != Claim.WITHDRAWN:
                yield "the job was not refused for its revoked credential"
        elif attempt.claim == Claim.WITHDRAWN:
            yield "only a queued job with a revoked credential may be refused"
        elif attempt.claim == Claim.COMPLETED:
            yield from self.completion_violations(attempt)
        elif attempt.claim == Claim.INVALID:
            yield Claim.INVALID.value
        elif attempt.claim != Claim.ACCEPTED and attempt.needs_cause:
            if not (self.job_causes if attempt.verb == "state" else self.causes)(attempt):
                yield "no fault explains this result"
        if attempt.verb == "state" and attempt.claim == Claim.NOT_RUN:
            if any(self.is_about(attempt, run) for run in self.runs):
                yield "the job ran"
        if attempt.claim == Claim.STOPPED:
            if any((run.finished or 0) > attempt.end and self.is_about(attempt, run)
                   for run in self.runs):
                yield "the command went on to finish"

    def possible_starters(self, run):
        return [attempt for attempt in self.attempts if attempt.verb in STARTING_VERBS and
                attempt.begin < run.started and run.attempt in (None, attempt.number)]

    def is_about(self, attempt, run):
        """Return whether a response concerns a run. A key is free again if nothing has started."""
        if attempt.job:
            return all(other.job == attempt.job for other in self.possible_starters(run))
        return (run.started < attempt.end and len(self.runs) == 1 or
                self.possible_starters(run) == [attempt])

    def keeps_output(self):
        """The output of a waiting webhook is not kept, and a full server deletes output."""
        return self.request.method != "stream" and not self.request.may_lose_output

    def completion_violations(self, attempt):
        outputs = [self.request.output(run) for run in self.runs
                   if run.finished and run.finished < attempt.end]
        if not outputs:
            yield "the command had not finished on this host"
            return
        expected = {"status": self.request.status(self.host),
                    "output": attempt.output if attempt.output in outputs else outputs[-1],
                    "errors": self.request.errors(self.host)}
        # A client that saw an interrupted run may report that its output is mixed.
        saw_rerun = any(attempt.begin < run.started for run in self.runs[1:])
        if attempt.is_truncated and (saw_rerun or not self.keeps_output()):
            del expected["output"], expected["errors"]
        for field, value in expected.items():
            if (actual := getattr(attempt, field)) not in (None, value):
                yield f"wrong {field}: {describe(actual)} instead of {describe(value)}"


def describe(value):
    if isinstance(value, bytes) and len(value) > 60:
        return f"{value[:30]}...{value[-30:]} ({len(value)} bytes)"
    return repr(value)


def peak_concurrency(runs):
    return max((sum(other.started <= run.started < other.finished for other in runs)
                for run in runs), default=0)


def fleet_violations(fleet, runs_by_case):
    """Check the totals and the limits. Case checks the result of each host."""
    hosts = [attempt.host for attempt in fleet.attempts]
    states = {host: fleet.results[host]["state"] for host in hosts}
    succeeded = [host for host in hosts if states[host] == "succeeded"]
    skipped = [host for host in hosts if states[host] == "not-started"]
    failed = [host for host in hosts if host not in succeeded + skipped]
    # Without a key, a retry on an unknown host could run the command twice.
    omitted = ("succeeded",) if fleet.is_keyed else ("succeeded", "unknown")
    if fleet.retry != [host for host in hosts if states[host] not in omitted]:
        yield f"the retry list is {fleet.retry}, but the states are {states}"
    is_truncated = any(result["truncated"] for result in fleet.results.values())
    success_status = TRUNCATED_STATUS if is_truncated else 0
    is_right = fleet.status == success_status if succeeded == hosts else fleet.status != 0
    if not is_right:
        yield f"the exit status is {fleet.status}, and of {hosts}, {succeeded} succeeded"
    if fleet.summary != collections.Counter(states.values()):
        yield f"the summary is {fleet.summary}, but the states are {states}"

    if skipped and not 0 < fleet.max_failures <= len(failed):
        yield f"{skipped} were skipped after {len(failed)} failures"
    not_retried = [host for host in failed
                   if fleet.results[host]["reason"] == NOT_RETRIED_REASON]
    if not_retried and not 0 < fleet.max_failures <= len(failed) - len(not_retried):
        yield f"{not_retried} were not retried, although only {failed} failed"
    in_flight = min(limit for limit in (fleet.window, fleet.batch, len(hosts)) if limit)
    # With a key, a host can fail during the lookup, which the limit does not restrict.
    tried = [host for host in hosts if host not in skipped
             and not (fleet.is_keyed and fleet.results[host]["code"] is None)]
    last_tried = hosts.index(tried[-1]) if tried else 0
    # When the last host started, at most in_flight - 1 others had not ended yet.
    known_failures = sum(host in failed for host in hosts[:last_tried]) - (in_flight - 1)
    if fleet.batch:
        earlier_batches = hosts[:last_tried - last_tried % fleet.batch]
        known_failures = max(known_failures, sum(host in failed for host in earlier_batches))
    # A resumed run does not follow the order of the list.
    if not fleet.is_resumed and 0 < fleet.max_failures <= known_failures:
        yield f"{hosts[last_tried]} was tried after {known_failures} failures"

    # A command whose result was lost may still be running, and rightly no longer counts. After a
    # definite failure, a later call runs the command again, so only this call's runs count.
    runs = [run for a in fleet.attempts if a.claim == Claim.COMPLETED
            for run in runs_by_case[a.request.name, a.host]
            if run.finished and a.begin < run.started < a.end
            and not fleet.results[a.host]["replayed"]]
    if peak_concurrency(runs) > in_flight:
        yield f"{peak_concurrency(runs)} commands ran at once, with a limit of {in_flight}"
    for first in runs if fleet.batch and not fleet.is_resumed else []:
        for second in runs:
            if (hosts.index(first.host) // fleet.batch < hosts.index(second.host) // fleet.batch
                    and second.started < first.finished):
                yield f"{second.host} started before {first.host}, of an earlier batch, finished"


def serial_violations(cases):
    """Check `concurrency = 1` on one host: the runs of jobs never overlap, even across restarts."""
    jobs = [(run, case) for case in cases for run in case.runs
            if case.request.method == "serial" and run.finished and
            not any(attempt.verb in ATTACHED_VERBS for attempt in case.attempts)]
    jobs.sort(key=lambda job: job[0].started)
    for (first, case), (second, _) in zip(jobs, jobs[1:]):
        if second.started < first.finished and not any(
                fault.kind == "runner" and fault.begin < second.started and fault.end > case.begin
                for fault in case.faults):
            yield first.name, f"{second.name} started on {first.host} while it was running"


def violations(history):
    """Yield the name of a request and a sentence for each broken promise."""
    yield from history.violations
    attempts, runs = collections.defaultdict(list), collections.defaultdict(list)
    cases = collections.defaultdict(list)
    revocations = {request.name: revocation for revocation in history.revocations
                   for request in revocation.queued}
    for attempt in history.attempts:
        attempts[attempt.request.name, attempt.host].append(attempt)
    for run in history.runs():
        runs[run.name, run.host].append(run)
        if (run.name, run.host) not in attempts:
            yield run.name, f"the command ran on {run.host}, which was never asked"
    for (name, host), group in attempts.items():
        faults = [f for f in history.faults if f.host == host and f.victim in (None, name)]
        case = Case(group, runs[name, host], faults, revocations.get(name))
        cases[host].append(case)
        yield from ((name, f"on {host}: {text}") for text in case.violations())
    for group in cases.values():
        yield from serial_violations(group)
    for fleet in history.fleets:
        first = fleet.attempts[0]
        for text in fleet_violations(fleet, runs):
            yield first.request.name, f"fleet {first.number}: {text}"

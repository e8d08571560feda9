"""Makes requests as a user would, and translates each response into what the manuals promise."""

import collections
import concurrent.futures
import hashlib
import hmac
import http.client
import json
import pathlib
import re
import subprocess

import background
from history import FAILURE_STATUS, NOT_RETRIED_REASON, TRUNCATED_STATUS, Claim, FleetRun
from hosts import PATIENCE_SECONDS, WEBHOOK_SECRET

KEY_REUSED_STATUS = 122
CLAIM_OF_STATUS = {
    0: Claim.COMPLETED, FAILURE_STATUS: Claim.COMPLETED, TRUNCATED_STATUS: Claim.COMPLETED,
    69: Claim.NOT_RUN, 75: Claim.NOT_RUN,
    77: Claim.WITHDRAWN,
    120: Claim.UNKNOWN,
    124: Claim.STOPPED,
    # The command failed to read its input, or died of SIGKILL, SIGPIPE or SIGTERM.
    1: Claim.STOPPED, 137: Claim.STOPPED, 141: Claim.STOPPED, 143: Claim.STOPPED,
}

CLAIM_OF_FLEET_STATE = {
    "succeeded": Claim.COMPLETED, "failed": Claim.NOT_RUN, "unreachable": Claim.NOT_RUN,
    "not-started": Claim.NOT_RUN, "timed-out": Claim.STOPPED, "unknown": Claim.UNKNOWN,
}

# strike runs while the client does, and is followed by the signal to the client.
Disturbance = collections.namedtuple("Disturbance", "strike signal timeout options",
                                     defaults=[lambda: None, None, None, ()])
Result = collections.namedtuple("Result", "status output errors")


def run_rpc(verb, operands, disturbance=Disturbance(), stdin=b"", timeout_option="--timeout",
            key_file=None):
    """Run a client. The status is None if the disturbance interrupted it."""
    command = ["rpc", verb, "--key-file", key_file or "key", *disturbance.options]
    if disturbance.timeout:
        command += [timeout_option, disturbance.timeout]
    process = subprocess.Popen(command + operands, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE)
    outputs = []
    reader = background.start(lambda: outputs.extend(process.communicate(stdin)))
    disturbance.strike()
    if disturbance.signal:
        process.send_signal(disturbance.signal)
    reader.join(PATIENCE_SECONDS)
    if reader.is_alive():
        raise RuntimeError(f"this command hangs: {' '.join(process.args)}")
    is_interrupted = disturbance.signal and process.returncode in (-disturbance.signal, 130)
    return Result(None if is_interrupted else process.returncode, *outputs)


def post(host, path, body, headers):
    """Return the status, the headers, the body and whether that is complete, or None."""
    connection = http.client.HTTPConnection("127.0.0.1", host.hook_proxy.port, PATIENCE_SECONDS)
    try:
        connection.request("POST", path, body, headers)
        response = connection.getresponse()
        try:
            return response.status, response.headers, response.read(), True
        except (ConnectionError, http.client.IncompleteRead):
            return response.status, response.headers, b"", False
    except (ConnectionError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def claim_of(status):
    return Claim.NOTHING if status is None else CLAIM_OF_STATUS.get(status, Claim.INVALID)


def claim_of_call(result):
    """A call that was never sent promises nothing about another call with the same key."""
    if result.status == 124 and b"before the call was sent" in result.errors:
        return Claim.NOT_RUN
    return claim_of(result.status)


def without_warnings(errors):
    return re.sub(rb"(?m)^(rpc|hint): .*\n", b"", errors)


class Client:
    def __init__(self, history):
        self.history = history

    def begin(self, verb, request, host, disturbance, number=None):
        attempt = self.history.begin(verb, request, host.name, number)
        attempt.is_disruptive = bool(disturbance.signal or disturbance.timeout)
        return attempt

    def end_with_streams(self, attempt, claim, result):
        attempt.status = 0 if result.status == TRUNCATED_STATUS else result.status
        attempt.is_truncated = result.status != 0 and bool(
            re.search(rb"(?m)^rpc: .*(truncated|not kept|not stored|several runs)", result.errors))
        attempt.output = result.output
        attempt.errors = without_warnings(result.errors)
        self.history.end(attempt, claim, (result.status, result.errors))
        return attempt

    def submit(self, attempt, options, host, is_keyed, disturbance):
        request = attempt.request
        options += ["--id", request.key] if is_keyed else []
        return run_rpc("call", options + [host.address, request.method, request.argument],
                       disturbance, request.input(attempt.number), key_file=request.secret_file)

    def call(self, request, host, is_keyed, disturbance, number=None):
        attempt = self.begin("call", request, host, disturbance, number)
        result = self.submit(attempt, [], host, is_keyed, disturbance)
        return self.end_with_streams(attempt, claim_of_call(result), result)

    def detach(self, request, host, is_keyed, disturbance, number=None):
        attempt = self.begin("detach", request, host, disturbance, number)
        result = self.submit(attempt, ["--detach"], host, is_keyed, disturbance)
        claim = claim_of_call(result)
        if re.fullmatch(rb"\w+\n", result.output):
            attempt.job, claim = result.output.decode().strip(), Claim.ACCEPTED
        elif claim == Claim.COMPLETED:
            claim = Claim.INVALID
        self.history.end(attempt, claim, result)
        return attempt

    def misuse_key(self, verb, request, host, number, changes_input):
        """Use the key of a completed request with other input or another argument."""
        attempt = self.history.begin("misuse", request, host.name)
        stdin = request.input(attempt.number if changes_input else number)
        words = [request.method, request.argument + ("" if changes_input else "z")]
        options = ["--id", request.key]
        if verb == "fleet":
            path = f"fleet-{attempt.number}.hosts"
            with open(path, "w") as file:
                print(host.address, file=file)
            result = run_rpc(verb, options + ["--input", "-", path] + words, stdin=stdin)
        else:
            options += ["--detach"] if verb == "detach" else []
            result = run_rpc("call", options + [host.address] + words, stdin=stdin)
        if verb == "detach" and result.status == 0:
            result = run_rpc("attach", [host.address, result.output.decode().strip()])
        attempt.needs_cause = result.status != KEY_REUSED_STATUS
        is_accepted = claim_of(result.status) == Claim.COMPLETED
        self.history.end(attempt, Claim.INVALID if is_accepted else Claim.NOTHING, (verb, result))

    def attach(self, submission, host, disturbance, address=None):
        attempt = self.begin("attach", submission.request, host, disturbance)
        attempt.job = submission.job
        result = run_rpc("attach", [address or host.address, attempt.job], disturbance)
        claim = claim_of(result.status)
        if result.status in (FAILURE_STATUS, TRUNCATED_STATUS) and (
                b": canceled\n" in result.errors):
            claim = Claim.STOPPED  # the cancellation interrupted the delivery of the output
        self.end_with_streams(attempt, Claim.NOTHING if claim == Claim.NOT_RUN else claim, result)

    def cancel(self, submission, host, disturbance):
        attempt = self.begin("cancel", submission.request, host, disturbance)
        attempt.job, attempt.is_disruptive, attempt.needs_cause = submission.job, True, False
        result = run_rpc("cancel", [host.address, submission.job], disturbance)
        self.history.end(attempt, Claim.STOPPED if result.status == 0 else Claim.NOTHING, result)

    def audit(self, submission, host):
        """Wait for a job as an administrator, who also sees webhook jobs, and get its state."""
        self.attach(submission, host, Disturbance(), host.admin_address)
        attempt = self.history.begin("state", submission.request, host.name)
        attempt.job = submission.job
        result = run_rpc("jobs", ["--json", host.admin_address, attempt.job])
        job = json.loads(result.output) if result.status == 0 else {"state": "missing"}
        attempt.status = job.get("code")
        claim = {"exited": claim_of(attempt.status), "unknown": Claim.UNKNOWN,
                 "canceled": Claim.STOPPED if job.get("started") else Claim.NOT_RUN,
                 "refused": Claim.NOT_RUN}.get(job["state"], Claim.INVALID)
        if job["state"] == "refused" and "withdrawn" in job["reason"]:
            claim = Claim.WITHDRAWN
        self.history.end(attempt, claim, (attempt.job, job["state"], attempt.status,
                                          job.get("reason") or result.errors))
        return attempt

    def fleet(self, request, hosts, is_keyed, number, disturbance, window=0, batch=0,
              max_failures=0, is_resumed=False):
        attempts = [self.begin("fleet", request, host, disturbance, number) for host in hosts]
        names = {host.address: host.name for host in hosts}
        path = f"fleet-{next(self.history.numbers)}"
        with open(f"{path}.hosts", "w") as file:
            file.writelines(f"{address} # {name}\n" for address, name in names.items())
        options = ["--json", "--input", "-", "--retry-file", f"{path}.retry"]
        for option, value in (("--jobs", window), ("--batch", batch),
                              ("--id", is_keyed and request.key), ("--max-failures", max_failures)):
            options += [option, str(value)] if value else []
        result = run_rpc("fleet", options + [f"{path}.hosts", request.method, request.argument],
                         disturbance, request.input(number), "--host-timeout")

        # A killed client may leave its last line incomplete.
        rows = {names[row["host"]]: row for row in map(json.loads, result.output.split(b"\n")[:-1])}
        for attempt in attempts:
            self.end_fleet_attempt(attempt, rows.get(attempt.host), result)
        if result.status is not None and len(rows) == len(hosts):
            with open(f"{path}.retry") as file:
                retry = [names[line.split()[0]] for line in file if not line.startswith("#")]
            totals = re.search(r"(?m)^rpc: \d+ hosts?: ([^(\n]*)", result.errors.decode())[1]
            summary = collections.Counter(
                {state: int(count) for count, state in map(str.split, totals.split(","))})
            failure_limit = max_failures or (1 if batch else 0)  # the default with --batch
            self.history.fleets.append(FleetRun(attempts, window, batch, failure_limit,
                                                result.status, rows, summary, retry, is_keyed,
                                                is_resumed))
        return attempts[0]

    def end_fleet_attempt(self, attempt, row, result):
        if not row:
            claim = Claim.NOTHING if result.status is None else Claim.INVALID
            self.history.end(attempt, claim, (result.status, result.errors))
            return
        claim = CLAIM_OF_FLEET_STATE[row["state"]]
        if row["state"] == "failed" and row["code"] is not None:
            claim = claim_of(row["code"]) if row["code"] != 0 else Claim.INVALID
        was_not_retried = (row["reason"] == NOT_RETRIED_REASON
                           and attempt.request.status(attempt.host) != 0)
        attempt.needs_cause = row["state"] != "not-started" and not was_not_retried
        attempt.status = 0 if row["state"] == "succeeded" else row["code"]
        attempt.is_truncated = row["truncated"]
        attempt.output = row["output"].encode()
        attempt.errors = without_warnings(row["errors"].encode())
        self.history.end(attempt, claim, (row["state"], row["code"], row["reason"]))

    def deliver(self, request, host, number, disturbance):
        """Send a webhook as GitHub does. A redelivery has the same ID and body."""
        waits = request.method == "stream"
        attempt = self.begin("webhook-output" if waits else "webhook", request, host, disturbance,
                             number)
        body = request.input(number)
        secret = WEBHOOK_SECRET
        if request.secret_file:
            secret = pathlib.Path(request.secret_file).read_text()
        signature = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
        headers = {"Content-Type": "application/json", "X-GitHub-Event": "push",
                   "X-GitHub-Delivery": request.key, "X-Hub-Signature-256": f"sha256={signature}"}
        if request.key != request.name:  # the github scheme derives its key from the body
            headers = {"Authorization": f"Bearer {secret}", "Idempotency-Key": request.key}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            exchange = pool.submit(post, host, f"/hooks/{request.method}", body, headers)
            disturbance.strike()
            response = exchange.result()
        if not response:
            self.history.end(attempt, Claim.NOTHING, None)
            return attempt
        status, headers, text, is_complete = response
        attempt.job = headers["Rpc-Job"]
        if not is_complete:
            # A failure that follows streamed output aborts the response.
            claim, attempt.needs_cause = Claim.NOTHING, request.status(host.name) == 0
        elif status == 200:
            claim, attempt.status = Claim.COMPLETED, 0
            if waits and not headers["Idempotent-Replayed"]:
                attempt.output = without_warnings(text.replace(request.errors(host.name), b"", 1))
        elif status == 500 and headers["Rpc-Exit-Status"]:
            attempt.status = int(headers["Rpc-Exit-Status"])
            claim = claim_of(attempt.status) if attempt.status != 0 else Claim.INVALID
        elif status == 500 and b"may have run" in text:
            claim = Claim.UNKNOWN
        else:
            claim = {202: Claim.ACCEPTED, 503: Claim.NOT_RUN}.get(status, Claim.INVALID)
        self.history.end(attempt, claim, (status, attempt.job, text[-200:]))
        return attempt

#!/usr/bin/python3
"""Transactions with a store while days pass and leases fill up, for retention-model.bats.

    retention_model.py absence ROUNDS    hosts crash, and return before or after records expire
    retention_model.py failover ROUNDS   databases also lose commits during those days
    retention_model.py capacity ROUNDS   each lease has room for 20 keys, under ten times that load

Each transaction inserts its name into the table `journal` of two databases. The ledger keeps every
transaction and every answer of tpc-coord forever, and the model checks these rules:

- An answer may become unknown after the retention period, but no answer is ever false.
- A transaction is applied once in both of its databases, or in neither.
- If `recover --store` exits with 0, no transaction is unfinished, and no branch of a retained
  transaction is prepared.

A host is a log directory. The model works in the current directory, which must have die_at.so,
old_clock.so, large.plan, and the file `databases` with a name and an address on each line. $STORE
is the URL of a Redis store.
"""

import collections
import dataclasses
import os
import random
import signal
import subprocess
import sys

MINUTE, HOUR, DAY = 60, 3600, 86400
TIMEOUT = 5 * MINUTE
MARGIN = 20 * MINUTE  # how far "just below" and "just above" are from the end of a period
LEASE_SHARED = HOUR  # a store may keep a record this much longer than it must
LEASE_KEYS, LEASE_ROOM = 10000, 20
COMPACTION_RUNS = 5  # of large.plan; enough for two compactions
UNKNOWN = {66, 120, 123}
STORE = os.environ["STORE"]

# Where a coordinator dies. At "decided", the store has the commit, but the host's log does not.
CRASHES = {"undecided": {"DIE_BEFORE": "PREPARE TRANSACTION"},
           "decided": {"DIE_AFTER": "\r\ncommit\r\n"},
           "delivering": {"DIE_BEFORE": "COMMIT PREPARED"}}

# These scripts change the sorted sets of lib/client/redis/store.lua. Padding counts toward the keys
# of a lease, but has no records, so it must be removed before the lease expires.
PAD_LEASES = """
for _, lease in ipairs(redis.call('HKEYS', '{holdfast}:leases')) do
    local is_long = (tonumber(redis.call('HGET', '{holdfast}:leases', lease)) or 0) > 3600
    if is_long and not redis.call('ZSCORE', '{holdfast}:attached', lease .. ':~1') then
        for i = 1, tonumber(ARGV[1]) do
            redis.call('ZADD', '{holdfast}:attached', '0', lease .. ':~' .. i)
        end
    end
end"""
AGE_LEASES = """
for _, lease in ipairs(redis.call('HKEYS', '{holdfast}:leases')) do
    if lease ~= '' then
        redis.call('ZREMRANGEBYLEX', '{holdfast}:attached',
            '[' .. lease .. ':~', '(' .. lease .. ';')
        redis.call('ZINCRBY', '{holdfast}:deadlines', '-' .. ARGV[1], lease)
    end
end"""


class Fault(Exception):
    """tpc-coord has broken a rule."""


@dataclasses.dataclass
class Transaction:
    gid: str
    host: str
    databases: list
    keep: int
    began: int
    is_applied: bool = False  # its row has been seen in a database
    branches: dict = dataclasses.field(default_factory=dict)  # IDs in PostgreSQL, by database
    claims: dict = dataclasses.field(default_factory=dict)  # "committed" or "aborted" -> command


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def redis(*command):
    output_of("redis-cli", "-e", "-u", STORE, *map(str, command))


class Model:
    def __init__(self):
        with open("databases") as lines:
            self.addresses = dict(line.rstrip("\n").split(" ", 1) for line in lines)
        self.ledger = {}
        self.now = 0  # the seconds that have been skipped
        self.counts = collections.Counter()

    # --- The databases and the clock.

    def is_postgres(self, database):
        return self.addresses[database].startswith("pg:")

    def table(self, database):
        return "journal" if self.is_postgres(database) else f"{database}.journal"

    def sql(self, database, *statements):
        address = self.addresses[database].split(":", 1)[1]
        if self.is_postgres(database):
            command = [os.environ["pg_bin"] + "/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", address]
            command += [f"--command={statement}" for statement in statements]
        else:
            command = ["mariadb", f"--defaults-file={address}", "-NBe", ";".join(statements)]
        return output_of(*command).splitlines()

    def prepared(self, database):
        if not self.is_postgres(database):
            return self.sql(database, "xa recover")
        return self.sql(database,
                        "select gid from pg_prepared_xacts where database = current_database()")

    def lose_commit(self, t):
        """Make a committed branch prepared again, as a failover to a lagging standby does."""
        database = random.choice(sorted(t.branches))
        print(f"{database} loses the commit of {t.gid}")
        self.sql(database, f"delete from journal where gid = '{t.gid}'", "begin",
                 f"insert into journal values ('{t.gid}')",
                 f"prepare transaction '{t.branches[database]}'")
        self.counts["lost commits"] += 1
        return database

    def pass_time(self, seconds):
        self.now += seconds
        print(f"--- day {self.now / DAY:.3f}")
        redis("eval", AGE_LEASES, 0, seconds * 1000)

    def is_retained(self, t):
        return self.now <= t.began + t.keep - MARGIN

    # --- Calls of tpc-coord.

    def call(self, *arguments, expect=None, **variables):
        """Run tpc-coord, and enter each outcome that it prints in the ledger."""
        environment = dict(os.environ, OLD_CLOCK=".", OLD_CLOCK_SECONDS=str(-self.now), **variables,
                           LD_PRELOAD=f"{os.getcwd()}/die_at.so {os.getcwd()}/old_clock.so")
        result = subprocess.run(["tpc-coord", *arguments], env=environment, text=True,
                                capture_output=True, check=False)
        result.args = " ".join(result.args)
        print(f"{result.args}: {result.returncode}\n{result.stdout}{result.stderr}", end="")
        for line in result.stdout.splitlines():
            gid, state, *_ = line.split("\t")
            if gid in self.ledger and state in ("committed", "aborted", "released"):
                self.ledger[gid].claims[state.replace("released", "aborted")] = result.args
        if expect is not None and result.returncode not in expect:
            raise Fault(f"{result.args} exits with {result.returncode}")
        return result

    def new_transaction(self, host, keep, databases=None):
        t = Transaction(f"t{len(self.ledger)}", host,
                        databases or random.sample(sorted(self.addresses), 2), keep, self.now)
        self.ledger[t.gid] = t
        with open(f"{t.gid}.plan", "w") as plan:
            for name in t.databases:
                print(f"{name} {self.addresses[name]}\n"
                      f"\tinsert into {self.table(name)} values ('{t.gid}')", file=plan)
        return t

    @staticmethod
    def run_arguments(t, host):
        return ["run", "--store", STORE, "--log", host, "--id", t.gid, "--timeout", f"{TIMEOUT}s",
                "--keep-for", f"{t.keep}s", f"{t.gid}.plan"]

    def commit(self, keep, databases=None):
        t = self.new_transaction("home", keep, databases)
        self.call(*self.run_arguments(t, t.host), expect={0})
        return t

    def crash(self, point, keep):
        """Run a transaction on a new host, which dies at this point and stays off."""
        t = self.new_transaction(f"host{len(self.ledger)}", keep)
        self.call(*self.run_arguments(t, t.host), expect={-signal.SIGKILL}, **CRASHES[point])
        if point != "undecided":
            t.branches = {database: branch for database in filter(self.is_postgres, t.databases)
                          for branch in self.prepared(database) if branch.endswith(t.gid)}
        self.counts["crashes"] += 1
        return t

    # --- The operator.

    def recover_store(self, *options, expect=(0,)):
        """Recover on a host that has run no transaction, and so depends on the store."""
        result = self.call("recover", "--store", STORE, "--log", "spare", *options, expect=expect)
        if result.returncode == 0:
            unfinished = self.call("list", "--store", STORE, "-t", "0", expect={0}).stdout
            if unfinished:
                raise Fault(f"recover exits with 0, but leaves these unfinished:\n{unfinished}")

    def bring_back(self, t):
        """Start the host of a crashed transaction again, and follow the hints of its recovery."""
        result = self.call("recover", "--log", t.host)
        if result.returncode != 0 and self.is_retained(t):
            raise Fault(f"{t.host} cannot recover {t.gid}, which is still retained")
        if "forget --unfinished" in result.stderr:
            self.call("forget", "--unfinished", "--log", t.host, t.gid, expect={0, 123})
            self.counts["expired decisions"] += 1
        self.ask(t, "--log", t.host)
        if "\tmixed\t" in self.call("list", "--all", "-t", "0", "--log", t.host, expect={0}).stdout:
            self.call("forget", "--log", t.host, t.gid, expect={0})
            self.ask(t, "--log", t.host)
        self.call("recover", "--log", t.host, expect={0})

    def compact(self, host):
        """Write enough to compact the host's log, which also deletes its expired records."""
        for _ in range(COMPACTION_RUNS):
            self.call("run", "--log", host, "large.plan", expect={0})

    def ask(self, t, *source):
        must_know = t.is_applied and self.is_retained(t)
        result = self.call("outcome", *source, t.gid,
                           expect={0} if must_know else UNKNOWN | {0, 1, 75})
        if result.returncode not in UNKNOWN:
            t.claims["committed" if result.returncode == 0 else "aborted"] = result.args

    def repeat(self, t):
        """Ask for the outcome, and repeat the call on another host while that is safe."""
        self.ask(t, "--store", STORE)
        if t.is_applied and self.is_retained(t):
            self.call(*self.run_arguments(t, "home"), expect={0})

    def fail_over(self, transactions):
        """Lose the commit of one of these transactions, and recover."""
        t = random.choice([t for t in transactions if t.is_applied and t.branches])
        database = self.lose_commit(t)
        self.recover_store(expect={0} if self.is_retained(t) else {0, 65})
        if not self.is_retained(t) and self.prepared(database):
            # The decision may have expired, so the operator commits what the other database has.
            self.call("resolve", t.branches[database], "commit", "--store", STORE, "--at",
                      self.addresses[database], "--reason", "the other branch is committed",
                      expect={0})

    def recover_without_memory(self, keep):
        """Recover while the store refuses new data, and again when it has room."""
        self.crash("delivering", keep)
        self.pass_time(TIMEOUT + MINUTE)
        redis("config", "set", "maxmemory", 1)
        self.recover_store("-t", "1s", expect={0, 69, 75, 120})
        redis("config", "set", "maxmemory", 0)
        self.recover_store()

    def audit(self):
        """Compare the ledger with the databases. Call it only after a successful recovery."""
        rows = {name: collections.Counter(self.sql(name, f"select gid from {self.table(name)}"))
                for name in self.addresses}
        for t in self.ledger.values():
            counts = {name: rows[name][t.gid] for name in t.databases}
            t.is_applied |= any(counts.values())
            if set(counts.values()) != {int(t.is_applied)}:
                raise Fault(f"recover exits with 0, but {t.gid} has these rows: {counts}")
            wrong = "aborted" if t.is_applied else "committed"
            if wrong in t.claims:
                raise Fault(f"{t.claims[wrong]} wrongly reports {t.gid} as {wrong}")
        for name in self.addresses:
            if branches := self.prepared(name):
                raise Fault(f"recover exits with 0, but {name} has prepared branches: {branches}")

    # --- The scenarios.

    def days(self, has_failovers):
        short, keep = random.choice([HOUR, DAY]), random.choice([3 * DAY, 30 * DAY, 365 * DAY])
        start = self.now
        ages = [short - MARGIN, short + LEASE_SHARED + MARGIN, keep - MARGIN, keep + MARGIN,
                keep + LEASE_SHARED + 2 * MARGIN]
        # For each crash point, one host returns early, and one after its decision has expired.
        absent = [(self.crash(point, keep), age) for point in CRASHES
                  for age in (random.choice(ages[:-1]), ages[-1])]
        self.pass_time(TIMEOUT + MINUTE)
        self.recover_store()
        self.audit()
        mine = [t for t, _ in absent] + [self.commit(keep)]
        for age in ages:
            if has_failovers:
                # The last transaction to use these databases is the first to expire.
                brief = self.commit(short, sorted(filter(self.is_postgres, self.addresses)))
                self.pass_time(start + age - self.now)
                self.fail_over(mine)
            else:
                # No host recovers this transaction until the time has passed.
                brief = self.crash(random.choice(sorted(CRASHES)), short)
                self.pass_time(start + age - self.now)
                if random.randrange(2) == 0:
                    self.recover_store()
                self.bring_back(brief)
            self.audit()
            for t in (t for t, return_age in absent if return_age == age):
                self.bring_back(t)
            for t in random.sample(mine, 2) + [brief]:
                self.repeat(t)
            self.call("recover", "--store", STORE, "--log", "home", expect={0})
            # Compaction is slow, so the first round omits it.
            if start > 0 and age in (keep - MARGIN, ages[-1]):
                returned = [t for t, return_age in absent if return_age <= age]
                t = random.choice(returned + [brief])
                self.compact(t.host)
                self.ask(t, "--log", t.host)
        self.audit()

    def capacity(self):
        keep, start, mine = random.choice([3 * DAY, 30 * DAY]), self.now, []
        # A named transaction has two keys. One in twenty is finished by another host.
        for number in range(1, 10 * LEASE_ROOM // 2 + 1):
            if number % 20 == 0:
                mine.append(self.crash(random.choice(["decided", "delivering"]), keep))
                self.pass_time(TIMEOUT + MINUTE)
                redis("eval", PAD_LEASES, 0, LEASE_KEYS - LEASE_ROOM)
                self.recover_store()
            else:
                mine.append(self.commit(keep))
            redis("eval", PAD_LEASES, 0, LEASE_KEYS - LEASE_ROOM)
        self.audit()
        self.recover_without_memory(keep)
        for age in keep - MARGIN, keep + 2 * LEASE_SHARED + MARGIN:
            self.pass_time(start + age - self.now)
            self.fail_over(mine)
            for t in random.sample(mine, 5):
                self.repeat(t)
            self.audit()


def main():
    random.seed(int(os.environ.get("SEED", "1")))
    model = Model()
    scenario = {"absence": lambda: model.days(has_failovers=False),
                "failover": lambda: model.days(has_failovers=True),
                "capacity": model.capacity}[sys.argv[1]]
    try:
        for _ in range(int(sys.argv[2])):
            scenario()
    except Fault as fault:
        print(f"FAULT on day {model.now / DAY:.3f}: {fault}")
        return 1
    print(f"{len(model.ledger)} transactions in {model.now // DAY} days: {dict(model.counts)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""Compares schedule_times with two oracles, on random expressions near changes of the UTC offset.

    schedule_oracle.py model|cronsim PROGRAM SEED

"model" steps a clock minute by minute as cron(8) describes, with Python's zoneinfo for local time.
"cronsim" is the library with which healthchecks computes due times.
"""

import datetime
import functools
import os
import random
import subprocess
import sys
import zoneinfo

# Unusual changes, and then the zones that are tested in each of YEARS.
UNUSUAL = [
    ("Pacific/Apia", 2011),  # skipped a whole day
    ("America/Sao_Paulo", 2018),  # skipped midnight
    ("Antarctica/Casey", 2018),  # changed by exactly three hours
    ("Asia/Pyongyang", 2018),  # advanced by 30 minutes at 23:30
    ("America/St_Johns", 2010),  # went back across midnight
    ("Europe/Berlin", 1996),  # the last transition of a slim file
    ("America/Nuuk", 2023),  # the rule takes over after a transition that changes nothing
]
ZONES = """Europe/Berlin Europe/Dublin America/New_York America/Santiago America/Havana America/Nuuk
    Australia/Lord_Howe Pacific/Chatham Africa/Casablanca Africa/Cairo Asia/Jerusalem Asia/Gaza
    Antarctica/Troll Atlantic/Azores Asia/Kathmandu UTC""".split()
OFF_THE_HOUR = {"Australia/Lord_Howe", "Pacific/Chatham", "America/St_Johns", "Asia/Pyongyang"}
LONG_JUMPS = {"Pacific/Apia", "Antarctica/Casey"}
YEARS = [2025, 2028, 2100]
MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split()
WEEKDAYS = "sun mon tue wed thu fri sat".split()
FIELDS = [(0, 59, []), (0, 23, []), (1, 31, []), (1, 12, MONTHS), (0, 7, WEEKDAYS)]
HOUR, DAY = 3600, 86400
CASES_PER_CHANGE, TIMES_PER_CASE = 40, 4


def offset(zone, time):
    local = datetime.datetime.fromtimestamp(time, zoneinfo.ZoneInfo(zone))
    return int(local.utcoffset().total_seconds())


def changes(zone, year):
    """Return the times at which the offset changes in a year, or else the start of the year."""
    start = int(datetime.datetime(year, 1, 1, tzinfo=datetime.timezone.utc).timestamp())
    found = [
        next(t for t in range(day, day + DAY + 1, 60) if offset(zone, t) != offset(zone, day))
        for day in range(start, start + 365 * DAY, DAY)
        if offset(zone, day) != offset(zone, day + DAY)
    ]
    return found or [start]


def fields_of(local):
    t = datetime.datetime.fromtimestamp(local, datetime.timezone.utc)
    return t.minute, t.hour, t.day, t.month, t.isoweekday() % 7


def random_item(low, high, names, near):
    """Return the text and the values of a list item, which is likely to include `near`."""

    def text(value):
        if value - low < len(names) and random.random() < 0.4:
            return random.choice([str.lower, str.upper, str.title])(names[value - low])
        return random.choice(["%d", "%02d"]) % value

    first, last = random.randint(low, min(near, high - 1)), random.randint(near, high)
    step = random.choice([1, 2, 3, 5, 7, 15, 90])
    return random.choice(
        [
            (text(near), [near]),
            (text(near), [near]),
            (text(last), [last]),
            (f"{text(first)}-{text(last)}", range(first, last + 1)),
            (f"{text(first)}-{text(high)}/{step}", range(first, high + 1, step)),
            (f"*/{step}", range(low, high + 1, step)),
        ]
    )


class Case:
    def __init__(self, zone, change):
        self.zone, self.change = zone, change
        self.after = change + random.randint(-3 * HOUR, 2 * HOUR) // 30 * 30
        self.words, self.sets = [], []
        near = fields_of(change + offset(zone, change - 1) + random.randint(-2 * HOUR, 2 * HOUR))
        for index, (low, high, names) in enumerate(FIELDS):
            count = random.randint(1, 2)
            items = [random_item(low, high, names, near[index]) for _ in range(count)]
            if random.random() < (0.15 if index < 2 else 0.5):
                items = [("*", range(low, high + 1))]
            self.words.append(",".join(text for text, _ in items))
            self.sets.append({value for _, values in items for value in values})
        self.sets[4] = {value % 7 for value in self.sets[4]}
        self.expression = " ".join(self.words)
        self.is_wildcard = "*" in (self.words[0][0], self.words[1][0])

    def matches(self, fields):
        if fields[0] not in self.sets[0] or fields[1] not in self.sets[1]:
            return False
        days = fields[2] in self.sets[2], fields[4] in self.sets[4]
        needs_both = "*" in (self.words[2][0], self.words[4][0])
        return fields[3] in self.sets[3] and (all(days) if needs_both else any(days))


@functools.lru_cache(maxsize=1)
def wakeups(zone, change):
    """Return each minute's time, its local time, and the local times whose fixed jobs start."""
    start, end = change - 3 * HOUR, change + 6 * HOUR
    result, done = [], start - 60 + offset(zone, start - 60)
    for time in range(start, end + 1, 60):
        local = time + offset(zone, time)
        if not -3 * HOUR < local - done <= 3 * HOUR:
            done = local - 60
        due = [fields_of(t) for t in range(done + 60, local + 1, 60)]
        result.append((time, fields_of(local), due))
        done = max(done, local)
    return result


def check_model(case, times):
    end = min([case.change + 6 * HOUR] + times[-1:])
    expected = [
        time
        for time, now, fixed in wakeups(case.zone, case.change)
        if case.after < time <= end
        and (case.matches(now) if case.is_wildcard else any(map(case.matches, fixed)))
    ]
    return expected == [time for time in times if time <= end]


def cronsim_applies(case):
    """Return False where cronsim is known to differ from cron(8). The model covers these cases."""
    if case.is_wildcard:
        # cronsim advances in whole hours. Where the clock does not change from one full hour to
        # another, it skips matches or loops forever.
        return case.zone not in OFF_THE_HOUR
    # cronsim makes up for skipped times even after a jump of three hours or more.
    return case.zone not in LONG_JUMPS


def skips_midnight(zone, time):
    local = datetime.datetime.fromtimestamp(time, zoneinfo.ZoneInfo(zone))
    midnight = local.replace(hour=0, minute=0, fold=0)
    return midnight.utcoffset() < midnight.replace(fold=1).utcoffset()


def check_cronsim(case, times):
    import cronsim

    after = case.after
    for time in times or [None]:
        start = datetime.datetime.fromtimestamp(after, zoneinfo.ZoneInfo(case.zone))
        try:
            # In a repeated hour, cronsim first returns times that have passed.
            found = (int(t.timestamp()) for t in cronsim.CronSim(case.expression, start))
            expected = next((t for t in found if t > after), None)
        except cronsim.CronSimError:
            # It rejects February 30 even if the day of the week can match instead.
            return min(case.sets[2]) > 29
        if time != expected:
            # cronsim takes a skipped midnight for real, and is then an hour off on that day.
            first = min(t for t in (time, expected) if t is not None)
            return case.is_wildcard and skips_midnight(case.zone, first)
        after = time
    return True


def main():
    oracle, program, seed = sys.argv[1:]
    print("seed", seed)
    random.seed(seed)
    if "TZDIR" in os.environ:
        zoneinfo.reset_tzpath([os.environ["TZDIR"]])
    cases = [
        Case(zone, change)
        for zone, year in UNUSUAL + [(zone, year) for zone in ZONES for year in YEARS]
        for change in changes(zone, year)
        for _ in range(CASES_PER_CHANGE)
    ]
    check = check_model
    if oracle == "cronsim":
        check, cases = check_cronsim, list(filter(cronsim_applies, cases))
    requests = "".join(f"{c.zone} {c.after} {TIMES_PER_CASE} {c.expression}\n" for c in cases)
    answers = subprocess.check_output([program], input=requests, text=True)
    failures = 0
    for case, line in zip(cases, answers.splitlines(), strict=True):
        times = [] if "never matches" in line else [int(word) for word in line.split()]
        if not check(case, times):
            print(f"wrong: {case.zone} {case.after} {TIMES_PER_CASE} {case.expression}: {line}")
            failures += 1
    print(len(cases), "cases,", failures, "wrong")
    return failures > 0


sys.exit(main())

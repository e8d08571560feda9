"""The constructs of ordinary operations scripts, as inputs of runbook_resume.py.

Each script runs with -eu, and in bash with pipefail. It starts in a directory that has the files
`db` and `hosts`. runbook_resume.py defines the commands act, dump and post. A step that calls act
has the name of that effect, so that the operator can look up its outcome.
"""

import dataclasses


@dataclasses.dataclass
class Edit:
    """The change that the operator makes to a script when once prints a matching message."""
    message: str  # a regular expression
    old: str
    new: str
    is_required: bool = True  # even an uninterrupted run must print the message


@dataclasses.dataclass
class Construct:
    name: str
    script: str
    edit: Edit = None
    plain: str = None  # the script to compare with; by default, the same one without once
    shells: tuple = ("dash", "bash")
    faults: tuple = ("failure", "Ctrl-C", "killed run", "killed host")
    unordered: tuple = ()  # the effects that may occur in any order
    has_service: bool = False  # a process outlives each call
    is_slow: bool = False  # only the complete search includes it


BASH = ("bash",)

OUTPUT = [
    Construct("output to a file", """
        once step dump -- dump db >copy
        once step drop -- act drop rm db
        once step load -- act load cp copy db
        """, Edit("hint: .* -c ", "-- dump db >copy", "-c 'dump db >copy'")),
    Construct("output to tee", """
        once step dump -- dump db | tee copy
        once step drop -- act drop rm db
        """, Edit("hint: .* -c ", "-- dump db | tee copy", "-c 'dump db | tee copy'")),
    Construct("appended and discarded output", """
        once step a -- echo first >>journal 2>&1
        once step b -- act b echo second >/dev/null 2>&1
        """),
    Construct("redirected script", """
        exec >journal
        once step a -- echo first
        once step b -- act b
        """, Edit("hint: .* -c ", "exec >journal", "exec >>journal")),
    Construct("command substitution", """
        size=$(once step size -- act size wc -c db)
        once step grow -- act grow sed -i p db
        echo "$size" >report
        """, Edit("hint: .*--value", "size --", "size --value --")),
    Construct("value with standard error", """
        text=$(once step read --value -c 'dump db >&2' 2>&1)
        once step drop -- act drop rm db
        echo "$text" >copy
        """),
    Construct("random value", """
        file=$(once step name --value -- act name mktemp)
        once step fill -- act fill cp db "$file"
        once step move -- act move mv "$file" copy
        """),
]

INPUT = [
    Construct("input from a producer", """
        dump db | once step upload -- dd of=copy
        once step drop -- act drop rm db
        """, Edit("hint: .* -c ", "dump db | once step upload -- dd of=copy",
                  "once step upload -c 'dump db | dd of=copy'")),
    Construct("process substitution", """
        once step upload -- cp <(cat db) copy
        once step drop -- act drop rm db
        """, Edit("hint: .* -c", "-- cp <(cat db) copy", "-c 'dump db >copy'"), shells=BASH),
    Construct("here-document", """
        once step write -- act write dd of=conf <<END
        hosts: $(cat hosts)
        END
        """, Edit("hint: .*--stdin", "write --", "write --stdin --")),
    Construct("input from a file", """
        once step load -- act load dd of=copy <db
        """),
    Construct("retries with input", """
        once step load --retries 1 --retry-delay 1ms -c 'cat >copy; act load' <db
        """),
    Construct("pipe into while read", """
        cat hosts | while read -r host; do once step "$host" -- act "$host"; done
        """, Edit("hint: .*</dev/null", "; done", " </dev/null; done")),
    Construct("file into while read", """
        while read -r host; do once step "$host" -- act "$host"; done <hosts
        """, Edit("hint: .*</dev/null", "; done", " </dev/null; done")),
]

CONTROL = [
    Construct("exported function", """
        save() { dump db | sort -r >"$1"; act save; }
        export -f save
        if once step save -c 'save "$1"' copy; then once step drop -- act drop rm db; fi
        """, shells=BASH),
    Construct("one name in two directories", """
        mkdir -p a b
        migrate() (cd "$1"; once step a -c 'act "${PWD##*/}" touch migrated')
        for directory in a b; do migrate $directory; done
        """, Edit("twice", "step a", 'step "$1"')),
    Construct("approval without set -e", """
        set +e
        once step build -- act build
        once step approve --manual
        once step deploy -- act deploy
        true
        """),
    Construct("ignored status", """
        once step clean -- rm missing || true
        once step create -- act create touch missing
        """, Edit("hint: .*--may-fail", "clean --", "clean --may-fail --")),
    Construct("background steps", """
        for host in a b; do once step $host --parallel hosts -- act $host & done
        wait
        once step reload -- act reload
        """, unordered=("a", "b")),
    Construct("undeclared background steps", """
        deploy() { once step "$1" -c "$2"; }
        deploy a 'act a touch started; until [ -e ended ]; do sleep 0.01; done' &
        until [ -e started ]; do sleep 0.01; done
        deploy b 'act b' || true
        touch ended; wait
        """, Edit("hint: .*--parallel", " -c", " --parallel hosts -c"), unordered=("a", "b"),
              faults=()),
    Construct("nested steps", """
        once step outer -c 'once step a -- act a; once step b -- act b'
        """),
    Construct("trap that cleans up", """
        trap 'rm -r scratch' EXIT
        mkdir -p scratch
        once step save -c 'dump db >scratch/copy; act save mv scratch/copy copy'
        """),
    Construct("test in a step", """
        if once step test --may-fail -- test -e new; then exit; fi
        once step create -- act create mkdir new
        once step fill -- act fill cp db new
        """),
    Construct("test with a pipeline", """
        if once step test --may-fail -c 'yes | grep -q y'; then once step a -- act a; fi
        """, Edit("hint: .*after --", "-c 'yes | grep -q y'", "-- grep -q a hosts"), plain="act a"),
    Construct("test whose answer changes", """
        if [ ! -e new ]; then
            once step create -- act create mkdir new
            once step fill -- act fill cp db new
        fi
        """, Edit("--diverge", "[ ! -e new ]", "true", is_required=False)),
    Construct("step after a test whose answer changes", """
        if [ -e db ]; then
            once step move -- act move mv db old
            once step load -- act load cp old new
        fi
        once step clean -- act clean rm old
        """, Edit("--diverge", "[ -e db ]", "true", is_required=False), is_slow=True),
    Construct("conditional reload", """
        changed=false
        if ! cmp -s db conf; then once step copy -- act copy cp db conf; changed=true; fi
        once step check -- act check
        if $changed; then once step reload -- act reload; fi
        """, Edit("if a test or a list has changed", "! cmp -s db conf", "true",
                  is_required=False)),
    Construct("variable whose value changes", """
        export release=$(ls | wc -l)
        once step unpack -c 'act unpack cp db "v$release"'
        once step record -c 'echo "v$release" >current; act record'
        """, Edit("release differs", "$(ls | wc -l)", "2", is_required=False)),
    Construct("inherited variable", """
        once step a -c 'act a cp "$TRIAL/files/db" copy'
        """),
    Construct("dropped host", """
        for host in a dead b; do once step $host -- act $host test $host != dead; done
        """, Edit("FAILED dead: status 1", "a dead b", "a b"), plain="act a; act b",
              faults=("failure",), is_slow=True),
    Construct("services", """
        once step a -c 'setsid sleep 1000 >/dev/null 2>&1 & echo $! >../a.pid'
        once step b -c 'nohup sleep 1000 >/dev/null 2>&1 & echo $! >../b.pid'
        once step use -- act use
        for name in a b; do grep -q '^State:.[RSD]' "/proc/$(cat ../$name.pid)/status"; done
        """, faults=("failure", "Ctrl-C", "killed run"), has_service=True),
]

REMOTE_FAULTS = ("lost response", "Ctrl-C", "killed run", "killed host")
REQUESTS = [
    Construct("idempotency key", """
        for name in a b; do
            once step $name --on-crash rerun -- env ONCE_ID="$ONCE_ID" post $name
        done
        """, Edit("hint: .* -c", '-- env ONCE_ID="$ONCE_ID" post', """-c 'post "$1"'"""),
              plain="post a; post b", faults=REMOTE_FAULTS),
    Construct("compensation", """
        o='--value --on-crash rerun'
        charge=$(once step charge $o -- post charge)
        once step ship $o --may-fail -- post scarce "$charge" ||
            once step refund $o -- post refund "$charge"
        """, faults=REMOTE_FAULTS),
]

CONSTRUCTS = OUTPUT + INPUT + CONTROL + REQUESTS

# Mistakes that once cannot detect. The model must find a difference if step b fails.
UNDETECTABLE = [
    Construct("trap that undoes a step", """
        trap 'rm -f maintenance' EXIT
        once step a -- act a touch maintenance
        once step b -c 'act b; ls >seen'
        """),
    Construct("value that is read outside a step", """
        size=$(wc -c <db)
        once step a -- act a sed -i p db
        once step b -- act b
        once step c -- act c touch "$size"
        """),
    Construct("effect outside a step", """
        act a
        once step b -- act b
        """),
]

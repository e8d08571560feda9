# The one non-recursive Makefile of holdfast. `make help` lists the targets. config.mk, which is
# never committed, may set any variable.

-include config.mk

MODE        ?= release
PREFIX      ?= /usr/local
BINDIR      ?= $(PREFIX)/bin
MANDIR      ?= $(PREFIX)/share/man
DOCDIR      ?= $(PREFIX)/share/doc/holdfast
BASHCOMPDIR ?= $(PREFIX)/share/bash-completion/completions
ZSHCOMPDIR  ?= $(PREFIX)/share/zsh/site-functions
FISHCOMPDIR ?= $(PREFIX)/share/fish/vendor_completions.d
UNITDIR     ?= $(PREFIX)/lib/systemd/system
SYSUSERSDIR ?= $(PREFIX)/lib/sysusers.d
TMPFILESDIR ?= $(PREFIX)/lib/tmpfiles.d
# The daemons always read /etc/holdfast. An installation in a private prefix leaves it alone.
CONFDIR     ?= $(if $(filter /usr /usr/local,$(PREFIX:/=)),,$(PREFIX))/etc/holdfast
ifneq ($(filter-out /%,$(firstword $(PREFIX))),)
$(error PREFIX must be an absolute path; for your home directory, write $$(HOME) instead of ~)
endif
INSTALL     ?= install
PKG_CONFIG  ?= pkg-config
ifeq ($(origin CC),default)
CC          := gcc
endif
CFLAGS      ?= -O2 -g1

# Use all cores. A -j on the command line takes precedence, a sub-make shares its parent's jobs, and
# several goals, as in `make clean all`, run in order.
ifeq ($(MAKELEVEL)$(word 2,$(MAKECMDGOALS)),0)
MAKEFLAGS   += -j$(shell nproc)
endif

# Each mode has its own object directory. Release executables go to build/bin, and those of other
# modes below their object directory.
B   := build/$(MODE)
BIN := $(if $(filter release,$(MODE)),build/bin,$(B)/tools)

VERSION := $(shell sed -n 's/^\#define HOLDFAST_VERSION "\(.*\)"/\1/p' lib/base/version.h)

# --- Sources are found by wildcard, so that a new tool, module or test needs no change here.
# $(call find,DIRECTORIES,PATTERNS): the matching files at any depth.
find       = $(foreach d,$(wildcard $(1:=/*)),$(filter $(2),$(d)) $(call find,$(d),$(2)))
ALL_TOOLS := $(patsubst bin/%/main.c,%,$(wildcard bin/*/main.c))
# TOOLS='ckcheck hashring' builds and installs only these, and needs only their libraries. uninstall
# removes all tools, because they share files.
ifeq ($(filter file command,$(origin TOOLS)),)
TOOLS     := $(ALL_TOOLS)
else ifeq ($(MAKECMDGOALS),uninstall)
override TOOLS := $(ALL_TOOLS)
endif
ifneq ($(if $(TOOLS),$(filter-out $(ALL_TOOLS),$(TOOLS)),none),)
$(error TOOLS must be some of: $(ALL_TOOLS))
endif
OMITTED   := $(filter-out $(TOOLS),$(ALL_TOOLS))
PACKAGES  := TOOLS='$(TOOLS)' CC='$(CC)' CPPFLAGS='$(CPPFLAGS)' PKG_CONFIG='$(PKG_CONFIG)' dev/packages
NEEDED    := $(shell $(PACKAGES) --list build)
# $(call needed,LIBRARY,TEXT): TEXT if one of the tools needs the library.
needed     = $(if $(filter $(1),$(NEEDED)),$(2))
# $(call of_tools,FILES): the files, except those that are named after an omitted tool.
of_tools   = $(foreach f,$(1),$(if $(filter $(OMITTED:=.%) $(OMITTED:=-%),$(notdir $(f))),,$(f)))
LIB_SRC   := $(if $(OMITTED),$(shell dev/sources '$(TOOLS)' '$(NEEDED)'),$(call find,lib,%.c))
# The programs that database servers run, which the library contains as strings.
EMBEDDED  := $(call find,lib,%.sql %.lua)
HEADERS   := $(call find,lib bin,%.h)
HELPERS   := $(patsubst tests/lib/%.c,%,$(wildcard tests/lib/*.c))
MAN_PAGES := $(call of_tools,$(wildcard man/*.[1-8]))
C_FILES    = $(call find,lib bin tests,%.c %.h)

# tests/unit and tests/fuzz mirror lib/ and bin/. TOOL=NAME selects the tests of one tool: those in
# its own directories and those of the library directories listed here.
LIB_OF_ckcheck   := integrity core/erasure codec/archive codec/crc codec/digest codec/hash codec/manifest
LIB_OF_dcount    := client
LIB_OF_dlock     := client process
LIB_OF_hashring  := core/ring
LIB_OF_hbmon     := monitor core/alert core/detect bench/detectors
LIB_OF_lincheck  := core/history
LIB_OF_once      := client
LIB_OF_paxosctl  := client trace
LIB_OF_paxosd    := api net/grpc replica storage core/cluster core/consensus core/kv
LIB_OF_rpc       := rpc
LIB_OF_tpc-coord := coordinator core/txn
ifneq ($(filter-out $(TOOLS),$(TOOL)),)
$(error TOOL must be one of: $(TOOLS))
endif
tests_in   = $(patsubst $(1)/%.c,%,$(call find,$(if $(TOOL),$(addprefix $(1)/,bin/$(TOOL) $(LIB_OF_$(TOOL))),$(1)),%.c))
UNITS     := $(call tests_in,tests/unit)
FUZZERS   := $(filter-out replay,$(call tests_in,tests/fuzz))
E2E       := $(call find,tests/e2e$(TOOL:%=/%),%.bats)
LIB       := $(B)/libholdfast.a
# The C code that protoc-c generates from proto/.
PROTO     := $(call needed,protoc-c,$(patsubst proto/%.proto,$(B)/proto/%.pb-c,$(wildcard proto/*.proto)))

# --- Flags. CFLAGS, CPPFLAGS and LDFLAGS belong to the user; the project adds its own to them.
PKG_CFLAGS    := $(shell $(PKG_CONFIG) --cflags $(filter lib% zlib sqlite3,$(NEEDED)) 2>/dev/null)
# Use llhttp if it is installed, and otherwise its predecessor http-parser.
LLHTTP        := $(shell $(PKG_CONFIG) --exists libllhttp 2>/dev/null && echo llhttp)
PKG_CFLAGS    += $(if $(LLHTTP),-DHAVE_LLHTTP $(shell $(PKG_CONFIG) --cflags libllhttp))
# Shared libraries receive the system's security updates. STATIC=1 links static ones where they exist,
# which saves a fraction of a millisecond in each call.
ifeq ($(STATIC),1)
library        = $(if $(findstring /,$(shell $(CC) -print-file-name=lib$(or $(2),$(1)).a)),-l:lib$(or $(2),$(1)).a,-l$(1))
else
library        = -l$(1)
endif
PKG_LIBS      := $(shell $(PKG_CONFIG) --libs-only-L $(filter libuv libprotobuf-c libnghttp2 zlib sqlite3,$(NEEDED)) \
                         $(if $(LLHTTP),libllhttp) 2>/dev/null) \
                 $(call needed,libuv,$(call library,uv,uv_a)) \
                 $(call needed,llhttp.h,$(call library,$(or $(LLHTTP),http_parser))) \
                 $(call needed,libprotobuf-c,$(call library,protobuf-c)) \
                 $(call needed,zlib,$(call library,z)) \
                 $(call needed,sqlite3,$(call library,sqlite3)) \
                 $(call needed,libnghttp2,$(call library,nghttp2)) -lm -ldl
WARNINGS      := -Wall -Wextra -Wpedantic -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith \
                 -Wwrite-strings -Wundef -Wvla -Wcast-qual -Wconversion -Wformat=2 -Wswitch-enum \
                 -Wimplicit-fallthrough -Wnull-dereference -Wdouble-promotion $(if $(CI),-Werror)
# clang gives these names a wider meaning than gcc does, and would warn about correct code.
ifneq ($(findstring clang,$(shell $(CC) --version 2>/dev/null)),)
WARNINGS      += -Wno-pedantic -Wno-cast-qual -Wno-conversion -Wno-missing-field-initializers \
                 -Wno-string-concatenation
endif
MACHINE       := $(shell $(CC) -dumpmachine 2>/dev/null)
X86           := $(findstring x86_64,$(MACHINE))
# Hardening does not rely on the defaults of the compiler; dev/check-hardening verifies the result.
# Older versions of clang have no stack clash protection for arm64, and warn about the option.
STACK_CLASH   := $(shell $(CC) -Werror -fstack-clash-protection -fsyntax-only -x c /dev/null 2>/dev/null && \
                         echo -fstack-clash-protection)
MODE_release  := -fPIE -D_FORTIFY_SOURCE=2 -fstack-protector-strong $(STACK_CLASH) $(if $(X86),-fcf-protection) \
                 $(if $(findstring aarch64,$(MACHINE)),-mbranch-protection=standard)
LINK_release  := -pie -Wl,-z,relro,-z,noexecstack
# The sanitizer builds optimize less, which halves their build time and hides fewer faults. These
# two warnings then give false positives.
UNKNOWN       := -Wno-maybe-uninitialized -Wno-format-truncation
MODE_asan     := -O1 -g -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DSANITIZED $(UNKNOWN)
MODE_tsan     := -O1 -g -fsanitize=thread -DSANITIZED $(UNKNOWN)
MODE_cover    := --coverage -O0
MODE_fuzz     := -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -DSANITIZED
ifeq ($(MODE_$(MODE)),)
$(error MODE is '$(MODE)', but must be release, asan, tsan, cover or fuzz)
endif
LINK_cover    := --coverage
ALL_CFLAGS     = -std=c11 -D_GNU_SOURCE -Ilib -iquote . -isystem $(B)/proto -pthread -fno-common -ffp-contract=off $(WARNINGS) $(CPPFLAGS) $(CFLAGS) \
                 $(MODE_$(MODE)) $(PKG_CFLAGS)
# With -z now, all symbols are resolved at start-up and the GOT is then read-only.
ALL_LDFLAGS    = -pthread $(filter -fsanitize%,$(MODE_$(MODE))) $(LINK_$(MODE)) -Wl,--as-needed,-z,now,--gc-sections $(LDFLAGS)

ifeq ($(V),1)
Q :=
say = @:
else
Q := @
say = @printf '  %-7s %s\n'
endif

.DELETE_ON_ERROR:
.SUFFIXES:
MAKEFLAGS += --no-builtin-rules --no-print-directory
.DEFAULT_GOAL := all

# --- Build
.PHONY: all
all: $(TOOLS:%=$(BIN)/%)

# Report a missing or outdated library with its package name, before the compiler fails on its header.
.PHONY: need-libraries
need-libraries:
	@$(PACKAGES) --check build

# Rebuilds everything when the flags change, and only then.
FLAGS := $(CC) $(ALL_CFLAGS) $(ALL_LDFLAGS) $(PKG_LIBS) $(OMITTED)
$(B)/flags: FORCE need-libraries
	@mkdir -p $(@D)
	@echo '$(FLAGS)' | cmp -s - $@ || echo '$(FLAGS)' >$@
.PHONY: FORCE
FORCE:

$(B)/%_avx2.o: ALL_CFLAGS += $(if $(X86),-mavx2)
$(B)/%_avx512.o: ALL_CFLAGS += $(if $(X86),-mavx512f -mavx512bw)
$(B)/%_gfni.o: ALL_CFLAGS += $(if $(X86),-mavx512f -mavx512bw -mgfni)
$(B)/%.o: %.c $(B)/flags | $(PROTO:%=%.h)
	@mkdir -p $(@D)
	$(say) CC $<
	$(Q)$(CC) $(ALL_CFLAGS) -MMD -MP -c -o $@ $<

$(B)/proto/%.pb-c.c $(B)/proto/%.pb-c.h &: proto/%.proto | need-libraries
	@mkdir -p $(@D)
	$(say) PROTO $<
	$(Q)protoc-c -Iproto --c_out=$(B)/proto $<
$(B)/proto/%.pb-c.o: $(B)/proto/%.pb-c.c $(B)/flags
	$(say) CC $<
	$(Q)$(CC) $(ALL_CFLAGS) -w -fdata-sections -ffunction-sections -c -o $@ $<

$(EMBEDDED:%=$(B)/%.c): $(B)/%.c: % dev/embed
	@mkdir -p $(@D)
	$(say) EMBED $<
	$(Q)dev/embed $< >$@
$(EMBEDDED:%=$(B)/%.o): %.o: %.c $(B)/flags
	$(Q)$(CC) $(ALL_CFLAGS) -Wno-overlength-strings -c -o $@ $<

$(LIB): $(LIB_SRC:%.c=$(B)/%.o) $(EMBEDDED:%=$(B)/%.o) $(PROTO:%=%.o)
	$(say) AR $@
	$(Q)rm -f $@ && ar rcs $@ $^

define TOOL_RULES
$(BIN)/$(1): $(patsubst %.c,$(B)/%.o,$(call find,bin/$(1),%.c)) $(LIB)
	@mkdir -p $$(@D)
	$$(say) LINK $$@
	$$(Q)$(CC) $$(ALL_LDFLAGS) -o $$@ $$^ $(PKG_LIBS)

# The modules of a tool, for its unit tests.
$(B)/$(1).a: $(patsubst %.c,$(B)/%.o,$(filter-out %/main.c,$(call find,bin/$(1),%.c)))
	$$(say) AR $$@
	$$(Q)rm -f $$@ && ar rcs $$@ $$^
$(filter $(B)/tests/unit/bin/$(1)/%,$(UNITS:%=$(B)/tests/unit/%)): $(B)/$(1).a
endef
$(foreach t,$(TOOLS),$(eval $(call TOOL_RULES,$(t))))

.PHONY: asan tsan cover
asan tsan cover:
	+$(Q)$(MAKE) MODE=$@ all

# --- Tests. Each unit test file is one program, whose list of cases is generated from its source.
# The tests in tests/unit/bin/TOOL are also linked with the modules of that tool.
$(B)/tests/unit/%.main.c: tests/unit/%.c dev/unit-main
	@mkdir -p $(@D)
	$(Q)dev/unit-main $< >$@
$(B)/tests/unit/%.main.o: $(B)/tests/unit/%.main.c $(B)/flags
	$(say) CC $<
	$(Q)$(CC) $(ALL_CFLAGS) -Wno-missing-prototypes -Itests -MMD -MP -c -o $@ $<
$(B)/tests/unit/%: $(B)/tests/unit/%.main.o $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $(filter-out $(LIB),$^) $(LIB) -lcmocka -lcrypto $(PKG_LIBS)
$(B)/tests/lib/%: tests/lib/%.c $(B)/flags $(LIB)
	@mkdir -p $(@D)
	$(say) CC $<
	$(Q)$(CC) $(ALL_CFLAGS) $(ALL_LDFLAGS) -o $@ $< $(LIB) $(PKG_LIBS)
$(B)/tests/fuzz/%: tests/fuzz/%.c tests/fuzz/replay.c $(wildcard tests/fuzz/*.h) $(LIB)
	@mkdir -p $(@D)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_CFLAGS) -Itests $(ALL_LDFLAGS) -o $@ $< tests/fuzz/replay.c $(LIB) -ljansson $(PKG_LIBS)
build/fuzz/bin/%: tests/fuzz/%.c $(wildcard tests/fuzz/*.h) build/fuzz/libholdfast.a
	@mkdir -p $(@D)
	$(say) LINK $@
	$(Q)clang $(ALL_CFLAGS) -Itests -fsanitize=fuzzer,address,undefined -o $@ $< build/fuzz/libholdfast.a -ljansson $(PKG_LIBS)
SIM_SRC := $(wildcard tests/sim/*.c)
$(B)/tests/sim/sim: $(SIM_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(B)/tests/sim/%.o: ALL_CFLAGS += -Itests -Wno-missing-prototypes -Wno-conversion
SCENARIO_SRC := $(wildcard tests/scenario/*.c)
$(B)/tests/scenario/scenario: $(SCENARIO_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(B)/tests/scenario/%.o: ALL_CFLAGS += -Itests
STORES_SRC := $(wildcard tests/stores/*.c)
$(B)/tests/stores/stores: $(STORES_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
STORE_MODEL_SRC := $(wildcard tests/stores/model/*.c)
$(B)/tests/stores/model/model: $(STORE_MODEL_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(B)/tests/stores/%.o: ALL_CFLAGS += -Itests
FIGURES_SRC := $(wildcard tests/figures/*.c)
$(B)/tests/figures/figures: $(FIGURES_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(B)/tests/figures/%.o: ALL_CFLAGS += -Itests
DETECTORS_OBJ := $(patsubst %.c,$(B)/%.o,$(wildcard tests/bench/detectors/*.c))
$(B)/tests/bench/detectors/detectors: $(DETECTORS_OBJ) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(filter $(B)/tests/unit/bench/detectors/%,$(UNITS:%=$(B)/tests/unit/%)): $(filter-out %/main.o,$(DETECTORS_OBJ))
.SECONDARY:

.PHONY: test-programs
test-programs: all $(HELPERS:%=$(B)/tests/lib/%) $(B)/tests/stores/stores $(B)/tests/stores/model/model

export HOLDFAST_BIN   := $(CURDIR)/$(BIN)
export HOLDFAST_BUILD := $(CURDIR)/$(B)
export HOLDFAST_MODE  := $(MODE)

# --- The simulator: `make sim PROTOCOL=raft SEED=1 SEEDS=1000`, on every processor.
PROTOCOL ?= raft
SEED     ?= 1
SEEDS    ?= 200
.PHONY: sim sim-ci sim-break check-sim
COMMIT_SEED = 1$(shell git rev-parse --short=7 HEAD 2>/dev/null | tr a-f 0-5)
sim: $(B)/tests/sim/sim
	@dev/sim $(B) $(PROTOCOL) $(SEED) $(SEEDS)
check-sim: $(B)/tests/sim/sim
	@for p in $$($< --protocols); do dev/sim $(B) $$p 1 60 || exit 1; done
sim-ci: $(B)/tests/sim/sim
	@for p in $$($< --protocols); do \
		dev/sim $(B) $$p 1 600 && dev/sim $(B) $$p $(COMMIT_SEED) 200 || exit 1; done
sim-break: $(B)/tests/sim/sim
	@for p in $(if $(filter file,$(origin PROTOCOL)),$$($< --protocols),$(PROTOCOL)); do \
		dev/sim-break $(B) $$p $(CC) $(ALL_CFLAGS) -- $(PKG_LIBS) || exit 1; done

# Measure the cost and failover time of each protocol, and write them to docs/PROTOCOLS.md.
.PHONY: protocols
protocols: $(B)/tests/figures/figures
	@dev/figures $(B) --write

# A scenario is a list of commands with its expected trace. sim-rewrite accepts the current traces.
.PHONY: check-scenario sim-rewrite scenario-break
check-scenario: $(B)/tests/scenario/scenario
	@dev/scenario $(B) $(ONLY)
sim-rewrite: $(B)/tests/scenario/scenario
	@dev/scenario $(B) --rewrite $(ONLY)
scenario-break: $(B)/tests/scenario/scenario
	@dev/scenario-break $(B) $(CC) $(ALL_CFLAGS) -- $(PKG_LIBS)

# Faults under load:
# - `make chaos PROTOCOL=raft SECONDS=600` kills, stops and partitions members.
# - `make soak MINUTES=10` does the same while members join and leave.
# - `make hostile MINUTES=5` attacks members as an unauthenticated peer.
MINUTES ?= 10
.PHONY: chaos soak hostile
hostile: test-programs
	@HOSTILE_SECONDS=$$(($(MINUTES) * 60)) dev/run-bats cluster/hostile
soak: test-programs
	@SOAK_SECONDS=$$(($(MINUTES) * 60)) dev/run-bats cluster/soak
chaos: test-programs
	@CHAOS_PROTOCOL=$(PROTOCOL) CHAOS_SECONDS=$(SECONDS) dev/run-bats cluster/chaos

# Kill coordinators and databases during money transfers: `make tpc-chaos TRANSACTIONS=500`.
TRANSACTIONS ?= 500
.PHONY: tpc-chaos
tpc-chaos: test-programs
	@TPC_TRANSACTIONS=$(TRANSACTIONS) dev/run-bats tpc-coord/chaos

# Queue more waiters for a lock than PostgreSQL has connections.
.PHONY: test-waiters
test-waiters: test-programs
	@WAITERS=200 CONNECTIONS=100 dev/run-bats stores/postgres-waiters

# Run 50 clients beside an application on PostgreSQL and Redis under faults: `make test-guest ROUNDS=1`.
ROUNDS ?= 3
.PHONY: test-guest
test-guest: test-programs
	@GUEST_ROUNDS=$(ROUNDS) dev/run-bats tests/system/guest.bats

# Stop members when paxosctl allows it, while disks fail or roll back: `make test-operator ROUNDS=1`.
.PHONY: test-operator
test-operator: test-programs
	@OPERATOR_ROUNDS=$(ROUNDS) dev/run-bats tests/system/operator.bats

# Check the alerts of three monitors against random failures: `make alert-model STEPS=300`.
STEPS ?= 1000
.PHONY: alert-model
alert-model: test-programs
	@tests/system/alert-model --steps $(STEPS)

# Run the nightly jobs of two archives for three years each: `make nightly-model NIGHTS=100`.
NIGHTS ?= 1100
.PHONY: nightly-model
nightly-model: test-programs
	@MODEL_NIGHTS=$(NIGHTS) dev/run-bats ckcheck/model

# Check rpc against random histories with faults: `make rpc-model HISTORIES=2 SEED=7`.
HISTORIES ?= 10
.PHONY: rpc-model
rpc-model: test-programs
	@MODEL_SEED=$(SEED) MODEL_SEEDS=$(HISTORIES) MODEL_STEPS=600 dev/run-bats rpc/model

# Run random runbooks with faults on every kind of store: `make runbook-model RUNBOOKS=10 SEED=7`.
RUNBOOKS ?= 20
.PHONY: runbook-model
runbook-model: test-programs
	@MODEL_SEED=$(SEED) MODEL_RUNBOOKS=$(RUNBOOKS) dev/run-bats once/model

# Corrupt the files of a member, one byte at a time: `make damage FLIPS=1000`.
.PHONY: damage
damage: test-programs
	@DISK_FLIPS=$(FLIPS) dev/run-bats cluster/disk

# Simulate 24 hours of faults, in longer runs.
.PHONY: sim-day
sim-day: $(B)/tests/sim/sim
	@dev/sim $(B) $(PROTOCOL) $(SEED) 346 --seconds 250 --operations 2000

.PHONY: check-unit check-threads check-e2e check-fuzz check-layers check-pure check-docs check-headers check-quickstart
check-unit: $(patsubst %,$(B)/tests/unit/%,$(if $(ONLY),$(filter $(ONLY) $(addprefix %/,$(ONLY)),$(UNITS)),$(UNITS)))
	@dev/run-programs $^
# ThreadSanitizer runs only the programs that use threads or signals.
check-threads: $(UNITS:%=$(B)/tests/unit/%)
	+@$(MAKE) MODE=tsan UNITS="$$(dev/threaded $(filter-out %/test_child_missing,$^))" check-unit
check-e2e: test-programs
	@BATS_TEST_TIMEOUT=300 dev/run-bats $(or $(ONLY),$(E2E))
# The same in two parts. The bats tag `slow` marks a case, or a whole file, for the second. Each
# part gets only the files that concern it, because bats parses them all before it starts.
.PHONY: check-e2e-quick check-e2e-slow check-guides
check-e2e-quick: test-programs
	@BATS_TEST_TIMEOUT=300 dev/run-bats $(or $(ONLY),--tags '!slow' $$(grep -L file_tags=slow $(E2E)))
check-e2e-slow: test-programs
	@BATS_TEST_TIMEOUT=300 dev/run-bats $(or $(ONLY),--tags slow $$(grep -l _tags=slow $(E2E)))
check-guides: test-programs
	@dev/check-guides $(or $(ONLY),README.md $(call find,docs/guide,%.md))
check-fuzz: $(FUZZERS:%=$(B)/tests/fuzz/%)
	@dev/run-fuzz $^
check-layers:
	@dev/check-layers
	@dev/check-names
	@dev/check-paths
check-pure: $(LIB)
	@dev/check-pure $(B)
	@dev/check-asserts
.PHONY: check-glibc check-hardening
check-glibc: all
	@dev/check-glibc $(TOOLS:%=$(BIN)/%)
check-hardening: all
	@dev/check-hardening $(TOOLS:%=$(BIN)/%)
check-docs: all $(B)/tests/figures/figures
	@dev/check-docs
	@dev/check-links
	@dev/figures $(B)
check-headers: $(PROTO:%=%.h)
	@dev/check-headers $(CC) $(ALL_CFLAGS) -- $(HEADERS)
check-quickstart: all
	@examples/quickstart.sh >/dev/null

# make test shows that the tools work on this host. The rules for the source, the linters, whose
# findings depend on their versions, and everything that takes long belong to make test-full.
USER_CHECKS := check-unit check-e2e-quick check-quickstart check-scenario check-sim check-glibc \
               $(if $(filter release,$(MODE)),check-hardening)
MORE_CHECKS := check-e2e-slow check-guides check-fuzz check-layers check-pure check-docs check-headers
LONG_CHECKS := lint check-unit MODE=asan:check-unit MODE=asan:check-e2e-quick MODE=asan:check-fuzz \
               check-threads MODE=asan:check-sim valgrind sim-ci sim-break scenario-break bench-smoke
TOOL_CHECKS := check-unit $(if $(FUZZERS),check-fuzz) check-e2e
.PHONY: check test test-full test-system valgrind
check:
	@dev/stages $(if $(TOOL),$(TOOL_CHECKS),$(USER_CHECKS) $(MORE_CHECKS))
test:
	@dev/packages --install build test
	@dev/stages $(USER_CHECKS)
# With HOLDFAST_FULL, the unit tests run all their exhaustive and random cases instead of a sample.
test-full:
	@rm -f build/log/totals
	@dev/packages --install build test full
	-+@$(MAKE) test
	@HOLDFAST_FULL=1 dev/stages --continue $(MORE_CHECKS) $(LONG_CHECKS)
# The alert model alone takes over 20 minutes, which is close to the usual limit of a stage.
test-system: export STAGE_SECONDS ?= 3600
test-system:
	@dev/packages --install build test system
	@dev/stages MODE=asan:check-e2e-slow chaos tpc-chaos damage soak hostile \
		alert-model nightly-model rpc-model runbook-model test-production \
		test-waiters test-guest test-operator test-mysql test-package test-units \
		test-container test-etcdctl-check test-patroni test-kubernetes test-minimal \
		test-debian13 test-senders test-upgrade test-partial-build test-release
.PHONY: test-release
test-release: test-programs
	@dev/packages --install test release
	@dev/make-release
	@dev/run-bats tests/system/release.bats
.PHONY: test-etcdctl-check
test-etcdctl-check: test-programs
	@tests/system/etcdctl-check
# Roll a cluster from the commit in tests/system/baseline to the current code and back.
.PHONY: test-upgrade
test-upgrade: test-programs
	+@tests/system/build-baseline
	@dev/run-bats tests/system/upgrade.bats
# Build each tool with only its own libraries, or the one in TOOL, and all of them with clang.
.PHONY: test-partial-build
test-partial-build:
	+@tests/system/partial-build $(TOOL)
.PHONY: test-patroni
test-patroni: test-programs
	@dev/run-bats tests/system/patroni.bats
# Run the database tests of tpc-coord against MySQL: `make test-mysql TEST_MYSQLD=/usr/sbin/mysqld`.
.PHONY: test-mysql
test-mysql: test-programs
	@tests/system/mysql
# Send webhooks to rpc from a real Gitea (TEST_GITEA) and Alertmanager.
.PHONY: test-senders
test-senders: test-programs
	@dev/run-bats tests/system/senders.bats
# Run a Kubernetes control plane on paxosd for ten minutes, or for KUBERNETES_SECONDS.
.PHONY: test-kubernetes
test-kubernetes: test-programs
	@tests/system/kubernetes
.PHONY: test-package test-units
DEB = build/deb/holdfast_$(VERSION)_$(shell dpkg --print-architecture).deb
test-package: deb
	@tests/system/package $(DEB)
# Debian 12 has systemd 252, and Debian 13 has 257. A package built on 13 cannot be installed on 12.
test-units: test-programs deb
	@tests/system/units $(DEB)
	@grep -q trixie /etc/os-release || HOSTS_SUITE=trixie tests/system/units $(DEB)
# Follow the production guides on hosts with systemd. This needs root.
.PHONY: test-production
test-production: deb
	@dev/packages --check system
	@tests/system/production build/deb/holdfast_$(VERSION)_*.deb
VALGRIND_UNITS := $(filter-out %test_liveness_wait %test_child_missing %test_listener %test_quality \
                               %test_ring_vectors %test_ring_peers,$(UNITS))
valgrind: all $(VALGRIND_UNITS:%=$(B)/tests/unit/%)
	@dev/run-valgrind $(VALGRIND_UNITS:%=$(B)/tests/unit/%)

# These need root and a Debian mirror. Compiler warnings are errors in test-debian13.
.PHONY: test-container test-minimal test-debian13
test-container:
	@dev/packages --install system
	@tests/system/container
test-minimal:
	@dev/packages --install system
	@tests/system/debian-root bookworm sh -c 'make quickstart && make test'
test-debian13:
	@dev/packages --install system
	@tests/system/debian-root trixie make test CI=1

# --- Quick start: install the dependencies, build, and run a demonstration.
.PHONY: quickstart
quickstart:
	@dev/packages --install build
	+@$(MAKE) all
	@examples/quickstart.sh $(TREE)

# --- Quality
.PHONY: lint format completions config-keys tags
lint:
	@dev/lint
format:
	clang-format-19 -i $(C_FILES)
completions: all
	@dev/gen-completions --write
config-keys: all
	@dev/gen-config-keys --write
	@dev/gen-default-configs --write
tags:
	ctags -R lib bin tests

# --- Fuzzing with libFuzzer: SECONDS each; new inputs stay in build/fuzz/corpus.
SECONDS ?= 30
.PHONY: fuzz
fuzz:
	@command -v clang >/dev/null || { echo 'fuzz: clang is not installed (Debian: clang libclang-rt-dev)' >&2; exit 69; }
	+$(Q)$(MAKE) MODE=fuzz CC=clang build/fuzz/libholdfast.a $(FUZZERS:%=build/fuzz/bin/%)
	@dev/fuzz $(SECONDS) $(FUZZERS)

# --- Benchmarks against peers
.PHONY: bench bench-smoke
bench: test-programs $(B)/tests/bench/detectors/detectors
	@dev/packages --install build bench
	@dev/bench --write $(SUITE)
bench-smoke: test-programs $(B)/tests/bench/detectors/detectors
	@dev/bench --smoke

# --- The documentation site, and the pictures in README.md
.PHONY: site pictures
site:
	@dev/packages --install site
	@rm -rf build/site
	@dev/site build/site
	@dev/check-site build/site
	@echo build/site/index.html
pictures: all
	@dev/packages --install pictures
	@dev/pictures

# --- Install. Directory names may contain spaces. uninstall removes only what install created.
# DOCDIR has the layout of the source tree, so that the links in the documents work.
DOCS := README.md INSTALL CONTRIBUTING.md CHANGELOG.md $(MAN_PAGES) \
        $(call find,docs,%.md %.svg %.png %.gif) $(wildcard examples/*.sh examples/*.service contrib/prometheus/*.yml)
SYSTEMD_UNITS := $(patsubst contrib/systemd/%.in,%,$(call of_tools,$(wildcard contrib/systemd/*.in)))
CONFIGS       := $(notdir $(call of_tools,$(wildcard contrib/etc/*)))
# BINDIR for a unit file, in which a space must be escaped.
UNIT_BINDIR    = $(subst $() ,\\x20,$(BINDIR))
.PHONY: install uninstall dist deb release clean help
# An existing configuration file is never replaced, and uninstall leaves CONFDIR alone, because
# the Debian package may be using it.
install: all
	$(INSTALL) -d "$(DESTDIR)$(BINDIR)" "$(DESTDIR)$(BASHCOMPDIR)" "$(DESTDIR)$(ZSHCOMPDIR)" "$(DESTDIR)$(FISHCOMPDIR)"
	$(INSTALL) -m 755 $(TOOLS:%=$(BIN)/%) "$(DESTDIR)$(BINDIR)"
	for page in $(MAN_PAGES); do \
		$(INSTALL) -D -m 644 $$page "$(DESTDIR)$(MANDIR)/man$${page##*.}/$${page##*/}" || exit 1; done
	for t in $(TOOLS); do \
		$(INSTALL) -m 644 completions/bash/$$t "$(DESTDIR)$(BASHCOMPDIR)/$$t" && \
		$(INSTALL) -m 644 completions/zsh/_$$t "$(DESTDIR)$(ZSHCOMPDIR)/_$$t" && \
		$(INSTALL) -m 644 completions/fish/$$t.fish "$(DESTDIR)$(FISHCOMPDIR)/$$t.fish" || exit 1; done
	for doc in $(DOCS); do \
		mode=644; [ ! -x $$doc ] || mode=755; \
		$(INSTALL) -D -m $$mode $$doc "$(DESTDIR)$(DOCDIR)/$$doc" || exit 1; done
	$(INSTALL) -d "$(DESTDIR)$(UNITDIR)"
	for unit in $(SYSTEMD_UNITS); do \
		sed 's|@BINDIR@|$(UNIT_BINDIR)|g' contrib/systemd/$$unit.in >"$(DESTDIR)$(UNITDIR)/$$unit" && \
		chmod 644 "$(DESTDIR)$(UNITDIR)/$$unit" || exit 1; done
	$(INSTALL) -D -m 644 contrib/systemd/holdfast.sysusers "$(DESTDIR)$(SYSUSERSDIR)/holdfast.conf"
	$(INSTALL) -D -m 644 contrib/systemd/holdfast.tmpfiles "$(DESTDIR)$(TMPFILESDIR)/holdfast.conf"
	for name in $(CONFIGS); do file="$(DESTDIR)$(CONFDIR)/$$name"; \
		[ -e "$$file.d" ] || $(INSTALL) -d "$$file.d" || exit 1; \
		[ -e "$$file" ] || [ -L "$$file" ] || $(INSTALL) -m 644 contrib/etc/$$name "$$file" || exit 1; done
uninstall:
	for unit in $(SYSTEMD_UNITS); do rm -f "$(DESTDIR)$(UNITDIR)/$$unit"; done
	rm -f "$(DESTDIR)$(SYSUSERSDIR)/holdfast.conf" "$(DESTDIR)$(TMPFILESDIR)/holdfast.conf"
	for t in $(TOOLS); do \
		rm -f "$(DESTDIR)$(BINDIR)/$$t" "$(DESTDIR)$(BASHCOMPDIR)/$$t" "$(DESTDIR)$(ZSHCOMPDIR)/_$$t" \
			"$(DESTDIR)$(FISHCOMPDIR)/$$t.fish"; done
	for page in $(MAN_PAGES); do rm -f "$(DESTDIR)$(MANDIR)/man$${page##*.}/$${page##*/}"; done
	for doc in $(DOCS); do rm -f "$(DESTDIR)$(DOCDIR)/$$doc"; done
	cd "$(DESTDIR)$(DOCDIR)" 2>/dev/null && rmdir -p $(filter-out ./,$(sort $(dir $(DOCS)))) 2>/dev/null || :
	rmdir "$(DESTDIR)$(DOCDIR)" 2>/dev/null || :
deb: need-libraries
	@dev/make-deb
dist:
	@dev/make-dist $(VERSION)
release:
	@dev/make-release $(ARCHS)
clean:
	rm -rf build

help:
	@dev/help

-include $(shell find $(B) -name '*.d' 2>/dev/null)

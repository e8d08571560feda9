# The one non-recursive Makefile of holdfast. `make help` lists the main targets. config.mk,
# which is never committed, may set any variable.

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
# TOOLS='ckcheck hashring' builds, installs or uninstalls only these, and needs only their libraries.
ifeq ($(filter file command,$(origin TOOLS)),)
TOOLS     := $(ALL_TOOLS)
endif
ifneq ($(if $(TOOLS),$(filter-out $(ALL_TOOLS),$(TOOLS)),none),)
$(error TOOLS must be some of: $(ALL_TOOLS))
endif
OMITTED   := $(filter-out $(TOOLS),$(ALL_TOOLS))
PACKAGES  := TOOLS='$(TOOLS)' CC='$(CC)' CPPFLAGS='$(CPPFLAGS)' PKG_CONFIG='$(PKG_CONFIG)' dev/deps/packages
NEEDED    := $(shell $(PACKAGES) --list build)
# $(call needed,LIBRARY,TEXT): TEXT if one of the tools needs the library.
needed     = $(if $(filter $(1),$(NEEDED)),$(2))
# $(call of_tools,FILES): the files, except those that are named after an omitted tool.
of_tools   = $(foreach f,$(1),$(if $(filter $(OMITTED:=.%) $(OMITTED:=-%),$(notdir $(f))),,$(f)))
LIB_SRC   := $(if $(OMITTED),$(shell dev/build/sources '$(TOOLS)' '$(NEEDED)'),$(call find,lib,%.c))
# The programs that database servers run, which the library contains as strings.
EMBEDDED  := $(call find,lib,%.sql %.lua)
HEADERS   := $(call find,lib bin,%.h)
HELPERS   := $(patsubst tests/lib/%.c,%,$(wildcard tests/lib/*.c))
MAN_PAGES := $(call of_tools,$(wildcard man/*.[1-8]))
C_FILES    = $(call find,lib bin tests,%.c %.h)

# tests/unit and tests/fuzz mirror lib/ and bin/. TOOL=NAME selects the tests of one tool: those in
# its own directories and those of the library directories listed here.
LIB_OF_ckcheck   := core/erasure codec/archive codec/crc codec/digest codec/hash codec/manifest
LIB_OF_dcount    := client
LIB_OF_dlock     := client process
LIB_OF_hashring  := core/ring
LIB_OF_hbmon     := core/alert core/detect
LIB_OF_lincheck  := core/history
LIB_OF_once      := client core/runbook
LIB_OF_paxosctl  := client
LIB_OF_paxosd    := net/grpc replica storage core/cluster core/consensus core/kv
LIB_OF_tpc-coord := core/txn
ifneq ($(filter-out $(TOOLS),$(TOOL)),)
$(error TOOL must be one of: $(TOOLS))
endif
tests_in   = $(patsubst $(1)/%.c,%,$(call find,$(if $(TOOL),$(addprefix $(1)/,bin/$(TOOL) engine/$(TOOL) $(LIB_OF_$(TOOL))),$(1)),%.c))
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
# Hardening does not rely on the defaults of the compiler; dev/check/check-hardening verifies the result.
# Older versions of clang have no stack clash protection for arm64, and warn about the option.
STACK_CLASH   := $(shell $(CC) -Werror -fstack-clash-protection -fsyntax-only -x c /dev/null 2>/dev/null && \
                         echo -fstack-clash-protection)
MODE_release  := -fPIE -D_FORTIFY_SOURCE=2 -fstack-protector-strong $(STACK_CLASH) $(if $(X86),-fcf-protection) \
                 $(if $(findstring aarch64,$(MACHINE)),-mbranch-protection=standard)
LINK_release  := -pie -Wl,-z,relro,-z,noexecstack
# The sanitizer builds optimize less, which halves their build time and hides fewer faults. These
# two warnings then give false positives.
UNKNOWN       := -Wno-maybe-uninitialized -Wno-format-truncation
MODE_asan     := -O1 -g1 -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DSANITIZED $(UNKNOWN)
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

$(EMBEDDED:%=$(B)/%.c): $(B)/%.c: % dev/build/embed
	@mkdir -p $(@D)
	$(say) EMBED $<
	$(Q)dev/build/embed $< >$@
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
$(B)/tests/unit/%.main.c: tests/unit/%.c dev/test/unit-main
	@mkdir -p $(@D)
	$(Q)dev/test/unit-main $< >$@
# Without optimization, the tests themselves compile in half the time.
$(B)/tests/unit/%.main.o: $(B)/tests/unit/%.main.c $(B)/flags
	$(say) CC $<
	$(Q)$(CC) $(ALL_CFLAGS) -O0 -U_FORTIFY_SOURCE $(UNKNOWN) -Wno-missing-prototypes -Itests -MMD -MP -c -o $@ $<
$(B)/tests/unit/%: $(B)/tests/unit/%.main.o $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $(filter-out $(LIB),$^) $(LIB) -lcmocka -lcrypto $(PKG_LIBS)
$(B)/tests/lib/%: tests/lib/%.c $(B)/flags $(LIB)
	@mkdir -p $(@D)
	$(say) CC $<
	$(Q)$(CC) $(ALL_CFLAGS) $(ALL_LDFLAGS) -o $@ $< $(LIB) $(PKG_LIBS)
$(B)/tests/fuzz/replay.o: ALL_CFLAGS += -Itests
$(B)/tests/fuzz/%: tests/fuzz/%.c $(B)/tests/fuzz/replay.o $(wildcard tests/fuzz/*.h) $(LIB)
	@mkdir -p $(@D)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_CFLAGS) -Itests $(ALL_LDFLAGS) -o $@ $< $(B)/tests/fuzz/replay.o $(LIB) -ljansson $(PKG_LIBS)
build/fuzz/bin/%: tests/fuzz/%.c $(wildcard tests/fuzz/*.h) build/fuzz/libholdfast.a
	@mkdir -p $(@D)
	$(say) LINK $@
	$(Q)clang $(ALL_CFLAGS) -Itests -fsanitize=fuzzer,address,undefined -o $@ $< build/fuzz/libholdfast.a -ljansson $(PKG_LIBS)
SIM_SRC := $(wildcard tests/sim/*.c)
$(B)/tests/sim/sim: $(SIM_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(B)/tests/sim/%.o: ALL_CFLAGS += -Itests -Wno-missing-prototypes -Wno-conversion
RUNBOOK_SRC := $(wildcard tests/runbook/*.c)
$(B)/tests/runbook/model: $(RUNBOOK_SRC:%.c=$(B)/%.o) $(LIB)
	$(say) LINK $@
	$(Q)$(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)
$(B)/tests/runbook/%.o: ALL_CFLAGS += -Itests -Wno-conversion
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
.SECONDARY:

.PHONY: test-programs
test-programs: all $(HELPERS:%=$(B)/tests/lib/%) $(B)/tests/stores/stores $(B)/tests/stores/model/model

export HOLDFAST_BIN   := $(CURDIR)/$(BIN)
export HOLDFAST_BUILD := $(CURDIR)/$(B)
export HOLDFAST_MODE  := $(MODE)
# A prefix for commands that use the programs in build/unpacked. dev/test/run-bats does not need it.
WITH_PEERS := HOLDFAST_SOURCE=$$PWD && . dev/deps/environment.sh &&

# --- The simulator: `make sim PROTOCOL=raft SEED=1 SEEDS=1000`, on every processor.
PROTOCOL ?= raft
SEED     ?= 1
SEEDS    ?= 200
.PHONY: sim sim-ci sim-break check-sim
sim: $(B)/tests/sim/sim
	@dev/test/sim $(B) $(PROTOCOL) $(SEED) $(SEEDS)
check-sim: $(B)/tests/sim/sim
	@for p in $$($< --protocols); do dev/test/sim $(B) $$p 1 60 || exit 1; done
sim-ci: $(B)/tests/sim/sim
	@for p in $$($< --protocols); do dev/test/sim $(B) $$p 61 200 || exit 1; done
sim-break: $(B)/tests/sim/sim
	@for p in $(if $(filter file,$(origin PROTOCOL)),$$($< --protocols),$(PROTOCOL)); do \
		dev/test/sim-break $(B) $$p $(CC) $(ALL_CFLAGS) -- $(PKG_LIBS) || exit 1; done

# Measure the cost and failover time of each protocol, and write them to docs/PROTOCOLS.md.
.PHONY: protocols
protocols: $(B)/tests/figures/figures
	@dev/docs/figures $(B) --write

# A scenario is a list of commands with its expected trace. sim-rewrite accepts the current traces.
.PHONY: check-scenario sim-rewrite scenario-break
check-scenario: $(B)/tests/scenario/scenario
	@dev/test/scenario $(B) $(ONLY)
sim-rewrite: $(B)/tests/scenario/scenario
	@dev/test/scenario $(B) --rewrite $(ONLY)
scenario-break: $(B)/tests/scenario/scenario
	@dev/test/scenario-break $(B) $(CC) $(ALL_CFLAGS) -- $(PKG_LIBS)

# Check the alerts of three monitors against random failures: `make alert-model STEPS=300 SEED=7`.
STEPS ?= 100
.PHONY: alert-model
alert-model: test-programs
	@$(WITH_PEERS) tests/system/alert-model --steps $(STEPS) --seed $(SEED)

# Check the rules of runbooks; tests/runbook/main.c explains the arguments.
.PHONY: runbook-model runbook-model-ci runbook-sample runbook-break
runbook-model: $(B)/tests/runbook/model
	@$< all 2 3 && $< all 3 2
runbook-model-ci: $(B)/tests/runbook/model
	@$< all 1 4 && $< all 2 2 && $< all 3 2 16 $(SEED) && $< sample 3000 $(SEED)
runbook-sample: $(B)/tests/runbook/model
	@$< sample 20000 $(SEED)
runbook-break: $(B)/tests/runbook/model
	@dev/test/sim-break $(B) runbook $(CC) $(ALL_CFLAGS) -- $(PKG_LIBS)

# Simulate 24 hours of faults, in longer runs.
.PHONY: sim-day
sim-day: $(B)/tests/sim/sim
	@dev/test/sim $(B) $(PROTOCOL) $(SEED) 346 --seconds 250 --operations 2000

.PHONY: check-unit check-threads check-e2e check-fuzz check-layers check-pure check-docs check-headers check-quickstart
ifeq ($(shell $(PKG_CONFIG) --exists cmocka 2>/dev/null && echo yes),)
check-unit:
	@printf 'ok - all tests in %s # SKIP cmocka is not installed\n' $(UNITS)
else
check-unit: $(patsubst %,$(B)/tests/unit/%,$(if $(ONLY),$(filter $(ONLY) $(addprefix %/,$(ONLY)),$(UNITS)),$(UNITS)))
	@dev/test/run-programs $^
endif
# ThreadSanitizer runs only the programs that use threads or signals.
check-threads: $(UNITS:%=$(B)/tests/unit/%)
	+@$(MAKE) MODE=tsan UNITS="$$(dev/test/threaded $(filter-out %/test_child_missing,$^))" check-unit
# The bats tag `slow` keeps a case, or a whole file, out of make test, and the further tag `ci` puts
# it into make test-full. Each target gets only the files that concern it, because bats parses them
# all before it starts.
.PHONY: check-e2e-quick check-e2e-ci check-guides
TEST_SECONDS ?= 300
BATS          = BATS_TEST_TIMEOUT=$(TEST_SECONDS) dev/test/run-bats
comma        := ,
check-e2e: test-programs
	@$(BATS) $(if $(TAGS),--tags '$(TAGS)') $(or $(subst $(comma), ,$(ONLY)),$(E2E))
check-e2e-quick: test-programs
	@$(BATS) $(or $(ONLY),--tags '!slow' $$(grep -L file_tags=slow $(E2E)))
check-e2e-ci: test-programs
	@$(BATS) $(or $(ONLY),--tags ci $$(grep -l '_tags=.*ci$$' $(E2E)))
check-guides: test-programs
	@dev/test/check-guides $(or $(ONLY),README.md $(call find,docs/guide,%.md))
check-fuzz: $(FUZZERS:%=$(B)/tests/fuzz/%)
	@dev/test/run-fuzz $^
check-layers:
	@dev/check/check-layers
	@dev/check/check-names
	@dev/check/check-paths
check-pure: $(LIB)
	@dev/check/check-pure $(B)
.PHONY: check-glibc check-hardening
check-glibc: all
	@dev/check/check-glibc $(TOOLS:%=$(BIN)/%)
check-hardening: all
	@dev/check/check-hardening $(TOOLS:%=$(BIN)/%)
check-docs: all $(B)/tests/figures/figures
	@dev/check/check-docs
	@dev/check/check-links
	@dev/docs/figures $(B)
check-headers: $(PROTO:%=%.h)
	@dev/check/check-headers $(CC) $(ALL_CFLAGS) -- $(HEADERS)
check-quickstart: all
	@PATH="$$HOLDFAST_BIN:$$PATH" examples/quickstart.sh >/dev/null

# --- The four test targets, which CONTRIBUTING.md describes, and their stages. dev/test/test-long.txt
# lists those of make test-long.
USER_STAGES    := check-unit check-e2e-quick check-quickstart check-scenario check-sim check-glibc \
                  $(if $(filter release,$(MODE)),check-hardening)
SOURCE_STAGES  := lint check-layers check-pure check-docs check-headers
FULL_STAGES    := $(SOURCE_STAGES) check-guides check-e2e-ci MODE=asan:check-unit MODE=asan:check-fuzz sim-ci \
                  runbook-model-ci
RELEASE_STAGES := test-minimal test-debian13 test-package test-archives test-partial-build test-container \
                  test-units test-upgrade test-production test-production-archive test-mysql test-senders \
                  test-patroni test-kubernetes
MINUTES        ?= 60
.PHONY: check test test-full test-long test-release $(RELEASE_STAGES)
check:
	@dev/test/stages $(if $(TOOL),check-unit $(if $(FUZZERS),check-fuzz) check-e2e,$(SOURCE_STAGES))
test:
	@dev/deps/packages --install build
	@dev/deps/packages --try test
	@dev/test/stages $(USER_STAGES)
test-full:
	@rm -f build/log/totals
	@dev/deps/packages --install build test full
	-+@$(MAKE) test
	@dev/test/stages --continue $(FULL_STAGES)
test-long:
	@dev/deps/packages --install build test full long
	@dev/test/test-long $(MINUTES) $(TOOL)
test-release: export STAGE_SECONDS ?= 3600
test-release: need-release-packages
	@dev/test/stages $(RELEASE_STAGES)
.PHONY: need-release-packages
need-release-packages:
	@dev/deps/packages --check release 2>/dev/null || { \
		echo 'This installs packages that start services on this host, such as patroni and podman.'; \
		[ ! -t 0 ] || { printf 'Press Enter to continue, or Ctrl-C to stop. '; read -r answer; }; }
	@dev/deps/packages --install build test full long release
test-archives: test-programs
	@dev/release/make-release
	@dev/test/run-bats tests/system/release.bats
.PHONY: test-etcdctl-check
test-etcdctl-check: test-programs
	@$(WITH_PEERS) tests/system/etcdctl-check
# Roll a cluster from the commit in tests/system/baseline to the current code and back.
test-upgrade: test-programs
	+@tests/system/build-baseline
	@dev/test/run-bats tests/system/upgrade.bats
# Build each tool with only its own libraries, or the one in TOOL, and all of them with clang.
test-partial-build:
	+@tests/system/partial-build $(TOOL)
test-patroni: test-programs
	@dev/test/run-bats tests/system/patroni.bats
# Run the database tests of tpc-coord against MySQL: `make test-mysql TEST_MYSQLD=/usr/sbin/mysqld`.
test-mysql: test-programs
	@tests/system/mysql
# Send webhooks to rpc from a real Gitea (TEST_GITEA) and Alertmanager.
test-senders: test-programs
	@dev/test/run-bats tests/system/senders.bats
# Run a Kubernetes control plane on paxosd for eight minutes, or for KUBERNETES_SECONDS.
test-kubernetes: test-programs
	@$(WITH_PEERS) tests/system/kubernetes
DEB = build/deb/holdfast_$(subst -,~,$(VERSION))_$(shell dpkg --print-architecture).deb
test-package: deb
	@tests/system/package $(DEB)
# Debian 12 has systemd 252, and Debian 13 has 257. A package built on 13 cannot be installed on 12.
test-units: test-programs deb
	@tests/system/units $(DEB)
	@grep -q trixie /etc/os-release || HOSTS_SUITE=trixie tests/system/units $(DEB)
# Follow the production guides on hosts with systemd. This needs root.
test-production: deb
	@$(WITH_PEERS) tests/system/production $(DEB)
test-production-archive: release
	@$(WITH_PEERS) tests/system/production build/archives/holdfast-$(VERSION)-linux-$$(uname -m).tar.gz
.PHONY: valgrind
valgrind: all
	@dev/test/run-valgrind

# These need root and a Debian mirror. Compiler warnings are errors in test-debian13.
test-container:
	@tests/system/container
test-minimal:
	@tests/system/minimal
test-debian13:
	@tests/system/debian-root trixie sh -c 'make test CI=1 && dev/deps/packages --check test'

# --- Quick start: install the dependencies, build, and run a demonstration.
.PHONY: quickstart
quickstart:
	@dev/deps/packages --install build
	@echo 'building the tools into $(BIN)'
	+@dev/build/progress --show-failure build build/log/build.log $(MAKE) all
	@PATH="$$HOLDFAST_BIN:$$PATH" examples/quickstart.sh $(TREE)

# --- Quality
.PHONY: lint format completions config-keys tags
lint:
	@dev/check/lint
format:
	clang-format-19 -i $(C_FILES)
completions: all
	@dev/docs/gen-completions --write
config-keys: all
	@dev/docs/gen-config-keys --write
	@dev/docs/gen-default-configs --write
tags:
	ctags -R lib bin tests

# --- Fuzzing with libFuzzer: SECONDS each; new inputs stay in build/fuzz/corpus.
SECONDS ?= 30
FUZZED   = $(or $(subst $(comma), ,$(ONLY)),$(FUZZERS))
.PHONY: fuzz list-fuzzers
fuzz:
	@command -v clang >/dev/null || { echo 'fuzz: clang is not installed (Debian: clang libclang-rt-dev)' >&2; exit 69; }
	+$(Q)$(MAKE) MODE=fuzz CC=clang build/fuzz/libholdfast.a $(FUZZED:%=build/fuzz/bin/%)
	@dev/test/fuzz $(SECONDS) $(FUZZED)
list-fuzzers:
	@printf '%s\n' $(FUZZERS)

# --- Benchmarks against peers
.PHONY: bench bench-smoke
bench: test-programs
	@dev/deps/packages --install build test full long bench
	@dev/bench/bench --write $(SUITE)
bench-smoke: test-programs
	@dev/bench/bench --smoke

# --- The documentation site, and the pictures in the documents
.PHONY: site pictures
site:
	@dev/deps/packages --install site
	@rm -rf build/site
	@dev/docs/site build/site
	@dev/docs/check-site build/site
	@echo build/site/index.html
pictures: all
	@dev/deps/packages --install pictures
	@$(WITH_PEERS) dev/docs/pictures

# --- Install. Directory names may contain spaces. uninstall removes only what install created.
# DOCDIR has the layout of the source tree, so that the links in the documents work.
DOCS := README.md INSTALL CONTRIBUTING.md CHANGELOG.md $(MAN_PAGES) \
        $(call find,docs,%.md %.svg %.png) $(wildcard examples/*.sh examples/*.service contrib/prometheus/*.yml)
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
# Another project may have files of the same names, so uninstall looks for a text that every version
# of our programs, manuals, completions and units contains. Shared files go with the last tool.
SHARED_PAGES := $(filter man/holdfast%,$(MAN_PAGES))
IS_OURS       = LC_ALL=C grep -q -e ' (holdfast) [0-9]' -e '^\.Os holdfast' \
                -e 'option table of .* by .*gen-completions' -e 'man:holdfast-systemd(7)'
installed_pages = $(foreach p,$(1),"$(DESTDIR)$(MANDIR)/man$(subst .,,$(suffix $(p)))/$(notdir $(p))")
uninstall:
	$(Q)for file in $(foreach u,$(SYSTEMD_UNITS),"$(DESTDIR)$(UNITDIR)/$(u)") \
		$(call installed_pages,$(filter-out $(SHARED_PAGES),$(MAN_PAGES))) \
		$(foreach t,$(TOOLS),"$(DESTDIR)$(BINDIR)/$(t)" "$(DESTDIR)$(BASHCOMPDIR)/$(t)" \
			"$(DESTDIR)$(ZSHCOMPDIR)/_$(t)" "$(DESTDIR)$(FISHCOMPDIR)/$(t).fish"); do \
		[ -e "$$file" ] || continue; \
		$(IS_OURS) "$$file"; \
		case $$? in \
		0) rm -f "$$file" ;; \
		1) echo "keeping $$file, which does not belong to holdfast" ;; \
		*) false ;; \
		esac || exit 1; done
	$(Q)for t in $(OMITTED); do \
		if $(IS_OURS) -s "$(DESTDIR)$(BINDIR)/$$t"; then \
			echo "keeping the shared files, because $$t is still installed"; exit; fi; done; \
	rm -f "$(DESTDIR)$(SYSUSERSDIR)/holdfast.conf" "$(DESTDIR)$(TMPFILESDIR)/holdfast.conf" \
		$(call installed_pages,$(SHARED_PAGES)) || exit 1; \
	[ -d "$(DESTDIR)$(DOCDIR)" ] || exit 0; \
	(cd "$(DESTDIR)$(DOCDIR)" && rm -f $(sort $(DOCS) $(wildcard man/*.[1-8])) && \
		{ rmdir -p $(filter-out ./,$(sort $(dir $(DOCS)))) 2>/dev/null || :; }) || exit 1; \
	rmdir "$(DESTDIR)$(DOCDIR)" 2>/dev/null || :
deb: need-libraries
	@dev/release/make-deb
dist:
	@dev/release/make-dist $(VERSION)
release:
	@dev/release/make-release $(ARCHS)
clean:
	rm -rf build

help:
	@dev/build/help

-include $(shell find $(B) -name '*.d' 2>/dev/null)

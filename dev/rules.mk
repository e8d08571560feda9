# Checks the source and the executables, and generates documents. Included by the Makefile.

HEADERS := $(call find,lib bin,%.h)

# --- Static checks
.PHONY: check-layers check-pure check-glibc check-backends check-hardening check-docs check-headers
check-layers:
	@dev/check/check-layers
	@dev/check/check-names
	@dev/check/check-paths
check-pure: $(TEST_LIB)
	@dev/check/check-pure $(B)
check-glibc: all
	@dev/check/check-glibc $(TOOLS:%=$(BIN)/%)
check-backends: all
	@dev/check/check-backends $(TOOLS:%=$(BIN)/%)
check-hardening: all
	@dev/check/check-hardening $(TOOLS:%=$(BIN)/%)
check-docs: all check-figures
	@dev/check/check-docs
	@dev/check/check-links
	@dev/check/check-cited-tests
	@dev/test/doc-block --check
.PHONY: check-breaks check-figures
check-breaks: $(PROTO:%=%.h)
	@dev/check/check-breaks $(CC) $(ALL_CFLAGS)
check-figures: $(B)/tests/sim/figures/figures
	@dev/docs/figures $(B)
check-headers: $(PROTO:%=%.h)
	@dev/check/check-headers $(CC) $(ALL_CFLAGS) -- $(HEADERS)

# --- Formatting and generated files
.PHONY: lint lint-new format completions config-keys tags
lint:
	@dev/check/lint
lint-new: $(PROTO:%=%.h)
	@dev/check/lint-new $(ALL_CFLAGS)
format:
	@dev/check/format -i
completions: all
	@dev/docs/gen-completions --write
config-keys: all
	@dev/docs/gen-config-keys --write
	@dev/docs/gen-default-configs --write
tags:
	ctags -R lib bin tests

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

# Measure the cost and failover time of each protocol, and write them to docs/design/PROTOCOLS.md.
.PHONY: protocols
protocols: $(B)/tests/sim/figures/figures
	@dev/docs/figures $(B) --write

# Two commands do everything: `make run` and `make test`. The rest is for those who work on it.
SHELL := /bin/bash
.DEFAULT_GOAL := help
JOBS ?= $(shell nproc)
SEEDS ?= 20
PREFIX ?= /usr/local
# Under sudo, the owner of the tree builds, so that build/ stays writable for them.
AS_OWNER = $(if $(and $(SUDO_USER),$(filter 0,$(shell id -u))),sudo -H -u '\#$(shell stat -c %u .)')
# $(call ctest,PRESET,OPTIONS) runs tests and lists those that were skipped.
ctest = source build_support/gate/phases.sh; run_ctest $1 tests $2 -j $(JOBS); status=$$?; report_skips build/$1/tests.xml && exit $$status
export CCACHE_BASEDIR := $(CURDIR)
export CCACHE_NOHASHDIR := 1
export CTEST_OUTPUT_ON_FAILURE := 1
export HIGHWATER_PROFILE := none

.PHONY: help setup-build setup setup-lint setup-sanitizers run test demo build install lint python tidy lint-workflows dev test-links test-delays coverage asan test-parsers tsan sim planted fuzz interop-smoke test-full interop differential hostile damage-matrix memory-limit test-hosts maintenance soak test-packaged package-test image-test kubernetes-test portability-test bench bench-table bench-services deb dist image package-build docs reference golden uninstall clean

help:
	@awk -F ':.*## ' '/^##@ / {print separator substr($$0, 5); separator = "\n"} /^[a-z-]+:.*## / {printf "  make %-17s %s\n", $$1, $$2}' Makefile

setup-build:
	@build_support/setup.sh

setup:
	@build_support/setup.sh build_support/test_packages.txt

setup-lint: setup
	@build_support/setup.sh build_support/lint_packages.txt

setup-sanitizers: setup
	@build_support/setup.sh build_support/sanitizer_packages.txt

##@ Start here

run: setup-build ## start `highwater dev` as soon as the broker is built; the tools and services follow
	@build_support/build.sh release highwater_run
	@exec build/release/run/highwater dev

test: setup ## unit tests, the simulator's gate and the black boxes; ONLY=connect, ONLY=broker/engine/log/storage or ONLY=kcat runs a part
	@exec python3 -B -m build_support.testing.run "$(ONLY)"

demo: setup ## three nodes, the package index streamed in, `kill -9` of a leader: watch what happens
	@build_support/build.sh release highwater
	@python3 -B -m demo.demo

build: setup-build ## install what is missing, build build/release/bin/highwater and its services
	@build_support/build.sh release highwater highwater-services

install: setup-build ## build; program, tools, man pages, completion and service below PREFIX=/usr/local (and DESTDIR)
	@$(AS_OWNER) build_support/build.sh release highwater highwater-services
	@packaging/install.sh build/release "$(PREFIX)" "$(DESTDIR)"

##@ Check a change

lint: python ## ruff, mypy, tsc, eslint, and clang-tidy on what has changed; TIDY=--all for every file
	@console/check.sh
	@build_support/build.sh release generated
	@GLIBC_TUNABLES=glibc.malloc.hugetlb=1 python3 -B -m build_support.tidy.clang_tidy build/release $(TIDY)

python: setup-lint ## ruff and mypy over our Python; both come from PyPI once
	@build_support/python/check.sh

tidy: setup-lint ## dependencies, our linter, clang-format, clang-tidy; then code size by module
	@build_support/build.sh dev all
	@build_support/tidy/run.sh

lint-workflows: ## actionlint, from conda-forge, on the workflows
	@if bin=$$(build_support/conda_tools.sh actionlint=1.7 shellcheck); then PATH=$$bin:$$PATH actionlint; \
	elif [ $$? -eq 3 ]; then echo "NOT RUN: actionlint"; else exit 1; fi

dev: setup ## quick tree (-O0) with all tests, run the unit tests
	@build_support/build.sh dev all
	@$(call ctest,dev,-L unit)

test-links: setup ## compile every file alone, and link every module with only its declared dependencies
	@build_support/build.sh dev all all_programs
	@ctest --test-dir build/dev -L link --no-tests=error

test-delays: setup ## the black boxes, while every process pauses at random
	@build_support/build.sh release all flood
	@export HIGHWATER_DELAYS=1; source build_support/gate/phases.sh; run_ctest release delays -L blackbox -j $$((2 * $(JOBS) + 2)); \
	  status=$$?; report_skips build/release/delays.xml && exit $$status

coverage: setup-sanitizers build ## the lines and branches that `make test` runs, by component; a report in build/coverage/html; ONLY as for `test`
	@exec python3 -B -m build_support.testing.coverage "$(ONLY)"

asan: setup-sanitizers ## ASan and UBSan tree, run units and simulator
	@build_support/build.sh asan all
	@$(call ctest,asan,-L 'unit|sim')

test-parsers: setup-sanitizers ## ASan and UBSan on the modules that parse outside input
	@build_support/build.sh asan-quick parser_tests
	@$(call ctest,asan-quick,-L parser)

tsan: setup-sanitizers ## ThreadSanitizer on the unit tests and on the tour
	@build_support/tsan.sh

sim: setup ## simulator: SEED=n replays one, SEEDS=n runs many and adds to sim/ledger.txt
	@build_support/build.sh release highwater_sim
	@sim/run.sh "$(SEED)" "$(SEEDS)" $(JOBS)

planted: setup ## each planted bug must be found by the simulator or a unit test; ONLY=BUG tries one
	@sim/planted.sh 1000 $(JOBS) $(ONLY)

fuzz: setup-sanitizers ## fuzz targets for SECONDS=n each, findings in build/fuzz/findings
	@build_support/build.sh fuzz fuzzers
	@python3 tests/fuzz/run.py build/fuzz/targets build/fuzz "$(if $(filter command line,$(origin SECONDS)),$(SECONDS),60)" $(TARGETS)

interop-smoke: setup ## the part of `interop` that fits into four minutes
	@build_support/build.sh release highwater own_client
	@set -o pipefail; tests/interop.sh smoke 2>&1 | tee build/interop_smoke.log
	@python3 -B build_support/gate/skips.py build/interop_smoke.log

##@ Check a release

test-full: ## every test and check, for hours; resumes after a stop; FRESH=1 discards earlier results
	@exec python3 -B -m build_support.gate.test_full $(if $(FRESH),--fresh) test test-delays lint lint-workflows test-links dev asan tsan \
	  sim planted fuzz hostile differential damage-matrix memory-limit test-hosts maintenance soak \
	  $(addprefix interop-,$(shell tests/interop.sh parts)) image-test kubernetes-test test-packaged package-test \
	  $(addprefix portability-,archive package debian13 arm64) TIDY=--all SEEDS=200 SEED= ONLY=

interop: setup ## every foreign client, tool and server; interop-PART runs one of those that `tests/interop.sh parts` lists
	@build_support/build.sh release all own_client
	@tests/interop.sh full

interop-%: setup
	@build_support/build.sh release all own_client
	@tests/interop.sh full $*

differential: setup ## same random requests to Apache Kafka and to us: SEQUENCES=n REQUESTS=n SEED=n
	@build_support/build.sh release highwater
	@tests/broker/differential/run.sh "$(SEQUENCES)" "$(REQUESTS)" "$(SEED)"

hostile: setup ## bad input at 50,000/s for SECONDS=600, and what others feel of it
	@build_support/build.sh release highwater flood
	@python3 -B -m tests.broker.hostile.flood_test build/release/bin/highwater build/release/bin/flood --strict --seconds "$(if $(filter command line,$(origin SECONDS)),$(SECONDS),600)"

damage-matrix: setup ## each kind of damage to each kind of file, on three nodes
	@build_support/build.sh release highwater
	@python3 -B -m tests.broker.interop.damage_matrix build/release/bin/highwater

memory-limit: setup ## crowds of clients on nodes under an enforced memory limit; needs root; OPTIONS=--help
	@build_support/build.sh release highwater
	@python3 -B -m tests.broker.hosts.memory_limit $(OPTIONS)

test-hosts: setup ## ext4 and XFS on devices that fail, hang and fill; name servers; an older kernel. ONLY=PART runs one part (needs root)
	@build_support/setup.sh build_support/host_packages.txt
	@build_support/build.sh release highwater common_test
	@tests/broker/hosts/run.sh $(ONLY)

maintenance: setup ## what applications notice of restarts, upgrades and moves, beside Apache Kafka; OPTIONS=--help
	@build_support/build.sh release highwater maintenance_applications
	@exec python3 -B -m tests.broker.maintenance $(OPTIONS)

soak: setup ## three nodes and all services under one pipeline and seeded faults, for MINUTES=60 with SEED=1; report and plots in build/soak
	@build_support/build.sh release highwater highwater-services
	@exec python3 -B -m tests.platform.soak $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED))

test-packaged: setup package-build ## the black boxes on the programs that go into the packages; ONLY as for `test`
	@exec python3 -B -m build_support.testing.run --product build/package/bin "$(ONLY)"

package-test: package-build ## install, start, upgrade and remove the package in a Debian 12 of its own (needs root)
	@tests/deployment/package/run.sh

image-test: setup ## the image on a Docker engine of its own; COMPOSE=FOLDER also runs those compose files (needs root)
	@tests/deployment/container/run.sh

kubernetes-test: setup ## the Helm chart on a real API server, with its pods in network namespaces (needs root)
	@build_support/build.sh release highwater highwater-services
	@tests/deployment/kubernetes/run.sh

portability-test: setup ## the archive and the source on Debian 13, and arm64 under qemu; ONLY=archive, package, debian13 or arm64 (needs root)
	@tests/deployment/portability/run.sh $(ONLY)

portability-%: setup
	@tests/deployment/portability/run.sh $*

##@ Measure speed

bench: setup ## benchmark beside Apache Kafka in one run
	@build_support/build.sh release highwater highwater-services bench
	@bench/run.sh

bench-table: setup ## print the broker's tables of docs/performance.md; OPTIONS=--help
	@build_support/build.sh release highwater bench clients_bench >&2
	@python3 -B -m bench.broker.table --bin build/release/bin --jars "$$(tests/harness/apache/jars.sh)" $(OPTIONS)

bench-services: setup ## the CPU time of each command that lists, route, record tool, connector and view, at two sizes; OPTIONS=--help
	@build_support/build.sh release highwater highwater-services >&2
	@python3 -B -m bench.services $(OPTIONS)

##@ Package

deb: package-build ## packages for this Debian in build/deb: the product, and its debug symbols
	@packaging/deb.sh

dist: package-build ## an archive for any Linux in build/dist
	@packaging/dist.sh build/package build/dist

image: dist ## the container image, with Docker, Podman or Buildah: IMAGE=highwater BASE=debian:13-slim
	@packaging/image.sh build/dist/highwater

package-build:
	@build_support/setup.sh packaging/packages.txt
	@build_support/build.sh package highwater highwater-services highwater_client highwater_serde highwater_streams

##@ Generate

docs: ## the manual as a web site with search, in build/site
	@build_support/setup.sh build_support/site_packages.txt
	@python3 -B -m build_support.site.generate build/site
	@echo "Its search needs a web server: python3 -m http.server --bind 127.0.0.1 --directory build/site"

reference: build ## make docs/reference and docs/configuration.md anew from the programs
	@python3 -B -m build_support.reference.generate build/release/bin/highwater docs/reference
	@build/release/bin/highwater keys > docs/configuration.md

golden: setup ## make golden/ anew from Apache's published jars (Java, Maven)
	@tests/common/golden/make_golden.sh

##@ Remove

uninstall: ## remove what `make install` put there; configuration and data stay
	@packaging/uninstall.sh "$(PREFIX)" "$(DESTDIR)"

clean: ## remove build/
	@rm -rf build

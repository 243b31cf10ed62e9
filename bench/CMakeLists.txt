# The load generators and baselines of the benchmarks. Only flood is also used by tests.
set(wire broker/arguments.cc broker/wire.cc)
highwater_test_program(rawgen TOOL SOURCES broker/rawgen.cc broker/steady.cc broker/connection.cc ${wire}
  DEPS common/foundation/crypto PkgConfig::SSL)
highwater_test_program(flood TOOL SOURCES broker/flood.cc broker/connection.cc ${wire} DEPS common/foundation/crypto PkgConfig::SSL)
highwater_test_program(bare_loop TOOL SOURCES broker/bare_loop.cc DEPS common/foundation/crypto)
highwater_test_program(bare_replicas TOOL SOURCES broker/bare_replicas.cc)
highwater_test_program(calibrate TOOL SOURCES broker/calibrate.cc DEPS common/foundation/crypto)
add_custom_target(bench DEPENDS rawgen bare_loop bare_replicas calibrate)

add_custom_target(clients_bench)
# Loads through librdkafka, where Debian's librdkafka-dev is installed.
pkg_check_modules(RDKAFKA QUIET IMPORTED_TARGET rdkafka)
if(RDKAFKA_FOUND)
  highwater_test_program(rdkafka_clients TOOL SOURCES broker/rdkafka_clients.cc DEPS common/foundation/base PkgConfig::RDKAFKA)
  add_dependencies(clients_bench rdkafka_clients)
endif()

#include "broker/machines/group/member_log.h"

#include <doctest/doctest.h>

#include "broker/machines/group/test_classic.h"

namespace highwater::group {
namespace {

TEST_CASE("a client cannot write log lines of its own") {
  test::Bench bench;
  bench.join({.client_id = "c\n[2026-01-01 00:00:00,000] FATAL ü"});
  CHECK(bench.log.have("gets the member id c\\x0a[2026-01-01 00:00:00,000] FATAL ü-"));
  bench.join({.client_id = std::string(30'000, 'x')});
  CHECK(bench.log.have("xxx..."));
}

}  // namespace
}  // namespace highwater::group

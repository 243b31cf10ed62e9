#include "checkers/sound_copy.h"

#include <doctest/doctest.h>

#include <initializer_list>

#include "common/protocol/records/batch_builder.h"

namespace highwater::sim {
namespace {

std::string log_of(std::initializer_list<char> offsets) {
  std::string log;
  for (const char offset : offsets) {
    std::string batch(as_text(records::single_record_batch({}, {})));
    batch[records::header::length - 1] = offset;
    log += batch;
  }
  return log;
}

}  // namespace

TEST_CASE("a copy is sound with every offset from its start to its end") {
  CHECK_FALSE(flaw_of_copy(log_of({0, 1, 2}), {.end = 3}).has_value());
  CHECK_FALSE(flaw_of_copy(log_of({0, 2, 3}), {.end = 3, .start = 2}).has_value());
  CHECK_FALSE(flaw_of_copy(log_of({1, 4}), {.end = 5, .is_compacted = true}).has_value());
  CHECK(flaw_of_copy(log_of({0, 1}), {.end = 3}) == "it ends at offset 2, before 3");
  CHECK(flaw_of_copy(log_of({0, 2}), {.end = 3}) == "offset 2 follows where 1 should");
  CHECK(flaw_of_copy(log_of({1, 2}), {.end = 3}).has_value());
  CHECK(flaw_of_copy(log_of({4, 1}), {.is_compacted = true}).has_value());
}

TEST_CASE("a copy with a flipped bit or half a batch is not sound") {
  std::string log = log_of({0, 1});
  CHECK(flaw_of_copy(log.substr(0, log.size() - 1), {}) == "the batch at offset 1 is broken");
  log.back() ^= 1;
  CHECK(flaw_of_copy(log, {}) == "the batch at offset 1 has a wrong checksum");
}

}  // namespace highwater::sim

#include "connect/connectors/capture/table_events.h"

#include <doctest/doctest.h>

#include <vector>

namespace highwater::connect::capture {
namespace {

using enum TableEvent;

constexpr TablePolicy plain_policy{};
constexpr TablePolicy copy_policy{.is_copy = true, .sends_truncates = true};

template <class Check>
void for_each_case(const Check& check) {
  for (unsigned bits = 0; bits < 3 * 64; ++bits) {
    const auto has = [&](unsigned bit) { return (bits >> bit & 1U) != 0; };
    const TablePolicy policy{has(0), has(1),           has(0) || has(2),
                             has(3), has(0) || has(4), static_cast<TablePolicy::Altered>(bits / 64)};
    for (int number = 0; number <= static_cast<int>(rebuilt); ++number) {
      CAPTURE(bits);
      CAPTURE(number);
      const auto event = static_cast<TableEvent>(number);
      check(event, HasKey{has(5)}, policy, decide(event, HasKey{has(5)}, policy));
    }
  }
}

bool removes_rows(const Decision& decision) { return decision.truncates || decision.reread >= Reread::replace; }

TEST_CASE("only a table of a declared copy that accepts no gaps stops a connector") {
  for_each_case([](TableEvent, HasKey, const TablePolicy& policy, const Decision& decision) {
    if (decision.stops) CHECK((policy.is_copy && !policy.accepts_gaps && decision == Decision{.stops = true}));
  });
}

TEST_CASE("a copy that no setting restricts is healed after every event that allows it") {
  for_each_case([](TableEvent event, HasKey key, const TablePolicy&, const Decision&) {
    const Decision decision = decide(event, key, copy_policy);
    CHECK(decision.is_gap == (event == unsent));
    CHECK(decision.stops == (event == unrecoverable));
  });
}

TEST_CASE("no loss of changes is silent") {
  for_each_case([](TableEvent event, HasKey key, const TablePolicy& policy, const Decision& decision) {
    if (event == repeated_rows && (key == HasKey::yes || !policy.is_copy)) return;
    if (event == altered_columns || (event == gained_rows && !policy.wants_old_rows) || decision.is_gap ||
        decision.stops)
      return;
    CHECK((event == dropped || event == truncated || event == lost_log ? decision.truncates
                                                                       : closes_gap(decision.reread, event)));
  });
}

TEST_CASE("a doubt never stops a connector") {
  for_each_case([](TableEvent event, HasKey, const TablePolicy&, const Decision& decision) {
    if (event > unrecoverable) CHECK(!decision.stops);
  });
}

TEST_CASE("the source makes up a truncate event only for a declared copy") {
  for_each_case([](TableEvent event, HasKey, const TablePolicy& policy, const Decision& decision) {
    if (event == truncated || !removes_rows(decision)) return;
    CHECK((policy.is_copy && (!policy.is_merged || event == lost_log)));
  });
}

TEST_CASE("a table that still has rows is never truncated before they can follow") {
  for_each_case([](TableEvent event, HasKey, const TablePolicy&, const Decision& decision) {
    if (decision.truncates) CHECK((event == truncated || event == dropped || event == lost_log));
  });
}

TEST_CASE("a table without a key is replaced where one with a key only gets its rows again") {
  for (const TableEvent event : {gained_rows, altered_values}) {
    CHECK(decide(event, HasKey::yes, copy_policy) == Decision{.reread = Reread::add});
    CHECK(decide(event, HasKey::no, copy_policy) == Decision{.reread = Reread::replace});
  }
}

TEST_CASE("under default settings a renamed table gets its rows, and the rest is a gap") {
  CHECK(decide(gained_rows, HasKey::yes, plain_policy) == Decision{.reread = Reread::add});
  CHECK(decide(replaced, HasKey::yes, plain_policy) == Decision{.reread = Reread::add, .is_gap = true});
  for (const TableEvent event : {truncated, dropped, lost_rows, cascaded, altered_values, unlogged_write, lost_log})
    CHECK(decide(event, HasKey::yes, plain_policy) == Decision{.is_gap = true});
}

TEST_CASE("an incomplete table is not read after each cascade, but follows drops") {
  TablePolicy policy = copy_policy;
  policy.accepts_gaps = true;
  CHECK(decide(cascaded, HasKey::yes, policy) == Decision{.is_gap = true});
  CHECK(decide(dropped, HasKey::yes, policy) == Decision{.truncates = true});
}

}  // namespace
}  // namespace highwater::connect::capture

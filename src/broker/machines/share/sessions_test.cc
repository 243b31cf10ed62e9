#include "broker/machines/share/sessions.h"

#include <doctest/doctest.h>

#include <vector>

namespace highwater::share {
namespace {

using api::ErrorCode;

std::vector<TopicPartition> partitions_of(std::int32_t first, std::int32_t count) {
  std::vector<TopicPartition> all;
  for (std::int32_t index = first; index < first + count; ++index) all.push_back({Uuid::from_halves(1, 1), index});
  return all;
}

TEST_CASE("fetches and acknowledgements share one epoch, and a refusal does not advance it") {
  Sessions sessions(1);
  CHECK(sessions.fetch({"g", "m", 1}).error() == ErrorCode::share_session_not_found);
  CHECK(sessions.fetch({"g", "m", 0}).has_value());
  CHECK(sessions.acknowledge({"g", "m", 0}).error() == ErrorCode::invalid_share_session_epoch);
  CHECK(sessions.fetch({"g", "m", 2}).error() == ErrorCode::invalid_share_session_epoch);
  CHECK(sessions.acknowledge({"g", "m", 1}).has_value());
  CHECK(sessions.fetch({"g", "m", 2}).has_value());
  CHECK(sessions.fetch({"g", "other", 0}).error() == ErrorCode::share_session_limit_reached);
  CHECK(sessions.close(**sessions.acknowledge({"g", "m", closing_epoch})));
  CHECK(sessions.fetch({"g", "other", 0}).has_value());
}

TEST_CASE("each fetch begins with another partition, and new or failed ones are reported") {
  Sessions sessions(1);
  const SessionFetch first = *sessions.fetch({"g", "m", 0, 1, partitions_of(0, 2)});
  CHECK(first.partitions[0].id.index == 0);
  CHECK(first.partitions[0].must_report);
  sessions.note_error(*first.member, first.partitions[0].id);
  CHECK(sessions.acknowledge({"g", "m", 1}).has_value());
  const SessionFetch second = *sessions.fetch({"g", "m", 2});
  CHECK(second.partitions[0].id.index == 1);
  CHECK_FALSE(second.partitions[0].must_report);
  CHECK(second.partitions[1].must_report);
  CHECK(sessions.fetch({"g", "m", 3, 1, {}, partitions_of(0, 1)})->partitions.size() == 1);
  CHECK(sessions.fetch({"g", "m", 4, 1, partitions_of(2, session_partitions_max)}).error() ==
        ErrorCode::share_session_limit_reached);
  CHECK(sessions.partition_count() == 1);
}

TEST_CASE("a connection ends the sessions that it opened, except those that were replaced") {
  Sessions sessions(10);
  const MemberHandle replaced = sessions.fetch({"g", "a", 0, 1})->member;
  const MemberHandle ended = sessions.fetch({"g", "b", 0, 1, partitions_of(0, 3)})->member;
  const MemberHandle kept = sessions.fetch({"g", "a", 0, 2})->member;
  CHECK(sessions.disconnect(1) == std::vector{ended});
  CHECK_FALSE(sessions.close(*replaced));
  CHECK((replaced->closed && ended->closed && !kept->closed));
  CHECK(sessions.size() == 1);
  CHECK(sessions.partition_count() == 0);
}

}  // namespace
}  // namespace highwater::share

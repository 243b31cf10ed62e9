#include "client/admin/dead_letters.h"

#include <doctest/doctest.h>

namespace highwater::client::admin {
namespace {

TEST_CASE("each obstacle to dead letters is named, and what is unknown is no obstacle") {
  const DeadLetterSetup working{.topic = "dlq.jobs",
                                .share_version = 2,
                                .prefix = "dlq.",
                                .creates_topics = false,
                                .topic_exists = true,
                                .topic_is_enabled = true};
  const auto problem_after = [&](const auto& change) {
    DeadLetterSetup setup = working;
    change(setup);
    return setup.problem();
  };
  CHECK(working.problem().empty());
  CHECK(problem_after([](auto& setup) { setup.share_version = 1; }).contains("share.version=2"));
  CHECK(problem_after([](auto& setup) { setup.topic = "jobs"; }).contains("'dlq.'"));
  CHECK(problem_after([](auto& setup) { setup.topic_exists = false; }).contains("does not exist"));
  CHECK(problem_after([](auto& setup) { setup.topic_is_enabled = false; }).contains("needs"));
  CHECK(DeadLetterSetup{.topic = "dlq.jobs", .creates_topics = true, .topic_exists = false, .topic_is_enabled = false}
            .problem()
            .empty());
  CHECK(DeadLetterSetup{.topic = "dlq.a b"}.problem().contains("not a valid topic name"));
  CHECK(DeadLetterSetup{.topic = "jobs"}.problem().empty());
  CHECK(DeadLetterSetup{.share_version = 1}.problem().empty());
}

}  // namespace
}  // namespace highwater::client::admin

#include "mirror/mirror_maker/connectors/translation.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <map>
#include <random>

#include "mirror/mirror_maker/connectors/acls.h"
#include "mirror/mirror_maker/connectors/policy.h"

namespace highwater::connect::mirror_maker {
namespace {

ReplicationPolicy policy_with(Properties given) {
  std::vector<ConfigKey> keys;
  ReplicationPolicy::add_keys(keys);
  given.merge(Properties{{"source.cluster.alias", "A"}, {"target.cluster.alias", "B"}});
  return ReplicationPolicy(Config(keys, given));
}

using kafka::Acl;

// As Kafka's StandardAuthorizer. `request` has one topic, user, host and operation.
bool is_allowed(const std::vector<Acl>& acls, const Acl& request) {
  using enum Acl::Operation;
  bool has_permission = false;
  for (const Acl& acl : acls) {
    const bool has_topic = acl.pattern == Acl::Pattern::prefixed ? request.name.starts_with(acl.name)
                                                                 : acl.name == "*" || acl.name == request.name;
    if (acl.resource != Acl::Resource::topic || !has_topic || (acl.host != "*" && acl.host != request.host) ||
        (acl.principal != "User:*" && acl.principal != request.principal))
      continue;
    const Acl::Operation own = acl.operation;
    const bool is_named = own == all || own == request.operation;
    if (acl.permission == Acl::Permission::deny) {
      if (is_named) return false;
      continue;
    }
    has_permission |= is_named || (request.operation == describe_configs && own == alter_configs) ||
                      (request.operation == describe && (own == read || own == write || own == remove || own == alter));
  }
  return has_permission;
}

Acl random_request(std::mt19937& random) {
  using enum Acl::Operation;
  constexpr std::array operations{read, write, remove, alter, describe, describe_configs, alter_configs};
  constexpr std::array topics{"a", "ab", "b"};
  return {.name = topics.at(random() % topics.size()),
          .principal = random() % 2 == 0 ? "User:anna" : "User:ben",
          .host = random() % 2 == 0 ? "127.0.0.1" : "127.0.0.2",
          .operation = operations.at(random() % operations.size())};
}

Acl random_acl(std::mt19937& random) {
  Acl acl = random_request(random);
  if (random() % 3 == 0) {
    acl.pattern = Acl::Pattern::prefixed;
  } else if (random() % 3 == 0) {
    acl.name = "*";
  }
  if (random() % 8 == 0) acl.resource = Acl::Resource::group;
  if (random() % 3 == 0) acl.principal = "User:*";
  if (random() % 3 != 0) acl.host = "*";
  if (random() % 3 == 0) acl.operation = Acl::Operation::all;
  acl.permission = random() % 3 == 0 ? Acl::Permission::deny : Acl::Permission::allow;
  return acl;
}

}  // namespace

TEST_CASE("nobody gains a right on a copy or may write to it, and readers with a literal ACL keep theirs") {
  const std::array policies{policy_with({}), policy_with({{"replication.policy.class", "IdentityReplicationPolicy"}})};
  for (unsigned seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const ReplicationPolicy& policy = policies.at(seed % 2);
    std::vector<Acl> originals(1 + (seed % 5));
    for (Acl& acl : originals) acl = random_acl(random);
    std::vector<Acl> literal = originals;
    std::erase_if(literal, [](const Acl& acl) { return acl.pattern != Acl::Pattern::literal || acl.name == "*"; });
    // A filter need not match the name *.
    const auto is_copied = [seed](const std::string& topic) { return topic != "*" || seed % 3 != 0; };
    const std::vector<Acl> copies = translate_acls(originals, policy, is_copied, {"a", "ab", "b"});
    // The target's own topics get only what the source has on *.
    for (const Acl& acl : copies) {
      REQUIRE(acl.pattern == Acl::Pattern::literal);
      if (acl.name == "*" && acl.permission == Acl::Permission::deny) REQUIRE(std::ranges::count(originals, acl) > 0);
    }
    for (int count = 0; count < 50; ++count) {
      Acl request = random_request(random);
      const bool may = is_allowed(originals, request) && request.operation != Acl::Operation::write;
      const bool must = may && request.operation == Acl::Operation::read && is_allowed(literal, request);
      request.name = policy.copy_of(request.name);
      REQUIRE((is_allowed(copies, request) ? may : !must));
    }
  }
}

TEST_CASE("a translated offset skips no record of a copy that has replaced another one") {
  for (unsigned seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    SyncHistory history;
    std::vector<std::int64_t> copy;  // the source's offsets
    // The second copy lacks what compaction has removed meanwhile.
    for (const unsigned widest_step : {1u, 3u}) {
      copy.assign(1, 0);
      for (auto count = 1 + (random() % 40); count > 0; --count)
        copy.push_back(copy.back() + 1 + static_cast<std::int64_t>(random() % widest_step));
      SyncSchedule schedule;
      std::vector<OffsetPair> due;
      for (std::size_t at = 0; at < copy.size(); ++at)
        schedule.on_copied({copy[at], static_cast<std::int64_t>(at)}, 10, due);
      if (const auto held = schedule.take_held()) due.push_back(*held);
      // Only that voids the checkpoints of the old copy.
      const bool is_first_copy = history.size() == 0;
      bool is_continued = true;
      for (const OffsetPair sync : due) is_continued &= history.add(sync);
      REQUIRE(is_continued == is_first_copy);
    }
    for (std::int64_t offset = 0; offset <= copy.back() + 1; ++offset)
      REQUIRE(history.translate(offset).value() <= std::ranges::lower_bound(copy, offset) - copy.begin());
  }
}

TEST_CASE("a translated offset skips no record, with gaps on both sides and restarts") {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::vector<std::int64_t> source{0};
    while (source.size() < 3000) source.push_back(source.back() + 1 + (random() % 8 == 0 ? 3 : 0));
    std::vector<OffsetPair> copy, due;
    SyncSchedule schedule;
    SyncHistory history;
    for (std::size_t at = 0; at < source.size(); ++at) {
      if (random() % 400 == 0) {
        at -= std::min<std::size_t>(at, random() % 200);
        schedule = {};
      }
      copy.push_back({source[at], (copy.empty() ? 0 : copy.back().downstream + 1) + (random() % 20 == 0 ? 1 : 0)});
      schedule.on_copied(copy.back(), seed % 7, due);
    }
    for (const OffsetPair sync : due) REQUIRE(history.add(sync));
    std::map<std::int64_t, std::int64_t> last_copy;
    for (const OffsetPair record : copy) last_copy[record.upstream] = record.downstream;
    for (std::int64_t offset = 0; offset <= source.back(); ++offset)
      REQUIRE(history.translate(offset).value() <= last_copy.lower_bound(offset)->second);
  }
}

TEST_CASE("syncs are at most the lag apart") {
  SyncSchedule schedule;
  std::vector<OffsetPair> due;
  for (const std::int64_t offset : {0, 30, 100, 170, 200, 290, 300, 310})
    schedule.on_copied({offset, offset}, 100, due);
  CHECK(due == std::vector<OffsetPair>{{0, 0}, {100, 100}, {200, 200}, {300, 300}});
  CHECK(schedule.take_held() == OffsetPair{310, 310});
  schedule.on_copied({350, 350}, 100, due);
  schedule.on_copied({420, 420}, 100, due);
  CHECK(due.back() == OffsetPair{350, 350});
}

TEST_CASE("a history stays small, and a group repeats a small part of its lag") {
  constexpr std::int64_t end = 100'000'000;
  SyncHistory history;
  for (std::int64_t offset = 0; offset <= end; offset += 100) history.add({offset, offset});
  CHECK(history.size() < 600);
  for (std::int64_t lag = 1; lag <= end; lag += 1 + (lag / 3))
    CHECK(end - lag - history.translate(end - lag).value() <= std::max<std::int64_t>(100, lag / 8));
}

TEST_CASE("a copy that starts over voids the history") {
  SyncHistory history;
  history.add({10, 10});
  history.add({20, 20});
  CHECK(history.add({20, 20}));
  CHECK(history.translate(25) == 21);
  CHECK_FALSE(history.add({15, 0}));
  CHECK(history.translate(12) == std::nullopt);
  CHECK(history.translate(25) == 1);
}

TEST_CASE("truncated records of the internal topics are refused") {
  const KeyAndValue sync = encode_sync({{"t", 1}, {2, 3}});
  const KeyAndValue checkpoint = encode_checkpoint({"g", {"t", 1}, {2, 3}, "m"});
  CHECK(decode_sync(sync.key, sync.value)->offsets == OffsetPair{2, 3});
  CHECK(decode_checkpoint(checkpoint.key, checkpoint.value)->metadata == "m");
  for (std::size_t size = 0; size < sync.key.size(); ++size) CHECK(!decode_sync(sync.key.substr(0, size), sync.value));
  for (std::size_t size = 0; size < checkpoint.value.size(); ++size)
    CHECK(!decode_checkpoint(checkpoint.key, checkpoint.value.substr(0, size)));
}

TEST_CASE("no topic is copied back to a cluster in its name") {
  const ReplicationPolicy policy = policy_with({});
  CHECK(policy.copy_of("C.t") == "A.C.t");
  for (const char* topic : {"t", "C.t", "t.B", "B", "B."}) CHECK(policy.may_copy(topic));
  for (const char* topic : {"B.t", "C.B.t", "__x", "mm2-offsets.C.internal", "C.checkpoints.internal"})
    CHECK_FALSE(policy.may_copy(topic));
  CHECK_FALSE(policy_with({{"target.cluster.alias", "eu.west"}}).may_copy("C.eu.west.t"));
  CHECK(policy.is_heartbeats("C.D.heartbeats"));
}

TEST_CASE("the identity policy renames only heartbeats") {
  const ReplicationPolicy policy = policy_with({{"replication.policy.class", "IdentityReplicationPolicy"}});
  CHECK(policy.copy_of("t") == "t");
  CHECK(policy.copy_of("heartbeats") == "A.heartbeats");
  CHECK(policy.may_copy("B.t"));
  CHECK_FALSE(policy.may_copy("B.heartbeats"));
}

TEST_CASE("the separator applies to internal topics unless that is turned off") {
  CHECK(policy_with({{"replication.policy.separator", "_"}}).offset_syncs_topic("B") == "mm2-offset-syncs_B_internal");
  const ReplicationPolicy policy = policy_with(
      {{"replication.policy.separator", "_"}, {"replication.policy.internal.topic.separator.enabled", "false"}});
  CHECK(policy.checkpoints_topic() == "A.checkpoints.internal");
  CHECK(policy.copy_of("t") == "A_t");
}

}  // namespace highwater::connect::mirror_maker

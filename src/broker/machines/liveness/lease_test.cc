#include "broker/machines/liveness/lease.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

#include "broker/machines/liveness/lease_grants.h"

namespace highwater::liveness {
namespace {

constexpr Uuid orders = Uuid::from_halves(1, 1);
constexpr Uuid clicks = Uuid::from_halves(2, 2);
constexpr BrokerId holder{2, 20};
constexpr LeaseGrants::Role active_role{.is_active = true};
constexpr Lease::Contact absent_node{.is_absent = true};
constexpr Lease::Times lease_times{.length = Duration::from_seconds(2), .valid_for = Duration::from_seconds(9)};

Instant second(std::int64_t seconds) { return Instant{} + Duration::from_seconds(seconds); }
Lease::Contact confirming(std::int64_t seconds) { return {.confirmed_until = second(seconds)}; }

Instant lease_end_with(const Lease::Contacts& contacts) {
  Lease lease(lease_times);
  lease.update(contacts, second(10));
  return lease.end();
}

LeaseRequest asking(Offset offset, std::int64_t version = 1, std::vector<Uuid> topics = {}) {
  return {holder, offset, version, Duration::from_seconds(9), {std::move(topics)}};
}

LeaseGrants grants_at(Offset offset) {
  LeaseGrants grants(Duration::from_seconds(1));
  grants.set_brokers({{holder, false}}, 1, offset);
  return grants;
}

TEST_CASE("the controller or a majority of the brokers renews the lease") {
  const std::vector<Lease::Contact> stale{confirming(1), confirming(1)};
  CHECK(lease_end_with({.voters = stale, .brokers = stale}) == second(1));
  CHECK(lease_end_with({.voters = {confirming(1), confirming(5)}, .brokers = stale}) == second(5));
  CHECK(lease_end_with({.voters = stale, .brokers = {confirming(1), confirming(5)}}) == second(5));
  CHECK(lease_end_with({.voters = stale, .brokers = {confirming(1), confirming(2), confirming(5)}}) == second(2));
}

TEST_CASE("the broker of the active controller needs a majority of the voters") {
  const std::vector<Lease::Contact> voters{confirming(2), confirming(3), confirming(4), confirming(5)};
  CHECK(lease_end_with({.is_voter = true, .leads_quorum = true, .voters = voters, .brokers = {confirming(1)}}) ==
        second(4));
}

TEST_CASE("a broker that nobody can replace early renews its own lease") {
  const std::vector<Lease::Contact> stale{confirming(1), confirming(1)};
  CHECK(lease_end_with({.voters = stale}) == second(12));
  CHECK(lease_end_with({.is_controller_absent = true, .voters = stale, .brokers = stale}) == second(12));
  CHECK(lease_end_with({.voters = {absent_node, absent_node, confirming(1)}, .brokers = stale}) == second(12));
  CHECK(lease_end_with({.voters = stale, .brokers = {absent_node, confirming(1)}}) == second(12));
  CHECK(lease_end_with({.voters = {absent_node, confirming(1), confirming(1)}, .brokers = stale}) == second(1));
}

TEST_CASE("only the lease of the only voter outlasts a pause") {
  Lease lease(lease_times);
  lease.begin(second(1));
  CHECK(lease.end() == second(3));
  for (const std::int64_t now : {2, 9}) {
    lease.update({.is_voter = true, .leads_quorum = true, .brokers = {confirming(1)}}, second(now));
    lease.begin(second(now));
    CHECK(lease.end() == Instant::never());
  }
}

TEST_CASE("after a pause, a broker does not rely on having been alone") {
  Lease lease(lease_times);
  const Lease::Contacts alone{.voters = {confirming(1)}};
  lease.update(alone, second(1));
  lease.update(alone, second(5));
  CHECK(lease.end() <= second(5));
  lease.update({.voters = {confirming(6)}, .brokers = {confirming(1)}}, second(5));
  CHECK(lease.end() == second(6));
  lease.update(alone, second(6));
  CHECK(lease.end() == second(8));
}

TEST_CASE("a topic is protected when all voters have stored it, or their older requests have expired") {
  Lease lease(lease_times);
  lease.set_topics(0, {orders}, second(1));
  const std::int64_t first = lease.version();
  lease.update({.voters = {{.stored_version = first}, {.stored_version = first - 1}}}, second(2));
  CHECK(lease.protected_topics(0, second(2)).empty());
  lease.update({.voters = {{.stored_version = first}, absent_node}}, second(2));
  CHECK(lease.protected_topics(0, second(2)) == std::vector{orders});

  lease.set_topics(1, {orders, clicks}, second(3));
  lease.update({.voters = {{.stored_version = first}}}, second(3));
  CHECK(lease.protected_topics(1, second(12)) == std::vector{orders});
  CHECK(lease.protected_topics(1, second(13)).size() == 2);

  lease.set_topics(1, {}, second(14));
  CHECK(lease.request(holder, 0).topics.ids == std::vector{orders});
  lease.set_topics(1, {clicks}, second(15));
  CHECK(lease.protected_topics(1, second(16)).empty());
}

TEST_CASE("too many topics are declared as all topics") {
  std::vector<Uuid> many;
  for (std::uint64_t i = 0; i <= AcksOneTopics::ids_max; ++i) many.push_back(Uuid::from_halves(9, i));
  Lease lease(lease_times);
  lease.set_topics(0, many, second(1));
  CHECK(lease.request(holder, 0).topics.ids.size() == 1);
  CHECK(lease.request(holder, 0).topics.contains(orders));
}

TEST_CASE("a controller that does not know a broker's topics assumes all") {
  LeaseGrants grants = grants_at(10);
  CHECK(grants.begin_replacing(holder.node, 1, second(1)).contains(orders));
  grants.end_replacing(holder.node);
  CHECK(grants.on_request(asking(10, 5, {clicks}), {}, second(2)).is_stored);
  CHECK_FALSE(grants.on_request(asking(10, 4), {}, second(2)).is_stored);
  CHECK(grants.begin_replacing(holder.node, 1, second(10)).ids == std::vector{clicks});
  CHECK(grants.begin_replacing(holder.node, 1, second(11)).contains(orders));
}

TEST_CASE("a replaced broker gets no lease before it has applied its replacement") {
  LeaseGrants grants = grants_at(10);
  CHECK(grants.on_request(asking(10), active_role, second(1)).is_granted);
  grants.begin_replacing(holder.node, 1, second(1));
  CHECK(grants.on_request(asking(10), active_role, second(1)) == LeaseResponse{});
  grants.set_brokers({{holder, false}}, 1, 15);
  grants.end_replacing(holder.node);
  CHECK(grants.on_request(asking(10), active_role, second(1)) == LeaseResponse{});
  grants.set_brokers({{holder, false}}, 1, 99);
  CHECK((grants.on_request(asking(15), active_role, second(1)) == LeaseResponse{true, true}));
}

TEST_CASE("only after a gap must a broker show current metadata") {
  LeaseGrants grants = grants_at(10);
  CHECK(grants.on_request(asking(10), active_role, second(1)).is_granted);
  grants.set_brokers({{holder, false}}, 1, 20);
  CHECK(grants.on_request(asking(10), active_role, second(2)).is_granted);
  CHECK_FALSE(grants.on_request(asking(10), active_role, second(4)).is_granted);
  CHECK(grants.on_request(asking(20), active_role, second(4)).is_granted);
  CHECK_FALSE(grants.on_request(asking(20), {.followed = 1}, second(4)).is_granted);
  CHECK(grants.on_request(asking(20), {.followed = holder.node}, second(4)).is_granted);
}

TEST_CASE("a lease request is read as it was written, and neither a part of it nor a report is one") {
  const LeaseRequest request = asking(7, 3, {orders, clicks});
  wire::Writer writer;
  encode_lease_request(writer, request);
  const std::vector<std::uint8_t> bytes = writer.flatten();
  CHECK((decode_lease_request(bytes) == request));
  CHECK_FALSE(decode_report(bytes));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(decode_lease_request(ByteView(bytes).first(size)));
  wire::Writer report;
  encode_report(report, {holder, {}});
  const std::vector<std::uint8_t> report_bytes = report.flatten();
  CHECK_FALSE(decode_lease_request(report_bytes));
}

}  // namespace
}  // namespace highwater::liveness

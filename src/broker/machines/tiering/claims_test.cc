#include "broker/machines/tiering/claims.h"

#include <doctest/doctest.h>

#include <array>

#include "broker/machines/tiering/segment_index.h"

namespace highwater::tiering {
namespace {

Uuid claim_id(std::uint64_t number) { return Uuid::from_halves(7, number); }

void record_claim(Claims& claims, std::uint64_t number, const Marker& marker = {claim_id(1000), ""}) {
  for (const SegmentChange& change : claim_records(claim_id(number), marker, 1, WallTime{5})) {
    const auto decoded = decode_record(encode_record({std::string(claims_topic), claims_partition}, change));
    REQUIRE((decoded.has_value() && decoded->has_value()));
    claims.apply((*decoded)->change);
  }
}

TEST_CASE("the first claim decides the store, and later ones may move its prefix") {
  Claims claims;
  CHECK_FALSE(claims.marker().has_value());
  record_claim(claims, 1, {claim_id(1000), "old/"});
  record_claim(claims, 2, {claim_id(2000), "other/"});
  CHECK(claims.marker() == Marker{claim_id(1000), "old/"});
  record_claim(claims, 3, {claim_id(1000), "new/"});
  record_claim(claims, 1, {claim_id(1000), "old/"});  // a request that arrives twice
  CHECK(claims.marker() == Marker{claim_id(1000), "new/"});
  CHECK(claims.count() == 3);
}

TEST_CASE("a claim supersedes neither later ones, nor its predecessor, nor a stranger's") {
  Claims claims;
  for (const std::uint64_t number : {5U, 4U, 3U, 2U, 1U}) record_claim(claims, number);
  const std::array listed{claim_id(1), claim_id(2), claim_id(3), claim_id(4), claim_id(5), claim_id(99)};
  CHECK(claims.superseded(listed, claim_id(2)) == std::vector{claim_id(5), claim_id(4)});
  CHECK(claims.superseded(listed, claim_id(99)).empty());
}

TEST_CASE("claims that the metadata has lost stay known, and are superseded by the next one") {
  Claims claims;
  record_claim(claims, 1);
  record_claim(claims, 2);
  claims.restart();
  CHECK_FALSE(claims.marker().has_value());
  record_claim(claims, 1);
  CHECK((claims.is_recorded(claim_id(1)) && claims.is_known(claim_id(2)) && !claims.is_recorded(claim_id(2))));
  record_claim(claims, 3);
  CHECK(claims.superseded(std::array{claim_id(1), claim_id(2)}, claim_id(3)) == std::vector{claim_id(2)});
}

TEST_CASE("only the newest claims are remembered") {
  Claims claims;
  for (std::uint64_t number = 0; number <= Claims::known_max; ++number)
    claims.apply(claim_records(claim_id(number), {}, 1, WallTime{5}).front());
  CHECK((!claims.is_known(claim_id(0)) && claims.is_known(claim_id(1))));
}

void record_notes(Claims& claims, const std::vector<Uuid>& notes) {
  for (const Uuid& note : notes) claims.apply(claim_records(note, {}, 1, WallTime{5}).front());
}

// What a broker does at each look. Returns whether it may be a copy.
bool look(Claims& claims, std::uint64_t directory, std::int64_t created_ns) {
  const DirectoryIdentity identity{Uuid::from_halves(directory << 56, 1), created_ns};
  record_notes(claims, claims.due_notes(identity));
  CHECK(claims.due_notes(identity).empty());
  return claims.may_be_copy(identity);
}

TEST_CASE("copied directories wait for acceptance, and so does a broker that joins them") {
  Claims claims;
  for (const std::uint64_t broker : {1U, 2U, 1U}) CHECK_FALSE(look(claims, broker, 100));
  CHECK(claims.count() == 0);
  for (const std::uint64_t broker : {1U, 2U, 3U, 1U}) CHECK(look(claims, broker, 200));
  record_notes(claims, claims.acceptances());
  for (const std::uint64_t broker : {1U, 2U, 3U}) CHECK_FALSE(look(claims, broker, 200));
  CHECK(look(claims, 1, 300));
}

TEST_CASE("a broker on its original directory accepts one that has moved") {
  Claims claims;
  for (const std::uint64_t broker : {1U, 2U}) CHECK_FALSE(look(claims, broker, 100));
  CHECK(look(claims, 1, 200));
  CHECK_FALSE(look(claims, 2, 100));
  CHECK_FALSE(look(claims, 1, 200));
}

TEST_CASE("a reader that does not know claims is left with no segment") {
  const std::vector<SegmentChange> records = claim_records(claim_id(1), {}, 1, WallTime{5});
  SegmentIndex index;
  CHECK(index.add(std::get<RemoteSegment>(records.at(0))));
  CHECK((index.update(std::get<SegmentUpdate>(records.at(1))) && index.update(std::get<SegmentUpdate>(records.at(2)))));
  CHECK(index.empty());
}

}  // namespace
}  // namespace highwater::tiering

#include "cli/tiered/foreign_claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "broker/engine/remote/storage/saved_state.h"
#include "broker/machines/controller/random_id.h"
#include "broker/machines/tiering/claims.h"
#include "cli/tiered/recorded_segments.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::tiered {
namespace {

// A running cluster looks for its claim every task interval, and at least every 3 s.
constexpr Duration shortest_reply_wait = Duration::from_seconds(2);
constexpr Duration longest_reply_wait = Duration::from_seconds(12);

std::string folder_of(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

std::optional<Uuid> claim_in(std::string_view key) {
  if (!key.ends_with(tiering::claim_suffix)) return std::nullopt;
  key.remove_suffix(tiering::claim_suffix.size());
  return Uuid::from_text(key.substr(key.rfind('/') + 1));
}

// Adds it to `locked` if the bucket's retention policy keeps it.
Result<void> remove_claim(const Command& command, const std::string& key, std::set<std::string>& locked) {
  const auto removed = command.session.wait(command.bucket.store().remove_finished(key));
  if (!removed && removed.error().cause != io::ObjectError::Cause::locked) return failure(removed.error().text);
  if (!removed) locked.insert(key);
  return {};
}

// A cluster renews its claim when it finds it removed, so one that runs may not have answered.
Result<void> adopt_claims(Session& session, const std::set<std::string>& keys) {
  if (keys.empty()) return {};
  complain(
      "The claim objects, which a cluster writes to mark the bucket as in use, cannot be deleted, so this cluster "
      "adopts them by recording them in its metadata. Normally this command deletes them and checks whether a running "
      "cluster writes a new one. That check was not possible: make sure that no clone of this cluster is using the "
      "bucket.\n");
  std::vector<Uuid> ids;
  for (const std::string& key : keys) ids.push_back(*claim_in(key));
  RecordedSegments recorded(session);
  recorded.track(tiering::claims_partition);
  HW_TRY(recorded.catch_up());
  return recorded.write_claims(ids);
}

}  // namespace

// A marker is written before its record, and a claim after it.
Result<FoundClaims> find_claims(Session& session, Bucket& bucket) {
  FoundClaims found;
  RecordedSegments recorded(session);
  recorded.track(tiering::claims_partition);
  HW_TRY(recorded.catch_up());
  if (recorded.topic_id().is_zero()) return found;
  const std::string folder = tiering::claims_folder(recorded.topic_id());
  const std::optional<tiering::Marker> marker = recorded.claims().marker();
  std::vector<std::string> keys;
  if (marker.has_value() && marker->prefix != bucket.prefix() && bucket.format().stores_object_prefix) {
    HW_ASSIGN(keys, bucket.list_keys(marker->prefix + folder));
  }
  if (keys.empty()) {
    HW_ASSIGN(keys, bucket.list_keys(bucket.prefix() + folder));
  }
  HW_TRY(recorded.catch_up());
  const std::string marker_path = marker.has_value() ? folder + marker->store.to_text() + ".marker" : "";
  found.is_marker_recorded = marker.has_value();
  found.runs_on_copies = !recorded.claims().acceptances().empty();
  if (marker.has_value()) found.missing_marker = bucket.prefix() + marker_path;
  for (std::string& key : keys) {
    const std::optional<Uuid> claim = claim_in(key);
    const bool is_own = claim.has_value() ? recorded.claims().is_known(*claim) : key.ends_with(marker_path);
    if (is_own) found.missing_marker.reset();
    if (!is_own && claim.has_value()) found.foreign.push_back(std::move(key));
  }
  return found;
}

Result<void> check_marker(Bucket& bucket, const FoundClaims& claims) {
  if (!claims.missing_marker.has_value()) return {};
  return failure(
      fmt::format("The marker object {} is missing, so the brokers use another store or prefix than this command, or "
                  "their store was emptied (the brokers write that object to identify their remote store). Specify the "
                  "brokers' properties file with -c, and the original cluster's prefix, if it "
                  "differs, with --from-prefix",
                  bucket.store().name_of(*claims.missing_marker)));
}

Result<void> wait_for_marker(Session& session, Bucket& bucket) {
  HW_TRY(RecordedSegments(session).wait_for_topic());
  for (Attempts attempts = session.attempts();;) {
    HW_ASSIGN(const FoundClaims claims, find_claims(session, bucket));
    if (claims.is_marker_recorded) return check_marker(bucket, claims);
    if (!attempts.again())
      return failure(
          "The brokers have not written the marker object, which identifies the cluster's remote store; see their logs "
          "for the cause");
  }
}

// A claim that nobody has recorded stands in for the others meanwhile.
Result<void> remove_foreign_claims(const Command& command, const FoundClaims& claims) {
  io::Reactor& reactor = command.session.reactor();
  const std::string stand_in = folder_of(claims.foreign.front()) + controller::random_id(reactor.random()).to_text() +
                               std::string(tiering::claim_suffix);
  const auto written =
      command.session.wait(engine::write_whole_object(command.bucket.store(), stand_in, "highwater tiered restore\n"));
  if (!written) return failure(written.error().text);
  std::set<std::string> locked;
  for (const std::string& key : claims.foreign) HW_TRY(remove_claim(command, key, locked));
  const Duration wait = std::clamp(command.task_interval * 4, shortest_reply_wait, longest_reply_wait);
  complain(
      "Waiting {} s to see whether a running copy of this cluster also uses the remote store. Such a copy would "
      "rewrite the object that marks the store as in use, which this command has just removed.\n",
      wait.ms() / 1000);
  command.session.wait(reactor.sleep_until(reactor.now() + wait));
  HW_ASSIGN(FoundClaims later, find_claims(command.session, command.bucket));
  HW_TRY(remove_claim(command, stand_in, locked));
  std::erase_if(later.foreign, [&](const std::string& key) { return key == stand_in || locked.contains(key); });
  if (later.foreign.empty()) return adopt_claims(command.session, locked);
  return failure(fmt::format(
      "The remote store is not taken over, because a copy of this cluster is running: it has just written {}.",
      command.bucket.store().name_of(later.foreign.front())));
}

Result<void> accept_copied_directories(Session& session) {
  RecordedSegments recorded(session);
  recorded.track(tiering::claims_partition);
  HW_TRY(recorded.catch_up());
  const std::vector<Uuid> notes = recorded.claims().acceptances();
  return notes.empty() ? Result<void>() : recorded.write_claims(notes);
}

}  // namespace highwater::tools::tiered

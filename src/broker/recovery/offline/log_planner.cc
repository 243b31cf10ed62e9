#include "broker/recovery/offline/log_planner.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/machines/restore/resumption.h"
#include "broker/machines/tiering/metadata_records.h"
#include "broker/recovery/bucket/stored_log.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/utf8.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node {

LogPlanner::LogPlanner(io::Reactor& reactor, const configs::ConfigMap& broker, StoreOpener open_store)
    : reactor_(reactor) {
  if (!configs::has_tiered_storage(broker)) return;
  auto settings = configs::resolve_tiering_settings(broker);
  auto deps = settings.has_value() ? open_store(broker, 1) : std::unexpected(settings.error());
  if (!deps.has_value()) {
    give_up_store(deps.error().text);
    return;
  }
  settings->format.prefetch_bytes = 0;
  prefix_ = settings->format.key_prefix;
  deps_ = std::move(*deps);
  storage_ = std::make_unique<engine::RemoteStorage>(reactor, deps_, settings->format, 1);
}

void LogPlanner::give_up_store(const std::string& cause) {
  storage_.reset();
  print_to(stdout,
           "The remote storage bucket cannot be read, so this plan does not take its segments into account: {}. Tiered "
           "partitions reject writes until the bucket can be "
           "read\n",
           printable(cause));
}

io::Task<Result<restore::Copy>> LogPlanner::read_bucket(tiering::NamedPartition name) {
  engine::StoredLog stored(reactor_, *storage_, prefix_, std::move(name));
  const auto listing = co_await stored.list(0);
  if (!listing) co_return std::unexpected(listing.error());
  const auto segments = co_await stored.describe(*listing);
  if (!segments) co_return std::unexpected(segments.error());
  co_return co_await stored.read_copy(*segments);
}

io::Task<Result<void>> LogPlanner::print(std::string folder, restore::Copy log, Offset log_end) {
  const auto name = engine::parse_partition_directory(folder);
  const tiering::NamedPartition partition{name->topic, {log.topic_id, name->index}};
  restore::ResumptionEvidence evidence{std::move(log), log_end, {"the bucket"}, {}, true};
  if (storage_ != nullptr && !partition.id.topic_id.is_zero() && !api::is_internal_topic(partition.topic) &&
      partition.topic != tiering::metadata_topic) {
    auto bucket = co_await read_bucket(partition);
    if (bucket.has_value()) evidence.bucket = std::move(*bucket);
    if (!bucket.has_value()) give_up_store(bucket.error().text);
  }
  const auto decided = restore::decide_resumption(std::move(evidence));
  if (!decided) co_return failure(fmt::format("{}: {}", folder, printable(decided.error().text)));
  std::vector<std::string> lines = restore::describe(decided->plan, decided->copies);
  if (decided->action == restore::Resumption::Action::adopt)
    lines.back() += " (or later, if the broker must first write markers to end open transactions)";
  for (const std::string& line : lines) print_to(stdout, "{}: {}\n", folder, line);
  co_return Result<void>();
}

}  // namespace highwater::node

// The commands of `highwater tiered`, and what both ask of the cluster.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "cli/tiered/bucket.h"
#include "client/admin/topics.h"
#include "common/foundation/base/result.h"
#include "common/machines/configs/restore_keys.h"
#include "toolkit/command/rows.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/session.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools::tiered {

struct Command {
  const Arguments& arguments;
  Session& session;
  Bucket& bucket;
  Output output;
  Duration task_interval;  // of the brokers
};

// Both return the exit status. A failure ends the whole command.
Result<int> verify(const Command& command);
Result<int> restore(const Command& command);

// Of --config and --override.
Result<configs::ConfigMap> read_store_keys(const Arguments& arguments);

// The original may have given out offsets that no copy has. A reader that remembers one of them would skip the new
// records below it.
inline constexpr Offset default_skipped_offsets = 1'000'000'000;

// What `tiered restore` and `topic restore` have in common.
struct CreationOptions {
  std::optional<std::int16_t> replication_factor = {};
  configs::ConfigMap settings = {};
  Offset skipped_offsets = 0;
  bool accepts_loss = false;
  bool accepts_expiry = false;
  bool is_dry_run = false;
};
Result<CreationOptions> read_creation_options(const Arguments& arguments, Offset skipped_by_default);
// Explains the lag that the unused offsets cause.
void print_skipped_offsets(const CreationOptions& options);
// With an unfinished lineage. A dry run only validates it.
Result<Uuid> create_restored_topic(Session& session, admin::NewTopic topic, configs::ConfigMap settings,
                                   const CreationOptions& options);

Failure failure_of(const Refusal& refusal);
template <class T>
Result<T> as_result(Outcome<T> outcome) {
  if (!outcome) return std::unexpected(failure_of(outcome.error()));
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*outcome);
  }
}

struct LiveTopic {
  Uuid id;
  std::int32_t partitions = 0;
  bool is_tiered = false;
  std::optional<configs::RestoredTopic> restoring;  // its restore has not finished
};
using LiveTopics = std::map<std::string, LiveTopic>;
Result<LiveTopics> find_live_topics(Session& session);

// As the leader has them.
struct LiveLog {
  Offset start = 0;
  Offset local_start = 0;
  Offset end = 0;  // the high watermark
};
using LiveLogs = std::map<PartitionName, Result<LiveLog>>;
LiveLogs find_live_logs(Session& session, const PartitionNames& partitions, admin::Leaderless leaderless);

// Fetches from the leader. Returns its error if it cannot read the remote segment at that offset.
Result<std::optional<std::string>> find_read_error(Session& session, const PartitionName& partition,
                                                   const Uuid& topic_id, Offset offset);

}  // namespace highwater::tools::tiered

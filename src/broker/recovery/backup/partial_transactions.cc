#include "broker/recovery/backup/partial_transactions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/metadata_log/sound_prefix.h"
#include "broker/machines/txn/state_log_records.h"
#include "broker/recovery/backup/batch_reader.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/linux_reactor.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::node::backup {

namespace {

constexpr std::size_t warned_names_max = 20;
constexpr Duration image_time_max = Duration::from_seconds(86'400);

using OpenTransactions = std::map<std::string, txn::Partitions>;  // by transactional id

std::string first_names(std::span<const std::string> names) {
  const std::span shown = names.first(std::min(names.size(), warned_names_max));
  const std::size_t others = names.size() - shown.size();
  return printable(fmt::format("{}{}", fmt::join(shown, ", "), others > 0 ? fmt::format(" and {} more", others) : ""));
}

io::Task<void> store_metadata(io::Reactor& reactor, std::string folder,
                              std::optional<Result<engine::SoundMetadata>>& outcome) {
  outcome = co_await engine::read_sound_prefix(reactor, std::move(folder));
}

Result<std::vector<std::string>> find_untiered_topics(const StoredBackup& stored) {
  const StoredFile folder{stored.manifest().layout.metadata_dir, std::string(metadata_folder_name), 0, {}, 0};
  HW_ASSIGN(const auto reactor, io::make_linux_reactor({}));
  std::optional<Result<engine::SoundMetadata>> read;
  io::TaskGroup tasks(reactor->ready());
  tasks.spawn(store_metadata(*reactor, stored.path_of(folder), read));
  reactor->run_until([&read] { return read.has_value(); }, image_time_max);
  if (!read.has_value()) return failure("reading the metadata log took longer than a day");
  HW_ASSIGN(const engine::SoundMetadata found, std::move(*read));
  std::vector<std::string> names;
  for (const auto& [name, id] : found.image->topic_names()) {
    configs::ConfigMap settings = found.image->configs(metadata::ResourceType::topic, name);
    if (!name.starts_with("__") && configs::parse_boolean(settings["remote.storage.enable"]) != true)
      names.push_back(name);
  }
  return names;
}

void replay_states(const records::BatchView& batch, OpenTransactions& open) {
  records::RecordReader reader(batch);
  for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next()) {
    const records::Record& record = **next;
    if (!record.key.present || !record.value.present) continue;
    auto read = txn::read_record({.key = record.key.bytes, .value = record.value.bytes});
    if (!read.has_value()) continue;
    open.erase(read->transactional_id);
    if (read->transaction.has_value() && read->transaction->state == txn::State::ongoing)
      open[read->transactional_id] = std::move(read->transaction->partitions);
  }
}

Result<OpenTransactions> find_open_transactions(const StoredBackup& stored) {
  const std::string prefix = fmt::format("{}-", api::transaction_state_topic);
  std::map<std::string, std::uint64_t> segments;  // sizes, in the order of the offsets
  for (const StoredFile& file : stored.manifest().files)
    if (file.path.starts_with(prefix) && file.path.ends_with(".log")) segments[stored.path_of(file)] = file.size;
  OpenTransactions open;
  for (const auto& [path, size] : segments) {
    HW_ASSIGN(const auto file, BlockingFile::open_to_read(path));
    if (!file.has_value()) return failure(path + " is missing");
    for (BatchReader reader(*file, 0, size);;) {
      HW_ASSIGN(const auto batch, reader.next());
      if (!batch.has_value()) break;
      if (batch->has_header() && batch->view().crc_ok()) replay_states(batch->view(), open);
    }
  }
  return open;
}

}  // namespace

Result<void> warn_of_partial_transactions(const StoredBackup& stored) {
  fmt::print(
      "Each tiered partition ends with its last upload, so a transaction that ended after the backup may be restored "
      "in only some of its partitions.\n");
  HW_ASSIGN(const std::vector<std::string> untiered, find_untiered_topics(stored));
  if (!untiered.empty())
    fmt::print("These topics were not tiered, and end at the backup: {}.\n", first_names(untiered));
  HW_ASSIGN(const OpenTransactions open, find_open_transactions(stored));
  std::vector<std::string> texts;
  for (const auto& [id, partitions] : open)
    texts.push_back(fmt::format("{} (in {})", id, fmt::join(std::views::keys(partitions), ", ")));
  if (!texts.empty())
    fmt::print(
        "These transactions were open at the backup, and are aborted except where their commit was uploaded: {}.\n",
        first_names(texts));
  return {};
}

}  // namespace highwater::node::backup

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
#include "broker/recovery/backup/transaction_states.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node::backup {

namespace {

constexpr std::size_t warned_names_max = 20;

using OpenTransactions = std::map<std::string, txn::Partitions>;  // by transactional id

std::string first_names(std::span<const std::string> names) {
  const std::span shown = names.first(std::min(names.size(), warned_names_max));
  const std::size_t others = names.size() - shown.size();
  return printable(fmt::format("{}{}", fmt::join(shown, ", "), others > 0 ? fmt::format(" and {} more", others) : ""));
}

Result<std::vector<std::string>> find_untiered_topics(const StoredBackup& stored) {
  io::Host& host = stored.host();
  HW_ASSIGN(const auto found, host.wait(engine::read_sound_prefix(host.reactor(), stored.metadata_path())));
  std::vector<std::string> names;
  for (const auto& [name, id] : found.image->topic_names()) {
    configs::ConfigMap settings = found.image->configs(metadata::ResourceType::topic, name);
    if (!name.starts_with("__") && configs::parse_boolean(settings["remote.storage.enable"]) != true)
      names.push_back(name);
  }
  return names;
}

Result<OpenTransactions> find_open_transactions(const StoredBackup& stored) {
  const std::string prefix = fmt::format("{}-", api::transaction_state_topic);
  OpenTransactions open;
  const auto replay = [&open](const std::string& id, std::optional<txn::Transaction> state) {
    open.erase(id);
    if (state.has_value() && state->state == txn::State::ongoing) open[id] = std::move(state->partitions);
  };
  for (const auto& [place, folder] : stored.folders()) {
    if (!place.second.starts_with(prefix)) continue;
    for (const auto& [base, segment] : folder.segments) {
      HW_ASSIGN(const auto file, stored.open_file(*segment));
      HW_TRY(read_states(*file, segment->size, replay));
    }
  }
  return open;
}

}  // namespace

Result<void> warn_of_partial_transactions(const StoredBackup& stored) {
  print_to(
      stdout,
      "Each tiered partition ends with its last upload, so a transaction that ended after the backup may be restored "
      "in only some of its partitions.\n");
  HW_ASSIGN(const std::vector<std::string> untiered, find_untiered_topics(stored));
  if (!untiered.empty())
    print_to(stdout, "These topics were not tiered, and end at the backup without any later records: {}.\n",
             first_names(untiered));
  HW_ASSIGN(const OpenTransactions open, find_open_transactions(stored));
  std::vector<std::string> texts;
  for (const auto& [id, partitions] : open)
    texts.push_back(fmt::format("{} (in {})", id, fmt::join(std::views::keys(partitions), ", ")));
  if (!texts.empty())
    print_to(
        stdout,
        "These transactions were open at the backup, and are aborted, except in partitions whose commit marker was "
        "uploaded to remote storage: {}.\n",
        first_names(texts));
  return {};
}

}  // namespace highwater::node::backup

#include "broker/node/process/memory_budgets.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "broker/server/network/request_memory.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

// A fetch gets at most a quarter of a core's share for responses.
constexpr std::int64_t queued_bytes_per_core = std::int64_t{64} << 20;

// Not in the text, where a value below socket.request.max.bytes is invalid. A larger request is still read.
void fit_queues(configs::NetworkSettings& network, const io::CgroupLimits& limits, std::size_t cores) {
  const auto budget = [&](std::int64_t preferred) {
    return limits.memory_budget(std::max(preferred, queued_bytes_per_core * static_cast<std::int64_t>(cores)), 8);
  };
  if (network.queued_max_request_bytes <= 0)
    network.queued_max_request_bytes = budget(static_cast<std::int64_t>(server::RequestMemoryLimits{}.bytes));
  network.queued_max_response_bytes = budget(network.queued_max_response_bytes);
}

void fit_remote_caches(configs::ConfigMap& text, const io::CgroupLimits& limits) {
  const auto tiering = configs::resolve_tiering_settings(text);
  if (!tiering || !tiering->is_enabled) return;
  const auto fit = [&](const std::string& key, std::int64_t preferred, std::int64_t parts) {
    const std::int64_t budget = limits.memory_budget(preferred, parts);
    if (budget != preferred) text.try_emplace(tiering->store.prefix + key, std::to_string(budget));
  };
  fit("fetch.chunk.cache.size", tiering->format.chunk_cache_bytes, 16);
  fit("fetch.indexes.cache.size", tiering->format.index_cache_bytes, 32);
}

}  // namespace

void fit_memory_budgets(configs::BrokerSettings& settings, const io::CgroupLimits& limits, std::size_t cores) {
  fit_queues(settings.network, limits, cores);
  if (!limits.memory_bytes) return;
  // The text is changed too: DescribeConfigs shows it, and dynamic settings are laid over it.
  const auto fit = [&](const std::string& key, std::int64_t parts) {
    const std::int64_t preferred = configs::ConfigReader(configs::Scope::broker, settings.text).integer(key);
    const std::int64_t budget = settings.text.contains(key) ? preferred : limits.memory_budget(preferred, parts);
    if (budget != preferred) settings.text[key] = std::to_string(budget);
    return budget;
  };
  const std::int64_t cache_parts = 16 * static_cast<std::int64_t>(cores);
  settings.own.tail_bytes = fit("highwater.tail.bytes", cache_parts);
  settings.own.index_bytes = fit("highwater.index.bytes", cache_parts);
  fit("log.cleaner.dedupe.buffer.size", 8);
  // A start after a crash holds one journal at a time in memory, before any other part is in use.
  fit("highwater.journal.bytes", 4);
  if (configs::has_tiered_storage(settings.text)) fit_remote_caches(settings.text, limits);
}

}  // namespace highwater::node

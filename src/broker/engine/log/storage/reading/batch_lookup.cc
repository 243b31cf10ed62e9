#include "broker/engine/log/storage/reading/batch_lookup.h"

#include "broker/engine/log/storage/segments/batch_rules.h"

namespace highwater::engine {

io::Task<std::optional<log::BatchFacts>> find_batch(LogStore& store, Offset offset, OnBadBlock on_bad_block) {
  if (offset < store.local_start() || offset >= store.end()) co_return std::nullopt;
  ReadLimits limits;
  limits.from = offset;
  limits.upper = store.end();
  limits.max_bytes = 1;
  limits.first = ReadLimits::FirstBatch::whole;
  limits.is_checked = on_bad_block == OnBadBlock::leave_to_repair;
  const auto read = co_await store.read(limits);
  if (!read.has_value() || read->slices.empty()) co_return std::nullopt;
  records::BatchScanner scanner(read->slices.front().view());
  const auto batch = scanner.next();
  if (!batch.has_value() || !batch->has_header() || !is_sound_within(*batch, 0, limits.upper)) co_return std::nullopt;
  const log::BatchFacts facts = log::facts_of(*batch);
  if (facts.last_offset < offset) co_return std::nullopt;
  co_return facts;
}

}  // namespace highwater::engine

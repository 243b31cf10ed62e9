#include "broker/recovery/backup/transaction_states.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/txn/state_log_records.h"
#include "common/foundation/base/try.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::node::backup {

Result<void> read_states(const io::ByteSource& segment, std::uint64_t end, const StateVisitor& visit) {
  for (engine::SegmentScanner batches(segment, 0, end);;) {
    HW_ASSIGN(const auto batch, batches.read_next());
    if (!batch.has_value()) return {};
    if (!batch->is_current() || !is_intact(*batch)) continue;
    records::RecordReader reader(batch->view());
    for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next()) {
      const records::Record& record = **next;
      if (!record.key.present || !record.value.present) continue;
      auto read = txn::read_record({.key = record.key.bytes, .value = record.value.bytes});
      if (read.has_value()) visit(read->transactional_id, std::move(read->transaction));
    }
  }
}

Result<Transactions> read_transactions(const std::vector<TransactionLog>& logs, std::set<ProducerId> producers) {
  std::vector<std::map<Offset, SegmentCopy>::const_iterator> unread;  // behind the next segment of each log
  for (const TransactionLog& one : logs) unread.push_back(one.log->segments().upper_bound(one.end.segment));
  Transactions found;
  const auto keep = [&](const std::string& /*id*/, const std::optional<txn::Transaction>& state) {
    if (state.has_value() && producers.contains(state->producer.id)) found[state->producer.id] = *state;
  };
  for (bool has_more = true; has_more && !producers.empty();) {
    has_more = false;
    for (std::size_t i = 0; i < logs.size() && !producers.empty(); ++i) {
      if (unread[i] == logs[i].log->segments().begin()) continue;
      has_more = true;
      const auto& [base, segment] = *--unread[i];
      const std::uint64_t size = segment.facts().size;
      const std::uint64_t end = base == logs[i].end.segment ? std::min(logs[i].end.position, size) : size;
      HW_ASSIGN(const auto file, segment.open());
      HW_TRY(read_states(*file, end, keep));
      std::erase_if(producers, [&found](ProducerId producer) { return found.contains(producer); });
    }
  }
  return found;
}

}  // namespace highwater::node::backup

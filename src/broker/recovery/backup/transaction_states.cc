#include "broker/recovery/backup/transaction_states.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "broker/machines/txn/state_log_records.h"
#include "broker/recovery/backup/batch_reader.h"
#include "common/foundation/base/try.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::node::backup {

namespace {

void note_states(const records::BatchView& batch, const std::set<ProducerId>& producers, Transactions& found) {
  records::RecordReader reader(batch);
  for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next()) {
    const records::Record& record = **next;
    if (!record.key.present || !record.value.present) continue;
    auto read = txn::read_record({.key = record.key.bytes, .value = record.value.bytes});
    if (!read.has_value() || !read->transaction.has_value()) continue;
    const ProducerId producer = read->transaction->producer.id;
    if (producers.contains(producer)) found[producer] = std::move(*read->transaction);
  }
}

Result<void> read_states(const SegmentCopy& segment, std::uint64_t end, const std::set<ProducerId>& producers,
                         Transactions& found) {
  HW_ASSIGN(const auto file, BlockingFile::open_to_read(segment.target()));
  if (!file.has_value()) return failure(segment.target() + " was removed");
  BatchReader reader(*file, 0, end);
  for (;;) {
    HW_ASSIGN(const auto batch, reader.next());
    if (!batch.has_value()) return {};
    if (batch->has_header() && batch->view().crc_ok()) note_states(batch->view(), producers, found);
  }
}

}  // namespace

Result<Transactions> read_transactions(const std::vector<TransactionLog>& logs, std::set<ProducerId> producers) {
  std::vector<std::map<Offset, SegmentCopy>::const_iterator> unread;  // behind the next segment of each log
  for (const TransactionLog& one : logs) unread.push_back(one.log->segments().upper_bound(one.end.segment));
  Transactions found;
  for (bool has_more = true; has_more && !producers.empty();) {
    has_more = false;
    for (std::size_t i = 0; i < logs.size() && !producers.empty(); ++i) {
      if (unread[i] == logs[i].log->segments().begin()) continue;
      has_more = true;
      const auto& [base, segment] = *--unread[i];
      const std::uint64_t size = segment.facts().size;
      const std::uint64_t end = base == logs[i].end.segment ? std::min(logs[i].end.position, size) : size;
      HW_TRY(read_states(segment, end, producers, found));
      std::erase_if(producers, [&found](ProducerId producer) { return found.contains(producer); });
    }
  }
  return found;
}

}  // namespace highwater::node::backup

#include "cli/commands/held_records.h"

#include <map>
#include <utility>

#include "cli/record_io/tool_consumer.h"
#include "client/admin/call.h"
#include "client/consumer/list_offsets.h"
#include "common/foundation/base/try.h"

namespace highwater::tools {
namespace {

constexpr Duration transaction_wait_max = Duration::from_seconds(5);

Offsets ask_ends_once(Session& session, const PartitionNames& partitions, client::Isolation isolation) {
  Offsets ends;
  for (const auto& [partition, end] :
       session.wait(client::list_offsets(session.cluster(), partitions, client::latest_timestamp, isolation)))
    if (end) ends[partition] = *end;
  return ends;
}

// Returns the last stable offsets that are lower than `high_watermarks`. One that is unknown counts as not lower.
Offsets ask_lower_stable_offsets(Session& session, const Offsets& high_watermarks) {
  Offsets stable = ask_ends_once(session, admin::keys_of(high_watermarks), client::Isolation::read_committed);
  std::erase_if(stable, [&](const auto& entry) { return entry.second >= high_watermarks.at(entry.first); });
  return stable;
}

// Finds the partitions that have only records of open transactions from their last stable offset on: all of them are
// transactional, and no marker leaves a gap between them.
class OpenTailSearch final : private client::RecordSink {
 public:
  OpenTailSearch(Session& session, const client::ConsumerOptions& options)
      : session_(&session), consumer_(session, options) {}

  io::Task<Outcome<PartitionNames>> run(Offsets stable, Offsets high_watermarks, Instant deadline) {
    for (const auto& [partition, offset] : stable) {
      tails_[partition] = {.next = offset, .end = high_watermarks.at(partition)};
      consumer_->assign({partition});
      (void)consumer_->seek(partition, offset);  // it is assigned, and the offset is not negative
    }
    PartitionNames found;
    while (!tails_.empty() && session_->reactor().now() < deadline) {
      const auto polled = co_await consumer_.poll(*this);
      if (!polled) co_return std::unexpected(polled.error());
      std::erase_if(tails_, [&](const auto& entry) {
        const auto& [partition, tail] = entry;
        if (!tail.is_mixed && consumer_->buffer().position(partition).value_or(no_offset) < tail.end) return false;
        if (tail.next == tail.end) found.insert(partition);
        (void)consumer_->pause({partition});
        return true;
      });
    }
    co_return found;
  }

 private:
  struct Tail {
    Offset next = 0;  // all before it belong to open transactions
    Offset end = 0;
    bool is_mixed = false;
  };

  void begin(const client::FetchedBatches& source) override {
    const auto found = tails_.find({source.topic, source.partition});
    current_ = found == tails_.end() ? nullptr : &found->second;
  }

  bool accept(const client::FetchedBatches& /*source*/, const client::FetchedRecord& fetched) override {
    if (current_ == nullptr || current_->is_mixed || current_->next == current_->end) return true;
    const bool is_transactional = !fetched.batch.is_legacy() && fetched.batch.current().is_transactional();
    current_->is_mixed = !is_transactional || fetched.record.offset != current_->next;
    if (!current_->is_mixed) ++current_->next;
    return true;
  }

  Session* session_;
  std::map<PartitionName, Tail> tails_;
  Tail* current_ = nullptr;  // during a poll
  ToolConsumer consumer_;
};

}  // namespace

Offsets find_held_partitions(Session& session, const PartitionNames& partitions) {
  (void)session.wait(session.cluster().refresh(client::topics_of(partitions)));  // a failure shows as missing leaders
  // The high watermarks come first, so that records which arrive in between do not look held.
  Offsets ends = ask_ends_once(session, partitions, client::Isolation::read_uncommitted);
  const Offsets stable = ask_lower_stable_offsets(session, ends);
  std::erase_if(ends, [&](const auto& entry) { return !stable.contains(entry.first); });
  return ends;
}

Outcome<HeldRecords> await_held_records(Session& session, Offsets high_watermarks, client::ConsumerOptions options) {
  const Instant deadline = session.reactor().now() + transaction_wait_max;
  Attempts attempts(session.reactor(), transaction_wait_max);
  options.group.reset();
  options.fetch.isolation = client::Isolation::read_uncommitted;
  Offsets stable = ask_lower_stable_offsets(session, high_watermarks);
  HeldRecords held;
  {
    OpenTailSearch search(session, options);
    HW_ASSIGN(held.open, session.wait(search.run(stable, high_watermarks, deadline)));
  }
  std::erase_if(high_watermarks, [&](const auto& entry) { return held.open.contains(entry.first); });
  do {
    stable = ask_lower_stable_offsets(session, high_watermarks);
  } while (!stable.empty() && attempts.again());
  held.incomplete = admin::keys_of(stable);
  held.open.insert(held.incomplete.begin(), held.incomplete.end());
  return held;
}

}  // namespace highwater::tools

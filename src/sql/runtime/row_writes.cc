#include "sql/runtime/row_writes.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <future>
#include <utility>

#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"
#include "sql/formats/schema_header.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_idle_writers = 8;
constexpr std::size_t max_writer_topics = 1000;
constexpr kafka::Milliseconds transaction_denial_time{60'000};
constexpr kafka::Milliseconds writer_close_limit{1000};
constexpr kafka::Milliseconds marker_limit{10'000};
constexpr kafka::Milliseconds longest_marker_check{50};
constexpr char commit_limit_ms[] = "30000";

// The result points into `change` and `headers`.
std::vector<kafka::Record> records_of(const TopicWrite& change, std::deque<kafka::Header>& headers) {
  std::vector<kafka::Record> records;
  records.reserve(change.records.size());
  for (const RowRecord& row : change.records) {
    records.push_back({.topic = change.topic,
                       .key = row.key,
                       .value = row.value,
                       .partition = row.partition,
                       .timestamp = row.timestamp});
    if (row.key_schema_header.empty()) continue;
    headers.push_back({serde::key_schema_header, row.key_schema_header});
    records.back().headers = {&headers.back(), 1};
  }
  return records;
}

void note_delivery(kafka::Offsets& ends, const std::string& topic, const kafka::Delivered& delivered) {
  std::int64_t& end = ends[{topic, delivered.partition}];
  end = std::max(end, delivered.offset + 1);
}

struct TransactionDeliveries {
  Mutex mutex;
  kafka::Offsets ends HW_GUARDED_BY(mutex);
  kafka::Offsets starts HW_GUARDED_BY(mutex);
};

// A coordinator confirms a commit before the partitions know of it. Until then, the transaction's first records are
// their last stable offsets, and a reader would miss them.
void await_markers(Clients& clients, const kafka::Offsets& starts) {
  kafka::Partitions partitions;
  for (const auto& [partition, start] : starts) partitions.insert(partition);
  const auto is_open = [&](const auto& stable) { return starts.at(stable.first) == stable.second; };
  const kafka::BlockingScope blocking;
  const Instant deadline = io::deadline_after(marker_limit);
  for (kafka::Milliseconds pause{1}; !io::has_passed(deadline); pause = std::min(2 * pause, longest_marker_check)) {
    const kafka::Result<kafka::Offsets> stable = clients.stable_ends(partitions);
    if (!stable || std::ranges::none_of(*stable, is_open)) return;
    io::wait_until(io::deadline_after(pause));
  }
}

kafka::Result<kafka::Offsets> run_transaction(Clients& clients, kafka::Producer& producer,
                                              std::span<const TopicWrite> changes) {
  const auto deliveries = std::make_shared<TransactionDeliveries>();
  HW_TRY(producer.begin_transaction());
  kafka::Result<void> sent;
  for (const TopicWrite& change : changes) {
    const auto on_delivery = [deliveries, topic = change.topic](const kafka::Result<kafka::Delivered>& delivered) {
      const MutexLock lock(deliveries->mutex);
      if (!delivered) return;
      deliveries->starts.emplace(kafka::Partition{topic, delivered->partition}, delivered->offset);
      note_delivery(deliveries->ends, topic, *delivered);
    };
    std::deque<kafka::Header> headers;
    for (const kafka::Record& record : records_of(change, headers))
      if (sent) sent = producer.send(record, on_delivery);
  }
  if (!sent) {
    sent.error().maybe_done = false;  // only a commit could make the records count
    return std::unexpected(sent.error());
  }
  HW_TRY(producer.commit_transaction());
  const MutexLock lock(deliveries->mutex);  // no delivery follows the commit
  await_markers(clients, deliveries->starts);
  return deliveries->ends;
}

bool lacks_transactional_id(const kafka::Error& error) {
  return error.code == api::wire_code(api::ErrorCode::transactional_id_authorization_failed);
}

std::string random_id_part() {
  std::uint64_t number = 0;
  std::memcpy(&number, crypto::secure_random(sizeof(number)).data(), sizeof(number));
  return fmt::format("{:016x}", number);
}

}  // namespace

SqlResult<kafka::Offsets> write_change(Clients& clients, const TopicWrite& change) {
  kafka::Offsets ends;
  if (change.records.empty()) return ends;
  HW_ASSIGN(const ProducerPtr producer, clients.producer_for(change.topic));
  std::deque<kafka::Header> headers;
  const std::vector<kafka::Record> records = records_of(change, headers);
  if (records.size() == 1) {
    const kafka::Result<kafka::Delivered> delivered = producer->deliver(records[0]);
    if (!delivered)
      return cluster_error(records[0].value ? "Cannot insert the row" : "Cannot delete the row", delivered.error());
    note_delivery(ends, change.topic, *delivered);
    return ends;
  }
  const auto done = std::make_shared<std::promise<kafka::Deliveries>>();
  std::future<kafka::Deliveries> future = done->get_future();
  producer->send_all(records, kafka::BadRecord::fails_all,
                     [done](kafka::Deliveries deliveries) { done->set_value(std::move(deliveries)); });
  const kafka::Deliveries deliveries = future.get();
  if (!deliveries)
    return cluster_error(records[0].value ? "Cannot insert the rows" : "Cannot delete the rows", deliveries.error());
  for (const auto& delivered : *deliveries) {
    if (!delivered)
      return cluster_error(records[0].value ? "Cannot insert all of the rows" : "Cannot delete all of the rows",
                           delivered.error());
    note_delivery(ends, change.topic, *delivered);
  }
  return ends;
}

AtomicWriter::AtomicWriter(const std::string& prefix, ClientsPtr server)
    : id_prefix_(fmt::format("{}_commit_{}_", prefix, random_id_part())), server_(std::move(server)) {}

SqlResult<kafka::Offsets> AtomicWriter::write(const ClientsPtr& user, std::span<const TopicWrite> changes) {
  Layouts layouts;
  for (const TopicWrite& change : changes) {
    if (!layouts.contains(change.topic)) {
      const auto facts = user->admin().describe_topic(change.topic);
      if (!facts) return cluster_error(fmt::format("Cannot write to topic '{}'", change.topic), facts.error());
      layouts[change.topic] = {facts->id, facts->partitions.size()};
    }
    if (layouts[change.topic].first != change.topic_id)
      return invalid(fmt::format("Nothing was written: topic '{}' was deleted during the transaction.", change.topic));
  }
  if (changes.size() == 1 && changes[0].records.size() <= 1) return write_change(*user, changes[0]);
  if (!is_denied(user)) {
    kafka::Result<kafka::Offsets> written = write_as(user, layouts, changes);
    if (written) return std::move(*written);
    if (!lacks_transactional_id(written.error())) return cluster_error("Cannot commit the rows", written.error());
    const MutexLock lock(mutex_);
    denied_[user] = io::deadline_after(transaction_denial_time);
  }
  kafka::Result<kafka::Offsets> written = write_as(server_, layouts, changes);
  if (written) return std::move(*written);
  auto error = cluster_error("Cannot commit the rows", written.error());
  if (error.error().kind != ErrorKind::denied) return error;
  error.error().text = fmt::format(
      "Nothing was written: to commit several rows at once, either you need WRITE on the transactional ids with the "
      "prefix '{}', or the server's user needs it on these and the topics.",
      id_prefix_.substr(0, id_prefix_.rfind('_', id_prefix_.size() - 2) + 1));
  const MutexLock lock(mutex_);
  denied_.erase(user);  // the remedy must work at once
  return error;
}

bool AtomicWriter::is_denied(const ClientsPtr& user) {
  const MutexLock lock(mutex_);
  std::erase_if(denied_, [](const auto& entry) { return entry.first.expired() || io::has_passed(entry.second); });
  return denied_.contains(user);
}

kafka::Result<kafka::Offsets> AtomicWriter::write_as(const ClientsPtr& clients, const Layouts& layouts,
                                                     std::span<const TopicWrite> changes) {
  Slot slot = take_slot(clients);
  const auto is_known = [&](const auto& entry) { return slot.layouts.insert(entry).first->second == entry.second; };
  const bool is_reused =
      slot.producer && std::ranges::all_of(layouts, is_known) && slot.layouts.size() <= max_writer_topics;
  kafka::Result<kafka::Offsets> written;
  if (is_reused) written = run_transaction(*clients, *slot.producer, changes);
  // The id or the login of an idle producer may have expired.
  if (!is_reused ||
      (!written && !written.error().maybe_done && written.error().kind != kafka::Error::Kind::timed_out)) {
    slot.layouts = layouts;
    const kafka::Result<void> opened = open(slot, clients);
    written = opened ? run_transaction(*clients, *slot.producer, changes) : std::unexpected(opened.error());
  }
  if (!written && slot.producer) {
    if (!written.error().maybe_done) (void)slot.producer->abort_transaction();
    std::exchange(slot.producer, nullptr)->close(writer_close_limit);
  }
  return_slot(std::move(slot));
  return written;
}

kafka::Result<void> AtomicWriter::open(Slot& slot, const ClientsPtr& clients) const {
  if (slot.producer) std::exchange(slot.producer, nullptr)->close(writer_close_limit);
  HW_ASSIGN(kafka::Producer producer,
            clients->open_producer({{"transactional.id", id_prefix_ + std::to_string(slot.number)},
                                    {"transaction.timeout.ms", commit_limit_ms},
                                    {"delivery.timeout.ms", commit_limit_ms},
                                    {"max.block.ms", commit_limit_ms},
                                    {"enable.idempotence", "true"},
                                    {"acks", "all"}}));
  HW_TRY(producer.init_transactions());
  slot.producer = std::make_unique<kafka::Producer>(std::move(producer));
  slot.owner = clients;
  return {};
}

AtomicWriter::Slot AtomicWriter::take_slot(const ClientsPtr& clients) {
  const MutexLock lock(mutex_);
  const auto own = std::ranges::find_if(idle_, [&](const Slot& it) { return it.owner.lock() == clients; });
  if (own != idle_.end()) {
    Slot slot = std::move(*own);
    idle_.erase(own);
    return slot;
  }
  std::size_t number = 0;
  while (!numbers_.insert(number).second) ++number;
  return {number};
}

void AtomicWriter::return_slot(Slot slot) {
  {
    const MutexLock lock(mutex_);
    if (slot.producer) {
      idle_.push_back(std::move(slot));
      if (idle_.size() <= max_idle_writers) return;
      slot = std::move(idle_.front());
      idle_.erase(idle_.begin());
    }
    numbers_.erase(slot.number);
  }
  if (slot.producer) slot.producer->close(writer_close_limit);
}

void AtomicWriter::stop() {
  std::vector<Slot> idle;
  {
    const MutexLock lock(mutex_);
    idle.swap(idle_);
  }
  for (const Slot& slot : idle) slot.producer->close(writer_close_limit);
}

}  // namespace highwater::sql

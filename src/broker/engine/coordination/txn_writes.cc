#include "broker/engine/coordination/txn_writes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/foundation/base/planted.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

io::Future<TxnWrites::Turn> TxnWrites::wait_for_turn(ProducerId producer) {
  const auto [line, is_first] = lines_.try_emplace(producer);
  if (is_first) return io::Future<Turn>::ready(Turn(this, {producer}));
  auto [promise, future] = deps_.reactor.make_future<Turn>();
  line->second.push_back(std::move(promise));
  return std::move(future);
}

void TxnWrites::end_turn(ProducerId producer) {
  const auto line = lines_.find(producer);
  while (!line->second.empty()) {
    io::Promise<Turn> next = std::move(line->second.front());
    line->second.pop_front();
    if (next.wanted()) return next.complete(Turn(this, {producer}));
  }
  lines_.erase(line);
}

namespace {

// Nothing: it does not write in a transaction, or is no batch at all, which the log will say.
std::optional<TransactionQuery> query_of(const AppendPart& part, ClientSupport support) {
  records::BatchScanner scanner(part.records.view());
  const auto batch = scanner.next();
  if (!batch || !batch->has_header() || !batch->view().is_transactional()) return std::nullopt;
  return TransactionQuery{.partition = part.partition,
                          .producer_id = batch->view().producer_id(),
                          .epoch = batch->view().producer_epoch(),
                          .base_sequence = batch->view().base_sequence(),
                          .bumps_epochs = support == ClientSupport::joins};
}

// Older clients try again only on errors that they know from Produce, and not on all of them.
ErrorCode told_to_producer(ErrorCode error, ClientSupport support) {
  constexpr std::array unknown_to_produce = {ErrorCode::network_exception, ErrorCode::coordinator_load_in_progress,
                                             ErrorCode::coordinator_not_available, ErrorCode::not_coordinator};
  const bool is_hidden = std::ranges::find(unknown_to_produce, error) != unknown_to_produce.end() ||
                         (error == ErrorCode::concurrent_transactions && support != ClientSupport::joins);
  return is_hidden ? ErrorCode::not_enough_replicas : error;
}

}  // namespace

// Kafka tells INVALID_TXN_STATE, which ends the client's transaction.
ErrorCode told_of_append(ErrorCode error) {
  return error == ErrorCode::invalid_txn_state ? ErrorCode::not_enough_replicas : error;
}

io::Task<std::vector<AppendOutcome>> TxnWrites::append(TxnWriter who, std::vector<AppendPart> parts,
                                                       AppendOptions options) {
  Turn turn = co_await wait_for_turn(who.producer.id);
  std::vector<TransactionQuery> queries;
  std::vector<std::size_t> asking;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    auto query = query_of(parts[i], who.support);
    if (!query) continue;
    queries.push_back(*query);
    asking.push_back(i);
  }
  const ClientSupport support = who.support;
  const std::vector<Begun> begun = co_await begin_all(std::move(who), std::move(queries));
  std::vector<AppendOutcome> outcomes(parts.size());
  for (std::size_t i = 0; i < begun.size(); ++i) {
    parts[asking[i]].right = begun[i].right;
    AppendOutcome& outcome = outcomes[asking[i]];
    outcome.error = told_to_producer(begun[i].error, support);
    if (outcome.error != begun[i].error)
      outcome.message =
          fmt::format("The transaction coordinator could not verify the write: {}", api::error_name(begun[i].error));
  }
  std::vector<AppendPart> allowed;
  std::vector<std::size_t> numbers;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (outcomes[i].error != ErrorCode::none) continue;
    allowed.push_back(std::move(parts[i]));
    numbers.push_back(i);
  }
  auto appending = deps_.partitions.append(std::move(allowed), options);
  turn.reset();  // the door keeps the order from here on
  std::vector<AppendOutcome> appended = co_await std::move(appending);
  for (std::size_t i = 0; i < appended.size(); ++i) {
    outcomes[numbers[i]] = std::move(appended[i]);
    outcomes[numbers[i]].error = told_of_append(outcomes[numbers[i]].error);
  }
  co_return outcomes;
}

io::Task<TxnWrites::Begun> TxnWrites::begin(TxnWriter who, TopicPartition partition) {
  std::vector<TransactionQuery> queries;
  queries.push_back({.partition = partition,
                     .producer_id = who.producer.id,
                     .epoch = who.producer.epoch,
                     .bumps_epochs = who.support == ClientSupport::joins});
  auto begun = co_await begin_all(std::move(who), std::move(queries));
  co_return begun.front();
}

io::Task<std::vector<TxnWrites::Begun>> TxnWrites::begin_all(TxnWriter who, std::vector<TransactionQuery> queries) {
  std::vector<Begun> begun(queries.size());
  const bool verifies = options_.verifies && !HW_PLANTED("write_without_its_transaction");
  if (!verifies && who.support != ClientSupport::joins) {
    for (Begun& one : begun) one.right.verification = Verification::waived;
    co_return begun;
  }
  const metadata::ImageHandle image = deps_.image;
  const std::vector<TransactionResult> answers = co_await deps_.partitions.begin_transactions(queries);
  txn::Partitions unknown;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    begun[i].error = answers[i].error;
    begun[i].right.guard = answers[i].guard;
    const metadata::TopicImage* const topic = image->find_topic(queries[i].partition.topic_id);
    if (answers[i].guard != 0 && topic != nullptr) unknown[topic->name].insert(queries[i].partition.index);
  }
  if (unknown.empty()) co_return begun;
  const JoinAnswer joined = co_await join(who, std::move(unknown));
  for (std::size_t i = 0; i < queries.size(); ++i) {
    if (begun[i].error != ErrorCode::none || begun[i].right.guard == 0) continue;
    const metadata::TopicImage* const topic = image->find_topic(queries[i].partition.topic_id);
    const bool is_missing =
        topic != nullptr && txn::contains_all(joined.missing, {{topic->name, {queries[i].partition.index}}});
    begun[i].error = joined.error;
    if (joined.error == ErrorCode::none && is_missing)
      begun[i].error =
          who.support == ClientSupport::old_errors ? ErrorCode::invalid_txn_state : ErrorCode::transaction_abortable;
  }
  co_return begun;
}

// A client that adds its partitions by writing to them is not told of the end of its last transaction, as long as that
// takes no longer than its next try would.
io::Task<JoinAnswer> TxnWrites::join(const TxnWriter& who, txn::Partitions partitions) {
  const bool joins = who.support == ClientSupport::joins;
  const Instant give_up = deps_.reactor.now() + options_.retry_time_max;
  for (;;) {
    JoinQuery query{who.transactional_id, who.producer, partitions, joins};
    JoinAnswer joined = co_await deps_.door.join(std::move(query));
    if (joined.error == ErrorCode::producer_fenced) joined.error = ErrorCode::invalid_producer_epoch;
    // The coordinator does not know another partition of the request yet. Clients do not retry this error.
    if (joined.error == ErrorCode::operation_not_attempted) joined.error = ErrorCode::unknown_topic_or_partition;
    // Of rights between brokers a client should not hear.
    if (joined.error == ErrorCode::cluster_authorization_failed) joined.error = ErrorCode::invalid_txn_state;
    const bool is_over = !joins || deps_.reactor.now() >= give_up;
    if (joined.error != ErrorCode::concurrent_transactions || is_over) co_return joined;
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + options_.retry_pause);
  }
}

}  // namespace highwater::engine

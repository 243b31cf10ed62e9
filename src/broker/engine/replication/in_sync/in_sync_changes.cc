#include "broker/engine/replication/in_sync/in_sync_changes.h"

#include <cstddef>
#include <utility>

#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"

namespace highwater::engine {

namespace {

using messages::AlterPartitionRequest;
using messages::AlterPartitionResponse;
using Kind = replica::InSyncAnswer::Kind;

constexpr std::size_t partitions_per_request = 2000;
constexpr Duration pause_after_failure = Duration::from_ms(50);
constexpr Duration answer_time_max = Duration::from_seconds(5);

// Of a refusal the controller says that it has this partition epoch, and that it changed nothing. After any other error
// the metadata, or another try, shows what became of the wish (Partition.handleAlterPartitionError).
Kind kind_of(ErrorCode error) {
  if (error == ErrorCode::none) return Kind::accepted;
  const bool is_refusal = error == ErrorCode::operation_not_attempted || error == ErrorCode::ineligible_replica;
  return is_refusal ? Kind::refused : Kind::unclear;
}

}  // namespace

InSyncChanges::InSyncChanges(Deps deps) : deps_(std::move(deps)), tasks_(deps_.reactor.ready()) {
  deps_.host.set_isr_change_sender(this);
}

InSyncChanges::~InSyncChanges() { deps_.host.set_isr_change_sender(nullptr); }

void InSyncChanges::set_owner(NodeId broker, BrokerEpoch epoch) {
  broker_ = broker;
  epoch_ = epoch;
  begin();
}

void InSyncChanges::submit(IsrChange question) {
  waiting_.insert_or_assign(question.partition, std::move(question));
  begin();
}

void InSyncChanges::begin() {
  if (epoch_ < 0 || waiting_.empty() || std::exchange(asking_, true)) return;
  tasks_.spawn(ask_controller());
}

io::Task<void> InSyncChanges::ask_controller() {
  while (!waiting_.empty()) {
    // What else this turn asks goes along.
    co_await deps_.reactor.sleep_until(deps_.reactor.now());
    std::vector<IsrChange> questions;
    while (!waiting_.empty() && questions.size() < partitions_per_request)
      questions.push_back(std::move(waiting_.extract(waiting_.begin()).mapped()));
    const bool answered = co_await ask_once(std::move(questions));
    if (!answered) co_await deps_.reactor.sleep_until(deps_.reactor.now() + pause_after_failure);
  }
  asking_ = false;
}

// False when the controller gave no answer to any of them: they wait for the next try.
io::Task<bool> InSyncChanges::ask_once(std::vector<IsrChange> questions) {
  AlterPartitionRequest request;
  request.broker_id = broker_;
  request.broker_epoch = epoch_;
  for (const IsrChange& question : questions) {
    if (request.topics.empty() || request.topics.back().topic_id != question.partition.topic_id)
      request.topics.emplace_back().topic_id = question.partition.topic_id;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = question.partition.index;
    partition.leader_epoch = question.leader_epoch;
    partition.partition_epoch = question.wish.partition_epoch;
    for (const replica::InSyncWish::Member& member : question.wish.in_sync)
      partition.new_isr_with_epochs.push_back({member.node, member.node == broker_ ? epoch_ : member.broker_epoch});
  }
  ControllerCaller caller;
  caller.deadline = deps_.reactor.now() + answer_time_max;
  auto response = co_await deps_.controller.ask<AlterPartitionResponse>(request, std::move(caller));
  if (response.error_code != 0) {
    if (!std::exchange(is_refused_, true))
      deps_.log.warn("The controller is not accepting ISR changes ({}); retrying",
                     api::error_name(api::error_from_wire(response.error_code)));
    for (IsrChange& question : questions) {
      const TopicPartition partition = question.partition;
      waiting_.try_emplace(partition, std::move(question));
    }
    co_return false;
  }
  is_refused_ = false;
  std::map<TopicPartition, replica::InSyncAnswer> answers;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      replica::InSyncAnswer& answer = answers[{topic.topic_id, partition.partition_index}];
      answer.kind = kind_of(api::error_from_wire(partition.error_code));
      answer.partition_epoch = partition.partition_epoch;
      answer.in_sync = std::move(partition.isr);
    }
  }
  for (const IsrChange& question : questions) {
    replica::InSyncAnswer answer = std::move(answers[question.partition]);
    answer.asked_epoch = question.wish.partition_epoch;
    deps_.host.on_in_sync_answer(question.partition, question.leader_epoch, answer);
  }
  co_return true;
}

}  // namespace highwater::engine

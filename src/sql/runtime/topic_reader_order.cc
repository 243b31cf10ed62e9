// How a TopicReader waits for the queries and transactions that write its topics.
#include <algorithm>

#include "sql/runtime/topic_reader.h"
#include "streams/runtime/time_sorter.h"

namespace highwater::sql {

void TopicReader::keep_order(SourceProgress::Options options, Order order) {
  order_ = order;
  progress_.emplace(std::move(options));
  adopt_writers();
}

void TopicReader::adopt_writers() {
  permit_.reset();
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    queue.has_writers = progress_->has_writers(queue.partition.topic);
    queue.frontier.reset();
    queue.epochs = {};
    classify(index);
  }
}

SqlResult<void> TopicReader::observe() {
  const std::int64_t epoch = progress_->begin_epoch();
  for (Queue& queue : queues_) {
    std::int64_t position = queue.records.empty() ? queue.fetched : queue.records.front()->offset;
    if (queue.buffer) position = queue.buffer->position();
    queue.epochs.begin_epoch(epoch, std::max({queue.end, queue.fetched, queue.seen}), position);
  }
  progress_->observe(consumer_.assignment());
  permit_.reset();
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    queue.frontier = progress_->frontier(queue.partition);
    if (queue.frontier) queue.end = queue.frontier->end;
    if (queue.frontier && queue.frontier->is_mixed) HW_TRY(start_buffer(queue));
    if (queue.frontier && queue.buffer) queue.buffer->note_frontier(*queue.frontier);
    classify(index);
  }
  return {};
}

SqlResult<void> TopicReader::start_buffer(Queue& queue) {
  const auto has_same_topic = [&](const Queue& other) { return other.partition.topic == queue.partition.topic; };
  // Sorting would swap the records of a writer whose timestamps go back. Only windows and joins gain from that.
  if (queue.frontier.value().has_regressed && !queue.is_table && order_.max_lead == streams::max_time &&
      std::ranges::all_of(queues_, has_same_topic)) {
    if (!queue.buffer || queue.buffer->cursors().size() > 1) return {};
    queue.fetched = queue.buffer->position();
    queue.buffer.reset();
    queue.bytes = 0;
  } else {
    if (queue.buffer) return {};
    if (!queue.records.empty()) queue.fetched = queue.records.front()->offset;
    queue.records.clear();
    const auto time_of = [read = queue.timestamp](const kafka::Received& record) {
      return read ? read(record) : record.timestamp;
    };
    using enum streams::TimeSorter::Content;
    queue.buffer = std::make_unique<streams::TimeSorter>(time_of, queue.fetched, streams::Cursors(),
                                                         queue.is_table ? table : stream);
  }
  const auto moved = consumer_.seek_to(queue.partition, {queue.topic_id, queue.fetched});
  return moved ? SqlResult<void>() : cluster_error("Cannot read the topic", moved.error());
}

// Until its writer has committed it, the first record may be from another task than earlier ones behind it. Notes the
// time of these. Returns false if more must be fetched for that.
bool TopicReader::check_mixing(Queue& queue) {
  std::int64_t hidden = streams::max_time;
  bool is_known = true;
  if (queue.has_writers && !queue.timestamp && !queue.records.empty() && queue.frontier && queue.frontier->may_mix) {
    const kafka::Received& front = *queue.records.front();
    if (front.timestamp >= queue.frontier->time && queue.epochs.epoch_of(front.offset) > queue.frontier->complete) {
      for (const auto& record : queue.records)
        if (record->timestamp < front.timestamp) hidden = std::min(hidden, record->timestamp);
      is_known = queue.fetched >= queue.end || (queue.bytes > queue_limit() / 2 && !queue.is_cut());
    }
  }
  if (std::exchange(queue.hidden_time, hidden) != hidden) permit_.reset();
  return is_known;
}

// No queue is behind, so each one with a gap has been read to its frontier.
TopicReader::Permit TopicReader::permit_for(std::int64_t epoch) const {
  Permit permit{epoch};
  const auto lower = [&](std::int64_t time, std::size_t index, SourceProgress::Cause cause) {
    if (time < permit.time) permit = {epoch, time, index, cause};
  };
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    const Queue& queue = queues_[index];
    if (!queue.has_gap) continue;
    const streams::Frontier frontier = queue.frontier.value_or(streams::Frontier());
    // Writers state the timestamps of their records, which say nothing about a TIMESTAMP column.
    if (epoch > frontier.complete)
      lower(epoch > frontier.epoch || queue.timestamp ? INT64_MIN : frontier.time, index,
            SourceProgress::Cause::writer);
    lower(queue.hidden_time, index, SourceProgress::Cause::writer);
    if (frontier.held < streams::max_time - order_.max_lead)
      lower(frontier.held + order_.max_lead, index, SourceProgress::Cause::open_window);
  }
  return permit;
}

bool TopicReader::may_pass(Queue& queue, std::int64_t time) {
  const std::int64_t offset = queue.buffer ? queue.buffer->peek().value().offset : queue.records.front()->offset;
  const std::int64_t epoch = queue.epochs.epoch_of(offset);
  if (!permit_ || permit_->epoch != epoch || time >= permit_->time) permit_ = permit_for(epoch);
  return time < permit_->time || permit_->time == streams::max_time;
}

// After may_pass() has refused a record. Returns whether it has looked again.
SqlResult<bool> TopicReader::await_progress() {
  const Permit permit = permit_.value();
  HW_TRY(progress_->wait_for(queues_[permit.queue].partition, permit.cause));
  if (progress_->until_due().count() > 0) return false;
  HW_TRY(observe());
  return true;
}

}  // namespace highwater::sql

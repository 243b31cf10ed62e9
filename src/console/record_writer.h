// Writes many records to one topic, in order, and accounts for each. It accepts none after the first failure.
#pragma once

#include <highwater/client.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "client/internal/console.h"
#include "console/api.h"
#include "console/topic_rules.h"

namespace highwater::console {

// As the caller. It creates no topic.
kafka::Result<kafka::Producer> open_producer(const Call& call);
client::admin::KeyPlacement key_placement_of(const Call& call, const std::string& topic);

// What the written records keep, from the query.
struct WriteOptions {
  bool keeps_partitions = true;
  bool keeps_timestamps = true;

  static WriteOptions read(Input& input);
};

// Refuses the topics in which brokers and services keep their state.
Outcome<kafka::TopicFacts> writable_topic(const Call& call, const std::string& name);

class RecordWriter {
 public:
  // An offset of a partition, or else a line of a file.
  struct Source {
    std::optional<std::int32_t> partition;
    std::int64_t number = 0;
  };

  static Outcome<RecordWriter> open(const Call& call, const kafka::TopicFacts& topic, WriteOptions options);

  const TopicRules& rules() const { return rules_; }
  // Why the broker would refuse the record, or change its timestamp.
  kafka::Result<void> check(kafka::Record record) const;
  // Sets the record's topic. Returns false once a record has failed. One that fails check() is not sent.
  bool write(kafka::Record record, Source source);
  // Waits for all records, and returns {"written": N, "warnings": [...]}. If one has failed, or with `other_failure`,
  // the error has "written" too, and "uncertain" for the records that the broker may or may not have.
  Reply finish(const Outcome<void>& other_failure = {});
  // After finish(): whether the broker has acknowledged the record of this call of write(), counted from 0.
  bool has_written(std::int64_t sequence) const;

 private:
  struct Failed {
    std::int64_t sequence = 0;
    Source source;
    kafka::Error error;
  };
  // Shared with the producer's thread. All records before `first_failed` have been written or are under way.
  struct Account {
    void add(std::int64_t sequence, Source source, const kafka::Error* error);

    std::mutex mutex;
    std::int64_t written = 0;
    std::int64_t uncertain = 0;
    std::optional<Failed> first_failed;
    std::set<std::int64_t> failed_sequences;
  };

  RecordWriter(const Call& call, const kafka::TopicFacts& topic, WriteOptions options, kafka::Producer producer);
  Outcome<void> check_topic_id() const;
  void apply_options(kafka::Record& record) const;

  const Call* call_;
  std::string topic_;
  std::string topic_id_;
  WriteOptions options_;
  TopicRules rules_;
  std::optional<client::admin::KeyPlacement> placement_;  // once a record has needed it
  std::int64_t sent_ = 0;
  std::size_t unflushed_bytes_ = 0;
  std::unique_ptr<Account> account_ = std::make_unique<Account>();
  kafka::Producer producer_;  // destroyed before the account
};

}  // namespace highwater::console

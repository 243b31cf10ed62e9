#include "console/record_writer.h"

#include <fmt/core.h>

#include <utility>

#include "common/io/linux/clock.h"
#include "common/protocol/api/service_topics.h"
#include "console/topic_reader.h"

namespace highwater::console {
namespace {

// Limits the memory, and the records that are written after a failed one.
constexpr std::size_t unflushed_bytes_max = 1 << 20;
constexpr std::size_t record_overhead_bytes = 64;

std::string count_of_records(std::int64_t count) { return fmt::format("{} record{}", count, count == 1 ? "" : "s"); }

std::string message_of(const http::Response& error) {
  return Json::parse(error.body).value_or(Json())["message"].text();
}

}  // namespace

kafka::Result<kafka::Producer> open_producer(const Call& call) {
  kafka::Config config = call.config;
  const std::string timeout = config["request.timeout.ms"];
  config.emplace("max.block.ms", timeout);
  config.emplace("delivery.timeout.ms", timeout);
  config.emplace("max.request.size", "16777216");  // the topic's own limit decides
  config["linger.ms"] = "0";
  config.emplace("compression.type", "none");  // so that a record's size tells whether the topic takes it
  config["allow.auto.create.topics"] = "false";
  return kafka::Producer::open(config, call.runtime);
}

client::admin::KeyPlacement key_placement_of(const Call& call, const std::string& topic) {
  // A call that reads records has released its own client.
  const auto admin = kafka::Admin::open(call.config, call.runtime);
  if (!admin) return client::admin::KeyPlacement();
  const kafka::AdminBody& body = kafka::AdminBody::of(*admin);
  return body.wait(client::admin::sample_key_placement(body.handle(), topic));
}

WriteOptions WriteOptions::read(Input& input) {
  return {.keeps_partitions = input.query_choice("partitions", {"keep", "key"}) == "keep",
          .keeps_timestamps = input.query_choice("timestamps", {"keep", "now"}) == "keep"};
}

Outcome<kafka::TopicFacts> writable_topic(const Call& call, const std::string& name) {
  auto topic = call.topic(name);
  if (topic && api::holds_platform_state(name))
    return refuse(400, fmt::format("Topic '{}' is internal: records cannot be copied or imported into it.", name));
  return topic;
}

RecordWriter::RecordWriter(const Call& call, const kafka::TopicFacts& topic, WriteOptions options,
                           kafka::Producer producer)
    : call_(&call),
      topic_(topic.name),
      topic_id_(topic.id),
      options_(options),
      rules_(TopicRules::read(call, topic.name)),
      producer_(std::move(producer)) {
  // The topic limits the compressed size, which only the write shows.
  if (const auto codec = call.config.find("compression.type"); codec != call.config.end() && codec->second != "none")
    rules_.batch_bytes_max = INT64_MAX;
}

Outcome<RecordWriter> RecordWriter::open(const Call& call, const kafka::TopicFacts& topic, WriteOptions options) {
  const auto allowed = call.caller.user->may({api::AclOperation::write, api::AclResource::topic, topic.name});
  if (allowed && !*allowed) return refuse(403, fmt::format("Writing records needs WRITE on topic '{}'.", topic.name));
  HW_ASSIGN(kafka::Producer producer, checked(open_producer(call)));
  return RecordWriter(call, topic, options, std::move(producer));
}

void RecordWriter::Account::add(std::int64_t sequence, Source source, const kafka::Error* error) {
  const std::lock_guard lock(mutex);
  if (error == nullptr) {
    ++written;
    return;
  }
  if (error->maybe_done) ++uncertain;
  failed_sequences.insert(sequence);
  if (!first_failed || sequence < first_failed->sequence) first_failed = Failed{sequence, source, *error};
}

void RecordWriter::apply_options(kafka::Record& record) const {
  record.topic = topic_;
  if (!options_.keeps_partitions) record.partition.reset();
  if (!options_.keeps_timestamps || record.timestamp < 0) record.timestamp.reset();
}

kafka::Result<void> RecordWriter::check(kafka::Record record) const {
  apply_options(record);
  return rules_.check(record, io::read_wall().ms);
}

bool RecordWriter::has_written(std::int64_t sequence) const {
  const std::lock_guard lock(account_->mutex);
  return sequence < sent_ && !account_->failed_sequences.contains(sequence);
}

bool RecordWriter::write(kafka::Record record, Source source) {
  if (unflushed_bytes_ >= unflushed_bytes_max) {
    (void)producer_.flush();  // without a time limit it does not fail; delivery.timeout.ms ends each record
    unflushed_bytes_ = 0;
  }
  if (const std::lock_guard lock(account_->mutex); account_->first_failed) return false;
  apply_options(record);
  if (record.key && !record.partition) {
    if (!placement_) placement_ = key_placement_of(*call_, topic_);
    record.partition = placement_->partition_of(*record.key);
  }
  unflushed_bytes_ += record_overhead_bytes + record.key.value_or("").size() + record.value.value_or("").size();
  const std::int64_t sequence = sent_++;
  if (const auto allowed = check(record); !allowed) {
    account_->add(sequence, source, &allowed.error());
    return false;
  }
  const auto taken = producer_.send(record, [account = account_.get(), sequence, source](const auto& delivery) {
    account->add(sequence, source, delivery ? nullptr : &delivery.error());
  });
  if (!taken) account_->add(sequence, source, &taken.error());
  return taken.has_value();
}

// A producer continues with a new topic of the same name.
Outcome<void> RecordWriter::check_topic_id() const {
  auto admin = kafka::Admin::open(call_->config, call_->runtime);
  const auto topic = admin ? admin->describe_topic(topic_) : std::unexpected(admin.error());
  if (!topic && has_code(topic.error(), api::ErrorCode::unknown_topic_or_partition))
    return refuse(topic_is_gone(topic_, kafka::TopicEvent::Kind::deleted));
  if (topic && topic->id != topic_id_) return refuse(topic_is_gone(topic_, kafka::TopicEvent::Kind::recreated));
  return {};
}

Reply RecordWriter::finish(const Outcome<void>& other_failure) {
  producer_.close();
  Outcome<void> outcome = other_failure && sent_ > 0 && !account_->first_failed ? check_topic_id() : other_failure;
  const std::lock_guard lock(account_->mutex);
  const auto& [mutex, written, uncertain, failed, failed_sequences] = *account_;
  std::string cause = outcome ? "" : message_of(outcome.error());
  if (failed) {
    const auto [partition, number] = failed->source;
    outcome = refuse(failed->error);
    cause = fmt::format(
        "The record {} failed: {}",
        partition ? fmt::format("at offset {} of partition {}", number, *partition) : fmt::format("in line {}", number),
        failed->error.text);
    if (!cause.ends_with('.')) cause += '.';
    if (written > failed->sequence)
      cause += fmt::format(" All records before it were written, and {} after it.", written - failed->sequence);
  }
  if (outcome) {
    Json warnings = json_array(rules_.warnings);
    if (placement_ && !placement_->warning().empty()) warnings.push(placement_->warning());
    return Json::object({{"written", written}, {"warnings", warnings}});
  }
  const std::string doubt = uncertain == 0 ? "" : fmt::format(", and perhaps up to {} more", uncertain);
  const int status = outcome.error().status;
  return std::unexpected(http::Response::json(
      status, Json::object({{"error_code", status},
                            {"message", fmt::format("Wrote {}{}. {}", count_of_records(written), doubt, cause)},
                            {"cause", cause},
                            {"written", written},
                            {"uncertain", uncertain}})));
}

}  // namespace highwater::console

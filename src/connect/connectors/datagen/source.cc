#include "connect/connectors/datagen/source.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <random>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/api/kafka_source.h"
#include "connect/connectors/datagen/generator.h"

namespace highwater::connect::datagen {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t max_batch_records = 1000;
constexpr std::size_t max_batch_bytes = 1 << 20;
// After a pause, the task does not make up for more than this.
constexpr Milliseconds max_delay{100};
constexpr Milliseconds finished_wait{60'000};
// Far from any overflow of a counter or of its product with a step.
constexpr std::int64_t max_count = std::int64_t{1} << 60;

constexpr std::string_view task_key = "task.id";
constexpr std::string_view generation_key = "task.generation";
constexpr std::string_view count_key = "current.iteration";
constexpr std::string_view seed_key = "random.seed";
constexpr std::string_view counters_key = "highwater.counters";  // only if one differs from the number of records

std::uint64_t first_seed(const Config& config, int task) {
  if (!config.has(seed_key)) return std::uint64_t{std::random_device()()} << 32 | std::random_device()();
  return Random(static_cast<std::uint64_t>(config.integer(seed_key))).split(static_cast<std::uint64_t>(task)).next();
}

std::int64_t as_count(std::optional<std::int64_t> number) {
  return std::clamp<std::int64_t>(number.value_or(0), 0, max_count);
}

class DatagenSource final : public SourceTask {
 public:
  DatagenSource(Generator generator, std::string_view key_field, const Config& config, SourceContext& context)
      : context_(context),
        generator_(std::move(generator)),
        key_index_(generator_.schema().field_index(key_field)),
        topic_(config.text("kafka.topic")),
        max_interval_(config.integer("max.interval")),
        timeout_(config.integer("generate.timeout")),
        limit_(config.integer("iterations") > 0 ? config.integer("iterations") : max_count),
        partition_(Json::object({{std::string(task_key), context.task_index()}})),
        pauses_(std::random_device()()) {
    const Json offset = context.offset(partition_);
    generation_ = as_count(offset[generation_key].as_int());
    count_ = as_count(offset[count_key].as_int());
    const auto seed = offset[seed_key].as_int();
    position_.seed = seed ? static_cast<std::uint64_t>(*seed) : first_seed(config, context.task_index());
    for (const std::string_view counter : http::split_list(offset[counters_key].text()))
      position_.counters.push_back(as_count(whole_number<std::int64_t>(counter)));
    if (position_.counters.size() != generator_.counter_count())
      position_.counters.assign(generator_.counter_count(), count_);
  }

  TaskResult<> poll(SourceBatch& batch) override {
    if (count_ >= limit_) {
      // It waits for nothing, so the status must not show it as retrying.
      if (!std::exchange(is_finished_, true))
        kafka_context(context_).report_error(fmt::format("Generated {} records, the limit set by iterations", limit_));
      batch.idle_time = finished_wait;
      return {};
    }
    const Clock::time_point now = Clock::now();
    due_ = std::max(due_, now - max_delay);
    std::size_t bytes = 0;
    while (due_ <= now && count_ < limit_ && batch.records.size() < max_batch_records && bytes < max_batch_bytes) {
      HW_ASSIGN(batch.records.emplace_back(), next_record());
      bytes += batch.records.back().value.value.memory_bytes();
      if (max_interval_.count() > 0) due_ += Milliseconds(pauses_.between(0, max_interval_.count() - 1));
    }
    if (batch.records.empty()) {
      batch.idle_time = std::chrono::ceil<Milliseconds>(due_ - now);
    } else {
      batch.offsets.push_back({partition_, offset()});
    }
    return {};
  }

 private:
  TaskResult<Record> next_record() {
    const Clock::time_point start = Clock::now();
    HW_ASSIGN(auto value, or_fatal(generator_.next(position_), "Cannot generate a record: "));
    if (timeout_.count() > 0 && Clock::now() - start > timeout_)
      return fatal(fmt::format("Generating a record took longer than generate.timeout, {} ms", timeout_.count()));
    Record record{.topic = topic_, .key = {Schema(Type::string).optional()}};
    if (key_index_) record.key = {generator_.schema().fields()[*key_index_].schema, value[*key_index_]};
    record.value = {generator_.schema(), std::move(value)};
    const auto add_header = [&](std::string_view name, std::int64_t number) {
      record.headers.push_back({std::string(name), {Type::int64, Value::int64(number)}});
    };
    add_header(generation_key, generation_);
    add_header(task_key, context_.task_index());
    add_header(count_key, count_++);
    return record;
  }

  Json offset() const {
    Json offset = Json::object();
    offset.add(generation_key, generation_ + 1);
    offset.add(count_key, count_);
    offset.add(seed_key, static_cast<std::int64_t>(position_.seed));
    if (std::ranges::all_of(position_.counters, [&](std::int64_t counter) { return counter == count_; })) return offset;
    std::string counters;
    for (const std::int64_t counter : position_.counters) counters += fmt::format(",{}", counter);
    offset.add(counters_key, counters.substr(1));
    return offset;
  }

  SourceContext& context_;
  Generator generator_;
  std::optional<std::size_t> key_index_;
  std::string topic_;
  Milliseconds max_interval_;
  Milliseconds timeout_;  // 0: none
  std::int64_t limit_;
  Json partition_;
  Random pauses_;                // separate from the records' numbers, so that max.interval does not change them
  std::int64_t generation_ = 0;  // earlier runs of this task that committed records
  std::int64_t count_ = 0;       // records of all runs; position_ is the one after them
  Position position_;
  bool is_finished_ = false;
  Clock::time_point due_ = Clock::now();  // of the next record
};

}  // namespace

std::unique_ptr<SourceTask> make_source(Generator generator, std::string_view key_field, const Config& config,
                                        SourceContext& context) {
  return std::make_unique<DatagenSource>(std::move(generator), key_field, config, context);
}

Result<void> validate_offset(const SourceOffset& offset) {
  if (offset.offset.is_null()) return {};
  if (offset.partition[task_key].as_int().value_or(-1) < 0)
    return failure(fmt::format("The partition needs the numeric field {}", task_key));
  if (offset.offset[count_key].as_int().value_or(-1) < 0)
    return failure(
        fmt::format("The offset needs the numeric field {}, the number of records generated so far", count_key));
  return {};
}

}  // namespace highwater::connect::datagen

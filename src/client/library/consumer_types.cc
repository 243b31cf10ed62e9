#include "client/library/consumer_types.h"

#include <algorithm>
#include <cstring>

#include "client/library/errors.h"
#include "common/io/linux/clock.h"

namespace highwater::kafka {
namespace {

constexpr std::size_t copy_block_bytes = 64 * 1024;
constexpr std::size_t max_block_headers = 256;

class AssignorAdapter final : public client::Assignor {
 public:
  explicit AssignorAdapter(kafka::Assignor assignor) : assignor_(std::move(assignor)) {}

 private:
  std::string name() const override { return assignor_.name; }
  bool is_cooperative() const override { return assignor_.is_cooperative; }
  std::optional<std::string> user_data(const client::Subscription& previous) const override {
    if (!assignor_.user_data) return std::nullopt;
    return assignor_.user_data(previous.topics);
  }
  highwater::Result<client::MemberAssignments> assign(const std::vector<client::Subscriber>& subscribers,
                                                      const client::PartitionCounts& counts) const override {
    std::vector<kafka::Assignor::Member> members;
    for (const auto& [id, instance, subscription] : subscribers)
      members.push_back({.id = id,
                         .instance = instance.value_or(""),
                         .rack = subscription.rack,
                         .topics = subscription.topics,
                         .owned = to_program(subscription.owned),
                         .user_data = subscription.user_data.value_or("")});
    const auto assigned = assignor_.assign(members, counts);
    if (!assigned) return highwater::failure(assigned.error().text);
    client::MemberAssignments assignments;
    for (const auto& [id, each] : *assigned) assignments[id] = {from_program(each.partitions), each.user_data};
    return assignments;
  }
  void on_assignment(const client::MemberAssignment& assignment, std::int32_t generation) const override {
    if (assignor_.on_assignment)
      assignor_.on_assignment({to_program(assignment.partitions), assignment.user_data.value_or("")}, generation);
  }

  kafka::Assignor assignor_;
};

}  // namespace

Error to_program(const client::ConsumerError& error) {
  using Kind = client::ConsumerError::Kind;
  const std::int16_t code = api::wire_code(error.cause.code);
  switch (error.kind) {
    case Kind::corrupt:
      return {Error::Kind::damaged, code, error.text};
    case Kind::truncated:
      return {Error::Kind::refused, code, error.text};
    case Kind::no_offset:
    case Kind::usage:
      return {Error::Kind::config, code, error.text};
    case Kind::timed_out:
      return {Error::Kind::timed_out, code, error.text};
    case Kind::request:
      break;
  }
  Error converted = failed(error.cause, error.text);
  if (error.cause.is(api::ErrorCode::fenced_instance_id)) converted.kind = Error::Kind::fenced;
  return converted;
}

Result<void> to_program(const client::ConsumerResult<void>& result) {
  if (!result) return std::unexpected(to_program(result.error()));
  return {};
}

Result<Offsets> to_program(const client::ConsumerResult<std::map<client::GroupPartition, Offset>>& offsets) {
  if (!offsets) return std::unexpected(to_program(offsets.error()));
  Offsets converted;
  for (const auto& [partition, offset] : *offsets) converted.emplace(to_program(partition), offset);
  return converted;
}

std::string to_program(const Uuid& topic_id) { return topic_id.is_zero() ? "" : topic_id.to_text(); }

TopicEvent to_program(const client::TopicEvent& event) {
  static_assert(std::to_underlying(TopicEvent::Kind::log_truncated) ==
                std::to_underlying(client::TopicEvent::Kind::log_truncated));
  TopicEvent converted{.kind = static_cast<TopicEvent::Kind>(event.kind),
                       .partition = to_program(event.partition),
                       .partition_count = event.partition_count,
                       .text = client::describe(event)};
  if (event.position.offset != no_offset)
    converted.position = Position{to_program(event.position.topic_id), event.position.offset};
  if (event.has_next()) converted.next = Position{to_program(event.next.topic_id), event.next.offset};
  return converted;
}

client::OffsetsToCommit offsets_to_commit(const Offsets& offsets) {
  client::OffsetsToCommit converted;
  for (const auto& [partition, offset] : offsets) converted[from_program(partition)].offset = offset;
  return converted;
}

Result<client::Assignors> adapt_assignors(const std::vector<Assignor>& assignors) {
  client::Assignors adapted;
  for (const Assignor& assignor : assignors) {
    if (assignor.name.empty() || !assignor.assign)
      return error_of(Error::Kind::config, "An assignor needs a name and an assign function");
    adapted.push_back(std::make_shared<AssignorAdapter>(assignor));
  }
  return adapted;
}

Instant poll_deadline(Milliseconds limit) {
  constexpr std::int64_t longest_ms = std::int64_t{1} << 40;
  return io::read_monotonic() + Duration::from_ms(std::clamp<std::int64_t>(limit.count(), 0, longest_ms));
}

void RecordsMemory::begin(const client::FetchedBatches& /*source*/) {
  topic_ = {};
  has_frame_ = false;
}

std::string_view RecordsMemory::copy(ByteView bytes) {
  if (bytes.size() > copy_left_) {
    copies_.push_back(Slice::allocate(std::max(bytes.size(), copy_block_bytes)));
    copy_left_ = copies_.back().size();
    copied_bytes_ += copy_left_;
  }
  const MutableBytes block = copies_.back().writable();
  std::uint8_t* const at = block.data() + (block.size() - copy_left_);
  std::memcpy(at, bytes.data(), bytes.size());
  copy_left_ -= bytes.size();
  return as_text({at, bytes.size()});
}

bool RecordsMemory::accept(const client::FetchedBatches& source, const client::FetchedRecord& record) {
  if (copied_bytes_ >= copied_bytes_max_) return false;
  if (records.empty()) records.reserve(expected_);
  if (topic_.empty()) topic_ = topics_.emplace_back(source.topic);
  const bool is_copied = record.batch.is_compressed();
  if (!is_copied && !std::exchange(has_frame_, true)) frames_.push_back(source.frame);
  const auto view = [&](const records::Nullable& field) -> std::optional<std::string_view> {
    if (!field.present) return std::nullopt;
    return is_copied && !field.bytes.empty() ? copy(field.bytes) : as_text(field.bytes);
  };
  Received& received = records.emplace_back();
  received.topic = topic_;
  received.partition = source.partition;
  received.offset = record.record.offset;
  received.timestamp = record.record.timestamp;
  received.key = view(record.record.key);
  received.value = view(record.record.value);
  if (record.record.header_count == 0) return true;
  // Records share blocks, which never grow, so that earlier spans stay valid.
  const auto count = static_cast<std::size_t>(record.record.header_count);
  if (headers_.empty() || headers_.back().capacity() - headers_.back().size() < count)
    headers_.emplace_back().reserve(std::max(count, std::min(records.size(), max_block_headers)));
  std::vector<Header>& headers = headers_.back();
  const std::size_t first = headers.size();
  records::HeaderReader reader(record.record);
  while (const auto header = reader.next())
    headers.push_back({view(records::Nullable::of(header->key)).value_or(""), view(header->value)});
  received.headers = std::span(headers).subspan(first);
  return true;
}

}  // namespace highwater::kafka

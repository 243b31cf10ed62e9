#include "cli/commands/captured_topic.h"

#include "cli/kafka/topics/describe_topics.h"
#include "client/admin/copies.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

constexpr std::size_t max_probed_partitions = 16;
constexpr std::int32_t probed_bytes = 64 << 10;
constexpr records::ReadLimits probe_limits{.record_max = 16 << 20, .output_max = 16 << 20};

// In each format, the source block has Debezium's release, such as 3.3.0.Final, and the kind of database as texts.
bool is_change_event(std::string_view value) {
  return (value.contains("postgresql") || value.contains("mysql") || value.contains("mariadb")) &&
         value.contains(".Final");
}

bool has_change_event(ByteView batches) {
  bool is_found = false;
  records::for_each_batch(batches, [&](const records::RawBatch& batch) {
    if (!batch.has_header() || batch.view().is_control()) return;
    records::RecordReader reader(batch.view(), probe_limits);
    for (auto record = reader.next(); !is_found && record && *record; record = reader.next())
      is_found = is_change_event(as_text((*record)->value.bytes));
  });
  return is_found;
}

}  // namespace

bool holds_change_events(Session& session, const std::string& topic) {
  const auto described = describe_topics(session, {topic}, std::nullopt);
  if (!described || described->empty()) return false;
  PartitionNames partitions;
  for (const PartitionDescription& partition : described->front().partitions)
    if (partitions.size() < max_probed_partitions) partitions.insert({topic, partition.index});
  for (const auto& [partition, start] :
       available_offsets(session, partitions, OffsetTime::earliest).value_or(Offsets())) {
    const auto batches = session.call(
        "fetch", admin::fetch_batches(session.admin(), partition, described->front().id, start, probed_bytes));
    if (batches && has_change_event(batches->view())) return true;
  }
  return false;
}

}  // namespace highwater::tools

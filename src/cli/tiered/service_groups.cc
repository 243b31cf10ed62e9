#include "cli/tiered/service_groups.h"

#include <algorithm>
#include <utility>

#include "common/protocol/api/read_tag.h"
#include "common/protocol/api/topic_use.h"

namespace highwater::tools::tiered {
namespace {

constexpr std::string_view restored_sink_note =
    "Highwater's sinks continue at their own positions, which these connectors store outside the consumer group, even "
    "if those positions are later than the restored group offsets. In that case, S3, HDFS and Elasticsearch sinks and "
    "Iceberg sinks with upserts fail with an error that gives the recovery steps. To correct database tables that a "
    "connector keeps in sync with the topic, run `highwater connector verify --repair`";
constexpr std::string_view restored_query_note =
    "Highwater's queries and streams applications continue at their own positions (input offsets that they store "
    "outside the consumer group), not at the restored group offsets. Their results still include the effects of "
    "records that were not restored";

}  // namespace

std::optional<std::string> lineage_after(api::Lineage::Original original, const configs::ConfigMap& settings,
                                         std::vector<std::string>& notes) {
  const auto earlier = settings.find(api::lineage_key);
  api::Lineage lineage = earlier != settings.end() ? api::Lineage::parse(earlier->second) : api::Lineage();
  lineage.originals.push_back(std::move(original));
  std::optional<std::string> value = lineage.text();
  if (!value.has_value())
    notes.emplace_back(
        "the topic has too many partitions to record the restored end offset of each, so sinks and queries treat it as "
        "a recreated topic, and may process those records again");
  return value;
}

// See docs/dev/formats/streams.md#statements.
bool is_of_streams(std::string_view metadata) { return metadata.starts_with("hw1;"); }

std::string restored_metadata(const std::string& metadata, Offset offset, Offset start, Offset end) {
  const auto read = api::parse_read_tag(metadata);
  if (!read) return offset >= start && offset <= end ? metadata : "";
  // A sink lists a gap if it begins beyond its tag (docs/dev/formats/connect.md). Unused offsets behind the end are
  // none.
  return std::min(offset, *read) < end ? metadata : "";
}

void note_service_group(std::string_view group, std::string_view metadata, std::vector<std::string>& notes) {
  if (!group.starts_with(api::sink_group_prefix) && !is_of_streams(metadata)) return;
  const std::string_view note = is_of_streams(metadata) ? restored_query_note : restored_sink_note;
  if (std::ranges::count(notes, note) == 0) notes.emplace_back(note);
}

}  // namespace highwater::tools::tiered

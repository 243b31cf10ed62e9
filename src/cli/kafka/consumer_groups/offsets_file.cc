#include "cli/kafka/consumer_groups/offsets_file.h"

#include <fmt/format.h>

#include <optional>
#include <span>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/csv.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {

namespace {

struct Columns {
  std::optional<std::size_t> group;
  std::size_t topic = 0, partition = 1, offset = 2, count = 3;
};

// Every name must be known: a misspelled group column would hand all rows to one group.
std::optional<Columns> parse_header(const CsvRow& row) {
  std::map<std::string, std::size_t> places;
  for (const std::string& field : row.fields) {
    const std::string name = lower_case(field);
    places.emplace(name == "new-offset" ? "offset" : name, places.size());
  }
  const bool has_group = places.contains("group");
  if (row.fields.size() != (has_group ? 4 : 3) || !places.contains("topic") || !places.contains("partition") ||
      !places.contains("offset"))
    return std::nullopt;
  return Columns{has_group ? std::optional(places["group"]) : std::nullopt, places["topic"], places["partition"],
                 places["offset"], places.size()};
}

// A partition's number precedes the offset. The offset may be wrong, so that the message can name it.
bool is_first_row(const CsvRow& row) {
  const std::size_t count = row.fields.size();
  return parse_header(row) || (count >= 3 && whole_number<std::int32_t>(row.fields[count - 2]));
}

}  // namespace

Outcome<OffsetsFile> parse_offsets_file(std::string_view bytes, const std::string& path,
                                        const std::string& default_group) {
  const Outcome<std::vector<CsvRow>> rows = parse_csv(bytes, path, is_first_row);
  if (!rows) return std::unexpected(rows.error());
  OffsetsFile file{.path = path};
  if (rows->empty()) return file;
  const std::optional<Columns> header = parse_header(rows->front());
  const Columns columns = header.value_or(rows->front().fields.size() == 4 ? Columns{0, 1, 2, 3, 4} : Columns{});
  for (const auto& [line, fields] : std::span(*rows).subspan(header ? 1 : 0)) {
    if (fields.size() != columns.count)
      return csv_error(path, line,
                       fmt::format("expected {} fields ({}topic,partition,offset) but found {}", columns.count,
                                   columns.group ? "group," : "", fields.size()));
    if (holds(fields, "")) return csv_error(path, line, "a field is empty");
    const auto index = whole_number<std::int32_t>(fields[columns.partition]);
    const auto offset = whole_number<Offset>(fields[columns.offset]);
    if (!index || !offset)
      return csv_error(path, line,
                       fmt::format("'{}' is not {}: write plain digits",
                                   printable(fields[index ? columns.offset : columns.partition]),
                                   index ? "an offset" : "a partition number"));
    const PartitionName partition{fields[columns.topic], *index};
    auto& entries = file.groups[columns.group ? fields[*columns.group] : default_group];
    const OffsetsFile::Entry& first = entries.try_emplace(partition, OffsetsFile::Entry{*offset, line}).first->second;
    if (first.offset != *offset)
      return csv_error(path, line,
                       fmt::format("{} has another offset on line {}", printable(partition.text()), first.line));
  }
  return file;
}

}  // namespace highwater::tools

#include "connect/connectors/iceberg/sink/file_layout.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/secrets.h"
#include "connect/api/config.h"
#include "connect/api/scanning.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::iceberg {
namespace {

namespace parquet = serde::parquet;

constexpr std::string_view format_key = "write.format.default";
constexpr std::string_view codec_key = "write.parquet.compression-codec";
constexpr std::string_view level_key = "write.parquet.compression-level";
constexpr std::string_view file_bytes_key = "write.target-file-size-bytes";
constexpr std::string_view row_group_key = "write.parquet.row-group-size-bytes";
constexpr std::string_view page_bytes_key = "write.parquet.page-size-bytes";
constexpr std::string_view page_rows_key = "write.parquet.page-row-limit";
constexpr std::string_view dictionary_key = "write.parquet.dict-size-bytes";
constexpr std::string_view data_path_key = "write.data.path";
constexpr std::string_view metadata_path_key = "write.metadata.path";
constexpr std::string_view hashed_key = "write.object-storage.enabled";
constexpr std::string_view partition_paths_key = "write.object-storage.partitioned-paths";
constexpr std::string_view hashed_path_key = "write.object-storage.path";  // like the next, an older data_path_key
constexpr std::string_view folder_path_key = "write.folder-storage.path";
constexpr std::string_view provider_key = "write.location-provider.impl";
constexpr std::string_view metrics_key = "write.metadata.metrics.default";
constexpr std::string_view metrics_prefix = "write.metadata.metrics.column.";
constexpr std::string_view metrics_columns_key = "write.metadata.metrics.max-inferred-column-defaults";
constexpr std::string_view merge_key = "commit.manifest-merge.enabled";
constexpr std::string_view merge_count_key = "commit.manifest.min-count-to-merge";
constexpr std::string_view manifest_bytes_key = "commit.manifest.target-size-bytes";

constexpr std::int64_t default_bound_length = 16;
constexpr std::int64_t max_bound_length = 256;

std::optional<parquet::Codec> parse_codec(std::string_view name) {
  using enum parquet::Codec;
  constexpr std::pair<std::string_view, parquet::Codec> codecs[] = {
      {"", zstd}, {"zstd", zstd}, {"snappy", snappy}, {"gzip", gzip}, {"uncompressed", uncompressed}};
  for (const auto& [known, codec] : codecs)
    if (http::equals_ignoring_case(name, known)) return codec;
  return std::nullopt;
}

// As an element of FileLayout::bound_lengths.
std::optional<std::int64_t> parse_metrics_mode(std::string_view given) {
  const std::string mode = http::to_lower(given);
  if (mode == "none") return -1;
  if (mode == "counts") return 0;
  if (mode == "full") return max_bound_length;
  if (!mode.starts_with("truncate(") || !mode.ends_with(')')) return std::nullopt;
  const std::int64_t length = whole_number<std::int64_t>(mode.substr(9, mode.size() - 10)).value_or(0);
  return length > 0 ? std::optional(std::min(length, max_bound_length)) : std::nullopt;
}

// In the order of Java's MetricsConfig: the primitives of a struct precede those that are nested in it.
void collect_first_columns(const Field& parent, std::int64_t max_columns, std::set<std::int32_t>& ids) {
  for (const Field& child : parent.children)
    if (child.is_primitive() && std::ssize(ids) < max_columns) ids.insert(child.id);
  for (const Field& child : parent.children) collect_first_columns(child, max_columns, ids);
}

std::vector<std::int64_t> bound_lengths_of(const parquet::FileSchema& schema, const Field& root,
                                           const std::set<std::int32_t>& sorted_ids, const Properties& properties) {
  const auto common = parse_metrics_mode(trimmed_value(properties, metrics_key));
  const std::int64_t max_columns =
      whole_number<std::int64_t>(trimmed_value(properties, metrics_columns_key)).value_or(-1);
  std::set<std::int32_t> first_ids;
  collect_first_columns(root, max_columns < 0 ? 100 : max_columns, first_ids);
  std::vector<std::int64_t> lengths;
  for (const parquet::Column& column : schema.columns()) {
    std::string key(metrics_prefix);
    for (const std::string& name : column.path) key += name + '.';
    key.pop_back();
    const std::int32_t id = column.node->field_id.value_or(no_id);
    std::int64_t otherwise = common.value_or(first_ids.contains(id) ? default_bound_length : -1);
    if (otherwise <= 0 && sorted_ids.contains(id)) otherwise = default_bound_length;
    // Readers would take the counts of a list's elements for those of rows.
    lengths.push_back(
        column.max_repetition > 0 ? -1 : parse_metrics_mode(trimmed_value(properties, key)).value_or(otherwise));
  }
  return lengths;
}

// The last two parts of the table's location.
std::string path_context_of(const std::string& location) {
  const std::size_t authority = location.find("://");
  const std::size_t start = location.find('/', authority == std::string::npos ? 0 : authority + 3);
  const std::string path = start == std::string::npos ? "/" : location.substr(start);
  const std::size_t last = path.rfind('/');
  return path.substr(last == 0 ? 1 : path.rfind('/', last - 1) + 1) + '/';
}

// The bytes of the first `length` code points of a string, or `length` for other values.
std::size_t prefix_bytes(const parquet::Column& column, std::string_view bound, std::int64_t length) {
  if (column.node->kind != parquet::Kind::string) return static_cast<std::size_t>(length);
  std::size_t bytes = 0;
  for (; length > 0; --length)
    bytes += first_code_point(bound.substr(std::min(bytes, bound.size()))).value_or(CodePoint{0, 1}).bytes;
  return bytes;
}

}  // namespace

bool FileLayout::uses_property(std::string_view name) {
  constexpr std::string_view names[] = {format_key,          codec_key,         level_key,          file_bytes_key,
                                        row_group_key,       page_bytes_key,    page_rows_key,      dictionary_key,
                                        data_path_key,       metadata_path_key, metrics_key,        metrics_columns_key,
                                        merge_key,           merge_count_key,   manifest_bytes_key, hashed_key,
                                        partition_paths_key, hashed_path_key,   folder_path_key,    provider_key};
  return name.starts_with(metrics_prefix) || std::ranges::count(names, name) > 0;
}

Result<void> FileLayout::check_property(std::string_view name, std::string_view value) {
  value = trim(value);
  std::string_view expected;
  if (name == format_key && !http::equals_ignoring_case(value, "parquet")) expected = "parquet";
  if (name == provider_key && !value.empty()) expected = "empty, because Java classes cannot be loaded";
  if (name == codec_key && !parse_codec(value)) expected = "zstd, snappy, gzip or uncompressed";
  if ((name == metrics_key || name.starts_with(metrics_prefix)) && !parse_metrics_mode(value))
    expected = "none, counts, truncate(N) or full";
  if (uses_property(name) && name.ends_with("-bytes") && whole_number<std::int64_t>(value).value_or(0) <= 0)
    expected = "a positive number";
  if (expected.empty()) return {};
  return failure(fmt::format("{} must be {}", printable(name), expected));
}

Result<FileLayout> FileLayout::create(const TableMetadata& table, const Properties& overrides, std::size_t buffer_bytes,
                                      const KeyColumns* key, const PartitionSpec* key_spec) {
  Properties properties = overrides;
  properties.insert(table.properties.begin(), table.properties.end());
  for (const auto& [name, value] : properties)
    if (const auto valid = check_property(name, value); !valid)
      return failure(fmt::format("its property {}; iceberg.tables.write-props can override it", valid.error().text));
  const Field& root = key != nullptr ? key->root() : table.schema.root;
  HW_ASSIGN(const auto schema, or_failure(parquet::FileSchema::create(to_parquet(root))));
  const auto path = [&](std::string_view name, const std::string& otherwise) {
    const std::string given = web::without_final_slashes(trimmed_value(properties, name));
    return given.empty() ? otherwise : given;
  };
  const auto size = [&](std::string_view name, std::int64_t otherwise) {
    return std::min(static_cast<std::size_t>(positive_property(properties, name, otherwise)), buffer_bytes / 4);
  };
  const auto is = [&](std::string_view name, std::string_view value) {
    return http::equals_ignoring_case(trimmed_value(properties, name), value);
  };
  const bool merges = !is(merge_key, "false"), is_hashed = is(hashed_key, "true");
  const std::string folder = path(folder_path_key, table.location + "/data");
  const std::string data = path(data_path_key, is_hashed ? path(hashed_path_key, folder) : folder);
  return FileLayout{
      .format = table.format,
      .schema = table.schema,
      .spec = key_spec != nullptr ? *key_spec : table.spec,
      .equality_ids = key != nullptr ? key->ids() : std::vector<std::int32_t>(),
      .data_path = data,
      .metadata_path = path(metadata_path_key, table.location + "/metadata"),
      .has_hashed_paths = is_hashed,
      .has_partition_paths = !is_hashed || !is(partition_paths_key, "false"),
      .path_context = data.starts_with(table.location) ? "" : path_context_of(table.location),
      .file_bytes = positive_property(properties, file_bytes_key, 512 << 20),
      .manifest_bytes = std::min<std::int64_t>(positive_property(properties, manifest_bytes_key, 8 << 20), 32 << 20),
      .merge_count = merges ? positive_property(properties, merge_count_key, 100) : INT64_MAX,
      .parquet_schema = schema,
      .parquet_options = std::make_shared<const parquet::WriterOptions>(parquet::WriterOptions{
          .codec = parse_codec(trimmed_value(properties, codec_key)).value_or(parquet::Codec::zstd),
          .compression_level = whole_number<int>(trimmed_value(properties, level_key)),
          .row_group_bytes = size(row_group_key, 128 << 20),
          .page_bytes = size(page_bytes_key, 1 << 20),
          .page_rows = size(page_rows_key, 20'000),
          .dictionary_bytes = size(dictionary_key, 2 << 20),
          .bound_bytes = max_bound_length}),
      .bound_lengths = bound_lengths_of(*schema, root, table.sorted_ids, properties)};
}

std::string FileLayout::file_path(const Value& partition, const std::string& name) const {
  const std::string file = (has_partition_paths ? spec.directory_of(partition) : "") + name;
  if (!has_hashed_paths) return fmt::format("{}/{}", data_path, file);
  const auto hash = static_cast<std::uint32_t>(murmur3(file));
  return fmt::format("{}/{:04b}/{:04b}/{:04b}/{:08b}{}{}{}", data_path, hash >> 16 & 15, hash >> 12 & 15,
                     hash >> 8 & 15, hash & 255, has_partition_paths || !path_context.empty() ? '/' : '-', path_context,
                     file);
}

DataFile FileLayout::describe(std::string path, Value partition, parquet::FileMetrics metrics) const {
  DataFile file{.path = std::move(path),
                .partition = std::move(partition),
                .rows = metrics.rows,
                .bytes = metrics.bytes,
                .split_offsets = std::move(metrics.row_group_offsets)};
  for (std::size_t index = 0; index < metrics.columns.size(); ++index) {
    const parquet::ColumnMetrics& found = metrics.columns[index];
    const parquet::Column& column = *found.column;
    const parquet::Kind kind = column.node->kind;
    const std::int64_t length = bound_lengths[index];
    if (length < 0) continue;
    ColumnStatistics& statistics =
        file.columns.emplace_back(column.node->field_id.value_or(0), found.bytes, found.values, found.nulls);
    if (kind == parquet::Kind::float32 || kind == parquet::Kind::float64) statistics.nans = found.nans;
    // Java writes the bounds of UUIDs in unsigned order and compares them as signed, so it would not apply this delete
    // to a file that it has compacted (DeleteFileIndex.rangesOverlap).
    if (length == 0 || (kind == parquet::Kind::uuid && !equality_ids.empty())) continue;
    statistics.lower = found.lower;
    statistics.upper = found.upper;
    if (kind != parquet::Kind::string && kind != parquet::Kind::binary) continue;
    if (found.lower)
      statistics.lower =
          parquet::shortened_lower_bound(column, *found.lower, prefix_bytes(column, *found.lower, length));
    if (found.upper)
      statistics.upper =
          parquet::shortened_upper_bound(column, *found.upper, prefix_bytes(column, *found.upper, length));
  }
  return file;
}

std::string unique_name() {
  std::string name;
  append_hex(name, crypto::secure_random(16));
  return fmt::format("{}-{}-4{}-8{}-{}", name.substr(0, 8), name.substr(8, 4), name.substr(13, 3), name.substr(17, 3),
                     name.substr(20));
}

}  // namespace highwater::connect::iceberg

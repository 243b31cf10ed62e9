#include "cli/kafka/dump_log/dump_segment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"
#include "toolkit/formats/record_json.h"
#include "toolkit/formats/remote_text.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

using records::load_be;

constexpr std::array<std::string_view, records::codec_count> codec_names = {"none", "gzip", "snappy", "lz4", "zstd"};

std::string_view name_of(records::TimestampType type) {
  return type == records::TimestampType::create_time ? "CreateTime" : "LogAppendTime";
}

std::string_view codec_name(unsigned codec) { return codec < codec_names.size() ? codec_names[codec] : "unknown"; }

std::string_view text_of(ByteView bytes) { return {reinterpret_cast<const char*>(bytes.data()), bytes.size()}; }

std::string decoded(ByteView bytes, Decoder decoder) {
  if (decoder == Decoder::integer && bytes.size() == 4) return std::to_string(load_be<std::int32_t>(bytes.data()));
  if (decoder == Decoder::long_integer && bytes.size() == 8) return std::to_string(load_be<std::int64_t>(bytes.data()));
  return std::string(text_of(bytes));
}

Outcome<RecordText> contents(const records::Record& record, const SegmentOptions& options) {
  switch (options.kind) {
    case LogKind::ordinary:
      break;
    case LogKind::metadata:
      return metadata_text(record);
    case LogKind::remote_segments:
      return RecordText{.key = {}, .value = remote_text(record)};
    case LogKind::groups:
    case LogKind::transactions:
    case LogKind::shares:
      if (!record.key.present)
        return thrown("java.lang.RuntimeException",
                      fmt::format("Failed to decode message at offset {} using the specified decoder (message had a "
                                  "missing key)",
                                  record.offset));
      return coordinator_text(options.kind == LogKind::groups         ? CoordinatorLog::groups
                              : options.kind == LogKind::transactions ? CoordinatorLog::transactions
                                                                      : CoordinatorLog::shares,
                              record);
  }
  RecordText text;
  if (record.key.present) text.key = decoded(record.key.bytes, options.key);
  if (record.value.present) text.value = decoded(record.value.bytes, options.value);
  return text;
}

std::int64_t size_of(const records::Nullable& value) {
  return value.present ? static_cast<std::int64_t>(value.bytes.size()) : -1;
}

std::string describe_batch(records::BatchView batch) {
  const std::string horizon =
      batch.has_delete_horizon() ? fmt::format("OptionalLong[{}]", batch.delete_horizon_ms()) : "OptionalLong.empty";
  return fmt::format(
      "baseOffset: {} lastOffset: {} count: {} baseSequence: {} lastSequence: {} producerId: {} producerEpoch: {} "
      "partitionLeaderEpoch: {} isTransactional: {} isControl: {} deleteHorizonMs: {}",
      batch.base_offset(), batch.last_offset(), batch.record_count(), batch.base_sequence(), batch.last_sequence(),
      batch.producer_id(), batch.producer_epoch(), batch.leader_epoch(), batch.is_transactional(), batch.is_control(),
      horizon);
}

void print_batch(const records::RawBatch& raw) {
  if (raw.has_header()) {
    const records::BatchView batch = raw.view();
    say("{} position: {} {}: {} size: {} magic: {} compresscodec: {} crc: {} isvalid: {}\n", describe_batch(batch),
        raw.position, name_of(batch.timestamp_type()), batch.max_timestamp(), batch.size(), batch.magic(),
        codec_name(batch.codec_id()), batch.crc(), batch.crc_ok());
    return;
  }
  const records::LegacyView entry(raw.bytes);
  const bool whole = entry.well_formed();
  const std::string_view type = raw.magic == 0 || !whole ? "NoTimestampType" : name_of(entry.timestamp_type());
  say("offset: {} position: {} {}: {} size: {} magic: {} compresscodec: {} crc: {} isvalid: {}\n", raw.first_field(),
      raw.position, type, whole ? entry.timestamp() : records::no_timestamp, raw.bytes.size(), raw.magic,
      whole ? codec_name(entry.codec_id()) : "unknown", load_be<std::uint32_t>(raw.bytes.data() + 12),
      whole && entry.crc_ok());
}

std::string describe_control(const records::Record& record) {
  const auto type = records::control_type(record);
  if (!type) return " controlType: UNKNOWN";
  if (*type == records::ControlType::abort || *type == records::ControlType::commit)
    return fmt::format(" endTxnMarker: {} coordinatorEpoch: {}",
                       *type == records::ControlType::abort ? "ABORT" : "COMMIT",
                       records::coordinator_epoch(record).value_or(-1));
  return control_text(*type, record);
}

class RecordPrinter {
 public:
  RecordPrinter(const SegmentOptions& options, Gaps& gaps) : options_(&options), gaps_(&gaps) {}

  Outcome<void> print(const records::RawBatch& raw) {
    if (!raw.has_header()) return print_all(records::LegacyReader(raw.bytes), nullptr);
    const records::BatchView batch = raw.view();
    return print_all(records::RecordReader(batch), &batch);
  }

 private:
  template <class Reader>
  Outcome<void> print_all(Reader reader, const records::BatchView* batch) {
    while (true) {
      const auto record = reader.next();
      if (!record)
        return thrown("org.apache.kafka.common.InvalidRecordException",
                      fmt::format("The record after offset {} cannot be read", last_));
      if (!*record) return {};
      if (const Outcome<void> printed = print(**record, batch); !printed) return printed;
    }
  }

  Outcome<void> print(const records::Record& record, const records::BatchView* batch) {
    if (record.offset != last_ + 1) (*gaps_)[last_] = record.offset;
    last_ = record.offset;
    const bool is_control = batch != nullptr && batch->is_control();
    std::string line;
    if (options_->metadata) {
      line = fmt::format("| offset: {} {}: {} keySize: {} valueSize: {}", record.offset,
                         batch == nullptr ? "CreateTime" : name_of(batch->timestamp_type()), record.timestamp,
                         size_of(record.key), size_of(record.value));
      if (batch != nullptr) line += sequence_and_headers(record, *batch);
      if (is_control) line += describe_control(record);
    }
    if (options_->contents && !is_control) {
      const Outcome<RecordText> text = contents(record, *options_);
      if (!text) return std::unexpected(text.error());
      if (text->key) line += fmt::format("{}key: {}", line.empty() ? "| " : " ", *text->key);
      if (text->value) line += fmt::format("{}payload: {}", line.empty() ? "| " : " ", *text->value);
    }
    line += '\n';
    write_out(line);
    return {};
  }

  static std::string sequence_and_headers(const records::Record& record, records::BatchView batch) {
    std::int32_t sequence = records::no_sequence;
    if (batch.base_sequence() != records::no_sequence)
      sequence = records::sequence_after(batch.base_sequence(),
                                         static_cast<std::int32_t>(record.offset - batch.base_offset()));
    std::string keys;
    records::HeaderReader headers(record);
    while (const auto header = headers.next()) {
      if (!keys.empty()) keys += ',';
      keys += text_of(header->key);
    }
    return fmt::format(" sequence: {} headerKeys: [{}]", sequence, keys);
  }

  const SegmentOptions* options_;
  Gaps* gaps_;
  Offset last_ = -1;
};

}  // namespace

Outcome<Decoder> read_decoder(std::string_view class_name) {
  constexpr std::string_view package = "org.apache.kafka.tools.api.";
  if (class_name.starts_with(package)) {
    const std::string_view name = class_name.substr(package.size());
    if (name == "StringDecoder") return Decoder::text;
    if (name == "IntegerDecoder") return Decoder::integer;
    if (name == "LongDecoder") return Decoder::long_integer;
  }
  return thrown("java.lang.RuntimeException", "Failed to load decoder class",
                {.type = "java.lang.ClassNotFoundException", .text = std::string(class_name)});
}

Outcome<void> print_segment(ByteView file, std::string_view name, const SegmentOptions& options, Gaps& gaps) {
  const bool whole = options.bytes_max >= INT32_MAX;
  records::BatchScanner scanner(file.first(std::min(file.size(), options.bytes_max)));
  RecordPrinter printer(options, gaps);
  while (const auto batch = scanner.next()) {
    print_batch(*batch);
    if (!options.records) continue;
    if (const Outcome<void> printed = printer.print(*batch); !printed) return printed;
  }
  if (const std::size_t rest = file.size() - scanner.position(); whole && rest > 0)
    say("Found {} invalid bytes at the end of {}\n", rest, name);
  return {};
}

}  // namespace highwater::tools

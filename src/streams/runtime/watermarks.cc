#include "streams/runtime/watermarks.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "streams/operators/serializer.h"

namespace highwater::streams {
namespace {

constexpr std::size_t record_time_bytes = 12;

template <class T>
void store_big_endian(char* out, T value) {
  const T big = std::byteswap(value);
  std::memcpy(out, &big, sizeof big);
}

std::int32_t int32_at(std::string_view bytes, std::size_t offset) {
  std::int32_t big = 0;
  std::memcpy(&big, bytes.data() + offset, sizeof big);
  return std::byteswap(big);
}

}  // namespace

std::string_view WriterTime::encode(Buffer& buffer) const {
  store_big_endian(buffer.data(), writer);
  store_big_endian(&buffer[4], time);
  if (!is_watermark) return {buffer.data(), record_time_bytes};
  store_big_endian(&buffer[record_time_bytes], generation);
  buffer.back() = is_behind ? '\1' : '\0';
  return {buffer.data(), buffer.size()};
}

std::optional<WriterTime> WriterTime::of(const kafka::Received& record) {
  if (record.headers.empty() || record.headers.back().key != time_header) return std::nullopt;
  const std::string_view bytes = record.headers.back().value.value_or("");
  if (bytes.size() != record_time_bytes && bytes.size() != Buffer().size()) return std::nullopt;
  WriterTime read{int32_at(bytes, 0), std::clamp<std::int64_t>(int64_at(bytes, 4), -1, max_timestamp)};
  if (bytes.size() == record_time_bytes) return read;
  read.is_watermark = true;
  read.is_behind = bytes.back() != '\0';
  read.generation = int32_at(bytes, record_time_bytes);
  return read;
}

std::optional<WriterTime> WatermarkSchedule::next(const Progress& progress, std::int64_t now) {
  if (progress.has_input) input_at_ = now;
  const std::int64_t idle_at = input_at_ + options_.max_idle_ms;
  const bool is_behind = is_behind_ ? progress.has_input || now < idle_at
                                    : progress.has_backlog || (progress.has_input && options_.max_idle_ms > 0);
  // A task that is stuck writes nothing, so that its readers stop waiting for it.
  const bool has_news = !sent_ || (is_behind && (progress.time != sent_->time || progress.offsets != sent_->offsets));
  const bool sends = !sent_ || is_behind != is_behind_ || (has_news && now >= sent_at_ + options_.interval_ms);
  is_behind_ = is_behind;
  due_.reset();
  if (is_behind && !progress.has_input) due_ = idle_at;
  if (has_news && !sends) due_ = std::min(due_.value_or(max_time), sent_at_ + options_.interval_ms);
  if (!sends) return std::nullopt;
  sent_ = progress;
  sent_at_ = now;
  return WriterTime{options_.writer, progress.time, true, is_behind, options_.generation};
}

}  // namespace highwater::streams

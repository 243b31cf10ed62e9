#include "streams/operators/serializer.h"

#include <algorithm>

namespace highwater::streams {
namespace {

class RawCodec final : public Codec {
 public:
  std::unique_ptr<Codec> clone() const override { return std::make_unique<RawCodec>(); }
  void* create() const override { return new std::string_view; }
  void destroy(void* object) const override { delete static_cast<std::string_view*>(object); }
  Result<bool> encode(const void* object, std::string& out) override {
    out += *static_cast<const std::string_view*>(object);
    return true;
  }
  Result<bool> decode(std::string_view bytes, void* object) override {
    *static_cast<std::string_view*>(object) = bytes;
    return true;
  }
};

}  // namespace

Format raw_format() {
  const auto codec = std::make_shared<RawCodec>();
  return {codec, codec};
}

std::size_t window_suffix_bytes(KeyWindow window) {
  return window == KeyWindow::none ? 0 : window == KeyWindow::time ? 8 : 16;
}

Slot slot_of(const Format& format, Window window) {
  if (format.window == KeyWindow::none) return {};
  return format.window == KeyWindow::time ? Slot{window.start, 0} : Slot{window.end, window.start};
}

Window window_of(const Format& format, Slot slot) {
  if (format.window != KeyWindow::time) return {slot.detail, slot.time};
  const std::int64_t size = std::max<std::int64_t>(format.window_size.count(), 0);
  return {slot.time, std::min(slot.time, max_time - size) + size};
}

Serializer::~Serializer() {
  if (object_ != nullptr) codec_->destroy(object_);
  release_kept();
}

void Serializer::release_kept() {
  for (void* object : std::exchange(kept_, {}))
    if (object != nullptr) codec_->destroy(object);
}

NullableBytes Serializer::encode_key(const Format& format, const Event& event) {
  if (!encode(event.key)) return std::nullopt;
  if (format.window == KeyWindow::session) append_int64(buffer_, event.window.end);
  if (format.window != KeyWindow::none) append_int64(buffer_, event.window.start);
  return buffer_;
}

void Serializer::decode_key(const Format& format, NullableBytes bytes, Event& event) {
  if (bytes && format.window != KeyWindow::none) {
    const std::size_t suffix = window_suffix_bytes(format.window);
    if (bytes->size() < suffix || int64_at(*bytes, bytes->size() - 8) > max_timestamp) {
      succeeded(
          failure(Error::Kind::damaged, "the key of a windowed record does not end with the window's timestamps"));
      event.key = nullptr;
      return;
    }
    event.window = window_of(format, {int64_at(*bytes, bytes->size() - suffix), int64_at(*bytes, bytes->size() - 8)});
    bytes->remove_suffix(suffix);
  }
  event.key = decode(bytes);
}

}  // namespace highwater::streams

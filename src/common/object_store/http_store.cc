#include "common/object_store/http_store.h"

#include <absl/strings/escaping.h>
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/clock.h"

namespace highwater::object_store {

// Takes the bytes of a range from a response, also from a server that ignores the range.
class RangeSink {
 public:
  explicit RangeSink(Range range) : range_(range) {}

  void begin(const http::Response& response) {
    skipped_ = is_whole(response) ? range_.first : 0;
    const auto length = whole_number<std::uint64_t>(response.header("Content-Length").value_or(""));
    const std::uint64_t available = length ? *length - std::min(*length, skipped_) : range_.size;
    bytes_ = Slice::allocate(response.ok() ? std::min(range_.size, available) : 0);
    filled_ = 0;
  }
  void add(std::string_view data) {
    const std::size_t skip = std::min<std::size_t>(skipped_, data.size());
    skipped_ -= skip;
    data = data.substr(skip, bytes_.size() - filled_);
    std::ranges::copy(as_bytes(data), bytes_.writable().data() + filled_);
    filled_ += data.size();
  }
  Slice take() const { return filled_ == bytes_.size() ? bytes_ : Slice::copy_of(bytes_.view().first(filled_)); }

  // Callers take fewer bytes than they asked for as the end of the object, so the response must say that it is.
  bool has_range(const http::Response& response) const {
    if (is_whole(response)) return true;
    const std::string_view range = response.header("Content-Range").value_or("");  // bytes FIRST-LAST/TOTAL
    const auto total = whole_number<std::uint64_t>(range.substr(range.rfind('/') + 1));
    if (total && *total <= range_.first) return filled_ == 0;
    if (!range.starts_with(fmt::format("bytes {}-", range_.first))) return false;
    return filled_ == range_.size || total == range_.first + filled_;
  }

 private:
  static bool is_whole(const http::Response& response) {
    return response.status == 200 && !response.header("Content-Range");
  }

  Range range_;
  std::uint64_t skipped_ = 0;  // still to skip
  Slice bytes_;
  std::size_t filled_ = 0;
};

namespace {

std::string range_header(Range range) { return fmt::format("bytes={}-{}", range.first, range.first + range.size - 1); }

class MultipartWriter final : public PartWriter {
 public:
  MultipartWriter(HttpStore& store, std::string key, std::size_t part_bytes)
      : PartWriter(part_bytes), store_(store), key_(std::move(key)) {}

  void abort() override {
    if (!upload_.empty()) static_cast<void>(store_.abort_upload(key_, upload_));
  }

 private:
  StoreResult<> send_whole(std::string_view bytes) override { return store_.put(key_, bytes); }

  StoreResult<> send_part(std::string_view bytes) override {
    if (upload_.empty()) {
      HW_ASSIGN(upload_, store_.begin_upload(key_));
    }
    HW_ASSIGN(auto receipt, store_.put_part(key_, upload_, receipts_.size() + 1, bytes));
    if (!receipt) return upload_vanished(key_);
    receipts_.push_back(std::move(*receipt));
    return {};
  }

  StoreResult<> send_last(std::string_view bytes) override {
    HW_TRY(send_part(bytes));
    HW_ASSIGN(const bool is_complete, store_.complete_upload(key_, upload_, receipts_));
    return is_complete ? StoreResult<>() : upload_vanished(key_);
  }

  HttpStore& store_;
  std::string key_;
  std::string upload_;
  std::vector<std::string> receipts_;
};

}  // namespace

StoreResult<> PartWriter::append(std::string_view bytes) {
  while (!bytes.empty()) {
    if (part_.size() == part_bytes_) {
      HW_TRY(send_part(part_));
      has_parts_ = true;
      part_.clear();
    }
    // Doubling would overshoot.
    if (!part_.empty()) part_.reserve(part_bytes_);
    const std::string_view taken = bytes.substr(0, part_bytes_ - part_.size());
    part_ += taken;
    bytes.remove_prefix(taken.size());
  }
  return {};
}

StoreResult<std::optional<std::string>> HttpStore::get(const std::string& key, std::optional<Range> range) {
  if (range) {
    HW_ASSIGN(const std::optional<Slice> bytes, read(key, *range));
    return bytes.transform([](const Slice& slice) { return std::string(as_text(slice.view())); });
  }
  HW_ASSIGN(http::Response response, send(download(key)));
  if (response.status == 200) return std::move(response.body);
  if (response.ok())
    return about(key,
                 {.text = fmt::format("the response with status {} does not contain the object", response.status)});
  HW_TRY(check_absent(key, response));
  return std::nullopt;
}

StoreResult<std::optional<Slice>> HttpStore::read(const std::string& key, Range range) {
  Request request = download(key);
  request.headers["range"] = range_header(range);
  RangeSink sink(range);
  HW_ASSIGN(const http::Response response, send(request, {.sink = &sink}));
  if (response.ok() && !sink.has_range(response)) {
    return about(key, {.kind = Error::Kind::transient,
                       .text = fmt::format("the response with status {} does not contain the requested range",
                                           response.status)});
  }
  if (response.ok() || response.status == 416) return sink.take();
  HW_TRY(check_absent(key, response));
  return std::nullopt;
}

StoreResult<Listing> HttpStore::list(const std::string& prefix, const std::string& after) {
  constexpr int requests_max = 1000;
  Page found;
  Cursor cursor;
  // A page may be short or empty, as where a versioned bucket has many delete markers.
  for (int sent = 0; sent < requests_max; ++sent) {
    HW_ASSIGN(Page page, list_page(prefix, after, cursor));
    HW_TRY(check_order(prefix, cursor, page));
    cursor.token = std::move(page.token);
    found.archived.merge(page.archived);
    if (!page.objects.empty()) cursor.last_key = page.objects.back().first;
    for (auto& object : page.objects)
      if (object.first > after && object.first.starts_with(prefix)) found.objects.push_back(std::move(object));
    if (!cursor.token.empty() && found.objects.size() < page_keys) continue;
    std::ranges::sort(found.objects);
    Listing listing{.is_complete = cursor.token.empty() && found.objects.size() <= page_keys};
    found.objects.resize(std::min(found.objects.size(), page_keys));
    for (auto& [key, size] : found.objects) {
      if (found.archived.contains(key)) listing.archived.insert(key);
      listing.keys.push_back(std::move(key));
      listing.sizes.push_back(size);
    }
    return listing;
  }
  return about(prefix, {.text = fmt::format("the listing did not end after {} requests", requests_max)});
}

StoreResult<std::unique_ptr<Writer>> HttpStore::open_writer(const std::string& key) {
  return std::make_unique<MultipartWriter>(*this, key, part_bytes_);
}

StoreResult<http::Response> HttpStore::send(const Request& request, const Sending& sending) {
  const ConnectionOptions& options = connection_.options();
  const int attempts = sending.is_part ? std::max(options.attempts, options.part_attempts) : options.attempts;
  const std::int64_t total_ms = sending.timeout.value_or(options.timeout).ms();
  const std::int64_t share_ms = request.body.empty() ? total_ms / options.attempts : total_ms;
  const std::int64_t attempt_ms = options.attempt_timeout ? options.attempt_timeout->ms() : share_ms;
  Instant since = io::read_monotonic();
  const auto on_progress = [&] {
    if (!sending.timeout) since = io::read_monotonic();
    if (options.on_progress) options.on_progress();
  };
  const auto left_ms = [&] { return total_ms - (io::read_monotonic() - since).ms(); };
  const auto send_attempt = [&] {
    const std::int64_t limit_ms = sending.timeout ? std::min(attempt_ms, left_ms()) : std::min(attempt_ms, total_ms);
    return send_once(request, sending, {Duration::from_ms(std::max<std::int64_t>(1, limit_ms)), on_progress});
  };
  for (int attempt = 1;; ++attempt) {
    auto response = send_attempt();
    if (response && response->status == 401 && discard_token()) response = send_attempt();
    if (response && response->ok() && response->body.contains(sending.expected)) return response;
    if (attempt >= attempts || is_cancelled()) return response;
    const Error error = response ? error_in(*response) : response.error();
    const Duration pause = std::max(retry_pause(attempt), error.retry_after);
    if (!error.is_retriable() || left_ms() <= pause.ms() || (options.pause && options.pause(pause))) return response;
  }
}

bool HttpStore::is_cancelled() const {
  const ConnectionOptions& options = connection_.options();
  return (options.is_cancelled && options.is_cancelled()) || (options.is_abandoned && options.is_abandoned());
}

StoreResult<http::Response> HttpStore::send_once(const Request& request, const Sending& sending,
                                                 const http::ProgressOptions& progress) {
  HW_ASSIGN(http::ClientRequest sent, authorize(request));
  sent.method = request.method;
  sent.body = request.body;
  sent.timeout = sending.timeout ? progress.idle_timeout : Duration{};
  sent.is_cancelled = [this] { return is_cancelled(); };
  if (RangeSink* sink = sending.sink) {
    sent.on_headers = [sink](const http::Response& response) { sink->begin(response); };
    sent.on_data = [sink](std::string_view data) {
      sink->add(data);
      return true;
    };
  }
  auto response = connection_.send(std::move(sent), progress);
  if (response) return std::move(*response);
  Error error = error_of(response.error());
  if (response.error().kind == http::ClientError::Kind::timed_out) error.cause = Error::Cause::no_progress;
  return std::unexpected(std::move(error));
}

std::unexpected<Error> HttpStore::refusal(const http::Response& response, std::string_view key,
                                          std::string_view permission) {
  Error error = error_in(response);
  if (error.kind == Error::Kind::denied && !error.is_archived() && !error.is_locked())
    error.text += fmt::format(" (the request needs {})", permission);
  return about(std::string(key), std::move(error));
}

StoreResult<> check_order(const std::string& prefix, const Cursor& cursor, const Page& page) {
  if (page.objects.empty() || (cursor.token.empty() && page.token.empty())) return {};
  if (page.objects.front().first > cursor.last_key && std::ranges::is_sorted(page.objects)) return {};
  return about(prefix, {.text = "the store does not list these keys in byte order"});
}

std::unexpected<Error> upload_vanished(const std::string& key) {
  return about(key, {.kind = Error::Kind::transient, .text = "the upload was aborted"});
}

Duration retry_pause(int attempt) {
  const std::int64_t half_ms = std::min<std::int64_t>(std::int64_t{50} << std::clamp(attempt - 1, 0, 10), 2500);
  const auto chance = static_cast<unsigned char>(crypto::secure_random(1).front());
  return Duration::from_ms(half_ms + (half_ms * chance / 255));
}

std::string random_id() { return absl::BytesToHexString(crypto::secure_random(16)); }

}  // namespace highwater::object_store

// What the stores behind HTTP share: retries, ranged reads, listings and writing in parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/object_store/connection.h"
#include "common/object_store/request.h"
#include "common/object_store/store.h"

namespace highwater::object_store {

class RangeSink;

// In an object's metadata: which upload has made it.
inline constexpr const char* upload_field = "highwater-upload";

struct Sending {
  std::optional<Duration> timeout;  // of all attempts, whatever their progress
  bool is_part = false;             // see ConnectionOptions::part_attempts
  std::string_view expected;        // a body without this text is an error, whatever the status says
  RangeSink* sink = nullptr;
};

// One response of a listing.
struct Page {
  std::vector<std::pair<std::string, std::uint64_t>> objects;  // keys and sizes
  std::string token;                                           // for the next page; empty at the end
  std::set<std::string> archived = {};
};

// Where a listing goes on.
struct Cursor {
  std::string token;     // empty for the first page
  std::string last_key;  // of the earlier pages
};

// Callers continue after the last key that they got. Unless one page has all keys, another order would skip some.
StoreResult<> check_order(const std::string& prefix, const Cursor& cursor, const Page& page);

// Holds one part in memory. An object of at most one part takes one request.
class PartWriter : public Writer {
 public:
  explicit PartWriter(std::size_t part_bytes) : part_bytes_(part_bytes) {}

  StoreResult<> append(std::string_view bytes) final;
  StoreResult<> finish() final { return has_parts_ ? send_last(part_) : send_whole(part_); }

 private:
  virtual StoreResult<> send_whole(std::string_view bytes) = 0;
  virtual StoreResult<> send_part(std::string_view bytes) = 0;
  virtual StoreResult<> send_last(std::string_view bytes) = 0;  // never empty

  std::size_t part_bytes_;
  std::string part_;
  bool has_parts_ = false;
};

class HttpStore : public Store {
 public:
  HttpStore(const ConnectionOptions& options, std::size_t part_bytes, std::function<std::int64_t()> now_ms)
      : connection_(options, get_bytes_max), part_bytes_(part_bytes), now_ms_(std::move(now_ms)) {}

  StoreResult<std::optional<std::string>> get(const std::string& key, std::optional<Range> range) final;
  StoreResult<std::optional<Slice>> read(const std::string& key, Range range) final;
  StoreResult<Listing> list(const std::string& prefix, const std::string& after) final;
  // On put(), begin_upload(), put_part() and complete_upload().
  StoreResult<std::unique_ptr<Writer>> open_writer(const std::string& key) override;
  StoreResult<> purge(const std::string& key) override { return remove(key); }
  StoreResult<> purge_finished(const std::string& key) final { return remove(key); }

  // In one request; replaces the object.
  virtual StoreResult<> put(const std::string& key, std::string_view bytes) = 0;

 protected:
  // Repeats it after retriable failures. The last response is returned whatever its status.
  StoreResult<http::Response> send(const Request& request, const Sending& sending = {});
  // The response's error, which names `permission` if that is missing.
  std::unexpected<Error> refusal(const http::Response& response, std::string_view key, std::string_view permission);
  std::size_t part_bytes() const { return part_bytes_; }
  std::int64_t now_ms() const { return now_ms_(); }

 private:
  // The URL and the headers of one attempt, with its credentials.
  virtual StoreResult<http::ClientRequest> authorize(const Request& request) = 0;
  virtual Error error_in(const http::Response& response) = 0;
  // After a 401. True if another attempt may have other credentials.
  virtual bool discard_token() { return false; }
  virtual Request download(const std::string& key) const = 0;
  // For a download that has failed. Succeeds if the store exists and the object does not.
  virtual StoreResult<> check_absent(const std::string& key, const http::Response& response) = 0;
  // Keys up to `after` may be included.
  virtual StoreResult<Page> list_page(const std::string& prefix, const std::string& after, const Cursor& cursor) = 0;

  StoreResult<http::Response> send_once(const Request& request, const Sending& sending,
                                        const http::ProgressOptions& progress);
  bool is_cancelled() const;

  Connection connection_;
  std::size_t part_bytes_;
  std::function<std::int64_t()> now_ms_;
};

// The server has discarded an upload that is under way.
std::unexpected<Error> upload_vanished(const std::string& key);
// Before attempt `attempt` + 1: between half and all of 100 ms, doubled for each attempt up to 5 s.
Duration retry_pause(int attempt);
// 32 hexadecimal digits.
std::string random_id();

}  // namespace highwater::object_store

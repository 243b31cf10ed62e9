// Objects in S3, Google Cloud Storage, Azure Blob Storage or a local directory.
// Every call blocks and is safe on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/slice.h"
#include "common/object_store/error.h"

namespace highwater::object_store {

inline constexpr std::string_view mark_separator = " mark=";

struct Range {
  std::uint64_t first = 0;
  std::uint64_t size = 0;  // not 0
};

struct Listing {
  std::vector<std::string> keys;        // in byte order
  bool is_complete = true;              // otherwise `keys` has `page_keys` elements, and more may follow
  std::vector<std::uint64_t> sizes;     // in bytes, one for each key
  std::set<std::string> archived = {};  // the keys whose storage class cannot be read
};

// Writes one object from start to end. After a failure, only abort() may follow.
class Writer {
 public:
  virtual ~Writer() = default;

  virtual StoreResult<> append(std::string_view bytes) = 0;
  // Atomic and durable; replaces the object.
  virtual StoreResult<> finish() = 0;
  // What this leaves behind, Store::purge() removes.
  virtual void abort() = 0;
};

// A key is a relative path. It is not encoded.
class Store {
 public:
  static constexpr std::size_t page_keys = 1000;
  static constexpr std::size_t get_bytes_max = 64 << 20;

  virtual ~Store() = default;

  // Atomic and durable. False if the object exists, also if an earlier attempt of this call has created it.
  virtual StoreResult<bool> create(const std::string& key, std::string_view bytes) = 0;
  // Nothing if the object does not exist. A range is cut at the object's end.
  virtual StoreResult<std::optional<std::string>> get(const std::string& key, std::optional<Range> range) = 0;
  // Succeeds if the object does not exist.
  virtual StoreResult<> remove(const std::string& key) = 0;
  // The keys that begin with `prefix` and are greater than `after`.
  virtual StoreResult<Listing> list(const std::string& prefix, const std::string& after) = 0;

  // Like get(), without a further copy.
  virtual StoreResult<std::optional<Slice>> read(const std::string& key, Range range) = 0;
  // For an object of any size. The store outlives the writer. Of two writers of a key, each stores its own bytes or
  // fails.
  virtual StoreResult<std::unique_ptr<Writer>> open_writer(const std::string& key) = 0;
  // Like remove(), and also removes what the key's writer left unfinished, and folders that become empty. Google and
  // Azure do the first by themselves, after a week.
  virtual StoreResult<> purge(const std::string& key) = 0;
  // The same for a key whose only writer has finished, which may take fewer requests.
  virtual StoreResult<> purge_finished(const std::string& key) { return purge(key); }

  // An upload is invisible until it is completed. Returns its id. That may end with `mark_separator` and a mark, which
  // the object then has in its metadata. Without them it names the same upload.
  virtual StoreResult<std::string> begin_upload(const std::string& key) = 0;
  // Numbers begin at 1. Returns the part's receipt, or nothing if the upload does not exist. Google and Azure notice
  // that only at the completion.
  virtual StoreResult<std::optional<std::string>> put_part(const std::string& key, const std::string& upload,
                                                           std::size_t number, std::string_view bytes) = 0;
  // Atomic and idempotent; replaces the object. False if neither the upload nor the object that it made exists.
  virtual StoreResult<bool> complete_upload(const std::string& key, const std::string& upload,
                                            std::span<const std::string> receipts) = 0;
  // Waits for at most two seconds. Azure keeps the parts for a week.
  virtual StoreResult<> abort_upload(const std::string& key, const std::string& upload) = 0;
};

}  // namespace highwater::object_store

#include "connect/connectors/files/s3/bucket.h"

#include <type_traits>

#include "common/foundation/base/try.h"
#include "common/object_store/directory.h"
#include "connect/connectors/files/s3/access_keys.h"

namespace highwater::connect::s3 {
namespace {

using object_store::Error;
using object_store::mark_separator;
using object_store::StoreResult;
using storage::Upload;

static_assert(storage::Store::page_names == object_store::Store::page_keys);

class Bucket final : public storage::Store {
 public:
  // `directory` is empty for a bucket.
  Bucket(std::unique_ptr<object_store::Store> objects, TaskContext& context, std::string directory)
      : objects_(std::move(objects)), context_(context), directory_(std::move(directory)) {}

  TaskResult<> append(Upload& upload, std::string_view bytes, const std::string& /*staging*/) override {
    if (upload.id.empty()) {
      HW_ASSIGN(upload.id, repeat([&] { return objects_->begin_upload(upload.path); }));
      // Apart, so that an earlier release can finish the commit.
      if (const std::size_t at = upload.id.rfind(mark_separator); at != std::string::npos) {
        upload.mark = upload.id.substr(at + mark_separator.size());
        upload.id.resize(at);
      }
    }
    HW_ASSIGN(auto receipt,
              repeat([&] { return objects_->put_part(upload.path, upload.id, upload.parts.size() + 1, bytes); }));
    if (!receipt) return retriable("S3 returned NoSuchUpload for " + upload.path);
    upload.parts.push_back(std::move(*receipt));
    return {};
  }

  TaskResult<bool> publish(const Upload& upload) override {
    HW_TRY(check_allowed(upload.path));
    const std::string id = upload.mark.empty() ? upload.id : upload.id + std::string(mark_separator) + upload.mark;
    return repeat([&] { return objects_->complete_upload(upload.path, id, upload.parts); });
  }

  void discard(const Upload& upload) override {
    if (!is_reachable_) return;
    const auto aborted = objects_->abort_upload(upload.path, upload.id);
    if (aborted) return;
    is_reachable_ = aborted.error().kind != Error::Kind::unreachable;
    context_.log().warn("Could not abort an upload: {}", aborted.error().text);
  }

  TaskResult<> remove_staging(const std::string& /*staging*/) override { return {}; }

  TaskResult<bool> create(const std::string& path, std::string_view bytes, const std::string& /*staging*/) override {
    HW_TRY(check_allowed(path));
    return repeat([&] { return objects_->create(path, bytes); });
  }

  TaskResult<std::optional<std::string>> read(const std::string& path) override {
    HW_TRY(check_allowed(path));
    return repeat([&] { return objects_->get(path, std::nullopt); });
  }

  TaskResult<> remove(const std::string& path) override {
    HW_TRY(check_allowed(path));
    return repeat([&]() -> StoreResult<> {
      auto removed = objects_->remove(path);
      if (removed || (removed.error().kind != Error::Kind::denied && !removed.error().is_locked())) return removed;
      can_remove_ = false;
      context_.log().warn("Cannot delete the sink's obsolete metadata objects (in _commits) from the bucket: {}",
                          removed.error().text);
      return {};
    });
  }
  bool can_remove() const override { return can_remove_; }

  TaskResult<std::vector<std::string>> list(const std::string& directory, const std::string& after) override {
    const std::string prefix = directory + "/";
    HW_ASSIGN(auto listing, repeat([&] { return objects_->list(prefix, after.empty() ? "" : prefix + after); }));
    for (std::string& key : listing.keys) key.erase(0, prefix.size());
    return std::move(listing.keys);
  }

 private:
  // A symbolic link in the directory must not lead out of the worker's allowed paths.
  TaskResult<> check_allowed(const std::string& path) const {
    if (directory_.empty()) return {};
    const auto resolved = context_.files().resolve(directory_ + "/" + path);
    return resolved ? TaskResult<>() : fatal(resolved.error().text);
  }

  template <class Attempt>
  TaskResult<typename std::invoke_result_t<Attempt>::value_type> repeat(const Attempt& attempt) {
    for (;;) {
      auto outcome = attempt();
      is_reachable_ = outcome || outcome.error().kind != Error::Kind::unreachable;
      if (outcome || !outcome.error().is_retriable()) return or_fatal(std::move(outcome));
      const Error& error = outcome.error();
      HW_TRY(context_.back_off(error.text, Milliseconds(error.retry_after.ms())));
    }
  }

  std::unique_ptr<object_store::Store> objects_;
  TaskContext& context_;
  std::string directory_;
  bool is_reachable_ = true;
  bool can_remove_ = true;
};

}  // namespace

TaskResult<std::unique_ptr<storage::Store>> open_bucket(const Config& config, TaskContext& context) {
  if (const auto directory = local_bucket(config)) {
    HW_ASSIGN(const auto resolved, or_fatal(context.files().resolve(*directory)));
    auto files = object_store::open_directory(resolved);
    if (!files) return fatal("The bucket's directory must exist and be writable: " + files.error().text);
    return std::make_unique<Bucket>(std::move(*files), context, resolved);
  }
  HW_ASSIGN(auto options, or_fatal(access_options(config)));
  options.connection.is_cancelled = [&context] { return context.is_cancelled(); };
  return as_file_store(object_store::open_s3(std::move(options)), context);
}

TaskResult<std::unique_ptr<storage::Store>> as_file_store(StoreResult<std::unique_ptr<object_store::Store>> objects,
                                                          TaskContext& context) {
  if (!objects) return fatal(objects.error().text);
  return std::make_unique<Bucket>(std::move(*objects), context, "");
}

}  // namespace highwater::connect::s3

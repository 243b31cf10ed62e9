#include "common/object_store/threaded_store.h"

#include <mutex>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/store/store_threads.h"
#include "common/io/linux/wait.h"

namespace highwater::object_store {
namespace {

using io::StoreLane;
using io::StoreThreads;
using Kind = io::ObjectError::Kind;

static_assert(io::ObjectStore::get_bytes_max == Store::get_bytes_max);

// What the threads use. Thread-safe.
class Backend {
 public:
  Backend(ThreadedOptions options, const StoreThreads& threads) : options_(std::move(options)) {
    ConnectionOptions& connection = options_.connection;
    const std::stop_token stop = threads.cancellation();
    connection.is_cancelled = [stop] { return stop.stop_requested(); };
    connection.pause = [stop](Duration time) { return !io::wait_until(io::read_monotonic() + time, stop); };
    connection.on_progress = [activity = threads.activity()] { activity->note_progress(); };
    connection.is_abandoned = [activity = threads.activity()] { return activity->is_abandoned(); };
  }

  // Runs `request` on the store, and words its error.
  template <class T, class Request>
  io::ObjectResult<T> run(const std::string& key, Request request) {
    const StoreResult<Store*> opened = store();
    if (!opened) return std::unexpected(describe(key, opened.error()));
    StoreResult<T> result = request(**opened);
    if (!result) return std::unexpected(describe(key, result.error()));
    options_.connection.on_progress();  // for the queue, since a directory reports none itself
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }

  std::string name_of(std::string_view key) const {
    const bool is_masked = !options_.masked_prefix.empty() && key.starts_with(options_.masked_prefix);
    if (!is_masked) return options_.location + std::string(key);
    return options_.location + "<prefix>/" + std::string(key.substr(options_.masked_prefix.size()));
  }
  bool is_cancelled() const { return options_.connection.is_cancelled(); }

 private:
  StoreResult<Store*> store() {
    const std::scoped_lock lock(mutex_);
    if (store_ == nullptr) {
      HW_ASSIGN(store_, options_.open(options_.connection));
    }
    return store_.get();
  }

  io::ObjectError describe(const std::string& key, const Error& error) const {
    // A directory names the object by its path.
    const bool is_repeated = error.subject == key || (error.subject && !key.empty() && error.subject->ends_with(key));
    using Cause = io::ObjectError::Cause;
    const std::string text = name_of(key) + ": " + std::string(is_repeated ? error.reason() : error.text);
    if (error.is_archived()) return {Kind::refused, text + "; it is in an archive storage class", Cause::archived};
    if (error.is_locked()) return {Kind::refused, text + "; the bucket protects it from changes", Cause::locked};
    return {error.is_retriable() ? Kind::unavailable : Kind::refused,
            text + (options_.advise ? options_.advise(error) : ""),
            error.kind == Error::Kind::denied ? Cause::denied : Cause::other};
  }

  ThreadedOptions options_;
  std::mutex mutex_;
  std::unique_ptr<Store> store_;
};

// Used by one thread at a time. Once it has begun, its last owner must be a thread: the abort blocks.
struct Upload {
  Upload(std::shared_ptr<Backend> store, std::string object) : backend(std::move(store)), key(std::move(object)) {}
  ~Upload() {
    if (writer != nullptr && !backend->is_cancelled()) writer->abort();
  }
  Upload(const Upload&) = delete;
  Upload& operator=(const Upload&) = delete;

  template <class Step>
  io::ObjectResult<> run(Step step) {
    return backend->run<void>(key, [&](Store& store) -> StoreResult<> {
      if (writer == nullptr) {
        HW_ASSIGN(writer, store.open_writer(key));
      }
      return step();
    });
  }

  const std::shared_ptr<Backend> backend;
  const std::string key;
  std::unique_ptr<Writer> writer;  // null before the first step and after the last
};

class ThreadedWriter final : public io::ObjectWriter {
 public:
  ThreadedWriter(const std::shared_ptr<StoreThreads>& threads, std::shared_ptr<Upload> upload)
      : threads_(threads), upload_(std::move(upload)) {}
  ~ThreadedWriter() override {
    const auto threads = threads_.lock();
    if (threads == nullptr) return;
    threads->abandon(request_, "the upload was cancelled");
    threads->clean_up(StoreLane::write, [upload = std::move(upload_)] {});
  }
  ThreadedWriter(const ThreadedWriter&) = delete;
  ThreadedWriter& operator=(const ThreadedWriter&) = delete;

  io::Future<io::ObjectResult<>> append(std::vector<Slice> bytes) override {
    return call([upload = upload_, bytes = std::move(bytes)] {
      return upload->run([&]() -> StoreResult<> {
        for (const Slice& slice : bytes) HW_TRY(upload->writer->append(as_text(slice.view())));
        return {};
      });
    });
  }

  io::Future<io::ObjectResult<>> finish() override {
    return call([upload = upload_] {
      return upload->run([&]() -> StoreResult<> {
        HW_TRY(upload->writer->finish());
        upload->writer.reset();
        return {};
      });
    });
  }

 private:
  io::Future<io::ObjectResult<>> call(std::move_only_function<io::ObjectResult<>()> work) {
    const std::shared_ptr<StoreThreads> threads = threads_.lock();
    HW_CHECK(threads != nullptr);
    auto result =
        threads->call<void>(StoreLane::write, upload_->backend->name_of(upload_->key) + ": ", std::move(work));
    request_ = threads->last_id();
    return result;
  }

  std::weak_ptr<StoreThreads> threads_;  // the frame that owns a writer may be destroyed after the store
  std::shared_ptr<Upload> upload_;
  std::uint64_t request_ = 0;  // the latest
};

class ThreadedStore final : public io::ObjectStore {
 public:
  ThreadedStore(io::Reactor& reactor, ThreadedOptions options)
      : threads_(std::make_shared<StoreThreads>(
            reactor, options.timeout, options.advise ? options.advise({.cause = Error::Cause::no_progress}) : "",
            std::array{options.read_threads, options.write_threads, options.compute_threads})),
        backend_(std::make_shared<Backend>(std::move(options), *threads_)) {}

  io::Future<io::ObjectResult<Slice>> get(std::string key, std::uint64_t position, std::size_t size) override {
    HW_CHECK(size > 0 && size <= get_bytes_max);
    const Range range{position, size};
    return threads_->call<Slice>(
        StoreLane::read, subject(key), [backend = backend_, key, range]() -> io::ObjectResult<Slice> {
          HW_ASSIGN(auto bytes,
                    backend->run<std::optional<Slice>>(key, [&](Store& store) { return store.read(key, range); }));
          if (bytes) return std::move(*bytes);
          return std::unexpected(io::ObjectError{Kind::missing, backend->name_of(key) + ": the object does not exist"});
        });
  }

  std::unique_ptr<io::ObjectWriter> create(std::string key) override {
    return std::make_unique<ThreadedWriter>(threads_, std::make_shared<Upload>(backend_, std::move(key)));
  }

  io::Future<io::ObjectResult<>> remove(std::string key) override {
    return threads_->call<void>(StoreLane::write, subject(key), [backend = backend_, key] {
      return backend->run<void>(key, [&](Store& store) { return store.purge(key); });
    });
  }

  io::Future<io::ObjectResult<>> remove_finished(std::string key) override {
    return threads_->call<void>(StoreLane::write, subject(key), [backend = backend_, key] {
      return backend->run<void>(key, [&](Store& store) { return store.purge_finished(key); });
    });
  }

  io::Future<io::ObjectResult<io::ObjectListing>> list(std::string prefix, std::string after) override {
    auto work = [backend = backend_, prefix, after]() -> io::ObjectResult<io::ObjectListing> {
      HW_ASSIGN(Listing page, backend->run<Listing>(prefix, [&](Store& store) { return store.list(prefix, after); }));
      return io::ObjectListing{std::move(page.keys), page.is_complete, std::move(page.sizes), std::move(page.archived)};
    };
    return threads_->call<io::ObjectListing>(StoreLane::write, subject(prefix), std::move(work));
  }

  io::Future<io::ObjectResult<Slice>> compute(Computation work) override {
    return threads_->call<Slice>(StoreLane::compute, "", std::move(work));
  }

  std::string name_of(std::string_view key) const override { return backend_->name_of(key); }

 private:
  std::string subject(std::string_view key) const { return name_of(key) + ": "; }

  std::shared_ptr<StoreThreads> threads_;  // the only owner
  std::shared_ptr<Backend> backend_;
};

}  // namespace

std::unique_ptr<io::ObjectStore> make_threaded_store(io::Reactor& reactor, ThreadedOptions options) {
  return std::make_unique<ThreadedStore>(reactor, std::move(options));
}

}  // namespace highwater::object_store

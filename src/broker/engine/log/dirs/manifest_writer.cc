#include "broker/engine/log/dirs/manifest_writer.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/io/on_worker.h"

namespace highwater::engine {

namespace {

// The file is rewritten when it has doubled, and has grown by this much.
constexpr std::size_t manifest_growth_min = std::size_t{1} << 20;

struct ManifestRewrite {
  Slice old_text;
  std::string text = {};  // empty if the file is to stay

  void run() {
    const DirectoryManifest manifest = parse_directory_manifest(as_text(old_text.view()));
    if (manifest.replicas.broker_epoch.has_value() && !manifest.replicas.stop.has_value())
      text = directory_manifest_text(manifest.replicas, manifest.copies, clock_of_manifest(as_text(old_text.view())),
                                     manifest.damaged);
  }
};

}  // namespace

ManifestWriter::ManifestWriter(io::Reactor& reactor, std::string root)
    : reactor_(reactor), root_(std::move(root)), tasks_(reactor.ready()) {}

io::Future<io::IoStatus> ManifestWriter::append(const std::string& lines) {
  auto [promise, future] = reactor_.make_future<io::IoStatus>();
  queued_ += lines;
  waiters_.push_back(std::move(promise));
  resume();
  return std::move(future);
}

void ManifestWriter::release() {
  is_held_ = false;
  resume();
}

void ManifestWriter::resume() {
  if (!std::exchange(is_writing_, true)) tasks_.spawn(write_queued());
}

io::Task<void> ManifestWriter::write_queued() {
  while (!waiters_.empty() && !is_held_) {
    if (!is_offline_ && replaced_bytes_ != 0 && appended_bytes_ > std::max(replaced_bytes_, manifest_growth_min))
      co_await drop_outdated_lines();
    std::string lines = std::exchange(queued_, {});
    std::vector<io::Promise<io::IoStatus>> waiters = std::exchange(waiters_, {});
    appended_bytes_ += lines.size();
    io::IoStatus written = std::unexpected(io::IoError::other);
    if (!is_offline_) written = co_await append_to_replica_list(reactor_.files(), root_, std::move(lines));
    if (written.has_value() && !is_name_durable_) {
      written = co_await reactor_.files().sync_directory(root_);
      is_name_durable_ = written.has_value();
    }
    for (io::Promise<io::IoStatus>& waiter : waiters) waiter.complete(written);
  }
  is_writing_ = false;
}

// After a failure the file stays as it is, and the next attempt comes after as many bytes again.
io::Task<void> ManifestWriter::drop_outdated_lines() {
  appended_bytes_ = 0;
  auto text = co_await reactor_.files().read_file(join_path(root_, replica_list_name), replica_list_bytes_max);
  if (!text.has_value()) co_return;
  const auto rewrite = std::make_shared<ManifestRewrite>(ManifestRewrite{std::move(*text)});
  co_await io::on_worker(reactor_, rewrite, &ManifestRewrite::run);
  if (!rewrite->text.empty() && !is_offline_) (void)co_await replace(std::move(rewrite->text));
}

io::Task<io::IoStatus> ManifestWriter::replace(std::string text) {
  Slice content = Slice::copy_of(as_bytes(text));
  auto replaced = co_await reactor_.files().replace_file(join_path(root_, replica_list_name), std::move(content));
  replaced_bytes_ = text.size();
  appended_bytes_ = 0;
  is_name_durable_ = replaced.has_value();
  co_return replaced;
}

}  // namespace highwater::engine

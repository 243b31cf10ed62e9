// Follows a file like tail -F. A line ends with LF, CRLF or CR. The offset is the byte position after a line.
#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "connect/connectors/files/local/file_tasks.h"

namespace highwater::connect {
namespace {

constexpr std::size_t read_bytes = 256 << 10;
constexpr std::size_t max_line_bytes = 16 << 20;
constexpr Milliseconds idle_wait{100};
constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

class FileSource final : public SourceTask {
 public:
  FileSource(const Config& config, SourceContext& context)
      : context_(context),
        path_(config.text("file")),
        topic_(config.text("topic")),
        batch_size_(static_cast<std::size_t>(config.integer("batch.size"))),
        partition_(Json::object({{"filename", path_}})),
        position_(std::max<std::int64_t>(0, context.offset(partition_)["position"].as_int().value_or(0))),
        reported_(position_) {}

  TaskResult<> poll(SourceBatch& batch) override {
    if (!file_.valid()) return open_file(batch);
    take_lines(batch);
    if (batch.records.empty())
      if (auto more = read_more(batch); !more) return more;
    // The middle of a skipped line is no place to resume at.
    if (!is_skipping_ && std::exchange(reported_, position_) != position_)
      batch.offsets.push_back({partition_, Json::object({{"position", position_}})});
    batch.lag_bytes = std::max<std::int64_t>(0, size_ - position_);
    return {};
  }

 private:
  TaskResult<> open_file(SourceBatch& batch) {
    HW_ASSIGN(file_, open_allowed_file(context_, path_, O_RDONLY));
    context_.report_waiting(file_.valid() ? "" : fmt::format("The file {} does not exist yet", path_));
    if (!file_.valid()) batch.idle_time = idle_wait;
    return {};
  }

  std::string_view unread() const { return std::string_view(buffer_).substr(start_); }

  void consume(std::size_t count) {
    start_ += count;
    position_ += static_cast<std::int64_t>(count);
  }

  void add_line(SourceBatch& batch, std::string_view line) {
    if (std::exchange(is_skipping_, false)) return;
    Record& record = batch.records.emplace_back();
    record.topic = topic_;
    record.value = {Type::string, Value::string(line)};
  }

  void take_lines(SourceBatch& batch) {
    std::size_t line_feed = buffer_.find('\n', start_);
    while (batch.records.size() < batch_size_) {
      if (line_feed < start_) line_feed = buffer_.find('\n', start_);
      const std::size_t end = std::min(line_feed, std::string_view(buffer_).substr(0, line_feed).find('\r', start_));
      // After a final CR, an LF may still follow.
      if (end == std::string::npos || (end != line_feed && end + 1 == buffer_.size())) return;
      add_line(batch, unread().substr(0, end - start_));
      consume(end - start_ + (end + 1 == line_feed ? 2 : 1));
    }
  }

  TaskResult<> read_more(SourceBatch& batch) {
    if (auto skipped = skip_long_line(); !skipped) return skipped;
    struct stat facts{};
    if (::fstat(file_.get(), &facts) != 0) return file_error("read", path_, errno);
    size_ = facts.st_size;
    buffer_.erase(0, std::exchange(start_, 0));
    const std::size_t kept = buffer_.size();
    const std::int64_t from = position_ + static_cast<std::int64_t>(kept);
    if (size_ <= from) return at_end(batch, facts, from);
    buffer_.resize(kept + std::min(read_bytes, static_cast<std::size_t>(size_ - from)));
    const ssize_t count = ::pread(file_.get(), buffer_.data() + kept, buffer_.size() - kept, from);
    if (count < 0) return file_error("read", path_, errno);
    buffer_.resize(kept + static_cast<std::size_t>(count));
    if (position_ == 0 && (buffer_.starts_with("\xff\xfe") || buffer_.starts_with("\xfe\xff")))
      return fatal(fmt::format("The file {} is UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`", path_));
    if (position_ == 0 && buffer_.starts_with(utf8_mark)) consume(utf8_mark.size());
    take_lines(batch);
    return {};
  }

  TaskResult<> skip_long_line() {
    if (unread().size() <= max_line_bytes) return {};
    if (!std::exchange(is_skipping_, true)) {
      HW_TRY(context_.reject(
          fmt::format("The line at byte {} of {} is longer than {} bytes", position_, path_, max_line_bytes)));
    }
    consume(unread().size() - 1);
    return {};
  }

  TaskResult<> at_end(SourceBatch& batch, const struct stat& facts, std::int64_t read_end) {
    const bool is_truncated = size_ < read_end;
    if (!is_truncated && !is_replaced(path_, facts)) {
      batch.idle_time = idle_wait;
      return {};
    }
    context_.log().warn("The file {} was {}; reading it from its beginning", path_,
                        is_truncated ? "truncated" : "replaced");
    if (buffer_.ends_with('\r')) buffer_.pop_back();
    if (!buffer_.empty()) add_line(batch, buffer_);
    buffer_.clear();
    position_ = size_ = 0;
    is_skipping_ = false;
    return open_file(batch);
  }

  SourceContext& context_;
  std::string path_;
  std::string topic_;
  std::size_t batch_size_;
  Json partition_;
  std::int64_t position_;  // of buffer_[start_]
  std::int64_t reported_;
  std::int64_t size_ = 0;
  io::Descriptor file_;
  std::string buffer_;
  std::size_t start_ = 0;
  bool is_skipping_ = false;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_file_source(const Config& config, SourceContext& context) {
  return std::make_unique<FileSource>(config, context);
}

}  // namespace highwater::connect

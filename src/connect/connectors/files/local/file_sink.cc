// Appends whole lines with one write(2) per batch, so that several tasks can share a file.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "common/foundation/base/try.h"
#include "connect/api/value_text.h"
#include "connect/connectors/files/local/file_tasks.h"

namespace highwater::connect {
namespace {

class FileSink final : public SinkTask {
 public:
  FileSink(std::string path, SinkContext& context) : path_(std::move(path)), context_(context) {}

  TaskResult<> open_file() {
    HW_ASSIGN(file_, open_allowed_file(context_, path_, O_WRONLY | O_CREAT | O_APPEND));
    return {};
  }

  TaskResult<> put(std::span<Record> records) override {
    if (records.empty()) return {};
    if (lines_.empty()) {
      for (const Record& record : records) {
        append_java_text(lines_, record.value.value, record.value.schema);
        lines_ += '\n';
      }
    }
    HW_TRY(follow_rotation());
    return append();
  }

  TaskResult<> flush(kafka::Offsets& /*offsets*/) override { return sync(); }

 private:
  TaskResult<> follow_rotation() {
    struct stat facts{};
    if (::fstat(file_.get(), &facts) != 0) return file_error("write", path_, errno);
    if (facts.st_nlink > 0 && !is_replaced(path_, facts)) return {};
    HW_TRY(sync());
    return open_file();
  }

  TaskResult<> append() {
    is_dirty_ = true;
    for (std::size_t done = 0; done < lines_.size();) {
      if (const ssize_t written = ::write(file_.get(), lines_.data() + done, lines_.size() - done); written >= 0) {
        done += static_cast<std::size_t>(written);
        continue;
      }
      const TaskError error = file_error("write", path_, errno).error();
      const std::size_t complete = std::string_view(lines_).substr(0, done).rfind('\n') + 1;
      remove_partial_line(static_cast<off_t>(done - complete));
      lines_.erase(0, complete);
      return error.is_retriable() ? repeatable(error.text) : std::unexpected(error);
    }
    lines_.clear();
    return {};
  }

  // The whole line is written again. Nothing is removed if another writer has appended since.
  void remove_partial_line(off_t partial) {
    const off_t end = ::lseek(file_.get(), 0, SEEK_CUR);
    if (partial > 0 && end == ::lseek(file_.get(), 0, SEEK_END) && ::ftruncate(file_.get(), end - partial) != 0)
      context_.log().warn("The file {} ends with an incomplete line", path_);
  }

  TaskResult<> sync() {
    if (std::exchange(is_dirty_, false) && ::fdatasync(file_.get()) != 0) return file_error("write", path_, errno);
    return {};
  }

  std::string path_;
  SinkContext& context_;
  io::Descriptor file_;
  std::string lines_;  // of the current put(), until they are written
  bool is_dirty_ = false;
};

}  // namespace

TaskResult<std::unique_ptr<SinkTask>> start_file_sink(const Config& config, SinkContext& context) {
  auto sink = std::make_unique<FileSink>(config.text("file"), context);
  if (const auto opened = sink->open_file(); !opened) return std::unexpected(opened.error());
  return sink;
}

}  // namespace highwater::connect

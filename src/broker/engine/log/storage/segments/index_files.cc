#include "broker/engine/log/storage/segments/index_files.h"

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

io::Task<io::IoStatus> write_indexes(const LogState& state, Segment& segment) {
  HW_CHECK(segment.indexes_loaded());
  OpenFiles& files = state.shared.files;
  auto offsets = co_await files.write_file(segment.path(suffix::index), Slice::copy_of(segment.offsets.encode(0)));
  if (!offsets.has_value()) co_return offsets;
  auto times = co_await files.write_file(segment.path(suffix::time_index), Slice::copy_of(segment.times.encode(0)));
  if (!times.has_value()) co_return times;
  ++state.disk.progress;
  if (segment.has_aborted_file()) {
    auto aborted = co_await files.write_file(segment.path(suffix::txn_index), Slice::copy_of(segment.aborted.encode()));
    if (!aborted.has_value()) co_return aborted;
    segment.aborted_on_disk = true;
  }
  auto named = co_await files.sync_directory(state.directory);
  if (named.has_value()) segment.indexes_are_saved();
  co_return named;
}

}  // namespace highwater::engine

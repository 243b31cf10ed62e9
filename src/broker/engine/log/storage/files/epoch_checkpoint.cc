#include "broker/engine/log/storage/files/epoch_checkpoint.h"

#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/replace_latest.h"

namespace highwater::engine {

io::NewFile epochs_file(const LogState& state) {
  return {join_path(state.directory, epoch_checkpoint_name),
          Slice::copy_of(as_bytes(state.admission.epochs().checkpoint_text()))};
}

io::Task<io::IoStatus> save_epochs(LogState& state) {
  if (!state.has_unsaved_epochs) co_return io::IoStatus{};
  state.has_unsaved_epochs = false;
  const auto make = [&state] { return epochs_file(state); };
  auto replaced = co_await replace_latest(state.shared.files, state.directory, make);
  if (replaced.has_value()) {
    state.has_epochs_file = true;
  } else {
    state.has_unsaved_epochs = true;
  }
  co_return replaced;
}

// The first leader epoch begins at the log's start, which decides when the two checkpoints of the start disagree.
// Nothing waits for this write, so the epochs count as unsaved until it has ended.
io::Task<void> record_start(LogState& state) {
  io::NewFile file = epochs_file(state);
  const auto written = co_await state.shared.files.file_system().replace_file(std::move(file.path), file.content);
  if (!written.has_value()) co_return;
  state.has_epochs_file = true;
  if (as_text(file.content.view()) == state.admission.epochs().checkpoint_text()) state.has_unsaved_epochs = false;
}

io::Task<io::IoStatus> remove_epochs_file(LogState& state) {
  state.has_epochs_file = false;
  auto removed = co_await state.shared.files.file_system().remove(join_path(state.directory, epoch_checkpoint_name));
  if (removed.has_value()) removed = co_await state.shared.files.sync_directory(state.directory);
  state.has_unsaved_epochs = true;
  co_return removed;
}

}  // namespace highwater::engine

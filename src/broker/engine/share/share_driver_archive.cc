// How a ShareDriver has its dead letters written. It retries without end: a record is archived only after that.
#include <fmt/format.h>

#include <utility>

#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/share/dead_letter_writer.h"
#include "broker/engine/share/share_driver.h"
#include "common/foundation/base/retry.h"

namespace highwater::engine {
namespace {

constexpr Retry::Delays dead_letter_delays{Duration::from_ms(50), Duration::from_seconds(5)};
constexpr std::int32_t silent_dead_letter_failures = 4;  // a new topic or leader causes a few
constexpr Duration dead_letters_stuck_after = Duration::from_seconds(5);

}  // namespace

// From this core's metadata, not the caller's: locks also expire while no request arrives.
void ShareDriver::update_dead_letter_setting() {
  const metadata::MetadataImage& image = *deps_.image;
  if (state_ && std::exchange(image_offset_, image.offset()) != image.offset())
    state_->set_dead_letters({.has_topic = share::has_dead_letter_topic(image, key_.group)});
}

io::Task<void> ShareDriver::write_dead_letters([[maybe_unused]] std::shared_ptr<ShareDriver> self) {
  is_archiving_ = true;
  archiving_progressed_ = deps_.reactor.now();
  share::DeadLetterSizing sizing;
  Retry retry(dead_letter_delays);
  for (Duration delay; state_->has_due_dead_letters();) {
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + delay);
    bool is_current = true;
    if ((users_.empty() || is_loading_) && retry.failures() > 0 && check_leadership())
      is_current = co_await confirm_state();
    if (!check_leadership()) break;
    if (!is_current) continue;
    DeadLetterWriter::Request request{key_, state_->due_dead_letters(sizing.records_max()), sizing};
    const DeadLetterWriter::Outcome outcome = co_await deps_.dead_letters.attempt(std::move(request));
    sizing = outcome.sizing;
    obstacle_ = outcome.obstacle;
    if (outcome.finished.empty()) {
      delay = retry.next_delay();
      if (retry.failures() > silent_dead_letter_failures)
        deps_.dead_letters.warn(DeadLetterWriter::Warning::pending, key_,
                                fmt::format("{} records are waiting to be written to the dead-letter topic. {}",
                                            state_->records_archiving(), outcome.explanation));
      continue;
    }
    retry.reset();
    delay = {};
    archiving_progressed_ = deps_.reactor.now();
    state_->archive(outcome.finished);
    after_change();
  }
  is_archiving_ = false;
  after_change();
}

bool ShareDriver::has_stuck_dead_letters() const {
  return is_archiving_ && obstacle_ != share::DeadLetterObstacle::none &&
         deps_.reactor.now() - archiving_progressed_ >= dead_letters_stuck_after;
}

// While the group has no members, its offsets may be reset or deleted. The driver retires if they were. The epoch alone
// does not tell, because it starts again in a group of the same name.
io::Task<bool> ShareDriver::confirm_state() {
  const Offset archiving = state_->first_archiving();
  const share_state::Read operation{loaded_epoch_};
  const share_state::Outcome stored = co_await deps_.persister.call(key_, operation);
  if (stored.error == api::ErrorCode::coordinator_not_available) co_return false;
  const bool is_same = stored.error == api::ErrorCode::none && stored.state_epoch == state_epoch_ &&
                       state_->is_stored_as(stored, archiving);
  if (!is_same) retire();
  co_return is_same;
}

io::Task<void> ShareDriver::confirm_for_member([[maybe_unused]] std::shared_ptr<ShareDriver> self) {
  is_loading_ = true;
  const bool is_current = co_await confirm_state();
  is_loading_ = false;
  if (!is_current) co_return retire();
  for (ShareWaiter* waiter : waiters_) waiter->wake();
  after_change();
}

}  // namespace highwater::engine

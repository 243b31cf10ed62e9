// What the consumer's loop has fetched and what it wants to tell, until the program calls poll(). The loop puts in, the
// program's threads take out. Positions are those of the program: behind the last record that it was given.
#pragma once

#include <highwater/client.h>

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "client/consumer/consumer.h"
#include "client/consumer/fetched_records.h"
#include "foundation/compress/context_shelf.h"

namespace highwater::kafka {

// A change of a group's partitions: the loop waits until the program has heard of it.
struct Change {
  Partitions assigned;
  Partitions revoked;
  Partitions lost;
};

class Intake {
 public:
  // The loop is to be told with the first room after `bytes_max` were waiting.
  Intake(std::size_t records_max, std::size_t bytes_max) : records_max_(records_max), bytes_max_(bytes_max) {}
  Intake(const Intake&) = delete;
  Intake& operator=(const Intake&) = delete;

  // -- The loop's side.
  // False: the program has enough records waiting. It tells the loop when there is room again.
  bool put(std::vector<client::FetchedBatches> fetched);
  // A partition that is read from now on; without an offset, its position is not known yet.
  void begin(const Partition& partition, Offset position);
  void end(const Partition& partition);
  // Forgets what was fetched of the partition, which goes on elsewhere.
  void move(const Partition& partition, Offset position);
  void know_position(const Partition& partition, Offset position);
  std::vector<Partition> unknown_positions();
  void tell(Change change);
  bool is_told();  // the program has heard of the last change
  void fail(Error error);
  void set_trouble(std::optional<Error> trouble);
  // The positions that the program has done with, as far as they are not committed yet.
  Offsets done();
  void committed(const Offsets& offsets);
  std::uint64_t polls();  // rises with every poll(), and while one waits

  // -- The program's side.
  struct Taken {
    std::vector<Received> records;
    std::vector<Slice> frames;  // that the records lie in
    std::vector<Slice> copies;  // of what was compressed; the last one has `copy_left` bytes left
    std::size_t copy_left = 0;
    std::deque<std::vector<Header>> headers;
    std::deque<std::string> topics;
  };
  enum class Ending : std::uint8_t { records, change, error, nothing };
  // Waits for whatever comes first. After `change`, change() and change_heard() follow, and the next poll.
  Ending poll(Instant deadline, Taken& taken);
  // With a new poll() the program has done with all that it was given before.
  void begin_poll();
  void end_poll();
  Change change();
  void change_heard();
  Error error();
  void wake();
  void close();
  bool is_closed();
  // Whether the loop waits for room that is there now.
  bool owes_news();
  std::optional<Error> trouble();
  Partitions assignment();
  std::optional<Offset> position(const Partition& partition);
  // Waits until the position is known; nothing when the time is over, or the partition is not assigned.
  std::optional<Offset> wait_for_position(const Partition& partition, Duration limit);
  Offsets given();

 private:
  struct Opened {
    explicit Opened(client::FetchedBatches batches, compress::ContextShelf& shelf)
        : fetched(std::move(batches)), records(fetched, &shelf) {}
    client::FetchedBatches fetched;
    client::FetchedRecords records;
    const std::string* topic = nullptr;  // in what is being taken
    bool frame_kept = false;             // there too
    Offset next = no_offset;
  };

  void forget(const Partition& partition);
  void take(Taken& taken);
  // False when there are no more of the opened batches.
  bool take_opened(Taken& taken);
  void append(Taken& taken, const client::FetchedRecord& record);
  static std::string_view keep(Taken& taken, ByteView bytes);

  std::size_t records_max_;
  std::size_t bytes_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  compress::ContextShelf shelf_;
  std::deque<client::FetchedBatches> fetched_;
  std::unique_ptr<Opened> opened_;
  std::size_t bytes_ = 0;
  bool loop_waits_ = false;
  std::map<Partition, Offset> given_;  // assigned partitions; no_offset while the position is not known
  Offsets done_;
  Offsets committed_;
  std::vector<Partition> given_last_;  // by the last poll
  std::optional<Change> change_;
  std::deque<Error> errors_;
  std::optional<Error> trouble_;
  std::uint64_t polls_ = 0;
  bool polling_ = false;
  bool woken_ = false;
  bool closed_ = false;
};

}  // namespace highwater::kafka

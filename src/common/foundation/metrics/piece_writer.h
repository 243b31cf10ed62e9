// Produces a scrape in pieces, so that its text is never in memory whole. The format wants the samples of a metric
// together, while their sources write them object by object, and often under a lock. So the sources run once for each
// piece, and only the samples of the next few metrics are kept.
//
//   for (PieceWriter pieces(1 << 20); !pieces.is_done();) send(pieces.next(write_metrics));
#pragma once

#include <cstddef>
#include <string>

#include "common/foundation/metrics/text_writer.h"

namespace highwater::metrics {

class PieceWriter {
 public:
  // Only a piece with a single metric has more bytes of samples.
  explicit PieceWriter(std::size_t piece_bytes) : piece_bytes_(piece_bytes) {}

  template <class Write>
  std::string next(const Write& write) {
    writer_.pieces_ = this;
    write(writer_);
    return finish_piece();
  }
  bool is_done() const { return is_done_; }

 private:
  friend class Family;
  bool includes(const std::string& name) const { return name >= first_ && (end_.empty() || name < end_); }
  std::string finish_piece();
  void on_sample(std::size_t bytes);

  std::size_t piece_bytes_;
  TextWriter writer_;
  // The piece has the metrics from first_ to before end_, by name. An empty end_ stands for all.
  std::string first_;
  std::string end_;
  std::size_t bytes_ = 0;  // of the samples in writer_
  bool is_done_ = false;
};

}  // namespace highwater::metrics

#include "common/foundation/metrics/piece_writer.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace highwater::metrics {
namespace {

void write_objects(TextWriter& out) {
  Family& held = out.gauge("m", "Is written through one reference.");
  for (int object = 0; object < 100; ++object) {
    const Labels labels{{"object", std::to_string(object)}};
    held.add(labels, object);
    for (const char* name : {"z", "a", "q", "b"}) out.counter(name, "Help.").add(labels, object);
    if (object == 99) out.histogram("c", "Begins late.").add(labels, Histogram());
  }
  out.gauge("unused", "Has no samples.");
}

}  // namespace

TEST_CASE("the pieces of a scrape are its whole text, and none is larger than its limit or one metric") {
  constexpr std::size_t metric_bytes = 2000;
  TextWriter whole;
  write_objects(whole);
  for (std::size_t limit = 0; limit < 12'000; limit += 500) {
    std::string text;
    for (PieceWriter pieces(limit); !pieces.is_done();) {
      const std::string piece = pieces.next(write_objects);
      CHECK(piece.size() <= std::max(limit, metric_bytes) + 300);
      text += piece;
    }
    CHECK(text == whole.text());
  }
}

}  // namespace highwater::metrics

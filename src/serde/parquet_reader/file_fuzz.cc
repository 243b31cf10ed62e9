// An input is read as a Parquet file.
#include "serde/parquet_reader/test_files.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

using namespace parquet_reader;

static void run(ByteView input) {
  // A few bytes can state billions of rows.
  int left = 1000;
  static_cast<void>(read_all(as_text(input), [&](auto) { return --left > 0 ? Result<void>() : failure("enough"); }));
}

static std::vector<Input> seeds() {
  std::vector<Input> inputs;
  for (const Codec codec : {Codec::uncompressed, Codec::snappy, Codec::gzip, Codec::zstd}) {
    const std::string file = sample_file(40, {.codec = codec, .page_rows = 15});
    inputs.emplace_back(file.begin(), file.end());
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz

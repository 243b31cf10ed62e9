#include "client/producer/partitioner_guess.h"

#include <doctest/doctest.h>

namespace highwater::client {

TEST_CASE("a key that two clients have placed differently contradicts every partitioner") {
  constexpr std::int32_t count = 1'000;
  // Where Java's client, librdkafka and Sarama put the key.
  for (const std::int32_t partition : {281, 937, 28}) {
    PartitionerGuess guess;
    guess.note("key", partition, count);
    CHECK((guess.may_be_one() && guess.may_be_java() == (partition == 281)));
    guess.note("key", partition == 281 ? 937 : 281, count);
    CHECK(!guess.may_be_one());
  }
}

}  // namespace highwater::client

#include "client/cluster/errors.h"

#include <doctest/doctest.h>

#include <fstream>
#include <map>
#include <string>

namespace highwater::client {
namespace {

using api::ApiKey;
using api::ErrorCode;

// The fixture is the output of tests/broker/interop/java/ErrorClasses.java; `make interop` compares the two.
TEST_CASE("every error code is classified like its exception in the Java client") {
  const std::map<std::string, ErrorAction> actions = {{"None", ErrorAction::none},
                                                      {"InvalidMetadata", ErrorAction::refresh_metadata},
                                                      {"RefreshRetriable", ErrorAction::find_coordinator},
                                                      {"Retriable", ErrorAction::retry},
                                                      {"Final", ErrorAction::fail}};
  std::ifstream lines(HIGHWATER_FIXTURES "/java_error_classes.txt");
  int count = 0;
  std::int16_t number = 0;
  for (std::string name, kind; lines >> number >> name >> kind; ++count) {
    CAPTURE(name);
    const ErrorCode code = api::error_from_wire(number);
    CHECK(classify(code) == actions.at(kind));
    for (const ApiKey key : {ApiKey::produce, ApiKey::init_producer_id, ApiKey::add_partitions_to_txn,
                             ApiKey::add_offsets_to_txn, ApiKey::txn_offset_commit, ApiKey::end_txn})
      CHECK(is_retriable(classify(key, code)) == is_retriable(actions.at(kind)));
  }
  CHECK(count == api::highest_error_code - api::lowest_error_code + 1);
}

TEST_CASE("no error of any API counts as success, except a duplicate batch") {
  for (std::int16_t key = 0; key < 100; ++key) {
    for (std::int16_t number = -5; number < 200; ++number) {
      const ErrorCode code = api::error_from_wire(number);
      const bool duplicate =
          static_cast<ApiKey>(key) == ApiKey::produce && code == ErrorCode::duplicate_sequence_number;
      CHECK((classify(static_cast<ApiKey>(key), code) == ErrorAction::none) == (number == 0 || duplicate));
    }
  }
}

TEST_CASE("the same error means different things to different requests") {
  CHECK(classify(ApiKey::produce, ErrorCode::corrupt_message) == ErrorAction::retry);
  CHECK(classify(ApiKey::fetch, ErrorCode::corrupt_message) == ErrorAction::fail);
  CHECK(classify(ApiKey::produce, ErrorCode::invalid_producer_epoch) == ErrorAction::abort);
  CHECK(classify(ApiKey::end_txn, ErrorCode::invalid_producer_epoch) == ErrorAction::fatal);
  CHECK(classify(ApiKey::txn_offset_commit, ErrorCode::fenced_instance_id) == ErrorAction::abort);
  CHECK(classify(ApiKey::heartbeat, ErrorCode::fenced_instance_id) == ErrorAction::fatal);
  const ClientError lost = ClientError::of(link::LinkError::disconnected);
  CHECK(classify(ApiKey::list_offsets, lost) == ErrorAction::refresh_metadata);
  CHECK(classify(ApiKey::offset_fetch, lost) == ErrorAction::find_coordinator);
  CHECK(classify(ApiKey::metadata, ClientError::of(link::LinkError::authentication)) == ErrorAction::fail);
}

}  // namespace
}  // namespace highwater::client

#include "common/machines/configs/restore_keys.h"

#include <doctest/doctest.h>

#include <string>

namespace highwater::configs {
namespace {

const RestoredTopic restored_orders{Uuid::from_halves(7, 7), 99, 1'000'000, 5'000};

ConfigMap restore_settings() {
  ConfigMap settings{{"remote.storage.enable", "true"}};
  add_restored_topic(restored_orders, settings);
  return settings;
}

TEST_CASE("the keys of a restore leave the other settings, and hold any number of epochs") {
  RestoredLog log{100, 1'000'000, {}};
  for (Epoch epoch = 0; epoch < 10'000; ++epoch) log.epochs.emplace_back(epoch, 100 + epoch * 50);
  ConfigMap settings = restore_settings();
  add_restored_log(1, log, settings);
  add_restored_log(10, {40, 40, {}}, settings);
  const auto keys = extract_restore_keys(settings);
  REQUIRE(keys.has_value());
  CHECK(settings.size() == 1);
  CHECK(keys->size() > 3);
  for (const auto& entry : *keys) CHECK(entry.second.size() <= 32'767);
  CHECK(parse_restored_topic(keys->at("highwater.restore")) == restored_orders);
  CHECK(find_restored_log(*keys, 1) == log);
  CHECK(find_restored_log(*keys, 10) == RestoredLog{40, 40, {}});
  CHECK_FALSE(find_restored_log(*keys, 0).has_value());
}

TEST_CASE("a restore is refused unless its logs could exist") {
  for (const char* log : {"", "5", "9 5", "-1 5", "0 5", "0 5 0 1", "0 5 0 0 0 2", "0 5 0 0 1 0", "0 5 0 0 1 5",
                          "0 5 1000000 0", "0 5 0 0 1", "0 9223372036854775807 0 0", "5 5 0 5"}) {
    CAPTURE(log);
    ConfigMap settings = restore_settings();
    settings["highwater.restore.0.0"] = log;
    CHECK_FALSE(extract_restore_keys(settings).has_value());
  }
  for (const char* key : {"highwater.restore.0", "highwater.restore.0.1", "highwater.restored", "highwater.restore"}) {
    CAPTURE(key);
    ConfigMap settings = restore_settings();
    settings[key] = "5 5";
    CHECK_FALSE(extract_restore_keys(settings).has_value());
  }
  ConfigMap not_tiered = restore_settings();
  not_tiered.erase("remote.storage.enable");
  CHECK_FALSE(extract_restore_keys(not_tiered).has_value());
}

}  // namespace
}  // namespace highwater::configs

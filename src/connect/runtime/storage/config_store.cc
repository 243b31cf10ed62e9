#include "connect/runtime/storage/config_store.h"

#include "common/foundation/base/try.h"

namespace highwater::connect {

Result<void> ConfigStore::start(Listener listener) {
  return log_->start([this, listener = std::move(listener)](std::string_view key, std::optional<std::string_view> value,
                                                            std::int64_t offset) -> Result<void> {
    {
      const std::lock_guard lock(mutex_);
      HW_TRY(state_.apply(key, value, offset));
    }
    if (!log_->ready()) return {};
    if (key.starts_with(logger_key_prefix) && value)
      listener.on_log_level(key.substr(logger_key_prefix.size()), Json::parse(*value).value_or(Json())["level"].text());
    listener.on_change();
    return {};
  });
}

ConnectorPtr ConfigStore::find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  return state_.find(name);
}

ConfigStore::Snapshot ConfigStore::snapshot() const {
  const std::lock_guard lock(mutex_);
  return {state_.connectors(), state_.offset()};
}

std::int64_t ConfigStore::offset() const {
  const std::lock_guard lock(mutex_);
  return state_.offset();
}

}  // namespace highwater::connect

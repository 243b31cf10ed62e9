// The transforms that route and drop records, the predicates, and the tables of both.
#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/runtime/transforms/fields.h"
#include "connect/runtime/transforms/rewriter.h"
#include "serde/datetime/date_pattern.h"

namespace highwater::connect {
namespace {

class Filter final : public Transform {
 public:
  explicit Filter(Config& /*config*/) {}
  Result<Verdict> apply(Record& /*record*/) override { return Verdict::drop; }
};

class RegexRouter final : public Transform {
 public:
  explicit RegexRouter(Config& config) : topics_(config, "regex", "replacement") {}

  Result<Verdict> apply(Record& record) override {
    HW_ASSIGN(auto routed, topics_.rewrite(record.topic));
    if (routed) record.topic = std::move(*routed);
    return Verdict::keep;
  }

 private:
  Rewriter topics_;
};

class TimestampRouter final : public Transform {
 public:
  explicit TimestampRouter(Config& config)
      : format_(config.text("topic.format")),
        pattern_(datetime::DatePattern::compile(config.text("timestamp.format"), datetime::Dialect::simple_date)) {
    if (!pattern_) config.reject("timestamp.format", pattern_.error().text);
  }

  Result<Verdict> apply(Record& record) override {
    if (!record.timestamp) return failure("the record has no timestamp");
    record.topic = replace_all(replace_all(format_, "${topic}", record.topic), "${timestamp}",
                               pattern_->format(*record.timestamp));
    return Verdict::keep;
  }

 private:
  std::string format_;
  Result<datetime::DatePattern> pattern_;
};

class RecordIsTombstone final : public Predicate {
 public:
  explicit RecordIsTombstone(Config& /*config*/) {}
  Result<bool> test(const Record& record) override { return record.value.value.is_null(); }
};

class HasHeaderKey final : public Predicate {
 public:
  explicit HasHeaderKey(Config& config) : key_(config.text("name")) {}
  Result<bool> test(const Record& record) override {
    return std::ranges::count(record.headers, key_, &Header::key) > 0;
  }

 private:
  std::string key_;
};

class TopicNameMatches final : public Predicate {
 public:
  explicit TopicNameMatches(Config& config) : regex_(read_regex(config, "pattern")) {}
  Result<bool> test(const Record& record) override { return regex_->matches(record.topic); }

 private:
  std::optional<Regex> regex_;
};

template <class T>
std::unique_ptr<Predicate> create_predicate(Config& config) {
  return std::make_unique<T>(config);
}

std::vector<TransformClass> list_transforms() {
  std::vector<TransformClass> classes{
      {"org.apache.kafka.connect.transforms.Filter", {}, create_transform<Filter>},
      {"org.apache.kafka.connect.transforms.RegexRouter",
       {{"regex", KeyType::string, required, "Regex that must match the whole topic name."},
        {"replacement", KeyType::string, required, "The new topic, with $1 for the first group."}},
       create_transform<RegexRouter>},
      {"org.apache.kafka.connect.transforms.TimestampRouter",
       {{"topic.format", KeyType::string, "${topic}-${timestamp}", "The new topic."},
        {"timestamp.format", KeyType::string, "yyyyMMdd", "The SimpleDateFormat pattern of the timestamp, in UTC."}},
       create_transform<TimestampRouter>}};
  add_structure_transforms(classes);
  add_conversion_transforms(classes);
  add_header_transforms(classes);
  add_change_event_transforms(classes);
  add_debezium_transform(classes);
  add_kafka_metadata_transform(classes);
  add_logical_table_router(classes);
  add_content_transforms(classes);
  add_outbox_router(classes);
  std::ranges::sort(classes, {}, &TransformClass::name);
  return classes;
}

}  // namespace

const std::vector<TransformClass>& transform_classes() {
  static const std::vector<TransformClass> classes = list_transforms();
  return classes;
}

const std::vector<PredicateClass>& predicate_classes() {
  static const std::vector<PredicateClass> classes{
      {"org.apache.kafka.connect.transforms.predicates.HasHeaderKey",
       {{"name", KeyType::string, required, "The key of the header."}},
       create_predicate<HasHeaderKey>},
      {"org.apache.kafka.connect.transforms.predicates.RecordIsTombstone", {}, create_predicate<RecordIsTombstone>},
      {"org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
       {{"pattern", KeyType::string, required, "A Java regular expression for the whole topic."}},
       create_predicate<TopicNameMatches>}};
  return classes;
}

}  // namespace highwater::connect

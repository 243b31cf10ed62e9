#include <utility>

#include "serde/avro/binary.h"
#include "serde/avro/matching.h"
#include "serde/avro/resolution.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::avro {
namespace {

enum class Change : std::uint8_t { refuse, copy, to_float, symbol, from_union, to_union, record, items };

struct Rule {
  struct Part {
    const Rule* rule = nullptr;  // null: skip the field
    std::size_t position = 0;    // of the reader's field or branch
  };

  const Node* reader = nullptr;
  const Node* writer = nullptr;
  Change change = Change::refuse;
  std::vector<Part> parts;           // for each of the writer's fields or branches, or one
  std::vector<std::size_t> missing;  // the reader's fields that take their default
  bool is_in_order = true;           // the reader's fields are the written ones in their order, then the missing
};

// Works through a queue, since recursive types can pair up to any depth.
class RulePlanner {
 public:
  explicit RulePlanner(std::deque<Rule>& rules) : rules_(rules) {}

  bool plan(const Node& reader, const Node& writer) {
    rule_for(reader, writer);
    for (std::size_t i = 0; i < rules_.size() && work_ <= max_matching_work; ++i) complete(rules_[i]);
    return work_ <= max_matching_work;
  }

 private:
  const Rule* rule_for(const Node& reader, const Node& writer) {
    const Rule*& rule = known_[{&reader, &writer}];
    if (rule != nullptr) return rule;
    work_ += 4;
    return rule = &rules_.emplace_back(Rule{&reader, &writer});
  }

  void complete(Rule& rule) {
    const Node& reader = *rule.reader;
    const Node& writer = *rule.writer;
    work_ += matching_work(reader, writer);
    if (writer.kind == Kind::union_of) {
      rule.change = Change::from_union;
      for (const Node* branch : writer.branches) rule.parts.push_back({rule_for(reader, *branch)});
    } else if (reader.kind == Kind::union_of) {
      choose_branch(rule);
    } else if (is_promotion(reader.kind, writer.kind)) {
      rule.change = is_float(reader.value_type) ? Change::to_float : Change::copy;
    } else if (reader.kind != writer.kind || reader.size != writer.size) {
      rule.change = Change::refuse;
    } else if (reader.kind == Kind::record) {
      match_fields(rule);
    } else if (reader.item != nullptr) {
      rule.change = Change::items;
      rule.parts = {{rule_for(*reader.item, *writer.item)}};
    } else if (names_match(reader, writer)) {
      rule.change = reader.kind == Kind::enumeration ? Change::symbol : Change::copy;
    }
  }

  void choose_branch(Rule& rule) {
    const auto candidates = branches_.candidates(*rule.reader, *rule.writer);
    work_ += candidates.size();
    if (candidates.empty()) return;
    rule.change = Change::to_union;
    rule.parts = {{rule_for(*rule.reader->branches[candidates[0]], *rule.writer), candidates[0]}};
  }

  void match_fields(Rule& rule) {
    rule.change = Change::record;
    rule.parts.resize(rule.writer->fields.size());
    std::size_t previous = 0;
    for (std::size_t i = 0; i < rule.reader->fields.size(); ++i) {
      const RecordField& field = rule.reader->fields[i];
      const auto written = writer_field(field, *rule.writer);
      if (!written || rule.parts[*written].rule != nullptr) {
        rule.missing.push_back(i);
        continue;
      }
      rule.parts[*written] = {rule_for(*field.type, *rule.writer->fields[*written].type), i};
      if (*written < previous || !rule.missing.empty()) rule.is_in_order = false;
      previous = *written;
    }
  }

  std::deque<Rule>& rules_;
  std::map<std::pair<const Node*, const Node*>, const Rule*> known_;
  BranchFinder branches_;
  std::size_t work_ = 0;
};

class Rewriter {
 public:
  Rewriter(std::string_view payload, std::string& out)
      : in_(payload), out_(out), limit_(out.size() + max_output_bytes) {}

  Result<void> rewrite(const Rule& rule, std::size_t depth) {
    switch (rule.change) {
      case Change::refuse:
        break;
      case Change::copy: {
        const char* start = in_.position();
        in_.skip(*rule.writer, depth);
        out_.append(start, in_.position());
        return status();
      }
      case Change::to_float:
        rule.reader->kind == Kind::float32 ? promote<float>(*rule.writer) : promote<double>(*rule.writer);
        return status();
      case Change::symbol:
        return rewrite_symbol(*rule.reader, *rule.writer);
      case Change::from_union: {
        const std::size_t index = in_.read_index(rule.parts.size());
        return in_.failed() ? status() : rewrite(*rule.parts[index].rule, depth);
      }
      case Change::to_union:
        write_count(out_, rule.parts[0].position);
        return rewrite(*rule.parts[0].rule, depth);
      case Change::record:
        return rewrite_record(rule, depth);
      case Change::items:
        return rewrite_items(rule, depth);
    }
    return record_error("the reader's " + rule.reader->full_name + " cannot read the writer's " +
                        rule.writer->full_name);
  }

 private:
  Result<void> status() const { return in_.failed() ? in_.error() : Result<void>(); }

  template <class Float>
  void promote(const Node& writer) {
    write_float(out_,
                writer.kind == Kind::float32 ? Float{in_.read_float<float>()} : static_cast<Float>(in_.read_long()));
  }

  Result<void> rewrite_symbol(const Node& reader, const Node& writer) {
    const std::size_t written = in_.read_index(writer.symbols.size());
    if (in_.failed()) return in_.error();
    auto index = reader.position(writer.symbols[written]);
    if (!index) index = reader.default_symbol;
    if (!index) return record_error("the reader's enum " + reader.full_name + " lacks the symbol and has no default");
    write_count(out_, *index);
    return {};
  }

  Result<void> rewrite_items(const Rule& rule, std::size_t depth) {
    std::size_t index = 0;
    for (std::size_t count = in_.enter(depth) ? in_.read_block() : 0; count > 0; count = in_.read_block()) {
      write_count(out_, count);
      for (; count > 0; --count, ++index) {
        if (rule.writer->kind == Kind::map) write_bytes(out_, in_.read_bytes());
        if (auto done = rewrite(*rule.parts[0].rule, depth + 1); !done)
          return in_element(index, std::move(done.error()));
      }
    }
    out_ += '\0';
    return status();
  }

  // The fields are written as they come and then put in the reader's order.
  Result<void> rewrite_record(const Rule& rule, std::size_t depth) {
    if (!in_.enter(depth, rule.parts.size() + rule.missing.size())) return in_.error();
    const std::size_t start = out_.size();
    std::vector<std::pair<std::size_t, std::size_t>> spans(rule.is_in_order ? 0 : rule.reader->fields.size());
    const auto note = [&](std::size_t position, std::size_t begin) {
      if (!rule.is_in_order) spans[position] = {begin - start, out_.size() - begin};
    };
    for (std::size_t i = 0; i < rule.parts.size(); ++i) {
      const Rule::Part& part = rule.parts[i];
      const std::size_t begin = out_.size();
      if (part.rule == nullptr) in_.skip(*rule.writer->fields[i].type, depth + 1);
      auto done = part.rule == nullptr ? status() : rewrite(*part.rule, depth + 1);
      if (!done) return in_field(rule.writer->fields[i].name, std::move(done.error()));
      if (part.rule != nullptr) note(part.position, begin);
    }
    for (const std::size_t position : rule.missing) {
      const RecordField& field = rule.reader->fields[position];
      if (!field.default_bytes)
        return in_field(field.name, record_error("it is missing and has no valid default").error());
      if (out_.size() > limit_) return output_too_large();
      out_ += *field.default_bytes;
      note(position, out_.size() - field.default_bytes->size());
    }
    if (rule.is_in_order) return {};
    const std::string written = out_.substr(start);
    out_.resize(start);
    for (const auto& [offset, size] : spans) out_.append(written, offset, size);
    return {};
  }

  Reader in_;
  std::string& out_;
  std::size_t limit_;
};

}  // namespace

struct Resolver::Plan {
  std::deque<Rule> rules;
};

Result<Resolver> Resolver::create(const AvroSchema& reader, const AvroSchema& writer) {
  auto plan = std::make_shared<Plan>();
  if (!RulePlanner(plan->rules).plan(reader.root(), writer.root())) {
    return schema_error("the reader's and the writer's schemas have too many combinations of types to be resolved");
  }
  Resolver resolver;
  resolver.plan_ = std::move(plan);
  return resolver;
}

Result<void> Resolver::resolve(std::string_view payload, std::string& out) const {
  return Rewriter(payload, out).rewrite(plan_->rules.front(), 0);
}

}  // namespace highwater::serde::avro

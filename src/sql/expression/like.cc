#include "sql/expression/operators.h"
#include "sql/functions/java_text.h"

namespace highwater::sql {
namespace {

class LikePattern {
 public:
  LikePattern(std::string_view pattern, std::string_view escape) : parts_(1) {
    while (!pattern.empty()) {
      const bool is_escaped = !escape.empty() && pattern.starts_with(escape) && pattern.size() > escape.size();
      if (is_escaped) pattern.remove_prefix(escape.size());
      if (is_escaped || (pattern[0] != '%' && pattern[0] != '_')) {
        parts_.back().literal += pattern[0];
      } else {
        if (!parts_.back().literal.empty()) parts_.emplace_back();
        parts_.back().floats |= pattern[0] == '%';
        parts_.back().skipped += pattern[0] == '_' ? 1U : 0U;
      }
      pattern.remove_prefix(1);
    }
  }

  // Only the latest % is retried, so the time is at most the product of the two lengths.
  bool matches(std::string_view text) const {
    std::size_t retry_part = parts_.size();
    std::string_view retry_text;
    for (std::size_t next = 0;;) {
      if (next == parts_.size() && text.empty()) return true;
      if (next < parts_.size() && skip(text, parts_[next].skipped)) {
        const Part& part = parts_[next++];
        if (part.floats && next == parts_.size()) return text.ends_with(part.literal);
        if (part.floats) {
          retry_part = next - 1;
          retry_text = text;
        } else if (text.starts_with(part.literal)) {
          text.remove_prefix(part.literal.size());
          continue;
        }
      }
      if (retry_part == parts_.size()) return false;
      const std::string& literal = parts_[retry_part].literal;
      const std::size_t at = find_bytes(retry_text, literal);
      if (at == std::string_view::npos) return false;
      text = retry_text.substr(at + literal.size());
      retry_text.remove_prefix(at + 1);
      next = retry_part + 1;
    }
  }

 private:
  // Wildcards, then a literal. Only the last literal can be empty.
  struct Part {
    std::size_t skipped = 0;
    bool floats = false;
    std::string literal;
  };

  static bool skip(std::string_view& text, std::size_t characters) {
    for (; characters > 0 && !text.empty(); --characters) take_code_point(text);
    return characters == 0;
  }

  std::vector<Part> parts_;
};

}  // namespace

SqlResult<NodePtr> bind_like(const NodePtr& text, const NodePtr& pattern, const std::string& escape) {
  if (!text->type().is(TypeKind::string) || !pattern->type().is(TypeKind::string)) {
    return invalid("LIKE needs two strings, not " + text->type().text() + " and " + pattern->type().text() + ".");
  }
  if (utf16_length(escape) > 1) return invalid("ESCAPE takes one character.");
  std::optional<LikePattern> fixed;
  if (const Value* constant = pattern->constant(); constant != nullptr && !constant->is_null())
    fixed.emplace(constant->as_string(), escape);
  return make_node(TypeKind::boolean, [=](EvalFrame& frame) {
    const Value subject = text->evaluate(frame);
    if (subject.is_null()) return frame.null_operand();
    if (fixed) return Value::boolean(fixed->matches(subject.as_string()));
    const Value varying = pattern->evaluate(frame);
    if (varying.is_null()) return frame.null_operand();
    return Value::boolean(LikePattern(varying.as_string(), escape).matches(subject.as_string()));
  });
}

}  // namespace highwater::sql

// Recognizes the parts of PostgreSQL's grammar that ours lacks, so that their error names them. It is asked only after
// the parser has failed, and so never changes what a statement means.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "sql/syntax/lexer.h"

namespace highwater::sql {

// `tokens` are those of one statement, with its end. The parser has stopped at tokens[stop].
std::optional<Error> find_unsupported(std::span<const Token> tokens, std::size_t stop);

}  // namespace highwater::sql

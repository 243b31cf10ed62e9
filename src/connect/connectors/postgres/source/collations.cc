#include "connect/connectors/postgres/source/collations.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

// The names of the members depend on the release. Some C libraries, such as musl, order every locale by bytes.
constexpr std::string_view collation_names_query = R"(
WITH used (number, provider, locale, ctype, rules, is_loose) AS (
  SELECT 0, coalesce(j ->> 'datlocprovider', 'c'), coalesce(j ->> 'datlocale', j ->> 'daticulocale', j ->> 'datcollate'), j ->> 'datctype',
         j ->> 'daticurules', false
  FROM pg_catalog.pg_database d, to_jsonb(d) j WHERE datname = current_database()
  UNION ALL
  SELECT attnum, collprovider::text, coalesce(j ->> 'colllocale', j ->> 'colliculocale', j ->> 'collcollate'), j ->> 'collctype',
         j ->> 'collicurules', j ->> 'collisdeterministic' = 'false'
  FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_collation c ON c.oid = attcollation, to_jsonb(c) j
  WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped AND collprovider <> 'd')
SELECT number, CASE WHEN provider = 'b' THEN CASE locale WHEN 'C' THEN 'C' ELSE 'C.UTF-8' END
                    WHEN provider = 'c' AND (locale ~ '^(C|POSIX)([.]|$)' OR (number = 0 AND 'B'::text < 'a'))
                      THEN CASE WHEN ctype IN ('C', 'POSIX') THEN 'C' ELSE 'C.UTF-8' END
                    WHEN provider = 'c' AND ctype IN ('C', 'POSIX') THEN split_part(locale, '.', 1) || '.ASCII'
                    WHEN rules IS NOT NULL THEN 'custom' WHEN provider = 'c' THEN locale
                    WHEN is_loose THEN locale || '-x-icu-loose' ELSE locale || '-x-icu' END
FROM used ORDER BY number)";

}  // namespace

TaskResult<std::map<std::int64_t, std::string>> read_collation_names(postgres::Connection& connection,
                                                                     std::uint32_t table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(collation_names_query, table)));
  std::map<std::int64_t, std::string> names;
  for (int row = 0; row < rows.size(); ++row)
    if (row == 0 || rows.text(row, 1) != rows.text(0, 1)) names[rows.integer(row, 0)] = rows.text(row, 1);
  return names;
}

}  // namespace highwater::connect::postgres_source

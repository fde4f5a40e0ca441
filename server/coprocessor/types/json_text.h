// JSON as text.  The grammar is RFC 8259's; strings may hold invalid UTF-8, as Go's parser allows.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/coprocessor/types/json_builder.h"

namespace tikv::copr {

// Checks the grammar, and that containers nest at most 10,000 deep.
bool IsValidJsonText(std::string_view text);
// Fails the context if the text is invalid or too deep, or has a number or a key that does not fit.
JsonValue ParseJson(JsonBuilder& builder, std::string_view text);
// Reports error 3140 as TiDB does for any syntax error.
std::nullopt_t FailInvalidJsonText(EvalContext& context);

// Text is at most this many times as long as the body that it stands for, plus a few bytes.
inline constexpr size_t kJsonTextExpansion = 6;
// Empty if the value holds an infinity or a NaN, as in TiDB.
std::string JsonToText(JsonValue value);

// Appends `text` with its backslash escapes resolved, as JSON_UNQUOTE and paths do.  Returns the
// error message if an escape is cut off or is an unpaired surrogate.
std::optional<std::string> UnescapeJson(std::string_view text, std::string* out);
// Removes the quotes and resolves the escapes if `text` is quoted.  The result is a view of `text`
// or of the context's memory.
std::optional<std::string_view> UnquoteJson(EvalContext& context, std::string_view text);

}  // namespace tikv::copr

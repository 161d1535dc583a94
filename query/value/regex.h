/*
 * Regular expressions in Java's syntax. The context keeps the one that was compiled last.
 */
#ifndef QUERY_VALUE_REGEX_H
#define QUERY_VALUE_REGEX_H

#include "query/value/value.h"

/* Finds the first match at or after the character at byte `from`. *ret_groups is 0 if there is none; otherwise see
 * st_pattern_groups. The offsets are valid until the context's next use of a regular expression. */
sluice_status qy_search_regex(qy_context *cx, qy_value text, qy_value pattern, size_t from, const size_t **ret_offsets,
                              size_t *ret_groups);

#endif

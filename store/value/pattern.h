/*
 * Patterns of checks: PCRE2 in UTF mode, matched against a whole value, under limits, so that no pattern can stop a
 * load.
 */
#ifndef STORE_VALUE_PATTERN_H
#define STORE_VALUE_PATTERN_H

#include "platform/fail.h"
#include <stddef.h>

typedef struct st_pattern st_pattern;

typedef enum st_match {
    ST_MATCH_NO,
    ST_MATCH_YES,
    ST_MATCH_LIMIT /* given up: the pattern backtracks too much on this value */
} st_match;

/* A long match calls `step`, with no rows. If that fails, the result is ST_MATCH_LIMIT and `status` is the failure. */
typedef struct st_match_watch {
    sluice_status (*step)(void *context, uint64_t rows, sluice_error *err); /* as in st_watch; may be NULL */
    void *context;
    sluice_error *err;
    sluice_status status;
} st_match_watch;

/* INPUT_SYNTAX with what is wrong and at which character. */
sluice_status st_pattern_compile(const char *text, st_pattern **ret_pattern, sluice_error *err);
typedef enum st_pattern_use { ST_PATTERN_WHOLE, ST_PATTERN_SEARCH } st_pattern_use;
sluice_status st_pattern_compile_for(const char *text, st_pattern_use use, st_pattern **ret_pattern, sluice_error *err);
void st_pattern_free(st_pattern *pattern); /* NULL allowed */
/* `value` is valid UTF-8. Matches the whole of it. `watch` may be NULL. */
st_match st_pattern_match(st_pattern *pattern, const void *value, size_t length, st_match_watch *watch);
/* The same from the character at byte `from`. A pattern for ST_PATTERN_SEARCH finds its first match. */
st_match st_pattern_match_from(st_pattern *pattern, const void *value, size_t length, size_t from,
                               st_match_watch *watch);
/* After such a search: the number of groups, with the whole match as the first. Each has two offsets, or SIZE_MAX twice. */
size_t st_pattern_groups(const st_pattern *pattern, const size_t **ret_offsets);
/* Each named group in turn: its name, which the pattern owns, and its number. NULL after the last. */
const char *st_pattern_group_name(const st_pattern *pattern, size_t index, size_t *ret_group);

#endif

/*
 * A fast path for reading control documents, which a writer that takes over a commit queue and every new reader do by the
 * hundred. It builds cJSON's tree in one allocation, for text without white space or escapes whose numbers are small
 * integers. It does not validate strings: the caller must compare the text with the encoding of what it read.
 */
#ifndef STORE_FORMAT_PLAIN_JSON_H
#define STORE_FORMAT_PLAIN_JSON_H

#include "store/format/json.h"

/* NULL for any other text, or without memory. The tree is read-only and released with free(), not st_json_free. */
cJSON *st_json_parse_plain(const void *bytes, size_t length);

/* The same, but the root's array `list` stays empty: each of its items goes to `each` as soon as it is parsed, and is
 * valid only during that call. So a long list touches the memory of one item. NULL also if `each` returns false. */
typedef bool st_json_item_fn(const cJSON *item, void *context);
cJSON *st_json_stream_plain(const void *bytes, size_t length, const char *list, st_json_item_fn *each, void *context);

#endif

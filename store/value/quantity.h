/*
 * Sizes and durations as people write them in flags, requests, variables and a host's configuration.
 *
 * A quantity is a number, which may have a fraction, and a unit, with or without a space between them.
 */
#ifndef STORE_VALUE_QUANTITY_H
#define STORE_VALUE_QUANTITY_H

#include <stdint.h>

#define ST_SPAN_MAX_MS UINT64_C(1000000000000000) /* longer than any graph is old; as microseconds, it fits int64_t */

/* Bytes, at most INT64_MAX: "4096", "512M", "512Mi", "1.5 GB", "1TiB". Every unit is a power of 1024. */
bool st_parse_size(const char *text, uint64_t *ret_bytes);
/* A duration: "30d", "7 days", "1.5h", "1h30m", "250ms". It is rounded up, and a longer one gives ST_SPAN_MAX_MS. */
bool st_parse_span(const char *text, uint64_t *ret_ms);
/* The same for a setting whose name says that a number without a unit counts seconds. */
bool st_parse_seconds(const char *text, uint64_t *ret_ms);

#endif

/*
 * Canonical documents that a field table (store/format/fields.h) cannot describe: writing their members by hand, and
 * decoding with the check of the canonical form.
 */
#ifndef STORE_FORMAT_CANONICAL_H
#define STORE_FORMAT_CANONICAL_H

#include "store/format/json.h"
#include <string.h>

/* st_json_name for a name that needs no escapes. Names are most of the cost of a commit's documents. */
void st_put_plain_name(st_json *json, const char *name, size_t length);
static inline void st_put_name(st_json *json, const char *name)
{
    st_put_plain_name(json, name, strlen(name));
}
static inline void st_put_text(st_json *json, const char *name, const char *text)
{
    st_put_name(json, name);
    st_json_text(json, text);
}
static inline void st_put_u64(st_json *json, const char *name, uint64_t value)
{
    st_put_name(json, name);
    st_json_u64(json, value);
}
/* A number below 2^53 by its nature: an index, a count, a length. */
static inline void st_put_number(st_json *json, const char *name, uint64_t value)
{
    st_put_name(json, name);
    st_json_unsigned(json, value);
}
static inline void st_put_bool(st_json *json, const char *name, bool value)
{
    st_put_name(json, name);
    st_json_bool(json, value);
}
static inline void st_put_sha256(st_json *json, const char *name, const pf_sha256 *digest)
{
    st_put_name(json, name);
    st_json_sha256(json, digest);
}

/* Decodes a document: parses, calls `read`, encodes again with `write` and compares. *value is the caller's, to free on
 * failure. */
typedef sluice_status st_read_fn(const cJSON *document, void *value, sluice_error *err);
typedef sluice_status st_write_fn(const void *value, pf_buffer *buffer, sluice_error *err);
sluice_status st_document_decode(const void *bytes, size_t length, st_read_fn *read, st_write_fn *write, void *value,
                                 sluice_error *err);

#endif

/*
 * A streaming reader of multipart/form-data (RFC 7578, RFC 2046 section 5.1). libmicrohttpd's own refuses bodies that
 * these allow: names without quotes, parameters after the boundary, and an epilogue.
 *
 * It holds back at most one delimiter's length of content, and a part's header of at most 16 KiB.
 */
#ifndef HOST_API_MULTIPART_H
#define HOST_API_MULTIPART_H

#include "platform/fail.h"
#include <stddef.h>

typedef struct api_part { /* absent members are empty; all are borrowed for the call */
    const char *name, *file, *content_type, *transfer_encoding;
} api_part;

typedef struct api_part_sink {
    void *context;
    sluice_status (*begin)(void *context, const api_part *part, sluice_error *err);
    sluice_status (*content)(void *context, const void *bytes, size_t length, sluice_error *err);
} api_part_sink;

typedef struct api_multipart api_multipart;

/* These fail with INPUT_SYNTAX, or with what the sink returns. After a failure only api_multipart_free is allowed. */
sluice_status api_multipart_open(const char *content_type, api_part_sink sink, api_multipart **ret_reader,
                                 sluice_error *err);
sluice_status api_multipart_add(api_multipart *reader, const void *bytes, size_t length, sluice_error *err);
sluice_status api_multipart_end(const api_multipart *reader, sluice_error *err); /* has the last boundary come? */
void api_multipart_free(api_multipart *reader);                                  /* NULL allowed */

#endif

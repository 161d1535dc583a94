/*
 * Parses one line of JSON Lines, an object, into named fields.
 *
 * Fields are slices of the line, in order. Strings have no quotes, and their escapes are not yet resolved
 * (WK_FIELD_REWRITE). Numbers and literals are as written. Lists and objects are complete and well formed. The members
 * of an object that is an edge's endpoint become separate fields, named from.A and to.A. Names are decoded.
 *
 * Programs usually write every line in the same shape. If a line differs from the previous one only in strings, numbers
 * and literals, it is also well formed and has the same names, so only its values are read.
 */
#ifndef WORKER_INGEST_JSONL_H
#define WORKER_INGEST_JSONL_H

#include "store/schema/schema.h"
#include "worker/ingest/record.h"

typedef struct wk_json_line {
    wk_field *fields;
    uint32_t count, room;
    pf_buffer names; /* of each field: u32 length, then the text */
    bool alike;      /* they are those of the line before */
    pf_buffer frame; /* what stood before, between and behind the values: u8 length, then the text; empty: not kept */
    bool allow_nul;  /* set by the caller (wk_dialect) */
} wk_json_line;

void wk_json_line_free(wk_json_line *line); /* safe on a zeroed one */
/* What is wrong with the line is a fault; then there are no fields. */
sluice_status wk_json_line_read(wk_json_line *line, const st_type_def *type, const char *text, size_t length,
                                wk_fault *ret_fault, sluice_error *err);

#endif

/*
 * One line of JSON Lines: an object, as fields with names.
 *
 * Fields are slices of the line, in its order: strings without their quotes, escapes not yet resolved
 * (WK_FIELD_REWRITE); numbers and words as written; lists and objects from their first to their last byte, well formed.
 * The members of an object that stands for an end of an edge are fields of their own, called from.A and to.A. Names are
 * decoded.
 *
 * Programs write line after line alike. One that differs from the line before in strings, numbers and words alone is
 * well formed as that was and has its names: only its values are read.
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

/*
 * Times, sizes and untrusted text, formatted for people.
 */
#ifndef OPS_OUTPUT_TEXT_H
#define OPS_OUTPUT_TEXT_H

#include "platform/buffer.h"

/* A time in microseconds as 2026-01-31T12:34:56.123456Z. */
#define OP_TIME_TEXT 80
void op_time_text(int64_t microseconds, char ret_text[OP_TIME_TEXT]);
/* "12.3 MiB", "812 bytes". */
#define OP_SIZE_TEXT 24
void op_size_text(uint64_t bytes, char ret_text[OP_SIZE_TEXT]);

/* Appends text for a terminal: control characters and broken UTF-8 as \n, \t, \x1b, ... so that a stored value can
 * neither move the cursor nor forge a line. */
sluice_status op_append_visible(pf_buffer *buffer, const void *text, size_t length, sluice_error *err);

#endif

/*
 * A commit's trailer: an optional line of text that its writer leaves for itself, as the attachment after the change set.
 * The writer puts it into st_delta.trailer.
 *
 * Replay data fill their attachment, so a line that follows them is a second *part*, with an attachment of its own.
 * In st_delta.trailer, a zero byte separates the two.
 *
 * No manifest names it and no delta's digest covers it, so every release ignores one that it does not know. No reader may
 * depend on it: gc removes it with its segment, and a commit that recovery publishes has none, with the exceptions of
 * co_plan_keeps_trailer.
 */
#ifndef STORE_STATE_TRAILER_H
#define STORE_STATE_TRAILER_H

#include "store/state/manifest.h"

#define ST_REPLAY_FORMAT "sluice-replay/1"
#define ST_REPLAY_PREFIX "{\"format\":\"" ST_REPLAY_FORMAT "\""

/* Puts the writer's line, which ends in LF, before any patch of notes. */
sluice_status st_trailer_put(st_delta *delta, const char *line, sluice_error *err);
/* Before a line is appended to a trailer that is empty or has replay data. */
sluice_status st_trailer_begin_part(st_delta *delta, sluice_error *err);
/* The part of the commit's trailer that starts with `prefix`, as no other attachment may; otherwise *ret_length is 0.
 * The bytes are the record's. */
sluice_status st_trailer_find(const st_record *record, const st_attachments *attachments, const st_commit *commit,
                              const char *prefix, const void **ret_bytes, size_t *ret_length, sluice_error *err);

#endif

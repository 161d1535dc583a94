/*
 * Makes given streams (pf_inputs_give) repeatable, for a host's job that may have to run again.
 *
 * A stream's *record* is a temporary file with all bytes that were taken from it. A read takes the record's unread bytes
 * first, and then appends what it takes from the stream. The read position is the descriptor's, so forked readers share it
 * as they share the stream.
 *
 * A record that cannot be written, or would pass its limit, is *abandoned*: its position is beyond its end.
 * The stream is still read in full, but cannot be repeated.
 *
 * Crash rule: a pool may kill a reader at any point. So a record counts as abandoned from before each read of its stream
 * until it has those bytes, and a repetition never has a gap. Only one process reads a stream at a time.
 */
#ifndef PLATFORM_FILES_STREAM_RECORD_H
#define PLATFORM_FILES_STREAM_RECORD_H

#include <stddef.h>
#include <stdint.h>

typedef struct pf_stream_records {
    const int *descriptors; /* one for each given input, in their order */
    uint32_t count;         /* 0: nothing is recorded */
    uint64_t limit;         /* in bytes, of each */
} pf_stream_records;

/* Rewinds the records, none of which may be abandoned. They stay the caller's, and forked readers must keep them open. */
void pf_stream_records_set(pf_stream_records records);
pf_stream_records pf_stream_records_get(void);
/* Would another process that is given this input and its record read the same bytes? (user_file.c) */
bool pf_input_is_repeatable(const char *name);

/* For user_file.c. A `record` of -1 is absent. */
bool pf_stream_record_is_intact(int record);
bool pf_stream_record_has_unread(int record);
int64_t pf_stream_record_read(int record, int stream, void *bytes, size_t length); /* returns as read() does */

#endif

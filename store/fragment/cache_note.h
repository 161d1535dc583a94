/*
 * Notes: files of a few bytes in cache/, which are overwritten in place and never synced. They only guide writers, so
 * a reader must accept any content.
 */
#ifndef STORE_FRAGMENT_CACHE_NOTE_H
#define STORE_FRAGMENT_CACHE_NOTE_H

#include "platform/volume/volume.h"

typedef struct st_cache_note {
    pf_volume *volume;
    char path[48];
    uint8_t bytes[24];
    size_t length;
} st_cache_note;

/* Bytes that a missing or short file lacks are left as they are. */
sluice_status st_cache_note_read(st_cache_note *note, sluice_error *err);
/* The body of a transaction, whose context is the note. */
sluice_status st_cache_note_store(void *context, sluice_error *err);

#endif

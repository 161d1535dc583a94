/*
 * The checksum of a JSON document in a backup, where no digest in another file covers it (docs/internals/format.md).
 *
 * It is the last member, "checksum", and is the XXH64 of all bytes before that member's comma. Documents of earlier
 * releases lack it, so a reader that finds no valid one must check that the document has their form.
 */
#ifndef STORE_FORMAT_CHECKSUM_H
#define STORE_FORMAT_CHECKSUM_H

#include "platform/buffer.h"

/* Adds the member to the object that begins at `start`, and ends the buffer with its LF. */
sluice_status st_checksum_add(pf_buffer *text, size_t start, sluice_error *err);
bool st_checksum_is_valid(const uint8_t *text, size_t length);
/* Removes the member if it is valid, and returns whether it was.
 * A decoder that requires the canonical form then refuses every damaged document. */
bool st_checksum_remove(uint8_t *text, size_t *length);

#endif

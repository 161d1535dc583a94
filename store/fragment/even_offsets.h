/*
 * The offsets of texts that all have one length, such as UUIDs. A reader that finds them equal to the stored ones by their
 * checksum need not read those.
 *
 * The process has room for a few lengths, first come, first served. Any thread may call this.
 */
#ifndef STORE_FRAGMENT_EVEN_OFFSETS_H
#define STORE_FRAGMENT_EVEN_OFFSETS_H

#include <stdint.h>

#define ST_EVEN_ROWS_MAX 65536u

/* 0, length, 2 × length and so on, for ST_EVEN_ROWS_MAX rows. They are never freed. NULL if there is no room for them. */
const int32_t *st_even_offsets(uint64_t length);

#endif

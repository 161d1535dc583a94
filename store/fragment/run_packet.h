/*
 * Packets: up to 256 entries of a run, packed (docs/internals/format.md, "Run").
 *
 *   0   u8 width h of a number, u8 form, u16 number of different hashes d, u32 0
 *   8   a bit for each entry: it is the first of its hash; zeros up to a whole 64-bit word
 *   …   form 1: u64 the least word
 *   …   d numbers of h bits, the lowest bits first, each for a hash. Form 0: the hash less the first one of the packet,
 *       which stands in the run's footer. Form 1: the word that it is the hash of (mix.h) less the least of them;
 *       behind them, from the next whole byte on, the positions of all entries, of the width of the run
 *   …   zeros up to a multiple of 8
 *
 * The form is the one that takes fewer bits, 0 when both take as many: words of keys that are small numbers are narrow,
 * those of any other hash are as wide as it. Version 2 of runs has form 0 alone. So a hash costs what tells it from its
 * neighbours, or its key, once, and a position what the rows of the fragment need. Each
 * number lies where arithmetic says, so a look-up unpacks no more than it asks for. The bits of numbers are read by
 * eight bytes at a time, up to 16 bytes behind a packet: behind the last one lies the footer.
 */
#ifndef STORE_FRAGMENT_RUN_PACKET_H
#define STORE_FRAGMENT_RUN_PACKET_H

#include "store/fragment/run.h"

#include <stddef.h>

#define ST_PACKET_HEAD 8u
/* Head, bits, hashes and positions at their widest, padding. (Form 1 is only taken when it is shorter.) */
#define ST_PACKET_BYTES (ST_PACKET_HEAD + ST_RUN_PACKET / 8 + 2 * 8 * ST_RUN_PACKET + 8)

/* Packs 1 to ST_RUN_PACKET sorted entries; returns the bytes, of which ret_bytes has ST_PACKET_BYTES + 8. `words`: form
 * 1 may be taken. */
size_t st_packet_pack(const st_run_entry *entries, unsigned count, unsigned position_bits, bool words,
                      uint8_t *ret_bytes);

typedef struct st_packet { /* one that is being read */
    const uint8_t *firsts, *hashes, *positions;
    uint64_t base, least; /* the first hash; the least word */
    unsigned count, distinct, hash_bits, position_bits;
    bool words; /* form 1 */
} st_packet;

/* False: these bytes are no packet of `count` entries, of which the first has the hash `base`. `words` as above. */
bool st_packet_open(const uint8_t *bytes, uint64_t length, unsigned count, unsigned position_bits, bool words,
                    uint64_t base, st_packet *ret_packet);
/* The first entry whose hash is at least `hash`; `count` when there is none. */
unsigned st_packet_seek(const st_packet *packet, uint64_t hash);
/* The entries [first, end) that have this hash, of which it unpacks up to ST_RUN_AHEAD. No hash of the packet exceeds
 * `limit`. */
void st_packet_find(const st_packet *packet, uint64_t hash, uint64_t limit, unsigned *ret_first, unsigned *ret_end,
                    st_run_entry *ret_entries);
/* Prefetches what st_packet_find will probably read of a full packet, for a hash that lies at `fraction` (0 to 1) of its
 * range. The bytes are not read, so they need not be verified. */
void st_packet_prefetch(const uint8_t *bytes, uint64_t length, unsigned position_bits, double fraction);
/* Unpacks entries [first, end). */
void st_packet_unpack(const st_packet *packet, unsigned first, unsigned end, st_run_entry *ret_entries);
/* Is it packed as st_packet_pack would have done it (order, form, widths, zeros)? Adds the bits that its positions
 * have.
 */
bool st_packet_is_canonical(const uint8_t *bytes, uint64_t length, const st_packet *packet, bool words,
                            uint64_t *position_bits);

#endif

/*
 * Adjacency files, format adjacency/2, all numbers little-endian (docs/internals/format.md has the same byte by byte):
 *
 *   0   header, 64 bytes: magic, u32 version, u32 direction, u64 table, u64 edges, u64 nodes, zeros
 *   64  entries, packed (packed.h): far end, ordinal, position; by near hash, then ordinal, then position
 *   N   near hashes, u64 each, ascending, at the next multiple of 64
 *   O   u32 per near hash: its first entry, and one more: the number of entries; at the next multiple of 64
 *   E   footer, at the next multiple of 64: the struct below, then XXH3-128 of each 64 KiB of [0, E), then the covered
 *       fragments (64 bytes of name, zero padded, u64 rows), then the first near hash of each stretch, then u64 footer
 *       length and the end magic
 *
 * Version 1 says no packing: its entries are a hash of 64 bits and twice 32. The footer is bound by its SHA-256, which
 * the list holds, and binds everything else.
 */
#ifndef STORE_FRAGMENT_ADJACENCY_FORMAT_H
#define STORE_FRAGMENT_ADJACENCY_FORMAT_H

#include "store/fragment/adjacency.h"

#define ST_ADJACENCY_VERSION    2u
#define ST_ADJACENCY_HEADER     64u
#define ST_ADJACENCY_STRETCH    4096u /* near hashes between two fences: half a block */
#define ST_ADJACENCY_TAIL       16u
#define ST_ADJACENCY_COVERS_MAX (1u << 20)

static const char st_adjacency_magic[8] = "SLUICEA1", st_adjacency_footer_magic[8] = "SLUICEAF",
                  st_adjacency_end_magic[8] = "SLUICEAE";

typedef struct st_adjacency_packing {
    uint64_t least;
    uint8_t far_bits; /* 64: the hash; fewer: the word that it is the hash of (mix.h), less `least` */
    uint8_t ordinal_bits, position_bits;
    uint8_t zeros[5];
} st_adjacency_packing;

typedef struct st_adjacency_footer {
    uint8_t magic[8];
    uint32_t version, block_size;
    uint32_t direction, covers;
    uint64_t table, edges, nodes;
    uint64_t nodes_offset, firsts_offset;
    uint64_t end; /* E: where the footer begins */
    uint64_t blocks, fences;
    st_adjacency_packing packing;
} st_adjacency_footer;
_Static_assert(sizeof(st_adjacency_footer) == 104 && sizeof(st_adjacency_cover) == 72, "their layout is the format");

static inline unsigned st_adjacency_entry_bits(const st_adjacency_packing *packing)
{
    return (unsigned)(packing->far_bits + packing->ordinal_bits + packing->position_bits);
}

/* The byte behind so many entries. */
static inline uint64_t st_adjacency_entries_end(const st_adjacency_packing *packing, uint64_t entries)
{
    return ST_ADJACENCY_HEADER + (entries * st_adjacency_entry_bits(packing) + 7) / 8;
}

/* Fills in where everything lies, from edges, nodes and packing. */
void st_adjacency_lay_out(st_adjacency_footer *layout);

#endif

/*
 * Adjacency files, format adjacency/4, all numbers little-endian (docs/internals/format.md has the same byte by byte).
 * A node is a distinct near hash. Each part begins at the next multiple of 64.
 *
 *   0   header, 64 bytes: magic, u32 version, u32 direction, u64 table, u64 edges, u64 nodes, zeros
 *   64  entries, packed (packed.h): far end, ordinal, position; by near hash, then ordinal, then position
 *   N   nodes, packed as far ends are; ascending by hash
 *   O   u32 per 64 nodes: the first entry of the first of them
 *   M   marks: a bit per entry, set on the first of each node, and one more that is set
 *   E   footer: the struct below, then XXH3-128 of each 64 KiB of [0, E), then the covered
 *       fragments (64 bytes of name, zero padded, u64 rows), then the first near hash of each stretch, then u64 footer
 *       length and the end magic
 *
 * If the fragments are coded (key_directory.h), the file stores ranks in place of hashes, which have the same order. A node's rank is
 * then stored as its distance from a line, and its *spread rank* stands for its hash, also in the fences. The footer has the two
 * st_directory_ref after the fences.
 *
 * A file with ranks or without far endpoints has version 4. Any other is the same in version 3, and is written as that.
 * Version 2, which graphs of format 1 stored, has nodes of 64 bits, no marks, and at O the first entry of every node and
 * the number of entries. Version 1 also says no packing: its entries are a hash of 64 bits and twice 32. The footer is
 * bound by its SHA-256, which the list holds, and binds everything else.
 */
#ifndef STORE_FRAGMENT_ADJACENCY_FORMAT_H
#define STORE_FRAGMENT_ADJACENCY_FORMAT_H

#include "store/fragment/adjacency.h"

#define ST_ADJACENCY_VERSION    4u
#define ST_ADJACENCY_WITH_FAR   3u  /* the last version that always has far endpoints */
#define ST_ADJACENCY_UNMARKED   2u  /* the last version without marks */
#define ST_ADJACENCY_SAMPLE     64u /* nodes between two whose first entry is stored */
#define ST_ADJACENCY_HEADER     64u
#define ST_ADJACENCY_STRETCH    4096u /* nodes between two fences: at most half a block */
#define ST_ADJACENCY_TAIL       16u
#define ST_ADJACENCY_COVERS_MAX (1u << 20)

[[gnu::nonstring]] static const char st_adjacency_magic[8] = "SLUICEA1", st_adjacency_footer_magic[8] = "SLUICEAF",
                                     st_adjacency_end_magic[8] = "SLUICEAE";

typedef struct st_adjacency_packing {
    uint64_t least;
    uint8_t far_bits; /* 64: the hash; fewer: the word that it is the hash of (mix.h), less `least` */
    uint8_t ordinal_bits, position_bits;
    uint8_t near_bits; /* as far_bits, with `near_least`; both from version 3 on */
    uint8_t omits_far; /* 1: entries have no far endpoint, and far_bits and `least` are 0; from version 4 on */
    uint8_t has_near_ranks, has_far_ranks; /* 0 or 1; from version 4 on */
    uint8_t zero;
    uint64_t near_least;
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
static_assert(sizeof(st_adjacency_footer) == 112 && sizeof(st_adjacency_cover) == 72, "their layout is the format");

static_assert(sizeof(st_adjacency_directories) == 224, "its layout is the format");

static inline bool st_adjacency_has_ranks(const st_adjacency_packing *packing)
{
    return packing->has_near_ranks || packing->has_far_ranks;
}

/* The slope of the line of the nodes' ranks, with ST_SLOPE_BITS of fraction. */
static inline uint64_t st_adjacency_slope(const st_adjacency_footer *layout, uint64_t keys)
{
    return layout->nodes > 0 ? (keys << ST_SLOPE_BITS) / layout->nodes : 0;
}

static inline unsigned st_adjacency_entry_bits(const st_adjacency_packing *packing)
{
    return (unsigned)(packing->far_bits + packing->ordinal_bits + packing->position_bits);
}

/* The byte behind so many entries. */
static inline uint64_t st_adjacency_entries_end(const st_adjacency_packing *packing, uint64_t entries)
{
    return ST_ADJACENCY_HEADER + (entries * st_adjacency_entry_bits(packing) + 7) / 8;
}

static inline bool st_adjacency_is_marked(const st_adjacency_footer *layout)
{
    return layout->version > ST_ADJACENCY_UNMARKED;
}

/* How much of the struct a file has. */
static inline size_t st_adjacency_footer_size(const st_adjacency_footer *layout)
{
    return st_adjacency_is_marked(layout) ? sizeof *layout
           : layout->version == 1         ? offsetof(st_adjacency_footer, packing)
                                          : offsetof(st_adjacency_footer, packing.near_least);
}

/* The bytes behind the nodes, the first entries and the marks; and M. */
static inline uint64_t st_adjacency_nodes_end(const st_adjacency_footer *layout)
{
    return layout->nodes_offset + (layout->nodes * layout->packing.near_bits + 7) / 8;
}

static inline uint64_t st_adjacency_firsts_end(const st_adjacency_footer *layout)
{
    uint64_t samples = (layout->nodes + ST_ADJACENCY_SAMPLE - 1) / ST_ADJACENCY_SAMPLE;
    return layout->firsts_offset + 4 * (st_adjacency_is_marked(layout) ? samples : layout->nodes + 1);
}

static inline uint64_t st_adjacency_marks_offset(const st_adjacency_footer *layout)
{
    return (st_adjacency_firsts_end(layout) + 63) & ~(uint64_t)63;
}

static inline uint64_t st_adjacency_marks_end(const st_adjacency_footer *layout)
{
    return st_adjacency_marks_offset(layout) + (st_adjacency_is_marked(layout) ? layout->edges / 8 + 1 : 0);
}

/* Fills in where everything lies, from version, edges, nodes and packing. */
void st_adjacency_lay_out(st_adjacency_footer *layout);

#endif

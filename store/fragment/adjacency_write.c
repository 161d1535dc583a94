/*
 * Writing adjacency files (adjacency_format.h). The sorted near ends are gone through twice: nodes are counted, then
 * entries are packed while the nodes are noted, twelve bytes each.
 *
 * A piece is what that second pass makes of one range of near hashes: the packed entries, padded to 8 bytes; the nodes;
 * the first entry of each within the piece, padded to 8 bytes; and a piece_trailer. Joining shifts the entries into place.
 */
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include "store/format/mix.h"
#include "store/fragment/adjacency_format.h"
#include "store/fragment/blocks.h"
#include "store/pack/packed.h"
#include <stdlib.h>
#include <string.h>

#define BATCH 1024u /* entries that are packed at a time */

static uint64_t aligned(uint64_t offset)
{
    return (offset + 63) & ~(uint64_t)63;
}

void st_adjacency_lay_out(st_adjacency_footer *layout)
{
    memcpy(layout->magic, st_adjacency_footer_magic, sizeof layout->magic);
    layout->block_size = ST_BLOCK;
    layout->nodes_offset = aligned(st_adjacency_entries_end(&layout->packing, layout->edges));
    layout->firsts_offset = aligned(st_adjacency_nodes_end(layout));
    layout->end = aligned(st_adjacency_marks_end(layout));
    layout->blocks = (layout->end + ST_BLOCK - 1) / ST_BLOCK;
    layout->fences = (layout->nodes + ST_ADJACENCY_STRETCH - 1) / ST_ADJACENCY_STRETCH;
}

/* Keys are signed more often than they are huge, so words are compared as signed numbers. */
typedef struct word_range {
    int64_t least, greatest;
} word_range;
#define NO_WORDS ((word_range){INT64_MAX, INT64_MIN})

static void widen_range(word_range *range, int64_t word)
{
    range->least = word < range->least ? word : range->least;
    range->greatest = word > range->greatest ? word : range->greatest;
}

static void take_words(word_range *range, const uint64_t *hashes, uint64_t count)
{
    word_range seen = *range;

    for (uint64_t i = 0; i < count; i++)
        widen_range(&seen, (int64_t)st_unmix(hashes[i]));
    *range = seen;
}

static void choose_bits(word_range range, uint8_t *ret_bits, uint64_t *ret_least)
{
    bool any = range.least <= range.greatest;

    *ret_bits = any ? (uint8_t)st_width_of((uint64_t)range.greatest - (uint64_t)range.least) : 64;
    *ret_least = *ret_bits < 64 ? (uint64_t)range.least : 0;
}

static st_adjacency_packing choose_packing(const st_adjacency_cover *covers, uint32_t count, st_far_ends far)
{
    word_range range = far.hashes ? NO_WORDS : (word_range){far.least, far.greatest};
    uint64_t last = 1; /* position; an entry has a bit at least */

    for (uint32_t ordinal = 0; ordinal < count; ordinal++) {
        if (far.hashes)
            take_words(&range, far.hashes[ordinal], covers[ordinal].rows);
        last = covers[ordinal].rows > last ? covers[ordinal].rows - 1 : last;
    }
    st_adjacency_packing packing = {.ordinal_bits = (uint8_t)st_width_of(count > 0 ? count - 1 : 0),
                                    .position_bits = (uint8_t)st_width_of(last),
                                    .near_bits = 64,
                                    .omits_far = far.are_omitted,
                                    .has_near_ranks = far.directories.near.keys > 0,
                                    .has_far_ranks = far.directories.far.keys > 0};
    if (!far.are_omitted)
        choose_bits(range, &packing.far_bits, &packing.least);
    return packing;
}

typedef struct piece_trailer {
    uint64_t edges, nodes;
    word_range near;
    st_adjacency_packing packing;
} piece_trailer;

/* The nodes of a piece, or of a file that has none. */
typedef struct node_list {
    const uint64_t *hashes;
    const uint32_t *firsts; /* among its own edges */
    uint64_t count, edges;
} node_list;

typedef struct writing {
    st_output *output;
    st_adjacency_footer layout;
    const st_run_source *near; /* the entries come from these two ... */
    st_far_ends far;
    const pf_map *pieces; /* ... or from these */
    uint32_t piece_count; /* 1 without pieces */
    word_range near_words;
    uint64_t spread, slope; /* of near ranks */
    uint64_t *nodes;        /* near hashes; pieces have their own */
    uint32_t *firsts;
    uint64_t noted, entries; /* nodes and entries so far */
    st_bit_writer bits;      /* holds what does not fill a word yet */
    uint8_t *digests;
    uint64_t blocks;
} writing;

static void digest_blocks(void *context, const uint8_t *bytes, size_t length)
{
    writing *w = context;
    w->blocks += st_blocks_digest(bytes, length, w->digests + ST_BLOCK_DIGEST * w->blocks);
}

static st_bit_writer resume_bits(const writing *w, uint8_t *bytes)
{
    return (st_bit_writer){.at = bytes, .word = w->bits.word, .used = w->bits.used};
}

/* Appends the full words that were put into `bytes`, and keeps the other bits. */
static sluice_status append_bits(writing *w, st_bit_writer bits, const uint8_t *bytes, sluice_error *err)
{
    w->bits = (st_bit_writer){.word = bits.word, .used = bits.used};
    return st_output_append(w->output, bytes, (size_t)(bits.at - bytes), err);
}

static sluice_status end_bits(writing *w, uint64_t alignment, sluice_error *err)
{
    uint8_t bytes[8];
    st_bit_writer bits = resume_bits(w, bytes);

    st_end_bits(&bits);
    PF_TRY(append_bits(w, bits, bytes, err));
    return st_output_align(w->output, alignment, err);
}

static sluice_status count_nodes(const st_run_source *near, uint64_t *ret_nodes, sluice_error *err)
{
    const st_run_entry *block = NULL;
    uint64_t nodes = 0, last = 0, count = 0;

    PF_TRY(near->rewind(near->context, err));
    do {
        PF_TRY(near->next(near->context, &block, &count, err));
        if (nodes == 0 && count > 0)
            last = ~block[0].hash;
        for (uint64_t i = 0; i < count; last = block[i++].hash)
            nodes += block[i].hash != last;
    } while (count > 0);
    *ret_nodes = nodes;
    return SLUICE_OK;
}

/* Without a branch: what is no new node is written over. Both lists have room for one more. */
static void note_nodes(writing *w, const st_run_entry *near, uint64_t count)
{
    uint64_t noted = w->noted, entry = w->entries, last = noted > 0 ? w->nodes[noted - 1] : ~near[0].hash;

    for (uint64_t i = 0; i < count; last = near[i++].hash) {
        w->nodes[noted] = near[i].hash;
        w->firsts[noted] = (uint32_t)entry++;
        noted += near[i].hash != last;
    }
    w->noted = noted;
    w->entries = entry;
}

static sluice_status pack_entries(writing *w, const st_run_entry *near, uint64_t count, sluice_error *err)
{
    const uint64_t *const *far = w->far.hashes;
    const st_adjacency_packing packing = w->layout.packing;
    uint64_t hashes[BATCH];
    uint8_t bytes[(BATCH + 1) * 16];
    st_bit_writer bits = resume_bits(w, bytes);

    for (uint64_t i = 0; packing.omits_far && i < count; i++)
        st_put_bits(&bits, near[i].position >> 32 | (near[i].position & UINT32_MAX) << packing.ordinal_bits,
                    st_adjacency_entry_bits(&packing));
    for (uint64_t i = 0; !far && !packing.omits_far && i < count; i++) {
        const uint64_t row = near[i].position >> 32, position = row & ((1u << ST_CARRIED_POSITION_BITS) - 1);
        const uint64_t place = row >> ST_CARRIED_POSITION_BITS | position << packing.ordinal_bits;
        st_put_bits(&bits, (uint32_t)(near[i].position - packing.least) | place << packing.far_bits,
                    st_adjacency_entry_bits(&packing));
    }
    for (uint64_t i = 0; far && i < count; i++) /* by themselves, so that misses of the cache overlap */
        hashes[i] = far[near[i].position >> 32][(uint32_t)near[i].position];
    for (uint64_t i = 0; far && i < count; i++) {
        st_put_bits(&bits, packing.far_bits < 64 ? st_unmix(hashes[i]) - packing.least : hashes[i], packing.far_bits);
        st_put_bits(&bits, near[i].position >> 32 | (near[i].position & UINT32_MAX) << packing.ordinal_bits,
                    (unsigned)(packing.ordinal_bits + packing.position_bits));
    }
    note_nodes(w, near, count);
    return append_bits(w, bits, bytes, err);
}

static sluice_status write_entries(writing *w, sluice_error *err)
{
    const st_run_source *near = w->near;
    const st_run_entry *block = NULL;
    uint64_t count = 0;

    PF_TRY(PF_RESIZE(w->nodes, w->layout.nodes + 1, err));
    PF_TRY(PF_RESIZE(w->firsts, w->layout.nodes + 1, err));
    PF_TRY(near->rewind(near->context, err));
    do {
        PF_TRY(near->next(near->context, &block, &count, err));
        for (uint64_t at = 0; at < count; at += BATCH)
            PF_TRY(pack_entries(w, block + at, count - at < BATCH ? count - at : BATCH, err));
    } while (count > 0);
    PF_ALWAYS(w->noted == w->layout.nodes && w->entries == w->layout.edges);
    w->near_words = NO_WORDS;
    take_words(&w->near_words, w->nodes, w->noted);
    return SLUICE_OK;
}

/* ---- pieces ---- */

static uint64_t entry_words(const piece_trailer *piece)
{
    return (piece->edges * st_adjacency_entry_bits(&piece->packing) + 63) / 64;
}

static piece_trailer trailer_of(const pf_map *piece)
{
    piece_trailer trailer = {0};
    if (piece->length >= sizeof trailer)
        memcpy(&trailer, piece->data + piece->length - sizeof trailer, sizeof trailer);
    return trailer;
}

static node_list nodes_of(const writing *w, uint32_t piece)
{
    if (!w->pieces)
        return (node_list){w->nodes, w->firsts, w->noted, w->entries};
    const piece_trailer trailer = trailer_of(&w->pieces[piece]);
    const uint64_t *hashes = (const uint64_t *)(const void *)w->pieces[piece].data + entry_words(&trailer);
    return (node_list){hashes, (const uint32_t *)(hashes + trailer.nodes), trailer.nodes, trailer.edges};
}

static sluice_status copy_entries(writing *w, const uint8_t *from, uint64_t bit_count, sluice_error *err)
{
    const unsigned used = w->bits.used;
    uint64_t words[BATCH];

    for (uint64_t left = bit_count / 64, count; left > 0; left -= count, from += 8 * count) {
        count = left < BATCH ? left : BATCH;
        words[0] = pf_get_u64(from) << used | w->bits.word;
        for (uint64_t i = 1; i < count; i++) /* two shifts, since one by 64 is undefined */
            words[i] = pf_get_u64(from + 8 * i) << used | pf_get_u64(from + 8 * (i - 1)) >> 1 >> (63 - used);
        w->bits.word = pf_get_u64(from + 8 * (count - 1)) >> 1 >> (63 - used);
        PF_TRY(st_output_append(w->output, words, 8 * count, err));
    }
    st_bit_writer bits = resume_bits(w, (uint8_t *)words);
    if (bit_count % 64)
        st_put_bits(&bits, pf_get_u64(from), bit_count % 64);
    return append_bits(w, bits, (uint8_t *)words, err);
}

static sluice_status join_entries(writing *w, sluice_error *err)
{
    word_range *all = &w->near_words;

    *all = NO_WORDS;
    for (const pf_map *piece = w->pieces; piece < w->pieces + w->piece_count; piece++) {
        const piece_trailer trailer = trailer_of(piece);
        PF_TRY(copy_entries(w, piece->data, trailer.edges * st_adjacency_entry_bits(&trailer.packing), err));
        all->least = trailer.near.least < all->least ? trailer.near.least : all->least;
        all->greatest = trailer.near.greatest > all->greatest ? trailer.near.greatest : all->greatest;
    }
    return SLUICE_OK;
}

/* ---- the file ---- */

/* What is stored of node `number`, before `near_least` is subtracted. */
static uint64_t node_word(const writing *w, uint64_t number, uint64_t hash)
{
    if (!w->layout.packing.has_near_ranks)
        return st_unmix(hash);
    return hash / w->spread - (number * w->slope >> ST_SLOPE_BITS);
}

static void choose_near_bits(writing *w)
{
    st_adjacency_packing *packing = &w->layout.packing;

    if (packing->has_near_ranks) {
        w->spread = st_rank_spread(&w->far.directories.near);
        w->slope = st_adjacency_slope(&w->layout, w->far.directories.near.keys);
        w->near_words = NO_WORDS;
    }
    for (uint64_t piece = 0, number = 0; packing->has_near_ranks && piece < w->piece_count; piece++) {
        const node_list nodes = nodes_of(w, (uint32_t)piece);
        for (uint64_t i = 0; i < nodes.count; i++)
            widen_range(&w->near_words, (int64_t)node_word(w, number++, nodes.hashes[i]));
    }
    choose_bits(w->near_words, &packing->near_bits, &packing->near_least);
    if (packing->has_near_ranks && packing->near_bits == 0) /* a reader checks the blocks of at least one bit */
        packing->near_bits = 1;
}

/* `number` is that of the first. */
static sluice_status write_nodes(writing *w, node_list nodes, uint64_t number, sluice_error *err)
{
    const unsigned width = w->layout.packing.near_bits;
    const uint64_t least = w->layout.packing.near_least;
    uint8_t bytes[(BATCH + 1) * 8];

    for (uint64_t at = 0; at < nodes.count; at += BATCH) {
        st_bit_writer bits = resume_bits(w, bytes);
        for (uint64_t i = at; i < at + BATCH && i < nodes.count; i++)
            st_put_bits(&bits, width < 64 ? node_word(w, number + i, nodes.hashes[i]) - least : nodes.hashes[i], width);
        PF_TRY(append_bits(w, bits, bytes, err));
    }
    return SLUICE_OK;
}

/* The first entry of every `step`th node. */
static sluice_status write_firsts(writing *w, sluice_error *err)
{
    uint64_t at = 0, before = 0;

    for (uint32_t piece = 0; piece < w->piece_count; piece++) {
        const node_list nodes = nodes_of(w, piece);
        for (; at < nodes.count; at += ST_ADJACENCY_SAMPLE) {
            const uint32_t first = (uint32_t)before + nodes.firsts[at];
            PF_TRY(st_output_append(w->output, &first, sizeof first, err));
        }
        at -= nodes.count;
        before += nodes.edges;
    }
    return SLUICE_OK;
}

static sluice_status write_marks(writing *w, sluice_error *err)
{
    const size_t length = w->layout.edges / 8 + 1;
    uint8_t *marks = NULL;
    uint64_t before = 0;

    PF_TRY(st_output_align(w->output, 64, err));
    PF_TRY(PF_NEW(marks, length, err));
    for (uint32_t piece = 0; piece < w->piece_count; piece++) {
        const node_list nodes = nodes_of(w, piece);
        for (uint64_t i = 0; i < nodes.count; i++)
            st_bit_set(marks, before + nodes.firsts[i]);
        before += nodes.edges;
    }
    st_bit_set(marks, before);
    sluice_status status = st_output_append(w->output, marks, length, err);
    free(marks);
    return status;
}

static sluice_status write_blocks(writing *w, sluice_error *err)
{
    uint8_t header[ST_ADJACENCY_HEADER] = {0};
    st_adjacency_footer *layout = &w->layout;
    memcpy(header, st_adjacency_magic, 8);
    pf_put_u32(header + 8, layout->version);
    pf_put_u32(header + 12, layout->direction);
    pf_put_u64(header + 16, layout->table);
    pf_put_u64(header + 24, layout->edges);
    pf_put_u64(header + 32, layout->nodes);
    PF_TRY(st_output_append(w->output, header, sizeof header, err));
    PF_TRY(w->pieces ? join_entries(w, err) : write_entries(w, err));
    PF_TRY(end_bits(w, 64, err));
    choose_near_bits(w);
    st_adjacency_lay_out(layout);
    uint64_t written = 0;
    for (uint32_t piece = 0; piece < w->piece_count; written += nodes_of(w, piece++).count)
        PF_TRY(write_nodes(w, nodes_of(w, piece), written, err));
    PF_TRY(end_bits(w, 64, err));
    PF_TRY(write_firsts(w, err));
    PF_TRY(write_marks(w, err));
    PF_TRY(st_output_align(w->output, 64, err));
    return st_output_flush(w->output, err);
}

static sluice_status write_footer(writing *w, const st_adjacency_cover *covers, pf_sha256 *ret_digest,
                                  sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status;
    uint8_t word[8];
    PF_GOTO(status, done, pf_buffer_append(&bytes, &w->layout, sizeof w->layout, err));
    PF_GOTO(status, done, pf_buffer_append(&bytes, w->digests, ST_BLOCK_DIGEST * w->layout.blocks, err));
    PF_GOTO(status, done, pf_buffer_append(&bytes, covers, w->layout.covers * sizeof *covers, err));
    uint64_t fence = 0;
    for (uint32_t piece = 0; piece < w->piece_count; piece++) {
        const node_list nodes = nodes_of(w, piece);
        for (; fence < nodes.count; fence += ST_ADJACENCY_STRETCH)
            PF_GOTO(status, done, pf_buffer_append(&bytes, &nodes.hashes[fence], 8, err));
        fence -= nodes.count;
    }
    if (st_adjacency_has_ranks(&w->layout.packing))
        PF_GOTO(status, done, pf_buffer_append(&bytes, &w->far.directories, sizeof w->far.directories, err));
    pf_put_u64(word, bytes.length + ST_ADJACENCY_TAIL);
    PF_GOTO(status, done, pf_buffer_append(&bytes, word, sizeof word, err));
    PF_GOTO(status, done, pf_buffer_append(&bytes, st_adjacency_end_magic, 8, err));
    *ret_digest = pf_sha256_of(bytes.data, bytes.length);
    status = st_output_append(w->output, bytes.data, bytes.length, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

/* `w` has the source of the entries, and their packing and counts. */
static sluice_status write_file(writing *w, pf_volume *volume, const char *name, const st_adjacency_cover *covers,
                                st_run_info *ret_info, sluice_error *err)
{
    char path[ST_PATH_MAX];
    st_output output = {0};
    st_run_info info = {.entries = w->layout.edges};
    sluice_status status;

    if (w->layout.edges > ST_ADJACENCY_EDGES_MAX || w->layout.covers > ST_ADJACENCY_COVERS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "adjacency of %llu edges", (unsigned long long)w->layout.edges);
    if (strlen(name) >= sizeof info.name)
        return pf_fail(err, SLUICE_INTERNAL, "the name of an adjacency file is too long");
    PF_TRY(st_sealed_path(w->layout.table, "indexes", name, path, err));
    const bool needs_version_4 = w->layout.packing.omits_far || st_adjacency_has_ranks(&w->layout.packing);
    w->layout.version = needs_version_4 ? ST_ADJACENCY_VERSION : ST_ADJACENCY_WITH_FAR;
    st_adjacency_lay_out(&w->layout); /* at its largest, until the nodes are packed */
    w->output = &output;
    PF_GOTO(status, done, PF_NEW(w->digests, ST_BLOCK_DIGEST * w->layout.blocks, err));
    PF_GOTO(status, done, st_output_create(volume, path, &output, err));
    output.see = digest_blocks;
    output.context = w;
    PF_GOTO(status, done, write_blocks(w, err));
    output.see = NULL;
    PF_ASSERT(w->blocks == w->layout.blocks && st_output_offset(&output) == w->layout.end);
    PF_GOTO(status, done, write_footer(w, covers, &info.footer, err));
    PF_GOTO(status, done, st_output_finish(&output, &info.bytes, err));
    memcpy(info.name, name, strlen(name) + 1);
    *ret_info = info;
done:
    st_output_abandon(&output);
    w->output = NULL;
    free(w->nodes);
    free(w->firsts);
    free(w->digests);
    return status;
}

sluice_status st_adjacency_write(pf_volume *volume, uint64_t table, const char *name, st_adjacency_direction direction,
                                 const st_adjacency_cover *covers, uint32_t cover_count, const st_run_source *near,
                                 uint64_t count, st_far_ends far, st_run_info *ret_info, sluice_error *err)
{
    writing w = {.near = near,
                 .piece_count = 1,
                 .far = far,
                 .layout = {.direction = (uint32_t)direction,
                            .covers = cover_count,
                            .table = table,
                            .edges = count,
                            .packing = choose_packing(covers, cover_count, far)}};
    PF_TRY(count_nodes(near, &w.layout.nodes, err));
    return write_file(&w, volume, name, covers, ret_info, err);
}

sluice_status st_adjacency_write_piece(st_output *output, const st_adjacency_cover *covers, uint32_t cover_count,
                                       const st_run_source *near, uint64_t count, st_far_ends far, sluice_error *err)
{
    piece_trailer trailer = {.edges = count, .packing = choose_packing(covers, cover_count, far)};
    sluice_status status;

    PF_TRY(count_nodes(near, &trailer.nodes, err));
    writing w = {.output = output,
                 .near = near,
                 .far = far,
                 .layout = {.edges = count, .nodes = trailer.nodes, .packing = trailer.packing}};
    PF_GOTO(status, done, write_entries(&w, err));
    trailer.near = w.near_words;
    PF_GOTO(status, done, end_bits(&w, 8, err));
    PF_GOTO(status, done, st_output_append(output, w.nodes, 8 * trailer.nodes, err));
    PF_GOTO(status, done, st_output_append(output, w.firsts, 4 * trailer.nodes, err));
    PF_GOTO(status, done, st_output_align(output, 8, err));
    PF_GOTO(status, done, st_output_append(output, &trailer, sizeof trailer, err));
    status = st_output_flush(output, err);
done:
    free(w.nodes);
    free(w.firsts);
    return status;
}

static bool has_valid_firsts(node_list nodes)
{
    uint32_t outside = 0;
    for (uint64_t i = 0; i < nodes.count; i++)
        outside |= nodes.firsts[i] >= (uint32_t)nodes.edges;
    return !outside;
}

sluice_status st_adjacency_join(pf_volume *volume, uint64_t table, const char *name, st_adjacency_direction direction,
                                const st_adjacency_cover *covers, uint32_t cover_count,
                                const st_adjacency_directories *directories, const pf_map *pieces, uint32_t piece_count,
                                st_run_info *ret_info, sluice_error *err)
{
    writing w = {.far.directories = *directories,
                 .pieces = pieces,
                 .piece_count = piece_count,
                 .layout = {.direction = (uint32_t)direction,
                            .covers = cover_count,
                            .table = table,
                            .packing = trailer_of(pieces).packing}};
    uint64_t rows = 0;
    bool fit = true;

    if (w.layout.packing.has_near_ranks != (directories->near.keys > 0) ||
        w.layout.packing.has_far_ranks != (directories->far.keys > 0))
        return pf_fail(err, SLUICE_NOT_FOUND, "the pieces of an adjacency file lack its ranks");
    for (uint32_t i = 0; i < cover_count; i++)
        rows += covers[i].rows;
    for (uint32_t i = 0; i < piece_count && fit; i++) {
        const piece_trailer piece = trailer_of(&pieces[i]);
        fit = piece.edges <= ST_ADJACENCY_EDGES_MAX && piece.nodes <= piece.edges &&
              memcmp(&piece.packing, &w.layout.packing, sizeof piece.packing) == 0 &&
              pieces[i].length == 8 * (entry_words(&piece) + piece.nodes + (piece.nodes + 1) / 2) + sizeof piece &&
              has_valid_firsts(nodes_of(&w, i));
        w.layout.edges += piece.edges;
        w.layout.nodes += piece.nodes;
    }
    if (!fit || w.layout.edges != rows)
        return pf_fail(err, SLUICE_CORRUPT, "a temporary piece of an adjacency file is damaged");
    return write_file(&w, volume, name, covers, ret_info, err);
}

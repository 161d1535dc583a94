/* See scatter.h. */
#include "worker/load/scatter.h"

#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/key_set.h"
#include "store/pack/same_bytes.h"
#include <stdio.h>

#define PREFIX       "scatter-"
#define BUCKETS      (1u << WK_BUCKET_BITS)
#define OFFSET_BYTES (BUCKETS * sizeof(uint32_t)) /* at the start of a segment */
#define HEADER       10u                          /* of a record */

static uint32_t bucket_of(uint64_t hash)
{
    return (uint32_t)(hash >> (64 - WK_BUCKET_BITS));
}

static size_t record_bytes(const uint8_t *record)
{
    return HEADER + pf_get_u16(record + sizeof(uint64_t));
}

static void name_file(wk_scatter scatter, uint32_t number, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, PREFIX "%u-%u" WK_SCRATCH, scatter.plan, number);
}

/* ---- writing ---- */

#define SEGMENT_PART  4u /* of the process's memory */
#define SEGMENT_LEAST (UINT64_C(2) << 20)
#define SEGMENT_MOST  (UINT64_C(32) << 20)
#define ROW_BYTES     128u  /* a guess, so that few rows take little memory */
#define CACHE_LINE    64u   /* the buckets are an odd number of these apart, so that they do not evict each other */
#define RECENT        4096u /* records that are remembered, so that a frequent key is written once per segment */

static_assert(SEGMENT_LEAST / BUCKETS >= HEADER + ST_KEY_BYTES_MAX, "a bucket has room for any key");

typedef struct writer {
    wk_spool_file file;
    uint8_t *segment; /* the offsets, and then `room` bytes for each bucket */
    uint32_t room;
    uint32_t used[BUCKETS];
    struct recent {
        uint32_t tag, at; /* bits of a record's hash, and its place in the segment; 0: none */
    } recent[RECENT];
    pf_buffer hashes; /* of a batch */
} writer;

static sluice_status write_segment(writer *w, sluice_error *err)
{
    uint8_t *records = w->segment + OFFSET_BYTES;
    uint32_t end = 0;

    for (uint32_t bucket = 0; bucket < BUCKETS; bucket++) {
        memmove(records + end, records + (size_t)bucket * w->room, w->used[bucket]);
        end += w->used[bucket];
        pf_put_u32(w->segment + bucket * sizeof end, end);
    }
    memset(w->used, 0, sizeof w->used);
    memset(w->recent, 0, sizeof w->recent);
    return end > 0 ? wk_spool_append(&w->file, w->segment, OFFSET_BYTES + end, err) : SLUICE_OK;
}

static sluice_status add_record(writer *w, uint64_t hash, const uint8_t *key, size_t length, sluice_error *err)
{
    const uint32_t bucket = bucket_of(hash), tag = (uint32_t)(hash >> 16);
    struct recent *recent = &w->recent[hash % RECENT];

    if (length > ST_KEY_BYTES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a key is too long to be scattered");
    if (recent->tag == tag && recent->at > 0 && record_bytes(w->segment + recent->at) == HEADER + length &&
        st_same_bytes(w->segment + recent->at + HEADER, key, length))
        return SLUICE_OK;
    if (w->used[bucket] + HEADER + length > w->room)
        PF_TRY(write_segment(w, err));
    *recent = (struct recent){tag, (uint32_t)OFFSET_BYTES + bucket * w->room + w->used[bucket]};
    uint8_t *record = w->segment + recent->at;
    pf_put_u64(record, hash);
    pf_put_u16(record + sizeof hash, (uint16_t)length);
    memcpy(record + HEADER, key, length);
    __builtin_prefetch(record + HEADER + length + CACHE_LINE, 1);
    w->used[bucket] += HEADER + (uint32_t)length;
    return SLUICE_OK;
}

static sluice_status add_row(writer *w, uint64_t hash, const wk_key *key, uint64_t row, sluice_error *err)
{
    const st_column *first = key->columns[0];
    uint8_t bytes[ST_KEY_BYTES_MAX];

    if (key->count == 1 && first->offsets && first->data)
        return add_record(w, hash, first->data + first->offsets[row],
                          (size_t)(first->offsets[row + 1] - first->offsets[row]), err);
    if (key->count == 1 && first->offsets)
        return add_record(w, hash, (const uint8_t *)"", 0, err);
    return add_record(w, hash, bytes, st_key_bytes(key->columns, key->count, row, bytes, sizeof bytes), err);
}

/* The positions from *position on that are below `end` and in the same batch. */
static sluice_status add_batch(writer *w, wk_scan *scan, uint64_t *position, uint64_t end, sluice_error *err)
{
    const bool may_have_dead = wk_side_may_have_dead(scan->side, scan->fragment);

    PF_TRY(wk_scan_seek(scan, *position, err));
    const uint64_t rows = (end < scan->end ? end : scan->end) - scan->first;
    PF_TRY(pf_buffer_reserve(&w->hashes, rows * sizeof(uint64_t), err));
    uint64_t *hashes = (void *)w->hashes.data;
    st_key_hash_rows(scan->key.columns, scan->key.count, rows, hashes);
    for (uint64_t row = scan->key.row; row < rows; row++)
        if (!may_have_dead || !wk_side_is_dead(scan->side, scan->fragment, scan->first + row))
            PF_TRY(add_row(w, hashes[row], &scan->key, row, err));
    *position = scan->first + rows;
    return SLUICE_OK;
}

static sluice_status add_fragment(writer *w, wk_side *side, const wk_run_plan *plan, uint32_t fragment,
                                  uint64_t position, uint64_t end, sluice_error *err)
{
    wk_scan scan;
    sluice_status status = wk_scan_begin(side, plan, fragment, 0, &scan, err);

    while (status == SLUICE_OK && position < end)
        status = add_batch(w, &scan, &position, end, err);
    wk_scan_end(&scan);
    return status;
}

/* The rows [low, high), counting through all fragments of both sides. */
static sluice_status add_rows(writer *w, wk_side *const sides[2], const wk_run_plan *plan, uint64_t low, uint64_t high,
                              sluice_error *err)
{
    uint64_t first = 0;

    for (unsigned s = 0; s < 2 && sides[s]; s++)
        for (uint32_t i = 0; i < wk_side_count(sides[s]) && first < high; i++) {
            const uint64_t end = first + wk_side_rows(sides[s], i);
            if (end > low)
                PF_TRY(add_fragment(w, sides[s], plan, i, low > first ? low - first : 0,
                                    (end < high ? end : high) - first, err));
            first = end;
        }
    return write_segment(w, err);
}

static sluice_status write_trailer(writer *w, sluice_error *err)
{
    uint8_t trailer[sizeof(uint64_t)];

    pf_put_u64(trailer, w->file.length + sizeof trailer);
    return wk_spool_append(&w->file, trailer, sizeof trailer, err);
}

static sluice_status make_segment(writer *w, uint64_t rows, sluice_error *err)
{
    const uint64_t wanted = rows < SEGMENT_MOST / ROW_BYTES ? rows * ROW_BYTES : SEGMENT_MOST;
    const uint64_t bytes = wanted > SEGMENT_LEAST ? pf_memory_part(SEGMENT_PART, SEGMENT_LEAST, wanted) : SEGMENT_LEAST;

    w->room = (uint32_t)(bytes / BUCKETS / CACHE_LINE | 1) * CACHE_LINE;
    const size_t size = OFFSET_BYTES + (size_t)w->room * BUCKETS;
    PF_TRY(PF_RESIZE(w->segment, size + (size_t)2 * CACHE_LINE, err));
    if (bytes > SEGMENT_LEAST)
        pf_memory_to_fill(w->segment, size);
    return SLUICE_OK;
}

sluice_status wk_scatter_write(wk_scatter scatter, wk_scatter_files files, uint32_t number, wk_side *const sides[2],
                               const wk_run_plan *plan, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    writer *w = NULL;
    uint64_t rows = 0;
    sluice_status status;

    PF_ASSERT(number - files.first < files.count);
    for (unsigned s = 0; s < 2 && sides[s]; s++)
        for (uint32_t i = 0; i < wk_side_count(sides[s]); i++)
            rows += wk_side_rows(sides[s], i);
    const uint64_t share = rows / files.count + 1, low = share * (number - files.first);
    name_file(scatter, number, name);
    PF_TRY(PF_NEW(w, 1, err));
    PF_GOTO(status, done, make_segment(w, share, err));
    PF_GOTO(status, done, wk_spool_begin(scatter.spool, name, &w->file, err));
    status = add_rows(w, sides, plan, low, low + share, err);
    if (status == SLUICE_OK)
        status = write_trailer(w, err);
    if (status == SLUICE_OK)
        status = wk_spool_end(&w->file, NULL, err);
    else
        wk_spool_abandon(&w->file);
done:
    pf_buffer_free(&w->hashes);
    free(w->segment);
    free(w);
    return status;
}

static sluice_status remove_entry(void *context, const char *entry, pf_kind kind, sluice_error *err)
{
    const wk_spool *spool = ((const wk_scatter *)context)->spool;
    char path[WK_SPOOL_PATH];

    if (kind != PF_KIND_FILE || strncmp(entry, PREFIX, strlen(PREFIX)) != 0 || strlen(entry) >= WK_SPOOL_NAME)
        return SLUICE_OK;
    wk_spool_path(spool, entry, path);
    return pf_remove_if_there(spool->volume, path, err);
}

sluice_status wk_scatter_remove(const wk_spool *spool, sluice_error *err)
{
    return pf_list(spool->volume, spool->folder, remove_entry, &(wk_scatter){.spool = spool}, err);
}

/* ---- joining ---- */

#define PIECE_BYTES   (UINT64_C(2) << 20) /* of the nodes of a piece, unless one bucket has more */
#define PIECE_BUCKETS 64u                 /* at most, which bounds what is read of a segment at once */
#define NODES_PART    4u /* of the process's memory, for the nodes of a piece and again for the slots */
#define MISSING_PART  16u
#define STEPS_MAX     1024u /* from a slot to a key: hashes that were made to collide are left to the probe */
#define AT_ONCE       32u   /* endpoints whose cache misses overlap */

typedef struct segment {
    uint32_t file;
    uint64_t records; /* their offset in the file */
} segment;

typedef struct reader { /* the buckets of one range, in the files of one side */
    PF_ARRAY(segment) segments;
    PF_ARRAY(uint32_t) starts; /* per segment: of each bucket of the range, and the end of the last */
} reader;

typedef struct joining {
    wk_scatter scatter;
    uint32_t first, buckets; /* of the range; below, buckets count from the first */
    reader ends, nodes;
    pf_file *file;
    uint32_t file_number;
    pf_buffer keys, slice; /* the records of a piece's nodes, and of one segment's endpoints */
    /* Open addressing. 0 is free; else bits of the hash in the upper half, and 1 + the record's offset in the lower. */
    PF_ARRAY(uint64_t) slots;
    wk_missing *missing;
} joining;

/* Ends the join without an answer. It does not set an error. */
static sluice_status give_up(const joining *j)
{
    j->missing->is_known = false;
    return SLUICE_CANCELLED;
}

static sluice_status open_file(joining *j, uint32_t number, sluice_error *err)
{
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];

    if (j->file && j->file_number == number)
        return SLUICE_OK;
    (void)pf_close(j->file, NULL); /* only read */
    j->file = NULL;
    j->file_number = number;
    name_file(j->scatter, number, name);
    wk_spool_path(j->scatter.spool, name, path);
    const sluice_status status = pf_open(j->scatter.spool->volume, path, PF_READ, &j->file, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return give_up(j);
}

/* Of the segments of the open file. */
static sluice_status read_length(const joining *j, uint64_t *ret_length, sluice_error *err)
{
    uint8_t trailer[sizeof(uint64_t)];
    pf_stat stat;

    PF_TRY(pf_file_stat(j->file, &stat, err));
    if (stat.size < sizeof trailer)
        return give_up(j);
    *ret_length = stat.size - sizeof trailer;
    PF_TRY(pf_read_exact(j->file, *ret_length, trailer, sizeof trailer, err));
    return pf_get_u64(trailer) == stat.size ? SLUICE_OK : give_up(j);
}

static sluice_status list_segments(joining *j, uint32_t number, reader *r, sluice_error *err)
{
    uint8_t offsets[OFFSET_BYTES];
    uint64_t length = 0;

    PF_TRY(open_file(j, number, err));
    PF_TRY(read_length(j, &length, err));
    for (uint64_t at = 0; at < length;) {
        if (length - at < sizeof offsets)
            return give_up(j);
        PF_TRY(pf_read_exact(j->file, at, offsets, sizeof offsets, err));
        at += sizeof offsets;
        const uint32_t bytes = pf_get_u32(offsets + OFFSET_BYTES - sizeof bytes);
        if (bytes == 0 || bytes > length - at)
            return give_up(j);
        PF_TRY(PF_ARRAY_PUSH(&r->segments, err, (segment){number, at}));
        uint32_t before = 0;
        for (uint32_t bucket = j->first; bucket <= j->first + j->buckets; bucket++) {
            const uint32_t start = bucket > 0 ? pf_get_u32(offsets + (bucket - 1) * sizeof start) : 0;
            if (start < before || start > bytes)
                return give_up(j);
            PF_TRY(PF_ARRAY_PUSH(&r->starts, err, start));
            before = start;
        }
        at += bytes;
    }
    return SLUICE_OK;
}

static const uint32_t *starts_of(const joining *j, const reader *r, size_t segment_number)
{
    return r->starts.items + segment_number * (j->buckets + 1);
}

/* Appends the buckets [low, high) of a segment. */
static sluice_status read_buckets(joining *j, const reader *r, size_t number, uint32_t low, uint32_t high,
                                  pf_buffer *to, sluice_error *err)
{
    const uint32_t *starts = starts_of(j, r, number), length = starts[high] - starts[low];
    const segment *from = &r->segments.items[number];

    if (length == 0)
        return SLUICE_OK;
    PF_TRY(open_file(j, from->file, err));
    PF_TRY(pf_buffer_reserve(to, length, err));
    PF_TRY(pf_read_exact(j->file, from->records + starts[low], to->data + to->length, length, err));
    to->length += length;
    return SLUICE_OK;
}

static bool is_whole_record(const pf_buffer *records, size_t at)
{
    return records->length - at >= HEADER && records->length - at >= record_bytes(records->data + at);
}

static uint64_t tag_of(uint64_t hash)
{
    return hash >> 22 << 32;
}

static sluice_status index_nodes(joining *j, sluice_error *err)
{
    size_t count = 0, size = 2;

    for (size_t at = 0; at < j->keys.length; at += record_bytes(j->keys.data + at), count++)
        if (!is_whole_record(&j->keys, at))
            return give_up(j);
    while (size < 2 * count)
        size *= 2;
    j->slots.count = 0;
    if (size * sizeof(uint64_t) > pf_memory_part(NODES_PART, 2 * PIECE_BYTES, UINT32_MAX))
        return give_up(j);
    PF_TRY(PF_ARRAY_RESERVE(&j->slots, size, err));
    uint64_t *slots = memset(j->slots.items, 0, size * sizeof *slots);
    j->slots.count = size;
    for (size_t at = 0; at < j->keys.length; at += record_bytes(j->keys.data + at)) {
        const uint64_t hash = pf_get_u64(j->keys.data + at);
        uint64_t steps = 0;
        while (slots[(hash + steps) & (size - 1)] != 0)
            if (++steps == STEPS_MAX)
                return give_up(j);
        slots[(hash + steps) & (size - 1)] = tag_of(hash) | (at + 1);
    }
    return SLUICE_OK;
}

/* The next node from *slot on whose hash may be this one; NULL: there is none. */
static inline const uint8_t *next_candidate(const joining *j, uint64_t hash, uint64_t *slot)
{
    for (; *slot - hash < STEPS_MAX; ++*slot) {
        const uint64_t found = j->slots.items[*slot & (j->slots.count - 1)];
        if (found == 0)
            break;
        if (found >> 32 << 32 == tag_of(hash))
            return j->keys.data + (uint32_t)found - 1;
    }
    return NULL;
}

static inline bool has_node(const joining *j, const uint8_t *record, uint64_t slot)
{
    const uint64_t hash = pf_get_u64(record);
    const size_t bytes = record_bytes(record);

    for (const uint8_t *node; (node = next_candidate(j, hash, &slot)); slot++)
        if (record_bytes(node) == bytes && st_same_bytes(node + HEADER, record + HEADER, bytes - HEADER))
            return true;
    return false;
}

static sluice_status add_missing(const joining *j, uint64_t hash, sluice_error *err)
{
    if (j->missing->hashes.count >= pf_memory_part(MISSING_PART, 0, UINT32_MAX) / sizeof hash)
        return give_up(j);
    return PF_ARRAY_PUSH(&j->missing->hashes, err, hash);
}

static sluice_status look_up_slice(const joining *j, sluice_error *err)
{
    const uint8_t *records[AT_ONCE];
    uint64_t slots[AT_ONCE];

    for (size_t at = 0; at < j->slice.length;) {
        unsigned count = 0;
        for (; count < AT_ONCE && at < j->slice.length; at += record_bytes(records[count++])) {
            if (!is_whole_record(&j->slice, at))
                return give_up(j);
            records[count] = j->slice.data + at;
            slots[count] = pf_get_u64(records[count]);
            __builtin_prefetch(&j->slots.items[slots[count] & (j->slots.count - 1)]);
        }
        for (unsigned i = 0; i < count; i++) {
            const uint8_t *node = next_candidate(j, pf_get_u64(records[i]), &slots[i]);
            if (node) {
                __builtin_prefetch(node + HEADER);
                __builtin_prefetch(node + CACHE_LINE / 2 + HEADER);
            }
        }
        for (unsigned i = 0; i < count; i++)
            if (!has_node(j, records[i], slots[i]))
                PF_TRY(add_missing(j, pf_get_u64(records[i]), err));
    }
    return SLUICE_OK;
}

static uint64_t node_bytes(const joining *j, uint32_t bucket)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < j->nodes.segments.count; i++)
        bytes += starts_of(j, &j->nodes, i)[bucket + 1] - starts_of(j, &j->nodes, i)[bucket];
    return bytes;
}

/* Joins the piece that starts at *bucket, and moves that past it. */
static sluice_status join_piece(joining *j, uint32_t *bucket, sluice_error *err)
{
    const uint32_t low = *bucket;
    uint64_t bytes = node_bytes(j, (*bucket)++);

    while (*bucket < j->buckets && *bucket - low < PIECE_BUCKETS && bytes + node_bytes(j, *bucket) <= PIECE_BYTES)
        bytes += node_bytes(j, (*bucket)++);
    if (bytes > pf_memory_part(NODES_PART, 2 * PIECE_BYTES, INT32_MAX) / 2) /* a buffer doubles */
        return give_up(j);
    j->keys.length = 0;
    for (size_t i = 0; i < j->nodes.segments.count; i++)
        PF_TRY(read_buckets(j, &j->nodes, i, low, *bucket, &j->keys, err));
    PF_TRY(index_nodes(j, err));
    for (size_t i = 0; i < j->ends.segments.count; i++) {
        j->slice.length = 0;
        PF_TRY(read_buckets(j, &j->ends, i, low, *bucket, &j->slice, err));
        PF_TRY(look_up_slice(j, err));
    }
    return SLUICE_OK;
}

static sluice_status join(joining *j, wk_scatter_files ends, wk_scatter_files nodes, sluice_error *err)
{
    for (uint32_t i = 0; i < ends.count; i++)
        PF_TRY(list_segments(j, ends.first + i, &j->ends, err));
    for (uint32_t i = 0; i < nodes.count; i++)
        PF_TRY(list_segments(j, nodes.first + i, &j->nodes, err));
    for (uint32_t bucket = 0; bucket < j->buckets;)
        PF_TRY(join_piece(j, &bucket, err));
    PF_ARRAY_SORT(&j->missing->hashes, pf_compare_u64);
    return SLUICE_OK;
}

sluice_status wk_scatter_join(wk_scatter scatter, wk_scatter_files ends, wk_scatter_files nodes, wk_range range,
                              wk_missing *missing, sluice_error *err)
{
    joining j = {.scatter = scatter,
                 .first = bucket_of(range.low),
                 .buckets = bucket_of(range.high) - bucket_of(range.low) + 1,
                 .missing = missing};

    PF_ASSERT(range.low << WK_BUCKET_BITS == 0 && (range.high + 1) << WK_BUCKET_BITS == 0);
    PF_ASSERT(ends.count > 0 && missing->hashes.count == 0);
    missing->is_known = true;
    const sluice_status status = join(&j, ends, nodes, err);
    (void)pf_close(j.file, NULL); /* only read */
    free(j.ends.segments.items);
    free(j.ends.starts.items);
    free(j.nodes.segments.items);
    free(j.nodes.starts.items);
    pf_buffer_free(&j.keys);
    pf_buffer_free(&j.slice);
    free(j.slots.items);
    return missing->is_known ? status : SLUICE_OK;
}

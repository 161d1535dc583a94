/*
 * Sorting rows (row_sort.h). A row becomes a record: u32 size, u32 key size, the key, the values.
 *
 * Keys are encoded so that memcmp orders them, and none is a prefix of another. They end with the row id. A value is
 * u32 length + 1 (0: null), then its bytes. Full buffers are sorted and spilled as runs, which are merged: in
 * one pass if memory holds a block of each, else some of them first.
 * In a file, a run is followed by the u64 offset at which it begins.
 */
#include "store/read/row_sort.h"
#include "platform/bytes.h"
#include "platform/process/memory.h"
#include "store/fragment/heap.h"
#include <stdlib.h>

#define HEADER 8u
#define SIGN   (UINT64_C(1) << 63)
#define BLOCK  ((size_t)64 << 10)

typedef struct entry {
    uint64_t prefix[2]; /* of the key: most comparisons need no more */
    size_t offset;
} entry;

typedef struct run {
    pf_scratch *file;
    uint64_t next, end; /* its unread bytes in the file */
    pf_buffer block;
    size_t at; /* its first record in `block` */
} run;

struct st_row_sort {
    uint64_t limit, budget, returned;
    pf_buffer records, entries, runs;
    pf_buffer cutoff; /* a record: later ones are beyond the limit */
    pf_scratch *file;
    bool borrows_file, reading;
};

st_row_sort *st_row_sort_new(uint64_t limit)
{
    st_row_sort *sort = calloc(1, sizeof *sort);
    if (sort) /* buffers double, and sorting copies the entries */
        *sort = (st_row_sort){.limit = limit, .budget = pf_memory_part(16, BLOCK, UINT64_C(128) << 20)};
    return sort;
}

void st_row_sort_close(st_row_sort *sort)
{
    if (!sort)
        return;
    run *runs = (void *)sort->runs.data;
    for (size_t i = 0; i < sort->runs.length / sizeof *runs; i++)
        pf_buffer_free(&runs[i].block);
    pf_buffer_free(&sort->runs);
    pf_buffer_free(&sort->records);
    pf_buffer_free(&sort->entries);
    pf_buffer_free(&sort->cutoff);
    if (!sort->borrows_file)
        pf_scratch_close(sort->file);
    free(sort);
}

/* ---- records ---- */

static sluice_status put_word(pf_buffer *to, uint64_t word, sluice_error *err)
{
    uint8_t bytes[8];
    pf_put_u64(bytes, __builtin_bswap64(word));
    return pf_buffer_append(to, bytes, sizeof bytes, err);
}

static sluice_status put_float(pf_buffer *to, double value, sluice_error *err)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return put_word(to, bits > SIGN ? ~bits : bits | SIGN, err);
}

/* A zero byte ends the text; bytes 0 and 1 become 1 1 and 1 2. */
static sluice_status put_text(pf_buffer *to, st_datum text, sluice_error *err)
{
    const uint8_t *bytes = text.bytes;
    PF_TRY(pf_buffer_reserve(to, 2 * text.length + 1, err));
    uint8_t *at = to->data + to->length;
    for (size_t i = 0; i < text.length; i++) {
        if (bytes[i] < 2)
            *at++ = 1;
        *at++ = (uint8_t)(bytes[i] + (bytes[i] < 2));
    }
    *at++ = 0;
    to->length = (size_t)(at - to->data);
    return SLUICE_OK;
}

static sluice_status put_key(pf_buffer *to, const st_column *column, uint64_t row, sluice_error *err)
{
    switch (column->type) {
    case ST_STRUCT:
        for (uint32_t i = 0; i < column->child_count; i++)
            PF_TRY(put_key(to, &column->children[i], row, err));
        return SLUICE_OK;
    case ST_INT32:
    case ST_DATE:
        return put_word(to, (uint64_t)((const int32_t *)column->values)[row] ^ SIGN, err);
    case ST_INT64:
    case ST_TIMESTAMP:
        return put_word(to, ((const uint64_t *)column->values)[row] ^ SIGN, err);
    case ST_UINT64:
    case ST_ROW_ID:
        return put_word(to, ((const uint64_t *)column->values)[row], err);
    case ST_FLOAT32:
        return put_float(to, (double)((const float *)column->values)[row], err);
    case ST_FLOAT64:
        return put_float(to, ((const double *)column->values)[row], err);
    default:
        PF_ASSERT(!st_type_is_extended(column->type));
        return put_text(to, st_column_datum(column, row), err);
    }
}

static sluice_status put_value(pf_buffer *to, const st_column *column, uint64_t row, sluice_error *err)
{
    if (column->type == ST_STRUCT) {
        for (uint32_t i = 0; i < column->child_count; i++)
            PF_TRY(put_value(to, &column->children[i], row, err));
        return SLUICE_OK;
    }
    bool null = st_column_is_null(column, row);
    st_datum value = null ? (st_datum){"", 0} : st_column_datum(column, row);
    PF_TRY(pf_buffer_reserve(to, 4 + value.length, err));
    pf_put_u32(to->data + to->length, (uint32_t)value.length + !null);
    memcpy(to->data + to->length + 4, value.bytes, value.length);
    to->length += 4 + value.length;
    return SLUICE_OK;
}

static sluice_status get_value(const uint8_t **at, st_column_builder *builder, sluice_error *err)
{
    if (builder->type == ST_STRUCT) {
        for (uint32_t i = 0; i < builder->child_count; i++)
            PF_TRY(get_value(at, st_builder_child(builder, i), err));
        return st_append_struct(builder, err);
    }
    uint32_t length = pf_get_u32(*at);
    st_datum value = {*at + 4, length ? length - 1 : 0};
    *at += 4 + value.length;
    return length ? st_append_datum(builder, value, err) : st_append_null(builder, err);
}

static int compare_records(const uint8_t *a, const uint8_t *b)
{
    uint32_t length_a = pf_get_u32(a + 4), length_b = pf_get_u32(b + 4);
    uint64_t first_a = pf_get_u64(a + HEADER), first_b = pf_get_u64(b + HEADER); /* a key has at least the row id */
    if (first_a != first_b)
        return __builtin_bswap64(first_a) < __builtin_bswap64(first_b) ? -1 : 1;
    return memcmp(a + HEADER, b + HEADER, length_a < length_b ? length_a : length_b);
}

/* ---- runs ---- */

static int compare_entries(const void *left, const void *right, void *records)
{
    const entry *a = left, *b = right;
    unsigned word = a->prefix[0] == b->prefix[0];
    if (a->prefix[word] != b->prefix[word])
        return a->prefix[word] < b->prefix[word] ? -1 : 1;
    return compare_records((uint8_t *)records + a->offset, (uint8_t *)records + b->offset);
}

/* Puts the buffered records in order and drops those beyond the limit. With `spill` they become a run of the file. */
static sluice_status sort_buffer(st_row_sort *sort, bool spill, sluice_error *err)
{
    entry *entries = (void *)sort->entries.data;
    size_t count = sort->entries.length / sizeof *entries;
    pf_buffer sorted = {0};
    sluice_status status = SLUICE_OK;
    if (count == 0)
        return SLUICE_OK;
    if (spill && !sort->file)
        PF_TRY(pf_scratch_open(&sort->file, err));
    uint64_t start = spill ? pf_scratch_bytes(sort->file) : 0;
    qsort_r(entries, count, sizeof *entries, compare_entries, sort->records.data);
    if (count >= sort->limit) {
        count = sort->limit;
        const uint8_t *last = sort->records.data + entries[count - 1].offset;
        sort->cutoff.length = 0;
        PF_TRY(pf_buffer_append(&sort->cutoff, last, HEADER + pf_get_u32(last + 4), err));
    }
    for (size_t i = 0; i < count && status == SLUICE_OK; i++) {
        const uint8_t *record = sort->records.data + entries[i].offset;
        if (i + 16 < count)
            __builtin_prefetch(sort->records.data + entries[i + 16].offset);
        entries[i].offset = sorted.length;
        status = pf_buffer_append(&sorted, record, pf_get_u32(record), err);
        if (status == SLUICE_OK && spill && (sorted.length >= BLOCK || i + 1 == count)) {
            status = pf_scratch_append(sort->file, sorted.data, sorted.length, err);
            sorted.length = 0;
        }
    }
    pf_buffer_free(spill ? &sorted : &sort->records); /* the next run reuses the pages of this one */
    sort->records.length = 0;
    if (!spill)
        sort->records = sorted;
    sort->entries.length = spill ? 0 : count * sizeof *entries;
    if (status != SLUICE_OK || !spill)
        return status;
    return pf_scratch_append(sort->file, &start, sizeof start, err);
}

void st_row_sort_spill_to(st_row_sort *sort, pf_scratch *file)
{
    sort->file = file;
    sort->borrows_file = true;
    sort->budget = pf_memory_part(16, BLOCK, UINT64_C(32) << 20); /* everything spills, so more would gain little */
}

sluice_status st_row_sort_flush(st_row_sort *sort, sluice_error *err)
{
    return sort_buffer(sort, true, err);
}

static sluice_status fail_truncated(sluice_error *err)
{
    return pf_fail(err, SLUICE_INTERNAL, "the temporary file of a sort is truncated");
}

sluice_status st_row_sort_adopt(st_row_sort *sort, pf_scratch *file, uint64_t bytes, sluice_error *err)
{
    while (bytes > 0) {
        run spilled = {.file = file, .end = bytes - sizeof bytes};
        size_t got = 0;
        PF_TRY(pf_scratch_read_at(file, spilled.end, &spilled.next, sizeof spilled.next, &got, err));
        if (got < sizeof spilled.next || spilled.next >= spilled.end)
            return fail_truncated(err);
        PF_TRY(pf_buffer_append(&sort->runs, &spilled, sizeof spilled, err));
        bytes = spilled.next;
    }
    return SLUICE_OK;
}

sluice_status st_row_sort_add(st_row_sort *sort, const st_column *const *key, const st_column *const *values,
                              uint64_t row, uint64_t row_id, sluice_error *err)
{
    pf_buffer *records = &sort->records;
    size_t start = records->length;
    uint8_t prefix[16] = {0};
    PF_ASSERT(!sort->reading);
    PF_TRY(put_word(records, 0, err));
    for (; *key; key++)
        PF_TRY(put_key(records, *key, row, err));
    PF_TRY(put_word(records, row_id, err));
    size_t key_size = records->length - start - HEADER;
    pf_put_u32(records->data + start + 4, (uint32_t)key_size);
    if (sort->limit == 0 ||
        (sort->cutoff.length > 0 && compare_records(records->data + start, sort->cutoff.data) > 0)) {
        records->length = start;
        return SLUICE_OK;
    }
    for (; *values; values++)
        PF_TRY(put_value(records, *values, row, err));
    if (records->length - start > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a row of more than 4 GiB cannot be sorted");
    pf_put_u32(records->data + start, (uint32_t)(records->length - start));
    memcpy(prefix, records->data + start + HEADER, key_size < sizeof prefix ? key_size : sizeof prefix);
    entry added = {{__builtin_bswap64(pf_get_u64(prefix)), __builtin_bswap64(pf_get_u64(prefix + 8))}, start};
    PF_TRY(pf_buffer_append(&sort->entries, &added, sizeof added, err));
    bool full = records->length + sort->entries.length > sort->budget;
    return full || sort->entries.length / sizeof added / 2 > sort->limit ? sort_buffer(sort, full, err) : SLUICE_OK;
}

/* ---- the merge ---- */

static bool run_before(const run *a, const run *b)
{
    return compare_records(a->block.data + a->at, b->block.data + b->at) < 0;
}

ST_DEFINE_HEAP(heap, run, run_before)

/* Reads until the run's first record is complete, or the run is at its end. */
static sluice_status refill(run *from, sluice_error *err)
{
    pf_buffer *block = &from->block;
    while (from->next < from->end) {
        size_t held = block->length - from->at, got = 0, wanted = BLOCK / 8;
        if (held >= HEADER && held >= pf_get_u32(block->data + from->at))
            break;
        if (from->at > 0)
            memmove(block->data, block->data + from->at, held);
        from->at = 0;
        block->length = held;
        if (wanted > from->end - from->next)
            wanted = from->end - from->next;
        PF_TRY(pf_buffer_reserve(block, wanted, err));
        PF_TRY(pf_scratch_read_at(from->file, from->next, block->data + held, wanted, &got, err));
        if (got == 0)
            return fail_truncated(err);
        block->length += got;
        from->next += got;
    }
    return SLUICE_OK;
}

/* Drops the least record of a heap of runs. A run that ends leaves the heap, and its place is zeroed. */
static sluice_status advance(run *runs, size_t *count, sluice_error *err)
{
    runs->at += pf_get_u32(runs->block.data + runs->at);
    PF_TRY(refill(runs, err));
    if (runs->at == runs->block.length) {
        pf_buffer_free(&runs->block);
        runs[0] = runs[--*count];
        runs[*count] = (run){0};
    }
    if (*count > 1)
        heap_sift(runs, *count, 0);
    return SLUICE_OK;
}

/* Replaces the first `count` runs, whose blocks are filled, by one after all others. */
static sluice_status merge_first(st_row_sort *sort, size_t count, sluice_error *err)
{
    run *runs = (void *)sort->runs.data;
    pf_buffer block = {0};
    sluice_status status = SLUICE_OK;
    if (!sort->file)
        PF_TRY(pf_scratch_open(&sort->file, err));
    run merged = {.file = sort->file, .next = pf_scratch_bytes(sort->file)};
    heap_build(runs, count);
    for (size_t left = count; left > 0;) {
        const uint8_t *record = runs->block.data + runs->at;
        PF_GOTO(status, done, pf_buffer_append(&block, record, pf_get_u32(record), err));
        PF_GOTO(status, done, advance(runs, &left, err));
        if (block.length >= BLOCK || left == 0) {
            PF_GOTO(status, done, pf_scratch_append(sort->file, block.data, block.length, err));
            block.length = 0;
        }
    }
    merged.end = pf_scratch_bytes(sort->file);
    sort->runs.length -= count * sizeof *runs;
    memmove(runs, runs + count, sort->runs.length);
    status = pf_buffer_append(&sort->runs, &merged, sizeof merged, err);
done:
    pf_buffer_free(&block);
    return status;
}

/* Fills the block of every run, after merging runs until all of them fit. A block may yet double. */
static sluice_status fill_blocks(st_row_sort *sort, sluice_error *err)
{
    uint64_t room = pf_memory_part(8, BLOCK, UINT64_MAX), held = 0;
    for (size_t filled = 0; filled < sort->runs.length / sizeof(run);) {
        if (held > room && filled >= 2) {
            PF_TRY(merge_first(sort, filled, err));
            held = filled = 0;
        }
        run *next = (run *)(void *)sort->runs.data + filled++;
        PF_TRY(refill(next, err));
        held += next->block.capacity;
    }
    return SLUICE_OK;
}

static sluice_status begin_merge(st_row_sort *sort, sluice_error *err)
{
    sort->reading = true;
    PF_TRY(sort_buffer(sort, false, err));
    pf_buffer_free(&sort->entries);
    if (sort->records.length == 0)
        pf_buffer_free(&sort->records);
    if (sort->file)
        PF_TRY(st_row_sort_adopt(sort, sort->file, pf_scratch_bytes(sort->file), err));
    PF_TRY(fill_blocks(sort, err));
    if (sort->records.length > 0) {
        run last = {.block = sort->records};
        PF_TRY(pf_buffer_append(&sort->runs, &last, sizeof last, err));
        sort->records = (pf_buffer){0};
    }
    heap_build((void *)sort->runs.data, sort->runs.length / sizeof(run));
    return SLUICE_OK;
}

sluice_status st_row_sort_next(st_row_sort *sort, st_column_builder *const *builders, uint64_t *ret_row_id,
                               bool *ret_found, sluice_error *err)
{
    if (!sort->reading)
        PF_TRY(begin_merge(sort, err));
    run *runs = (void *)sort->runs.data;
    size_t count = sort->runs.length / sizeof *runs;
    *ret_found = count > 0 && sort->returned++ < sort->limit;
    if (!*ret_found)
        return SLUICE_OK;
    const uint8_t *record = runs->block.data + runs->at, *values = record + HEADER + pf_get_u32(record + 4);
    *ret_row_id = __builtin_bswap64(pf_get_u64(values - 8));
    for (; *builders; builders++)
        PF_TRY(get_value(&values, *builders, err));
    PF_TRY(advance(runs, &count, err));
    sort->runs.length = count * sizeof *runs;
    return SLUICE_OK;
}

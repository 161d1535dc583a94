/*
 * Writes a piece (key_pieces.h): gathers the keys of its range, sorts them by counting their buckets, and writes them in that order.
 *
 * The key runs say which rows of a fragment are in the range. These are then read by position, so each batch is decoded once.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/compression.h"
#include "store/fragment/unpacked.h"
#include "worker/load/key_piece_format.h"
#include "worker/load/key_pieces.h"
#include "worker/load/stream.h"

#define PIECE_KEYS        (UINT64_C(1) << 19)
#define SHARED_PIECE_KEYS (UINT64_C(1) << 16) /* are worth a task, up to SHARED_PIECES: each task decodes all keys */
#define SHARED_PIECES     8u
#define PIECE_BYTES_MIN   (UINT64_C(1) << 20)
#define PIECE_BYTES_MAX   (UINT64_C(128) << 20)
#define FORCED_PIECE_KEYS 64u /* so that tests have several pieces */
#define FORCED_PIECES_MAX 4u
#define DENSE_PIECES_MAX  16u /* with more pieces, single values are cheaper than whole batches */
#define SAMPLED_FRAGMENTS 8u
#define SAMPLED_ROWS      16u /* of each */
#define BUCKET_KEYS       3u  /* the average is below this */
#define INSERTED_MAX      16u /* keys of a bucket that are sorted by insertion */
#define AHEAD             16u /* keys whose cache misses overlap */
#define OUTPUT_BYTES      (UINT64_C(256) << 10)

bool wk_has_text_key(const st_type_def *node)
{
    if (node->edge || node->key_count != 1)
        return false;
    const st_type type = node->properties[node->key[0]].type;
    return type == ST_STRING || type == ST_BYTES;
}

/* ---- the parts of a source ---- */

typedef sluice_status side_fn(void *context, wk_side *side, const wk_run_plan *plan, sluice_error *err);

/* Closes the side. */
static sluice_status visit_side(wk_side *side, const st_type_def *node, side_fn *each, void *context, sluice_error *err)
{
    const wk_run_plan plan = {.use = ST_RUN_KEY, .columns = {node->key[0]}, .count = 1};
    const sluice_status status = each(context, side, &plan, err);

    wk_side_close(side);
    return status;
}

static sluice_status visit_sides(const wk_spool *spool, const wk_key_source *source, side_fn *each, void *context,
                                 sluice_error *err)
{
    wk_side *side = NULL;

    PF_ASSERT(wk_has_text_key(source->node));
    if (source->base) {
        const st_type_def *stored = st_schema_find_table(st_snapshot_view(source->base)->schema, source->node->table);
        PF_ALWAYS(stored && wk_has_text_key(stored));
        PF_TRY(wk_side_of_base(source->base, stored, &side, err));
        PF_TRY(visit_side(side, stored, each, context, err));
    }
    if (!source->catalogue)
        return SLUICE_OK;
    PF_TRY(wk_side_of_load(spool->volume, source->node, source->catalogue, &side, err));
    return visit_side(side, source->node, each, context, err);
}

static sluice_status open_directory(const wk_spool *spool, const wk_key_source *source, st_fragment **ret_file,
                                    sluice_error *err)
{
    const st_fragment_info info = st_directory_info(source->directory);
    return st_fragment_open(spool->volume, source->table, &info, ret_file, err);
}

/* ---- sizes ---- */

typedef struct sample {
    uint64_t rows, keys, bytes; /* all rows; the sampled keys, and their bytes */
} sample;

static sluice_status sample_fragment(sample *s, wk_side *side, const wk_run_plan *plan, uint32_t fragment,
                                     sluice_error *err)
{
    const uint64_t rows = wk_side_rows(side, fragment);
    wk_scan scan;
    sluice_status status = wk_scan_begin(side, plan, fragment, 0, &scan, err);

    scan.reads_few = true;
    for (uint64_t row = 0; status == SLUICE_OK && row < rows && row < SAMPLED_ROWS; row++) {
        PF_GOTO(status, done, wk_scan_seek(&scan, row, err));
        s->keys++;
        s->bytes += st_column_datum(scan.key.columns[0], scan.key.row).length;
    }
done:
    wk_scan_end(&scan);
    return status;
}

static sluice_status sample_side(void *context, wk_side *side, const wk_run_plan *plan, sluice_error *err)
{
    sample *s = context;
    const uint32_t step = wk_side_count(side) / SAMPLED_FRAGMENTS + 1;

    for (uint32_t i = 0; i < wk_side_count(side); i++) {
        if (!wk_side_is_base(side))
            s->rows += wk_side_rows(side, i);
        if (i % step == 0)
            PF_TRY(sample_fragment(s, side, plan, i, err));
    }
    return SLUICE_OK;
}

static sluice_status sample_directory(const wk_spool *spool, const wk_key_source *source, sample *s, sluice_error *err)
{
    st_fragment *file = NULL;
    st_column keys;

    PF_TRY(open_directory(spool, source, &file, err));
    const sluice_status status = st_fragment_column(file, 0, 0, &keys, err);
    if (status == SLUICE_OK) {
        s->rows += source->directory->keys;
        s->keys += keys.length;
        s->bytes += (uint64_t)(keys.offsets[keys.length] - keys.offsets[0]);
    }
    st_fragment_close(file);
    return status;
}

sluice_status wk_keys_measure(const wk_spool *spool, const wk_key_source *source, wk_key_size *ret_size,
                              sluice_error *err)
{
    sample s = {0};

    if (source->base)
        s.rows = st_view_table(st_snapshot_view(source->base), source->node->table)->rows;
    PF_TRY(visit_sides(spool, source, sample_side, &s, err));
    if (source->directory)
        PF_TRY(sample_directory(spool, source, &s, err));
    *ret_size = (wk_key_size){s.rows, s.keys > 0 ? s.rows * (s.bytes / s.keys + 1) : 0};
    return SLUICE_OK;
}

uint64_t wk_key_pieces_bytes(wk_key_size size)
{
    return size.text_bytes + size.keys * (sizeof(wk_piece_slot) + sizeof(uint32_t));
}

uint32_t wk_key_pieces_choose(wk_key_size size)
{
    const uint64_t room = pf_memory_part(16, PIECE_BYTES_MIN, PIECE_BYTES_MAX);
    uint32_t count = 1;

    while (count < WK_KEY_PIECES_MAX && (size.keys / count > PIECE_KEYS || wk_key_pieces_bytes(size) / count > room))
        count *= 2;
    while (count < SHARED_PIECES && size.keys / count > SHARED_PIECE_KEYS)
        count *= 2;
    while (st_packing_is_forced() && count < FORCED_PIECES_MAX && size.keys / count > FORCED_PIECE_KEYS)
        count *= 2;
    return count;
}

/* ---- gathering ---- */

typedef struct entry {
    uint64_t hash;
    uint32_t offset, length; /* in piece.text */
} entry;

typedef struct piece {
    st_type type;
    uint32_t number, bits; /* of the piece, and of the count of pieces */
    PF_ARRAY(int32_t) offsets;
    pf_buffer text;
    uint64_t **chosen; /* for each fragment of the side that is being read, a bit for each row; NULL: no row */
    wk_side *side;
    entry *entries;
    uint32_t *starts;
    wk_piece_head head;
} piece;

static sluice_status add_key(piece *p, st_datum key, sluice_error *err)
{
    if (p->text.length + key.length > ST_COLUMN_BYTES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the keys of one range of hashes exceed 2 GiB");
    PF_TRY(pf_buffer_append(&p->text, key.bytes, key.length, err));
    return PF_ARRAY_PUSH(&p->offsets, err, (int32_t)p->text.length);
}

static sluice_status choose_rows(void *context, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                                 sluice_error *err)
{
    piece *p = context;
    const uint64_t rows = wk_side_rows(p->side, fragment);

    if (!p->chosen[fragment])
        PF_TRY(PF_NEW(p->chosen[fragment], rows / 64 + 1, err));
    for (uint64_t i = 0; i < count; i++) {
        if (entries[i].position >= rows)
            return pf_fail(err, SLUICE_CORRUPT, "a key run names a row that its fragment lacks");
        p->chosen[fragment][entries[i].position / 64] |= UINT64_C(1) << entries[i].position % 64;
    }
    return SLUICE_OK;
}

static sluice_status add_chosen(piece *p, wk_scan *scan, sluice_error *err)
{
    const uint64_t *chosen = p->chosen[scan->fragment], words = wk_side_rows(p->side, scan->fragment) / 64 + 1;
    const bool may_have_dead = wk_side_may_have_dead(p->side, scan->fragment);

    scan->reads_few = 1u << p->bits > DENSE_PIECES_MAX;
    for (uint64_t word = 0; word < words; word++)
        for (uint64_t bits = chosen[word]; bits != 0; bits &= bits - 1) {
            const uint64_t position = word * 64 + (uint64_t)__builtin_ctzll(bits);
            if (may_have_dead && wk_side_is_dead(p->side, scan->fragment, position))
                continue;
            PF_TRY(wk_scan_seek(scan, position, err));
            PF_TRY(add_key(p, st_column_datum(scan->key.columns[0], scan->key.row), err));
        }
    return SLUICE_OK;
}

static sluice_status gather_side(void *context, wk_side *side, const wk_run_plan *plan, sluice_error *err)
{
    piece *p = context;
    const uint64_t low = (uint64_t)p->number << 32 << (32 - p->bits);
    const wk_range range = {low, low + (UINT64_MAX >> p->bits)};

    p->side = side;
    PF_TRY(PF_NEW(p->chosen, wk_side_count(side), err));
    sluice_status status = wk_stream_blocks(side, ST_RUN_KEY, range, false, choose_rows, p, err);
    for (uint32_t i = 0; i < wk_side_count(side); i++) {
        if (status == SLUICE_OK && p->chosen[i]) {
            wk_scan scan;
            status = wk_scan_begin(side, plan, i, 0, &scan, err);
            if (status == SLUICE_OK)
                status = add_chosen(p, &scan, err);
            wk_scan_end(&scan);
        }
        free(p->chosen[i]);
    }
    free(p->chosen);
    return status;
}

static uint32_t piece_of_row(const piece *p, const st_column *keys, uint64_t row)
{
    return wk_piece_of(st_key_hash_row(&keys, 1, row), p->bits);
}

/* Only the batch that is read last stays in memory. */
static sluice_status read_batch(st_fragment *file, uint32_t batch, st_column *ret_keys, sluice_error *err)
{
    st_fragment_drop_unpacked(file);
    PF_TRY(st_fragment_column(file, batch, 0, ret_keys, err));
    if (ret_keys->length == 0 || !ret_keys->offsets || ret_keys->nulls > 0)
        return pf_fail(err, SLUICE_CORRUPT, "a batch of a key directory has no keys");
    return SLUICE_OK;
}

static sluice_status gather_directory(piece *p, st_fragment *file, sluice_error *err)
{
    uint32_t first = 0;
    st_column keys;

    for (uint32_t end = st_fragment_batches(file); first < end;) { /* the first batch that does not end too early */
        const uint32_t middle = first + (end - first) / 2;
        PF_TRY(read_batch(file, middle, &keys, err));
        if (piece_of_row(p, &keys, keys.length - 1) < p->number)
            first = middle + 1;
        else
            end = middle;
    }
    for (uint32_t batch = first; batch < st_fragment_batches(file); batch++) {
        PF_TRY(read_batch(file, batch, &keys, err));
        for (uint64_t row = 0; row < keys.length; row++) {
            const uint32_t number = piece_of_row(p, &keys, row);
            if (number > p->number)
                return SLUICE_OK;
            if (number == p->number)
                PF_TRY(add_key(p, st_column_datum(&keys, row), err));
        }
    }
    return SLUICE_OK;
}

static sluice_status gather(piece *p, const wk_spool *spool, const wk_key_source *source, sluice_error *err)
{
    st_fragment *file = NULL;

    PF_TRY(pf_buffer_reserve(&p->text, OUTPUT_BYTES, err));
    PF_TRY(PF_ARRAY_PUSH(&p->offsets, err, 0));
    PF_TRY(visit_sides(spool, source, gather_side, p, err));
    if (!source->directory)
        return SLUICE_OK;
    PF_TRY(open_directory(spool, source, &file, err));
    const sluice_status status = gather_directory(p, file, err);
    st_fragment_close(file);
    return status;
}

/* ---- sorting ---- */

static uint32_t bucket_of(const piece *p, uint64_t hash)
{
    return wk_piece_bucket(wk_piece_tag(hash, p->bits), p->head.bucket_bits);
}

static int compare_entries(const void *left, const void *right, void *text)
{
    const entry *a = left, *b = right;

    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    return wk_piece_compare_texts((st_datum){(char *)text + a->offset, a->length},
                                  (st_datum){(char *)text + b->offset, b->length});
}

static void sort_bucket(entry *entries, uint32_t count, void *text)
{
    if (count > INSERTED_MAX) {
        qsort_r(entries, count, sizeof *entries, compare_entries, text);
        return;
    }
    for (uint32_t i = 1; i < count; i++) {
        const entry moved = entries[i];
        uint32_t at = i;
        for (; at > 0 && compare_entries(&entries[at - 1], &moved, text) > 0; at--)
            entries[at] = entries[at - 1];
        entries[at] = moved;
    }
}

/* Afterwards starts[b] is the end of bucket b. */
static void distribute(piece *p, const uint64_t *hashes, uint32_t count)
{
    const int32_t *offsets = p->offsets.items;

    for (uint32_t i = 0; i < count; i++)
        p->starts[bucket_of(p, hashes[i]) + 1]++;
    for (uint32_t b = 0; b < 1u << p->head.bucket_bits; b++)
        p->starts[b + 1] += p->starts[b];
    for (uint32_t i = 0; i < count; i++) {
        if (i + AHEAD < count)
            __builtin_prefetch(&p->entries[p->starts[bucket_of(p, hashes[i + AHEAD])]], 1);
        p->entries[p->starts[bucket_of(p, hashes[i])]++] =
            (entry){hashes[i], (uint32_t)offsets[i], (uint32_t)(offsets[i + 1] - offsets[i])};
    }
}

/* Sorts each bucket, and keeps the first key of each hash. Edges of the others keep their text. Afterwards starts[b] is the start of bucket b. */
static void sort_buckets(piece *p)
{
    const uint32_t buckets = 1u << p->head.bucket_bits;
    uint32_t kept = 0;

    for (uint32_t b = 0, first = 0; b < buckets; b++) {
        const uint32_t end = p->starts[b];
        sort_bucket(p->entries + first, end - first, p->text.data);
        p->starts[b] = kept;
        for (; first < end; first++)
            if (kept == 0 || p->entries[kept - 1].hash != p->entries[first].hash)
                p->entries[kept++] = p->entries[first];
    }
    p->starts[buckets] = p->head.keys = kept;
}

static sluice_status sort(piece *p, sluice_error *err)
{
    const uint32_t count = (uint32_t)p->offsets.count - 1;
    const st_column keys = {
        .type = p->type, .length = count, .offsets = p->offsets.items, .data = (void *)p->text.data};
    uint64_t *hashes = NULL;

    while (count >> p->head.bucket_bits >= BUCKET_KEYS)
        p->head.bucket_bits++;
    PF_TRY(PF_NEW(p->starts, ((size_t)1 << p->head.bucket_bits) + 1, err));
    PF_TRY(PF_NEW(p->entries, count, err));
    PF_TRY(PF_NEW(hashes, count, err));
    st_key_hash_rows(&(const st_column *){&keys}, 1, count, hashes);
    distribute(p, hashes, count);
    free(hashes);
    sort_buckets(p);
    return SLUICE_OK;
}

/* ---- writing ---- */

typedef struct output {
    wk_spool_file file;
    uint8_t *bytes; /* OUTPUT_BYTES */
    size_t used;
} output;

static sluice_status flush(output *out, sluice_error *err)
{
    const size_t length = out->used;

    out->used = 0;
    return wk_spool_append(&out->file, out->bytes, length, err);
}

static inline sluice_status put(output *out, const void *bytes, size_t length, sluice_error *err)
{
    if (out->used + length > OUTPUT_BYTES)
        PF_TRY(flush(out, err));
    if (length > OUTPUT_BYTES)
        return wk_spool_append(&out->file, bytes, length, err);
    memcpy(out->bytes + out->used, bytes, length);
    out->used += length;
    return SLUICE_OK;
}

static sluice_status put_piece(output *out, const piece *p, sluice_error *err)
{
    const uint32_t count = p->head.keys;
    const char *text = (const char *)p->text.data;
    uint32_t offset = 0;

    PF_TRY(put(out, &p->head, sizeof p->head, err));
    for (uint32_t i = 0; i < count; offset += p->entries[i++].length)
        PF_TRY(
            put(out, &(wk_piece_slot){wk_piece_tag(p->entries[i].hash, p->bits), offset}, sizeof(wk_piece_slot), err));
    PF_TRY(put(out, &(wk_piece_slot){UINT32_MAX, offset}, sizeof(wk_piece_slot), err));
    PF_TRY(put(out, p->starts, (((size_t)1 << p->head.bucket_bits) + 1) * sizeof *p->starts, err));
    for (uint32_t i = 0; i < count; i++) {
        if (i + AHEAD < count) {
            const entry *next = &p->entries[i + AHEAD];
            __builtin_prefetch(text + next->offset);
            __builtin_prefetch(text + next->offset + next->length);
        }
        PF_TRY(put(out, text + p->entries[i].offset, p->entries[i].length, err));
    }
    return flush(out, err);
}

sluice_status wk_key_piece_write(const wk_spool *spool, const char *name, const wk_key_source *source, uint32_t number,
                                 uint32_t count, sluice_error *err)
{
    piece p = {.type = source->node->properties[source->node->key[0]].type,
               .number = number,
               .bits = (uint32_t)__builtin_ctz(count)};
    output out = {0};
    sluice_status status;

    PF_ASSERT(__builtin_popcount(count) == 1 && number < count && count <= WK_KEY_PIECES_MAX);
    PF_GOTO(status, done, gather(&p, spool, source, err));
    PF_GOTO(status, done, sort(&p, err));
    PF_GOTO(status, done, PF_NEW(out.bytes, OUTPUT_BYTES, err));
    PF_GOTO(status, done, wk_spool_begin(spool, name, &out.file, err));
    status = put_piece(&out, &p, err);
    if (status == SLUICE_OK)
        status = wk_spool_end(&out.file, NULL, err);
    else
        wk_spool_abandon(&out.file);
done:
    free(out.bytes);
    free(p.offsets.items);
    pf_buffer_free(&p.text);
    free(p.entries);
    free(p.starts);
    return status;
}

/*
 * Cells and keys of rows, and the record of what was read (query/graph/graph_impl.h).
 *
 * Values borrow the bytes of columns, so a fragment that was read stays open as long as the graph.
 */
#include "platform/check.h"
#include "platform/test_switch.h"
#include "query/graph/graph_reads.h"
#include "query/graph/graph_vectors.h"
#include "query/value/stored_instants.h"
#include "store/arrow/bits.h"
#include "store/fragment/compression.h"
#include "store/read/cell.h"
#include "store/schema/points.h"
#include "store/state/layout.h"

#define LISTED_MAX   ((size_t)1 << 16) /* hashes of one probe: a commit lists no more (AD_LISTED_MAX) */
#define VALUES_MAX   ((size_t)1 << 14)
#define EAGER_READS  16u   /* of a fragment, which are recorded at once; */
#define EAGER_SHARE  4096u /* and one more for so many of its rows, to pay for a bitmap */
#define HASHED_SHARE 32u   /* once the read set has this part of a fragment, hashing whole batches is cheaper */

#define COMPARED_SHARE 16u /* comparing all labels of a batch costs as much as reading this part of them at random */

typedef struct batch_labels {
    uint64_t reads;
    bool are_equal;
} batch_labels;

typedef struct qy_fragment {
    st_fragment *file;
    bool is_held;         /* in qy_graph.held */
    uint64_t recorded;    /* reads of its rows */
    uint64_t *unrecorded; /* bits for rows that were read, until the read set is needed; NULL while reads are few */
    uint64_t hashed;      /* rows that were hashed singly for the read set */
    uint64_t *hashes;     /* of each row's key, or 0 if not known yet; NULL while `hashed` is small */
    batch_labels *labels; /* by batch */
    const st_column *columns[]; /* by batch and layout column; NULL until it is read */
} qy_fragment;

/* ---- probes ---- */

/* A scan covers every other probe of its table, but not a commit that declares an entire edge table as changed: that
 * names no endpoints, and meets only a probe of edges. After a scan such a probe needs no keys. */
sluice_status qy_note(qy_graph *graph, const qy_table *table, qy_probe_kind kind, uint32_t unique, const uint64_t *hash,
                      sluice_error *err)
{
    uint32_t *first = &graph->by_index[table->index]->first_probe[kind];
    size_t at = *first ? *first - 1 : graph->probes.count;
    if (!graph->writable || !table->stored || (table->scanned && kind != QY_PROBE_EDGES))
        return SLUICE_OK;
    for (; at < graph->probes.count; at++) {
        const qy_probe *probe = &graph->probes.items[at];
        if (probe->table == table->id && probe->kind == kind && probe->unique == unique)
            break;
    }
    if (at == graph->probes.count)
        PF_TRY(PF_ARRAY_PUSH(&graph->probes, err, (qy_probe){.kind = kind, .table = table->id, .unique = unique}));
    *first = *first ? *first : (uint32_t)at + 1;
    qy_probe *probe = &graph->probes.items[at];
    if (!hash || table->scanned)
        return SLUICE_OK;
    probe->whole |= probe->hashes.count == LISTED_MAX;
    return probe->whole ? SLUICE_OK : PF_ARRAY_PUSH(&probe->hashes, err, *hash);
}

void qy_expect_rows(qy_graph *graph, const qy_table *table, qy_probe_kind kind, uint64_t count)
{
    if (table->first_probe[kind] == 0 || !qy_probe_needs_keys(graph, table, kind))
        return;
    qy_probe *probe = &graph->probes.items[table->first_probe[kind] - 1];
    probe->whole = probe->hashes.count > 0 && count > LISTED_MAX - probe->hashes.count;
}

bool qy_probe_needs_keys(const qy_graph *graph, const qy_table *table, qy_probe_kind kind)
{
    PF_ASSERT(kind != QY_PROBE_UNIQUE);
    const uint32_t first = table->first_probe[kind];
    return !table->scanned && !(first > 0 && first <= graph->probes.count && graph->probes.items[first - 1].whole);
}

sluice_status qy_note_row(qy_graph *graph, qy_ref row, qy_probe_kind kind, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, row);
    qy_key key;
    if (!graph->writable || !qy_probe_needs_keys(graph, table, kind))
        return qy_note(graph, table, kind, 0, NULL, err);
    key.count = 0;
    PF_TRY(qy_key_add_row(graph, &key, row, err));
    const uint64_t hash = qy_key_hash(&key);
    return qy_note(graph, table, kind, 0, &hash, err);
}

sluice_status qy_note_scan(qy_graph *graph, qy_table *table, sluice_error *err)
{
    qy_use_table(graph, table, QY_LISTS);
    PF_TRY(qy_note(graph, table, QY_PROBE_TABLE, 0, NULL, err));
    table->scanned = true;
    return SLUICE_OK;
}

sluice_status qy_note_value(qy_graph *graph, qy_table *table, uint32_t rule, sluice_error *err)
{
    const qy_value_probe *last = graph->values.count > 0 ? &graph->values.items[graph->values.count - 1] : NULL;
    st_datum value = st_bytes_of(&graph->canonical);
    if (!graph->writable || table->scanned || (last && last->rule == rule && st_canonical_equal(last->value, value)))
        return SLUICE_OK;
    if (graph->values.count == VALUES_MAX)
        return qy_note_scan(graph, table, err);
    if (!(value.bytes = pf_arena_copy(&graph->arena, value.bytes, value.length)))
        return pf_fail_memory(err);
    return PF_ARRAY_PUSH(&graph->values, err, (qy_value_probe){rule, value});
}

/* ---- stored columns ---- */

sluice_status qy_table_open(qy_graph *graph, qy_table *table, sluice_error *err)
{
    if (table->fragments)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(graph->snapshot, table->id, &table->reader, err));
    return PF_ARENA_NEW(&graph->cache, table->fragments, st_table_reader_fragments(table->reader), err);
}

static sluice_status open_fragment(qy_graph *graph, qy_table *table, uint32_t number, size_t width, sluice_error *err)
{
    st_fragment *file = NULL;
    PF_TRY(st_table_reader_fragment(table->reader, number, &file, err));
    (void)st_table_reader_pin(table->reader, number);
    qy_fragment *fragment =
        pf_arena_alloc(&graph->cache, 1, sizeof *fragment + st_fragment_batches(file) * width * sizeof(st_column *));
    if (!fragment)
        return pf_fail_memory(err);
    PF_TRY(PF_ARENA_NEW(&graph->cache, fragment->labels, st_fragment_batches(file), err));
    fragment->file = file;
    table->fragments[number] = fragment;
    return SLUICE_OK;
}

/* Reads into *room, and sets *cached to a copy unless the column is sparse. A fragment is held once it has decoded anything, so that
 * no other reader frees the values. */
static sluice_status open_column(qy_graph *graph, qy_table *table, qy_fragment *fragment, st_row_at at, uint32_t column,
                                 st_column *room, const st_column **cached, sluice_error *err)
{
    const uint64_t before = st_fragment_unpacked(at.fragment); /* others may share the snapshot */
    bool is_sparse = false;
    st_column *opened;
    PF_TRY(st_reader_cell(table->reader, at, column, room, &is_sparse, err));
    graph->unpacked += st_fragment_unpacked(at.fragment) - before;
    if (!fragment->is_held && st_fragment_unpacked(at.fragment) > 0) {
        PF_TRY(PF_ARRAY_PUSH(&graph->held, err, at.fragment));
        st_fragment_hold(at.fragment);
        fragment->is_held = true;
    }
    if (is_sparse)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&graph->cache, opened, 1, err));
    *opened = *room;
    *cached = opened;
    return SLUICE_OK;
}

/* `column`: in the stored type's layout. The result is `room` if only this row of it may be read. */
static inline sluice_status stored_column(qy_graph *graph, qy_table *table, uint64_t place, uint32_t column,
                                          st_column *room, const st_column **ret_column, uint64_t *ret_row,
                                          sluice_error *err)
{
    const size_t width = qy_first_property(table) + table->stored->property_count;
    uint32_t number = (uint32_t)(place >> 32), batch = 0;
    if (!table->fragments[number])
        PF_TRY(open_fragment(graph, table, number, width, err));
    qy_fragment *fragment = table->fragments[number];
    st_fragment_locate(fragment->file, (uint32_t)place, &batch, ret_row);
    if (batch == UINT32_MAX)
        return pf_fail(err, SLUICE_CORRUPT, "an index of table %llu names a row that its fragment does not have",
                       (unsigned long long)table->id);
    const st_column **cached = &fragment->columns[batch * width + column];
    if (!*cached)
        PF_TRY(open_column(graph, table, fragment, (st_row_at){fragment->file, batch, .row = *ret_row}, column, room,
                           cached, err));
    *ret_column = *cached ? *cached : room;
    return SLUICE_OK;
}

/* ---- cells ---- */

static inline void mark_read(uint64_t *unrecorded, uint64_t place)
{
    unrecorded[(uint32_t)place / 64] |= UINT64_C(1) << place % 64;
}

static uint64_t fragment_rows(const qy_table *table, uint64_t number)
{
    return st_table_reader_list(table->reader)->fragments[number].fragment.rows;
}

static inline bool needs_recording(const qy_graph *graph, const qy_table *table, uint32_t property)
{
    return graph->writable && !table->scanned && !st_type_key_has(table->type, property);
}

/* Hashing a row's key costs much more than reading a value, and a transaction that only reads never needs it. Without
 * memory for a bitmap, each read is still recorded at once. */
static sluice_status record_read(qy_graph *graph, qy_table *table, qy_ref row, sluice_error *err)
{
    qy_fragment *fragment = table->fragments[row.id >> 32];
    const uint64_t rows = fragment_rows(table, row.id >> 32);
    if (fragment && fragment->unrecorded && (uint32_t)row.id < rows) { /* a damaged index can name any row */
        mark_read(fragment->unrecorded, row.id);
        return SLUICE_OK;
    }
    if (fragment && ++fragment->recorded == EAGER_READS + rows / EAGER_SHARE && qy_may_cache(graph, rows / 8) &&
        !pf_test_without("deferred_reads"))
        fragment->unrecorded = pf_arena_alloc(&graph->cache, rows / 64 + 1, sizeof *fragment->unrecorded);
    return qy_note_row(graph, row, QY_PROBE_ROW, err);
}

/* Reads the columns that qy_key_add_row would. */
static sluice_status hash_batch(qy_graph *graph, qy_table *table, qy_fragment *fragment, uint32_t position,
                                sluice_error *err)
{
    const uint32_t ends = qy_first_property(table), count = ends + table->type->key_count;
    const size_t width = ends + table->stored->property_count;
    const st_column *key[ST_KEY_MEMBERS_MAX + 2];
    uint32_t batch = 0;
    uint64_t row = 0;
    st_fragment_locate(fragment->file, position, &batch, &row);
    PF_ALWAYS(batch != UINT32_MAX && count <= sizeof key / sizeof *key);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t column = i < ends ? i : ends + table->type->key[i - ends];
        const st_column **cached = &fragment->columns[batch * width + column];
        st_column room;
        if (!*cached)
            PF_TRY(open_column(graph, table, fragment, (st_row_at){fragment->file, batch, .row = ST_EVERY_ROW}, column,
                               &room, cached, err));
        key[i] = *cached;
    }
    st_key_hash_rows(key, count, st_fragment_batch_rows(fragment->file, batch), fragment->hashes + (position - row));
    return SLUICE_OK;
}

/* Without memory for a fragment's hashes, its rows are still hashed one by one. */
static sluice_status hash_keyed_row(qy_graph *graph, qy_table *table, uint64_t place, uint64_t *ret_hash,
                                    sluice_error *err)
{
    qy_key key;
    key.count = 0;
    PF_TRY(qy_key_add_row(graph, &key, qy_row(table, place), err)); /* opens the fragment, and checks the position */
    *ret_hash = qy_key_hash(&key);
    qy_fragment *fragment = table->fragments[place >> 32];
    const uint64_t rows = fragment_rows(table, place >> 32), bytes = rows * sizeof *fragment->hashes;
    if (++fragment->hashed == EAGER_READS + rows / HASHED_SHARE && qy_may_cache(graph, bytes) &&
        pf_budget_has_room(graph->cache.budget, bytes))
        fragment->hashes = pf_arena_alloc(&graph->cache, rows, sizeof *fragment->hashes);
    if (!fragment->hashes || *ret_hash == 0)
        return SLUICE_OK;
    PF_TRY(hash_batch(graph, table, fragment, (uint32_t)place, err));
    PF_ASSERT(fragment->hashes[(uint32_t)place] == *ret_hash);
    return SLUICE_OK;
}

static sluice_status hash_rows(qy_graph *graph, qy_table *table, const uint64_t *places, size_t count,
                               uint64_t *ret_hashes, sluice_error *err)
{
    if (qy_is_keyless(table->type)) {
        uint64_t ids[QY_NOTED_MAX];
        const st_column column = {.type = ST_ROW_ID, .length = count, .values = ids}, *key = &column;
        for (size_t i = 0; i < count; i++)
            PF_TRY(st_reader_row_id(table->reader, (uint32_t)(places[i] >> 32), (uint32_t)places[i], &ids[i], err));
        st_key_hash_rows(&key, 1, count, ret_hashes);
        return SLUICE_OK;
    }
    const st_edit_add *listed = st_table_reader_list(table->reader)->fragments;
    for (size_t i = 0; i < count; i++) {
        const uint32_t number = (uint32_t)(places[i] >> 32), position = (uint32_t)places[i];
        const qy_fragment *fragment = table->fragments[number];
        const bool may_be_known = fragment && fragment->hashes && position < listed[number].fragment.rows;
        ret_hashes[i] = may_be_known ? fragment->hashes[position] : 0;
        if (ret_hashes[i] == 0)
            PF_TRY(hash_keyed_row(graph, table, places[i], &ret_hashes[i], err));
    }
    return SLUICE_OK;
}

sluice_status qy_note_rows(qy_graph *graph, qy_table *table, qy_probe_kind kind, const uint64_t *places, size_t count,
                           sluice_error *err)
{
    uint64_t hashes[QY_NOTED_MAX];
    PF_ASSERT(graph->writable && table->stored && count <= QY_NOTED_MAX);
    if (count == 0)
        return SLUICE_OK;
    if (!qy_probe_needs_keys(graph, table, kind))
        return qy_note(graph, table, kind, 0, NULL, err);
    PF_TRY(hash_rows(graph, table, places, count, hashes, err));
    PF_TRY(qy_note(graph, table, kind, 0, hashes, err));
    qy_probe *probe = &graph->probes.items[table->first_probe[kind] - 1];
    PF_ASSERT(probe->table == table->id && probe->kind == kind);
    const size_t room = LISTED_MAX - probe->hashes.count;
    probe->whole |= count - 1 > room;
    PF_TRY(PF_ARRAY_EXTEND(&probe->hashes, hashes + 1, count - 1 > room ? room : count - 1, err));
    graph->steps += (uint32_t)count;
    return graph->steps % ST_WATCH_ROWS < count ? st_watch_step(graph->watch, ST_WATCH_ROWS, err) : SLUICE_OK;
}

static sluice_status record_fragment(qy_graph *graph, qy_table *table, uint32_t number, sluice_error *err)
{
    const uint64_t *unrecorded = table->fragments[number]->unrecorded, words = fragment_rows(table, number) / 64 + 1;
    qy_expect_rows(graph, table, QY_PROBE_ROW, st_bits_count((const uint8_t *)unrecorded, 0, 64 * words));
    for (uint64_t word = 0; word < words && qy_probe_needs_keys(graph, table, QY_PROBE_ROW); word++) {
        uint64_t places[64];
        size_t count = 0;
        for (uint64_t rest = unrecorded[word]; rest; rest &= rest - 1)
            places[count++] = ST_PLACE(number, 64 * word + (unsigned)__builtin_ctzll(rest));
        PF_TRY(qy_note_rows(graph, table, QY_PROBE_ROW, places, count, err));
    }
    return SLUICE_OK;
}

sluice_status qy_record_read_rows(qy_graph *graph, sluice_error *err)
{
    for (size_t i = 0; i < graph->tables.count; i++) {
        qy_table *table = graph->tables.items[i];
        for (uint32_t number = 0; table->fragments && number < st_table_reader_fragments(table->reader); number++)
            if (table->fragments[number] && table->fragments[number]->unrecorded)
                PF_TRY(record_fragment(graph, table, number, err));
    }
    return SLUICE_OK;
}

static inline sluice_status note_cell(qy_graph *graph, qy_table *table, qy_ref row, uint32_t property,
                                      sluice_error *err)
{
    if (table->noted != row.id && needs_recording(graph, table, property)) {
        PF_TRY(record_read(graph, table, row, err));
        table->noted = row.id;
    }
    return SLUICE_OK;
}

static sluice_status stored_cell(qy_graph *graph, qy_table *table, qy_ref row, uint32_t property, bool shown,
                                 pf_arena *arena, qy_value *ret_value, sluice_error *err)
{
    const st_column *column = NULL;
    uint64_t at = 0;
    PF_TRY(note_cell(graph, table, row, property, err));
    st_column room;
    PF_TRY(stored_column(graph, table, row.id, qy_first_property(table) + property, &room, &column, &at, err));
    if (st_column_is_null(column, at))
        return SLUICE_OK;
    const st_datum datum = st_column_datum(column, at);
    if (column->type == ST_INT64) {
        *ret_value = qy_integer(((const int64_t *)column->values)[at]);
        return SLUICE_OK;
    }
    if (column->type == ST_STRING) {
        *ret_value = qy_string(datum.bytes, datum.length);
        return SLUICE_OK;
    }
    if (column->type == ST_FLOAT32 && table->stored->properties[property].type == ST_FLOAT64) {
        /* Widening is exact, as in the runs, indexes and rewritten fragments that hold this value. */
        *ret_value = qy_float((double)((const float *)column->values)[at]);
        return SLUICE_OK;
    }
    if (st_type_is_nested(column->type))
        PF_TRY(qy_spend(graph, datum.length / QY_STEP_BYTES, err));
    qy_context cx = {.arena = arena, .err = err};
    if ((int)property != table->extra_column)
        return (shown ? qy_show_datum : qy_from_datum)(&cx, column->type, datum, ret_value);
    const qy_json_style style =
        st_schema_has_points(qy_graph_view(graph)->schema) ? QY_JSON_EXTRA : QY_JSON_EXTRA_WITHOUT_POINTS;
    const sluice_status status = qy_from_json(&cx, datum.bytes, datum.length, style, ret_value);
    qy_context_free(&cx); /* a datetime without an offset has loaded its zone */
    return status;
}

sluice_status qy_read_cell(qy_graph *graph, qy_ref row, int column, bool shown, pf_arena *arena, qy_value *ret_value,
                           sluice_error *err)
{
    qy_table *table = qy_table_of(graph, row);
    const qy_value *pending = qy_written_cell(qy_pending_of(table, row.id), column);
    const uint32_t property = (uint32_t)column; /* -1 is beyond every width */
    *ret_value = qy_null();
    if (pending)
        *ret_value = *pending;
    else if (!(row.id & QY_NEW_ROW) && property < table->stored->property_count)
        return stored_cell(graph, table, row, property, shown, arena, ret_value, err);
    return SLUICE_OK;
}

static bool has_equal_cells(const st_column *column)
{
    if (st_column_is_null(column, 0))
        return false;
    const st_datum first = st_column_datum(column, 0);
    for (uint64_t row = 1; row < column->length; row++) {
        if (st_column_is_null(column, row))
            return false;
        const st_datum cell = st_column_datum(column, row);
        if (cell.length != first.length || memcmp(cell.bytes, first.bytes, first.length) != 0)
            return false;
    }
    return true;
}

/* Are all rows of the place's batch known to have the same labels? It compares them once the reads have paid for that. */
static bool has_equal_labels(qy_fragment *fragment, uint64_t place, const st_column *column)
{
    uint32_t batch = 0;
    st_fragment_locate(fragment->file, (uint32_t)place, &batch, &(uint64_t){0});
    batch_labels *labels = &fragment->labels[batch];
    if (++labels->reads == column->length / COMPARED_SHARE + 1)
        labels->are_equal = has_equal_cells(column);
    return labels->are_equal;
}

sluice_status qy_label_cell(qy_graph *graph, qy_ref row, const qy_value **ret_pending, st_datum *ret_stored,
                            sluice_error *err)
{
    qy_table *table = qy_table_of(graph, row);
    const uint32_t property = (uint32_t)table->labels_column;
    const st_column *column = NULL;
    uint64_t at = 0;
    *ret_pending = qy_written_cell(qy_pending_of(table, row.id), table->labels_column);
    *ret_stored = (st_datum){0};
    if (*ret_pending || row.id & QY_NEW_ROW || property >= table->stored->property_count)
        return SLUICE_OK;
    PF_TRY(note_cell(graph, table, row, property, err));
    st_column room;
    PF_TRY(stored_column(graph, table, row.id, qy_first_property(table) + property, &room, &column, &at, err));
    if (column != &room && has_equal_labels(table->fragments[row.id >> 32], row.id, column))
        at = 0; /* which stays in the processor's cache */
    if (!st_column_is_null(column, at))
        *ret_stored = st_column_datum(column, at);
    return SLUICE_OK;
}

/* ---- one property of many rows ---- */

#define WINDOWS     64
#define FILTER_ROWS 256

typedef struct window {     /* one batch of a column, or a stretch of it */
    uint64_t first;         /* the place of the batch's first row */
    uint64_t skipped, rows; /* which of its rows may be read */
    const st_column *column;
    const qy_row_map *pending;   /* NULL if no stored row of the table is */
    const qy_fragment *recorder; /* NULL if reads need no recording */
    uint16_t table;
    bool has_extra;
} window;

static bool is_converted(st_type type)
{
    return (type == ST_BOOL || type == ST_DATE || type == ST_TIMESTAMP) && !pf_test_without("converted_columns");
}

static bool is_float_list(st_type type)
{
    return st_vector_length(type) > 0 || type == ST_LIST_OF(ST_FLOAT32) || type == ST_LIST_OF(ST_FLOAT64);
}

typedef struct stretch { /* neighboring rows of a packed column of numbers, which are decoded without being kept */
    uint64_t rows;       /* that are wanted; 0: the subjects are scattered */
    st_column column;
    st_cell_room room;
} stretch;

#define STRETCH_ROWS (sizeof((st_cell_room){}.bytes) / sizeof(int64_t))

/* Fresh memory for a whole column costs several times as much as decoding it, so a pass over numbers keeps none. */
static sluice_status open_stretch(qy_table *table, uint64_t place, uint32_t column, stretch *s, window *w,
                                  sluice_error *err)
{
    const size_t width = qy_first_property(table) + table->stored->property_count;
    const qy_fragment *fragment = table->fragments[place >> 32];
    uint32_t batch = 0;
    uint64_t first = 0;
    bool is_decoded = false;

    if (!fragment || !st_fragment_recorded_form(fragment->file)->is_packed)
        return SLUICE_OK;
    st_fragment_locate(fragment->file, (uint32_t)place, &batch, &first);
    const int stored = st_layout_find(table->stored, fragment->file, column);
    if (batch == UINT32_MAX || stored < 0 || fragment->columns[batch * width + column])
        return SLUICE_OK;
    const uint64_t left = st_fragment_batch_rows(fragment->file, batch) - first, rows = s->rows < left ? s->rows : left;
    s->room.used = 0;
    PF_TRY(st_fragment_decode_in(fragment->file, batch, (uint32_t)stored, (uint32_t)first, (uint32_t)(first + rows),
                                 &s->room, &s->column, &is_decoded, err));
    if (is_decoded)
        *w = (window){place - first, first, rows, &s->column, .table = w->table, .has_extra = w->has_extra};
    return SLUICE_OK;
}

/* Without rows unless the property has a complete stored column of a common type. */
static sluice_status open_window(qy_graph *graph, qy_ref row, qy_name *name, bool only_presence, stretch *s,
                                 window *ret, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, row);
    const uint32_t property = (uint32_t)qy_table_column(table, name);
    uint64_t at = 0;
    *ret = (window){.table = row.table, .has_extra = qy_table_spills(table)};
    qy_use_property(graph, table, name, QY_USE_READ);
    if (row.id & QY_NEW_ROW || property >= table->stored->property_count)
        return SLUICE_OK;
    const st_type type = table->stored->properties[property].type;
    if (type != ST_INT64 && type != ST_INT32 && type != ST_FLOAT64 && type != ST_STRING && !is_converted(type) &&
        !(only_presence && is_float_list(type)))
        return SLUICE_OK;
    const uint32_t column = qy_first_property(table) + property;
    if (s->rows > 0 && st_type_width(type) > 0)
        PF_TRY(open_stretch(table, row.id, column, s, ret, err));
    if (!ret->column) {
        st_column room;
        PF_TRY(stored_column(graph, table, row.id, column, &room, &ret->column, &at, err));
        if (ret->column == &room) {
            ret->column = NULL;
            return SLUICE_OK;
        }
        ret->first = row.id - at;
        ret->rows = ret->column->length;
    }
    ret->pending = table->pending.stored_count > 0 ? &table->pending.by_place : NULL;
    ret->recorder = needs_recording(graph, table, property) ? table->fragments[row.id >> 32] : NULL;
    return SLUICE_OK;
}

/* Reads rows for as long as they are in the window, and returns the first other one. That includes a pending row, and a
 * null where `_extra` may have a value. */
static inline __attribute__((always_inline)) const uint16_t *read_typed(const window *w, st_type type,
                                                                        qy_vector subjects, const uint16_t *row,
                                                                        const uint16_t *end, qy_value *values)
{
    const window local = *w; /* copies, which no store to `values` can change */
    const st_column column = *w->column;
    const uint8_t kind = qy_at(subjects, *row)->kind;
    uint64_t *const unrecorded = w->recorder ? w->recorder->unrecorded : NULL;
    for (; row < end; row++) {
        const qy_value *subject = qy_at(subjects, *row);
        const uint64_t at = subject->id - local.first;
        if (subject->kind != kind || subject->table != local.table || at - local.skipped >= local.rows)
            break;
        if (local.pending && qy_row_map_may_have(local.pending, subject->id) &&
            qy_row_map_get(local.pending, subject->id))
            break;
        if (unrecorded)
            mark_read(unrecorded, subject->id);
        if (st_column_is_null(&column, at)) {
            if (local.has_extra)
                break;
            values[*row] = qy_null();
        } else if (type == ST_VECTOR) { /* only its presence is wanted */
            values[*row] = qy_boolean(true);
        } else if (type == ST_STRING) {
            values[*row] = qy_string((const char *)column.data + column.offsets[at],
                                     (size_t)(column.offsets[at + 1] - column.offsets[at]));
        } else if (type == ST_BOOL) {
            values[*row] = qy_boolean(((const uint8_t *)column.values)[at / 8] >> at % 8 & 1);
        } else if (type == ST_DATE) {
            values[*row] = qy_stored_date(((const int32_t *)column.values)[at]);
        } else if (type == ST_TIMESTAMP) {
            values[*row] = qy_stored_timestamp(((const int64_t *)column.values)[at]);
        } else if (type == ST_FLOAT64) {
            values[*row] = qy_float(((const double *)column.values)[at]);
        } else {
            values[*row] = qy_integer(type == ST_INT64 ? ((const int64_t *)column.values)[at]
                                                       : ((const int32_t *)column.values)[at]);
        }
    }
    return row;
}

static const uint16_t *read_window(const window *w, qy_vector subjects, const uint16_t *row, const uint16_t *end,
                                   qy_value *values)
{
    const st_type type = w->column->type;
    return type == ST_INT64                       ? read_typed(w, ST_INT64, subjects, row, end, values)
           : type == ST_FLOAT64                   ? read_typed(w, ST_FLOAT64, subjects, row, end, values)
           : type == ST_INT32                     ? read_typed(w, ST_INT32, subjects, row, end, values)
           : type == ST_STRING && w->column->data ? read_typed(w, ST_STRING, subjects, row, end, values)
           : type == ST_BOOL                      ? read_typed(w, ST_BOOL, subjects, row, end, values)
           : type == ST_DATE                      ? read_typed(w, ST_DATE, subjects, row, end, values)
           : type == ST_TIMESTAMP                 ? read_typed(w, ST_TIMESTAMP, subjects, row, end, values)
           : is_float_list(type)                  ? read_typed(w, ST_VECTOR, subjects, row, end, values)
                                                  : row;
}

static bool is_in_window(const window *w, uint64_t place)
{
    return place - w->first - w->skipped < w->rows;
}

/* The rows of a stretch that begins with this subject, if some of the next subjects lie in it too; else 0. */
static uint64_t measure_stretch(qy_vector subjects, const uint16_t *row, const uint16_t *end)
{
    enum { NEIGHBORS = 4 };

    if (end - row <= NEIGHBORS || !qy_has_kind(*qy_at(subjects, row[NEIGHBORS]), QY_ENTITIES))
        return 0;
    const uint64_t distance = qy_at(subjects, row[NEIGHBORS])->id - qy_at(subjects, *row)->id;
    return distance > 0 && distance < STRETCH_ROWS / 2 ? STRETCH_ROWS : 0;
}

static sluice_status gather(qy_context *cx, qy_vector subjects, qy_rows rows, qy_name *name, bool only_presence,
                            qy_value *values)
{
    window windows[WINDOWS]; /* direct-mapped, by place */
    uint64_t opened = 0;
    stretch s; /* large, so not zeroed */
    for (const uint16_t *row = rows.at; row < rows.at + rows.count; row++) {
        const qy_value *subject = qy_at(subjects, *row);
        if (!qy_has_kind(*subject, QY_ENTITIES)) {
            PF_TRY(qy_apply(cx, QY_INDEX, *subject, qy_string(name->text, name->length), &values[*row]));
            continue;
        }
        const qy_ref ref = qy_ref_of(*subject);
        const size_t slot = (7 * (ref.id >> 32) + (ref.id >> 13)) % WINDOWS;
        window *w = &windows[slot];
        if (!(opened >> slot & 1) || w->table != ref.table || !is_in_window(w, ref.id)) {
            s.rows = measure_stretch(subjects, row, rows.at + rows.count);
            PF_TRY(open_window(cx->graph, ref, name, only_presence, &s, w, cx->err));
            opened |= UINT64_C(1) << slot;
        }
        if (w->column == &s.column) /* the next stretch replaces it */
            opened &= ~(UINT64_C(1) << slot);
        const bool stored = is_in_window(w, ref.id) && (!w->recorder || w->recorder->unrecorded);
        const uint16_t *next = stored ? read_window(w, subjects, row, rows.at + rows.count, values) : row;
        if (next > row)
            row = next - 1;
        else
            PF_TRY(qy_graph_property(cx->graph, ref, name, cx->arena, &values[*row], cx->err));
    }
    return SLUICE_OK;
}

sluice_status qy_graph_gather(qy_context *cx, qy_vector subjects, qy_rows rows, qy_name *name, qy_value *values)
{
    return gather(cx, subjects, rows, name, false, values);
}

sluice_status qy_graph_gather_presence(qy_context *cx, qy_vector subjects, qy_rows rows, qy_name *name,
                                       qy_value *values)
{
    return gather(cx, subjects, rows, name, true, values);
}

sluice_status qy_graph_filter(qy_graph *graph, qy_name *name, qy_operator op, qy_value constant, qy_refs *elements,
                              sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .graph = graph, .err = err};
    qy_value subjects[FILTER_ROWS], values[FILTER_ROWS];
    uint16_t numbers[FILTER_ROWS];
    size_t kept = 0;
    /* Values that need the arena may be large, so those are read one at a time. */
    for (size_t first = 0, most = 1; first < elements->count;
         first += most, most = graph->scratch.used ? 1 : FILTER_ROWS) {
        const qy_rows rows = {numbers, elements->count - first < most ? elements->count - first : most};
        for (size_t i = 0; i < rows.count; i++)
            subjects[i] = qy_node(elements->items[first + i]), numbers[i] = (uint16_t)i;
        pf_arena_reset(&graph->scratch);
        PF_TRY(qy_graph_gather(&cx, (qy_vector){subjects, SIZE_MAX}, rows, name, values));
        PF_TRY(qy_compare_vectors(&cx, op, (qy_vector){values, SIZE_MAX}, (qy_vector){&constant, 0}, rows, values));
        for (size_t i = 0; i < rows.count; i++) {
            elements->items[kept] = elements->items[first + i];
            kept += qy_is_true(values[i]);
        }
    }
    elements->count = kept;
    return SLUICE_OK;
}

/* ---- keys ---- */

void qy_key_add(qy_key *key, st_type type, st_datum datum)
{
    PF_ALWAYS(key->count < ST_KEY_LEAVES_MAX);
    const uint32_t at = key->count++;
    st_column *member = &key->members[at];
    *member = (st_column){.type = type, .length = 1};
    key->columns[at] = member;
    if (st_type_has_offsets(type)) {
        key->cells[at].offsets[0] = 0;
        key->cells[at].offsets[1] = (int32_t)datum.length;
        member->offsets = key->cells[at].offsets;
        member->data = datum.bytes;
    } else {
        member->values = memcpy(key->cells[at].fixed, datum.bytes, datum.length);
    }
}

sluice_status qy_key_add_value(qy_graph *graph, qy_key *key, st_type type, qy_value value, bool *ret_fits,
                               sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .graph = graph, .err = err};
    st_datum_room room = {0};
    st_datum datum = {0};
    qy_fit fit = QY_FIT_NONE;
    sluice_status status = qy_to_datum(&cx, type, value, &room, &datum, &fit);
    *ret_fits = status == SLUICE_OK && fit >= QY_FIT_EQUAL && datum.bytes;
    if (*ret_fits && room.buffer.data && !(datum.bytes = pf_arena_copy(&graph->scratch, datum.bytes, datum.length)))
        status = pf_fail_memory(err);
    else if (*ret_fits)
        qy_key_add(key, type, datum);
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status add_stored(qy_graph *graph, qy_key *key, qy_ref row, uint32_t layout_column, sluice_error *err)
{
    const st_column *column = NULL;
    uint64_t at = 0;
    st_column room;
    PF_TRY(stored_column(graph, qy_table_of(graph, row), row.id, layout_column, &room, &column, &at, err));
    const bool composite = column->type == ST_STRUCT;
    for (uint32_t i = 0; i < (composite ? column->child_count : 1); i++) {
        const st_column *member = composite ? &column->children[i] : column;
        qy_key_add(key, member->type, st_column_datum(member, at));
    }
    return SLUICE_OK;
}

static sluice_status add_pending(qy_graph *graph, qy_key *key, qy_ref row, uint32_t column, sluice_error *err)
{
    const st_type_def *type = qy_table_of(graph, row)->type;
    qy_value value;
    bool fits = false;
    PF_TRY(qy_cell(graph, row, (int)column, &graph->scratch, &value, err));
    PF_TRY(qy_key_add_value(graph, key, type->properties[column].type, value, &fits, err));
    return fits ? SLUICE_OK : qy_fail_null(type, column, err);
}

sluice_status qy_key_add_end(qy_graph *graph, qy_key *key, qy_ref edge, uint32_t end, sluice_error *err)
{
    if (edge.id & QY_NEW_ROW)
        return qy_key_add_row(graph, key, qy_new_endpoint(qy_table_of(graph, edge), edge.id, end), err);
    return add_stored(graph, key, edge, end, err);
}

sluice_status qy_key_add_row(qy_graph *graph, qy_key *key, qy_ref row, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, row);
    const st_type_def *type = table->type;
    const bool is_new = row.id & QY_NEW_ROW;
    if (qy_is_keyless(type) && (!is_new || table->ids_shown)) {
        uint64_t id = table->first_id + (row.id & ~QY_NEW_ROW);
        if (!is_new)
            PF_TRY(st_reader_row_id(table->reader, (uint32_t)(row.id >> 32), (uint32_t)row.id, &id, err));
        qy_key_add(key, ST_ROW_ID, (st_datum){&id, sizeof id});
    }
    for (uint32_t end = 0; end < qy_first_property(table) && !qy_is_keyless(type); end++)
        PF_TRY(qy_key_add_end(graph, key, row, end, err));
    for (uint32_t i = 0; i < type->key_count; i++)
        PF_TRY(is_new ? add_pending(graph, key, row, type->key[i], err)
                      : add_stored(graph, key, row, qy_first_property(table) + type->key[i], err));
    return SLUICE_OK;
}

/* A lack of memory only costs time. A hash table that is half full doubles, which needs room too. */
static void cache_place(qy_graph *graph, qy_table *table, uint64_t hash, uint64_t place)
{
    qy_lookup *places = &table->places;
    const size_t growth =
        2 * places->count >= places->capacity ? 2 * places->capacity * (sizeof hash + sizeof(void *)) : 0;
    uint64_t *known =
        pf_budget_has_room(graph->lookups.budget, growth) ? pf_arena_copy(&graph->lookups, &place, sizeof place) : NULL;
    if (known)
        (void)qy_lookup_put(places, &graph->lookups, hash, known, NULL);
}

sluice_status qy_locate_key(qy_graph *graph, qy_table *table, const qy_key *key, uint64_t *ret_place, sluice_error *err)
{
    const uint64_t hash = qy_key_hash(key);
    uint64_t *known = qy_lookup_get(&table->places, hash), position = 0;
    uint32_t fragment = 0;
    bool found = false;
    if (known) {
        *ret_place = *known;
        return SLUICE_OK;
    }
    if (table->rows > 0) {
        PF_TRY(qy_table_open(graph, table, err));
        PF_TRY(st_table_find_key(table->reader, key->columns, key->count, 0, &found, &fragment, &position, err));
    }
    *ret_place = found ? (uint64_t)fragment << 32 | position : QY_NO_ROW;
    if (found && st_key_hash_is_exact(key->columns, key->count))
        cache_place(graph, table, hash, *ret_place);
    return qy_note(graph, table, found ? QY_PROBE_PRESENT : QY_PROBE_ABSENT, 0, &hash, err);
}

sluice_status qy_locate_same_key(qy_graph *graph, qy_ref row, uint64_t *ret_place, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, row);
    const qy_new_end *ends = table->type->edge ? qy_new_ends(qy_pending_of(table, row.id)) : NULL;
    qy_key key;
    *ret_place = QY_NO_ROW;
    if (table->rows == 0 || (ends && (ends[0].node | ends[1].node) & QY_NEW_ROW))
        return SLUICE_OK;
    key.count = 0;
    PF_TRY(qy_key_add_row(graph, &key, row, err));
    return qy_locate_key(graph, table, &key, ret_place, err);
}

sluice_status qy_write_spilled(const qy_graph *graph, qy_context *cx, qy_value value, pf_buffer *json)
{
    return qy_to_json(cx, value, st_schema_has_points(graph->schema) ? QY_JSON_TAGGED : QY_JSON_TAGGED_WITHOUT_POINTS,
                      json);
}

sluice_status qy_add_canonical(qy_graph *graph, qy_value value, sluice_error *err)
{
    PF_TRY(qy_visit(graph, value, err));
    if (value.kind == QY_STRING && value.length > 0)
        return st_canonical_datum(ST_STRING, (st_datum){value.text, value.length}, &graph->canonical, err);
    if (value.kind == QY_INTEGER)
        return st_canonical_datum(ST_INT64, (st_datum){&value.integer, sizeof value.integer}, &graph->canonical, err);
    graph->text.length = 0;
    PF_TRY(qy_write_spilled(graph, &(qy_context){.arena = &graph->scratch, .graph = graph, .err = err}, value,
                            &graph->text));
    return st_canonical_json((const char *)graph->text.data, graph->text.length, st_schema_has_points(graph->schema),
                             &graph->canonical, err);
}

/*
 * See stored.h. A column is scanned once, in a task for each fragment, or probed for each value that is sought. The size of the
 * inputs decides between the two, and the answers are the same.
 */
#include "ops/input/passes/stored.h"
#include "store/fragment/unpacked.h"
#include "store/read/cell.h"
#include "store/read/row_cursor.h"
#include "store/state/layout.h"

#define ROWS_PER_BYTE    2u /* stored rows that take as long to scan as the values in one byte of input take to probe */
#define ARROW_EXPANSION  4u /* text has about so many times its bytes */
#define STORED_ROW_BYTES 32u /* of text that take as long to read */

uint64_t imp_count_input_bytes(const imp_job *job)
{
    uint64_t bytes = 0;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        bytes += table->input.source.size * (table->format == WK_FORMAT_ARROW ? ARROW_EXPANSION : 1);
    return bytes;
}

bool imp_probes_graph(const imp_job *job)
{
    return job->seen && job->has_probes;
}

sluice_status imp_key_of_stored(imp_job *job, const st_column *members, uint32_t count, uint64_t row, sluice_error *err)
{
    job->key.length = 0;
    if (count == 1 && members->type == ST_STRUCT) /* an endpoint with a composite key */
        return imp_key_of_stored(job, members->children, members->child_count, row, err);
    for (uint32_t i = 0; i < count; i++) {
        PF_TRY(st_value_text(&members[i], row, &job->key, err));
        PF_TRY(pf_buffer_append(&job->key, "", 1, err));
    }
    return SLUICE_OK;
}

/* ---- the route ---- */

/* Lists none if the type lacks one. */
static void list_columns(const st_type_def *type, imp_stored *stored)
{
    const int at = stored->property ? st_type_find_property(type, stored->property) : 0;

    if (type->edge) {
        stored->columns[stored->column_count++] = 0;
        stored->columns[stored->column_count++] = 1;
        return;
    }
    for (uint32_t i = 0; at >= 0 && i < type->key_count; i++)
        stored->columns[stored->column_count++] = type->key[i];
    if (stored->column_count > 0 && stored->property)
        stored->columns[stored->column_count++] = (uint32_t)at;
}

/* Sets `use` and `unique`. False if no run finds the rows with a value. */
static bool find_run(const st_type_def *type, imp_stored *stored)
{
    const uint32_t column = stored->columns[stored->column_count - 1];

    stored->use = type->edge ? ST_RUN_FROM : ST_RUN_KEY;
    if (!stored->property || (type->key_count == 1 && type->key[0] == column))
        return true;
    stored->use = ST_RUN_UNIQUE;
    for (const st_unique *tuple = type->uniques; tuple < type->uniques + type->unique_count; tuple++)
        if (tuple->count == 1 && tuple->properties[0] == column) {
            stored->unique = tuple->id;
            return true;
        }
    return false;
}

static bool are_probes_cheaper(const imp_job *job, uint64_t rows)
{
#if SLUICE_FAILPOINTS
    const char *forced = getenv("SLUICE_TEST_STORED");
    if (forced && forced[0])
        return strcmp(forced, "probe") == 0;
#endif
    return imp_count_input_bytes(job) <= rows / ROWS_PER_BYTE;
}

static const st_type_def *type_of(const imp_job *job, const imp_stored *stored)
{
    return st_schema_find_table(st_snapshot_view(job->seen)->schema, stored->table);
}

/* Has the type or property of the base lost its name in `seen`? One that was only converted may have a new id. */
static bool has_lost_name(const st_schema *base, const st_schema *seen, const imp_stored *stored)
{
    const st_type_def *known = st_schema_find(base, stored->type), *type = st_schema_find(seen, stored->type);

    if (!known)
        return false;
    const st_type_def *same = st_schema_find_table(seen, known->table);
    if (!type || (same && same != type))
        return true;
    const int before = stored->property ? st_type_find_property(known, stored->property) : -1;
    if (before < 0)
        return false;
    const int by_name = st_type_find_property(type, stored->property);
    const int by_id = same ? st_type_find_property_id(type, known->properties[before].id) : -1;
    return by_name < 0 || (by_id >= 0 && by_id != by_name);
}

/* Every attempt uses the names of the import's base and record. Under a lost name, all values would seem to be missing. */
static sluice_status check_names(const imp_job *job, const imp_stored *stored, sluice_error *err)
{
    if (!has_lost_name(job->base, st_snapshot_view(job->seen)->schema, stored))
        return SLUICE_OK;
    (void)pf_fail_private(
        err, SLUICE_READ_SET_CHANGED, "another commit renamed or dropped a column that this import reads",
        "another commit has renamed or dropped %s, or a column of it that this import reads", stored->type);
    pf_hint(err, "run it again");
    return SLUICE_READ_SET_CHANGED;
}

sluice_status imp_stored_open(imp_job *job, imp_stored *stored, sluice_error *err)
{
    st_snapshot *seen;
    uint64_t rows = 0;

    if (!job->base)
        return SLUICE_OK;
    PF_TRY(imp_see(job, &seen, err));
    PF_TRY(check_names(job, stored, err));
    PF_TRY(imp_record_read_of(job, stored->type, stored->property, stored->reliance, &stored->read, err));
    const st_type_def *type =
        st_schema_find(st_snapshot_view(seen)->schema, stored->type); /* may be newer than the base */
    if (type)
        list_columns(type, stored);
    if (!type || stored->column_count == 0)
        return SLUICE_OK;
    stored->table = type->table;
    PF_TRY(st_snapshot_count(seen, type, &rows, err));
    stored->is_probed = find_run(type, stored) && are_probes_cheaper(job, rows);
    job->has_probes |= stored->is_probed;
    return SLUICE_OK;
}

/* ---- scanning ---- */

typedef struct stored_scan {
    imp_job *job;
    const imp_stored *stored;
} stored_scan;

static sluice_status visit_batches(imp_job *job, const imp_stored *stored, st_scan *scan, sluice_error *err)
{
    for (;;) {
        const st_batch *batch = NULL;
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            return SLUICE_OK;
        for (uint64_t i = 0; i < batch->rows; i++) {
            const imp_stored_row row = {batch->columns, batch->column_count, i, batch->row_ids[i]};
            PF_TRY(stored->each(job, stored->combiner.context, &row, err));
        }
        PF_TRY(imp_advance(job, batch->rows, err));
    }
}

static sluice_status scan_fragment(void *context, uint32_t fragment, sluice_error *err)
{
    imp_job *job = ((const stored_scan *)context)->job;
    const imp_stored *stored = ((const stored_scan *)context)->stored;
    st_scan *scan = NULL;

    PF_TRY(st_scan_open_fragment(job->seen, type_of(job, stored), stored->columns, stored->column_count, fragment,
                                 &scan, err));
    const sluice_status status = visit_batches(job, stored, scan, err);
    st_scan_close(scan);
    return status;
}

sluice_status imp_stored_scan(imp_job *job, const imp_stored *stored, sluice_error *err)
{
    imp_tasks tasks = {.context = &(stored_scan){job, stored}, .run = scan_fragment, .reads_seen = true};
    st_table_reader *reader = NULL;
    uint64_t rows = 0;

    if (!stored->table || stored->is_probed)
        return SLUICE_OK;
    PF_TRY(st_snapshot_count(job->seen, type_of(job, stored), &rows, err));
    PF_TRY(st_table_reader_get(job->seen, stored->table, &reader, err));
    tasks.count = st_table_reader_fragments(reader);
    PF_TRY(imp_count_workers(job, rows * STORED_ROW_BYTES, &tasks.workers, err));
    return imp_collect_run(job, &tasks, &stored->combiner, rows * STORED_ROW_BYTES, err);
}

/* ---- probing ---- */

typedef struct probe {
    imp_job *job;
    const imp_stored *stored;
    st_table_reader *reader;
    st_column_builder *builders[ST_KEY_MEMBERS_MAX];
    st_column members[ST_KEY_MEMBERS_MAX];
    uint32_t count;
    PF_ARRAY(uint64_t) places;
} probe;

/* Parses job->key as the members of a node type's key, or as one property. Leaves count 0 if no row can have that value. */
static sluice_status parse_sought(probe *p, const st_type_def *node, const uint32_t *properties, uint32_t count,
                                  sluice_error *err)
{
    const char *text = (const char *)p->job->key.data, *end = text + p->job->key.length;

    for (uint32_t i = 0; i < count; i++) {
        const st_column_spec spec = {.type = node->properties[properties[i]].type};
        sluice_error misfit = {0};
        if (text >= end)
            return SLUICE_OK;
        const size_t length = i + 1 < count ? strlen(text) : (size_t)(end - text) - 1;
        PF_TRY(st_column_builder_new(&spec, &p->builders[i], err));
        const sluice_status status = st_value_parse(&spec, text, length, p->builders[i], &misfit);
        if (status != SLUICE_OK)
            return status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
        st_builder_view(p->builders[i], &p->members[i]);
        text += length + 1;
    }
    p->count = count;
    return SLUICE_OK;
}

static sluice_status add_place(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)stop;
    return PF_ARRAY_PUSH(&((probe *)context)->places, err, ST_PLACE(fragment, position));
}

static sluice_status find_places(probe *p, sluice_error *err)
{
    const imp_stored *stored = p->stored;
    const st_type_def *type = type_of(p->job, stored);
    const st_type_def *node = type->edge ? &st_snapshot_view(p->job->seen)->schema->types[type->from] : type;
    const st_column *members[ST_KEY_MEMBERS_MAX];

    if (stored->property)
        PF_TRY(parse_sought(p, node, &stored->columns[stored->column_count - 1], 1, err));
    else
        PF_TRY(parse_sought(p, node, node->key, node->key_count, err));
    if (p->count == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < p->count; i++)
        members[i] = &p->members[i];
    PF_TRY(st_table_reader_get(p->job->seen, stored->table, &p->reader, err));
    PF_TRY(st_table_each_match(p->reader, stored->use, stored->unique, members, p->count, 0, add_place, p, err));
    PF_ARRAY_SORT(&p->places, pf_compare_u64); /* as a scan finds them */
    return SLUICE_OK;
}

static sluice_status visit_place(const probe *p, uint64_t place, sluice_error *err)
{
    const imp_stored *stored = p->stored;
    st_column columns[ST_KEY_MEMBERS_MAX + 1];
    imp_stored_row row = {columns, .count = stored->column_count};
    st_row_at at = {0};

    PF_TRY(st_place_row_id(p->reader, place, &row.id, err));
    PF_TRY(st_table_reader_fragment(p->reader, (uint32_t)(place >> 32), &at.fragment, err));
    st_fragment_locate(at.fragment, (uint32_t)place, &at.batch, &at.row);
    row.row = at.row;
    for (uint32_t i = 0; i < stored->column_count; i++)
        PF_TRY(st_reader_cell(p->reader, at, stored->columns[i], &columns[i], NULL, err));
    PF_TRY(stored->each(p->job, stored->combiner.context, &row, err));
    if (st_unpacked_is_over_budget())
        st_reader_drop_unpacked(p->reader);
    return SLUICE_OK;
}

static sluice_status run_probe(void *context, sluice_error *err)
{
    probe p = {((const stored_scan *)context)->job, .stored = ((const stored_scan *)context)->stored};
    sluice_status status = find_places(&p, err);
    const pf_buffer sought = p.job->key;

    p.job->key = (pf_buffer){0};
    for (size_t i = 0; i < p.places.count && status == SLUICE_OK; i++)
        status = visit_place(&p, p.places.items[i], err);
    pf_buffer_free(&p.job->key);
    p.job->key = sought;
    for (uint32_t i = 0; i < ST_KEY_MEMBERS_MAX; i++)
        st_column_builder_free(p.builders[i]);
    PF_ARRAY_FREE(&p.places);
    return status;
}

sluice_status imp_stored_seek(imp_job *job, const imp_stored *stored, sluice_error *err)
{
    const imp_key value = imp_key_digest(job, 0);

    if (!job->base)
        return SLUICE_OK;
    PF_TRY(imp_record_sought(job, stored->read, &value, err));
    return stored->is_probed ? run_probe(&(stored_scan){job, stored}, err) : SLUICE_OK;
}

/* ---- sets that include stored rows ---- */

sluice_status imp_include_stored(imp_job *job, uint32_t set, const imp_stored *stored, sluice_error *err)
{
    imp_stored *included;

    if (!job->base)
        return SLUICE_OK;
    IMP_NEW(job, included, 1);
    *included = *stored;
    included->probed_set = ++job->sets;
    PF_TRY(imp_stored_open(job, included, err));
    while (job->included.count <= set) {
        PF_TRY(PF_ARENA_RESERVE(&job->arena, &job->included, 1, err));
        job->included.items[job->included.count++] = NULL;
    }
    job->included.items[set] = included;
    return imp_stored_scan(job, included, err);
}

static sluice_status collect_key(imp_job *job, void *set, const imp_stored_row *row, sluice_error *err)
{
    PF_TRY(imp_key_of_stored(job, row->columns, row->count, row->row, err));
    return imp_collect(job, &(imp_mention){.key = imp_key_digest(job, *(const uint32_t *)set)}, err);
}

sluice_status imp_include_stored_keys(imp_job *job, uint32_t set, const char *type, imp_reliance reliance,
                                      sluice_error *err)
{
    uint32_t *context;

    if (job->base && set < job->included.count && job->included.items[set])
        return imp_record_read_of(job, type, NULL, reliance, &(uint32_t){0}, err);
    IMP_NEW(job, context, 1);
    *context = set;
    return imp_include_stored(job, set, &(imp_stored){type, NULL, reliance, collect_key, .combiner.context = context},
                              err);
}

sluice_status imp_keys_of_graph(imp_job *job, const char *type, uint32_t set, sluice_error *err)
{
    imp_stored keys = {type, NULL, IMP_LIKE_LOADER, collect_key, .combiner.context = &set};

    PF_TRY(imp_stored_open(job, &keys, err));
    keys.is_probed = false;
    return imp_stored_scan(job, &keys, err);
}

sluice_status imp_key_prepare(imp_job *job, uint32_t set, imp_key *ret_key, sluice_error *err)
{
    const imp_stored *stored = set < job->included.count ? job->included.items[set] : NULL;
    imp_key *entry;
    bool is_new;

    *ret_key = imp_key_digest(job, set);
    if (!stored)
        return SLUICE_OK;
    if (!stored->is_probed)
        return imp_record_sought(job, stored->read, ret_key, err);
    PF_TRY(imp_key_put(job, (imp_key){ret_key->hash, ret_key->check, .set = stored->probed_set}, &entry, &is_new, err));
    if (!is_new)
        return SLUICE_OK;
    PF_TRY(imp_record_sought(job, stored->read, ret_key, err));
    return imp_collect_at_once(job, &stored->combiner, run_probe, &(stored_scan){job, stored}, err);
}

sluice_status imp_key_seek(imp_job *job, uint32_t set, const imp_key **ret_entry, sluice_error *err)
{
    imp_key key;

    PF_TRY(imp_key_prepare(job, set, &key, err));
    *ret_entry = imp_key_lookup(job, &key);
    return SLUICE_OK;
}

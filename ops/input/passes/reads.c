/*
 * The read set of an import (stored.h), and whether it holds for the base of a plan.
 *
 * The reads that a plan declares name whole columns, so any commit that might matter makes the load plan again. That plan
 * compares the two states, which takes time in proportion to the rows that differ. The import holds unless one of those rows has,
 * or had, a value that was sought. So an unrelated commit never repeats the import.
 */
#include "ops/input/passes/stored.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include "store/diff/diff.h"
#include "store/diff/touched.h"
#include "store/format/mix.h"
#include "store/read/reader.h"
#include "store/read/row_cursor.h"

#define LOG_STEP 4096u /* hashes */

typedef struct column_read {
    const char *type, *property;
    imp_reliance reliance;
} column_read;

typedef struct imp_reads {
    PF_ARRAY(column_read) columns;
    imp_stream *sought; /* a hash of each value with its column */
    st_reach seen;
    co_load_reads for_load;
} imp_reads;

/* ---- recording ---- */

sluice_status imp_see(imp_job *job, st_snapshot **ret_snapshot, sluice_error *err)
{
    if (!job->seen)
        PF_TRY(imp_snapshot(job, &job->seen, err));
    job->seen_path = job->options.graph_path;
    *ret_snapshot = job->seen;
    return SLUICE_OK;
}

static bool is_same_name(const char *one, const char *other)
{
    return one && other ? strcmp(one, other) == 0 : one == other;
}

sluice_status imp_record_read_of(imp_job *job, const char *type, const char *property, imp_reliance reliance,
                                 uint32_t *ret_read, sluice_error *err)
{
    PF_ASSERT(job->seen && !job->task);
    if (!job->reads) {
        IMP_NEW(job, job->reads, 1);
        PF_TRY(imp_stream_new(job, &job->reads->sought, err));
        job->reads->sought->is_log = true;
    }
    imp_reads *reads = job->reads;
    for (*ret_read = 0; *ret_read < reads->columns.count; ++*ret_read) {
        column_read *read = &reads->columns.items[*ret_read];
        if (strcmp(read->type, type) == 0 && is_same_name(read->property, property)) {
            read->reliance = reliance > read->reliance ? reliance : read->reliance;
            return SLUICE_OK;
        }
    }
    PF_TRY(PF_ARENA_RESERVE(&job->arena, &reads->columns, 1, err));
    reads->columns.items[reads->columns.count++] =
        (column_read){imp_format(job, "%s", type), property ? imp_format(job, "%s", property) : NULL, reliance};
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static uint64_t hash_sought(uint32_t read, const imp_key *value)
{
    return value->hash + st_mix(read);
}

sluice_status imp_record_sought(imp_job *job, uint32_t read, const imp_key *value, sluice_error *err)
{
    if (PF_SABOTAGE(sought_value_not_recorded))
        return SLUICE_OK;
    return imp_stream_put(job->reads->sought, &(uint64_t){hash_sought(read, value)}, sizeof(uint64_t), err);
}

static bool checks_reads(void)
{
#if SLUICE_FAILPOINTS
    const char *checks = getenv("SLUICE_CHECK_READS");
    return checks && strcmp(checks, "1") == 0;
#else
    return false;
#endif
}

void imp_assert_reads_recorded(const imp_job *job)
{
    for (uint32_t i = 0; checks_reads() && job->seen && i < job->seen->reader_count; i++) {
        const st_table_reader *reader = job->seen->readers[i];
        bool is_recorded = !reader;
        for (size_t at = 0; !is_recorded && job->reads && at < job->reads->columns.count; at++)
            is_recorded = strcmp(job->reads->columns.items[at].type, reader->type->name) == 0;
        PF_ALWAYS(is_recorded);
    }
}

void imp_close_unread(st_snapshot *snapshot)
{
    for (uint32_t i = 0; snapshot && checks_reads() && i < snapshot->reader_count; i++)
        PF_ALWAYS(!snapshot->readers[i]);
    st_snapshot_close(snapshot);
}

void imp_forget_reads(imp_job *job)
{
    st_snapshot_close(job->seen);
    job->seen = NULL;
    job->reads = NULL;
    job->options.reads = NULL;
    job->has_probes = false;
}

/* ---- the values that have changed ---- */

enum { EARLIER, LATER };

typedef struct comparison {
    imp_job *job;
    st_snapshot *states[2];
    uint32_t set; /* of the changed values. An entry's row_hash is the number of its read */
    uint64_t changed_values;
    const column_read *stale; /* NULL while the reads hold */

    /* Of the read at hand */
    uint32_t read;
    const st_type_def *types[2]; /* NULL where it is absent */
    int properties[2];           /* -1 likewise */
    st_row_set *places[2];
} comparison;

static bool changes_column(const comparison *all, const st_row_change *change)
{
    for (uint32_t i = 0; change->kind == ST_UPDATED && i < change->property_count; i++)
        if ((int)change->properties[i] == all->properties[LATER])
            return true;
    return change->kind != ST_UPDATED;
}

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    comparison *all = context;

    if (!changes_column(all, change))
        return SLUICE_OK;
    if (change->kind != ST_INSERTED)
        PF_TRY(st_row_set_add(all->places[EARLIER], ST_PLACE(change->from.fragment, change->from.position), err));
    if (change->kind != ST_DELETED)
        PF_TRY(st_row_set_add(all->places[LATER], ST_PLACE(change->to.fragment, change->to.position), err));
    return SLUICE_OK;
}

static sluice_status add_value(comparison *all, int side, const st_row_cursor *cursor, sluice_error *err)
{
    const column_read *read = &all->job->reads->columns.items[all->read];
    const st_type_def *type = all->types[side];
    st_column members[ST_KEY_MEMBERS_MAX];
    uint32_t count = 0;
    imp_key *entry;

    if (read->property)
        members[count++] = cursor->columns[all->properties[side] + (type->edge ? 2 : 0)];
    else if (type->edge)
        members[count++] = cursor->columns[0];
    for (; !read->property && !type->edge && count < type->key_count; count++)
        members[count] = cursor->columns[type->key[count]];
    if (count == 0 || st_column_is_null(members, cursor->row))
        return SLUICE_OK;
    if (read->reliance == IMP_ON_ALL)
        all->stale = read;
    PF_TRY(imp_key_of_stored(all->job, members, count, cursor->row, err));
    const imp_key value = imp_key_digest(all->job, 0);
    PF_TRY(imp_key_insert(all->job, (imp_key){hash_sought(all->read, &value), .set = all->set}, &entry, err));
    entry->row_hash = all->read;
    all->changed_values++;
    return SLUICE_OK;
}

static sluice_status add_values(comparison *all, int side, sluice_error *err)
{
    const bool has_column = !all->job->reads->columns.items[all->read].property || all->properties[side] >= 0;
    st_row_iterator rows = {.set = all->places[side]};
    st_row_cursor cursor = {0};
    sluice_status status = SLUICE_OK;
    uint64_t place, row_bytes = 0;

    if (!all->types[side] || !has_column)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(all->states[side], all->types[side]->table, &cursor.reader, err));
    while (status == SLUICE_OK && !all->stale && st_row_next(&rows, &place)) {
        status = st_row_cursor_load(&cursor, place, err);
        if (status == SLUICE_OK)
            status = add_value(all, side, &cursor, err);
        st_reader_limit_unpacked(cursor.reader, (uint32_t)(place >> 32), &row_bytes);
    }
    st_row_cursor_close(&cursor);
    return status;
}

/* Values that a change of the schema has converted, or moved to another name, are no changed rows. */
static bool has_other_definition(const comparison *all)
{
    const st_type_def *earlier = all->types[EARLIER], *later = all->types[LATER];
    const int from = all->properties[EARLIER], to = all->properties[LATER];

    if (!earlier)
        return false;
    if (!later || later->table != earlier->table || later->key_count != earlier->key_count)
        return true;
    for (uint32_t i = 0; !earlier->edge && i < earlier->key_count; i++)
        if (earlier->properties[earlier->key[i]].id != later->properties[later->key[i]].id)
            return true;
    if (from < 0)
        return to >= 0 && later->properties[to].initial.present;
    return to < 0 || earlier->properties[from].id != later->properties[to].id;
}

static sluice_status compare_column(comparison *all, sluice_error *err)
{
    const column_read *read = &all->job->reads->columns.items[all->read];
    sluice_status status;

    for (int side = EARLIER; side <= LATER; side++) {
        const st_type_def *type = all->types[side] =
            st_schema_find(st_snapshot_view(all->states[side])->schema, read->type);
        all->properties[side] = type && read->property ? st_type_find_property(type, read->property) : -1;
        all->places[side] = NULL;
    }
    if (has_other_definition(all))
        all->stale = read;
    if (all->stale || !all->types[LATER] ||
        st_table_is_untouched(all->states[EARLIER], all->states[LATER], all->types[LATER]->table))
        return SLUICE_OK;
    PF_GOTO(status, done, st_row_set_new(&all->places[EARLIER], err));
    PF_GOTO(status, done, st_row_set_new(&all->places[LATER], err));
    PF_GOTO(status, done,
            st_diff_table(all->states[EARLIER], all->states[LATER], all->types[LATER]->table, note_change, all, err));
    PF_GOTO(status, done, add_values(all, EARLIER, err));
    status = add_values(all, LATER, err);
done:
    st_row_set_free(all->places[EARLIER]);
    st_row_set_free(all->places[LATER]);
    return status;
}

/* ---- the check ---- */

static void search_hashes(comparison *all, const uint64_t *hashes, size_t count)
{
    for (size_t i = 0; i < count && !all->stale; i++) {
        const imp_key *entry = imp_key_lookup(all->job, &(imp_key){hashes[i], .set = all->set});
        if (entry)
            all->stale = &all->job->reads->columns.items[entry->row_hash];
    }
}

static sluice_status search_log(comparison *all, sluice_error *err)
{
    const imp_stream *log = all->job->reads->sought;
    uint64_t hashes[LOG_STEP];

    search_hashes(all, (const void *)log->pending.data, log->pending.length / sizeof *hashes);
    for (uint64_t at = 0; at < log->source.size && !all->stale; at += sizeof hashes) {
        const size_t length = log->source.size - at < sizeof hashes ? (size_t)(log->source.size - at) : sizeof hashes;
        PF_TRY(wk_source_read(&log->source, at, hashes, length, err));
        search_hashes(all, hashes, length / sizeof *hashes);
    }
    return SLUICE_OK;
}

/* It opens the base again, since what it reads there is not part of the plan. */
static sluice_status compare_states(comparison *all, st_graph *graph, const st_reach *base, sluice_error *err)
{
    const imp_reads *reads = all->job->reads;

    PF_TRY(st_snapshot_open_commit(graph, &reads->seen, &all->states[EARLIER], err));
    PF_TRY(st_snapshot_open_commit(graph, base, &all->states[LATER], err));
    for (all->read = 0; all->read < reads->columns.count && !all->stale; all->read++)
        if (reads->columns.items[all->read].reliance != IMP_FOR_ADVICE)
            PF_TRY(compare_column(all, err));
    return all->changed_values > 0 ? search_log(all, err) : SLUICE_OK;
}

static st_reach place_of(const st_snapshot *snapshot)
{
    const st_view *view = st_snapshot_view(snapshot);
    return (st_reach){view->incarnation, view->generation, view->index};
}

static sluice_status check_reads(void *context, st_graph *graph, st_snapshot *base, sluice_error *err)
{
    imp_job *job = context;
    const st_reach seen = job->reads->seen, now = place_of(base);
    comparison all = {.job = job, .set = job->sets + 1};
    imp_key_overlay keys;

    if (now.incarnation == seen.incarnation && now.generation == seen.generation && now.index == seen.index)
        return SLUICE_OK;
    imp_keys_overlay(job, &keys);
    const sluice_status status = compare_states(&all, graph, &now, err);
    imp_keys_remove_overlay(job);
    st_snapshot_close(all.states[LATER]);
    st_snapshot_close(all.states[EARLIER]);
    if (status != SLUICE_NOT_FOUND && !all.stale) /* NOT_FOUND: gc has expired the earlier state */
        return status;
    pf_error_clear(err);
    (void)pf_fail_private(err, SLUICE_READ_SET_CHANGED, "another commit changed rows that this import has looked up",
                          "another commit has changed rows of %s that this import has looked up",
                          all.stale ? all.stale->type : "the graph");
    pf_hint(err, "run it again");
    return pf_with_reason(SLUICE_READ_SET_CHANGED, PF_REASON_STALE_INPUT, err);
}

static sluice_status declare_column(const st_type_def *type, const column_read *read, co_read_set *declared,
                                    sluice_error *err)
{
    if (type->edge || type->key_count == 0) /* no change set names new rows without a key */
        return co_read_set_add(declared, &(co_read){CO_READ_WHOLE_TABLE, {.table = type->table}}, err);
    const int at = read->property ? st_type_find_property(type, read->property) : -1;
    const st_property *property = &type->properties[at < 0 ? type->key[0] : (uint32_t)at];
    return co_read_set_add(
        declared, &(co_read){CO_READ_ROW, {.table = type->table, .property = property->id, .whole = true}}, err);
}

/* A type or a property that the schema lacks can only come with another schema, which every plan reads. */
static sluice_status declare_reads(void *context, const st_schema *schema, co_read_set *declared, sluice_error *err)
{
    const imp_reads *reads = ((const imp_job *)context)->reads;

    for (const column_read *read = reads->columns.items; read < reads->columns.items + reads->columns.count; read++) {
        const st_type_def *type = st_schema_find(schema, read->type);
        if (type && read->reliance >= IMP_ON_SOUGHT && !PF_SABOTAGE(import_reads_not_declared))
            PF_TRY(declare_column(type, read, declared, err));
    }
    return SLUICE_OK;
}

/* job->seen stays open, so that gc keeps it. */
void imp_pass_reads_to_load(imp_job *job)
{
    imp_reads *reads = job->reads;

    imp_assert_reads_recorded(job);
    if (!reads) {
        imp_forget_reads(job);
        return;
    }
    for (uint32_t i = 0; i < job->seen->reader_count;
         i++) /* the load's workers would inherit what the probes have unpacked */
        if (job->seen->readers[i])
            st_reader_drop_unpacked(job->seen->readers[i]);
    st_snapshot_close_readers(job->seen);
    reads->seen = place_of(job->seen);
    reads->for_load = (co_load_reads){check_reads, declare_reads, job, job->scratch};
    job->options.reads = &reads->for_load;
}

/*
 * The table function scan(NAME, "where" := FILTER, "at" := PLACE). Each thread takes the next fragment under the
 * session's lock and reads only the projected columns of it, without the lock. A lookup instead runs on one thread and
 * under the lock, in the fragments that the handle keeps open.
 */
#include "ops/sql/history_tables.h"
#include "ops/sql/names.h"
#include "store/read/selection.h"
#include "store/read/skipping.h"
#include <stdlib.h>

#define PARALLEL_ROWS 200000u /* of a scan that is worth more threads */
#define LOOKUP_ROWS   100u    /* an estimate, for the order of joins */

typedef struct table {
    sql_session *session;
    sql_table *use;
    st_where *own;     /* "where" */
    uint64_t rows;     /* of all its parts; if it is counted, its own */
    uint64_t expected; /* to be read */
} table;

typedef struct table_scan {
    table table;
    st_where *where;
    bool lookup;
    uint32_t next_fragment, fragments; /* 1 for a lookup */
    uint32_t outputs, row_id_output;   /* UINT32_MAX: none */
    uint32_t count, columns[];         /* the other outputs, as indexes of the source's columns */
} table_scan;

typedef struct thread_scan {
    sql_session *session;
    struct thread_scan *next;
    st_source_scan *scan;
    const st_batch *batch;
    uint64_t row;
} thread_scan;

static void declare_columns(void *info, const sql_table *use)
{
    if (use->source->row_ids)
        sql_add_column(info, "_row_id", &(st_column_spec){.type = ST_ROW_ID});
    for (uint32_t i = 0; i < use->width; i++) {
        char room[SQL_NAME_BYTES];
        sql_add_column(info, sql_column_name(use, i, room), &use->source->specs[i]);
    }
}

static void release(void *block)
{
    free(block);
}

void sql_begin_binding(sql_session *session, bool push_down)
{
    for (sql_table *each = session->tables; each; each = each->next) {
        each->binds = 0;
        each->references = push_down ? each->references : 0;
    }
}

static st_where *where_of(const table *bound)
{
    return bound->own ? bound->own : bound->use->references > 0 ? bound->use->where : NULL;
}

typedef struct part_plan {
    const st_filter *filter;
    st_access access;
    bool skips;
    uint64_t rows;
} part_plan;

static sluice_status plan_part(const table *bound, const st_part *part, part_plan *ret_plan, sluice_error *err)
{
    st_source *source = bound->use->source;
    *ret_plan = (part_plan){0};
    if (where_of(bound))
        PF_TRY(st_source_filter(source, where_of(bound), part, &ret_plan->filter, err));
    if (ret_plan->filter) {
        ret_plan->access = st_filter_access(ret_plan->filter, part->type);
        ret_plan->skips = ret_plan->access.by == ST_BY_SCAN && st_filter_can_skip(ret_plan->filter, part->type);
    }
    return st_snapshot_count(source->snapshot, part->type, &ret_plan->rows, err);
}

static sluice_status estimate_rows(void *info, table *bound, sluice_error *err)
{
    st_source *source = bound->use->source;
    bool narrows = bound->own != NULL, whole = true;
    for (uint32_t i = 0; i < source->part_count; i++) {
        part_plan plan;
        PF_TRY(plan_part(bound, &source->parts[i], &plan, err));
        bound->rows += plan.rows;
        bound->expected += plan.access.by == ST_BY_SCAN || plan.rows < LOOKUP_ROWS
                               ? plan.rows
                               : LOOKUP_ROWS + (plan.access.by == ST_BY_RUN ? 0 : plan.rows / 64);
        narrows |= plan.access.by != ST_BY_SCAN || plan.skips;
        whole &= source->parts[i].whole;
    }
    if (!narrows) /* without a lookup or skipped batches, DuckDB's own test is as fast */
        bound->use->references = 0;
    duck.bind_set_cardinality(info, bound->expected, whole && !narrows);
    return bound->use->counted ? st_source_count(source, &bound->rows, err) : SLUICE_OK;
}

static sluice_status open_filter(table *bound, const char *where, const char *parameters, sluice_error *err)
{
    pf_buffer storage = {0};
    sluice_status status = parameters ? SLUICE_OK : sql_filter_parameters(bound->session, where, &storage, err);
    if (!parameters)
        parameters = (const char *)storage.data;
    if (status == SLUICE_OK)
        status = st_source_where(bound->use->source, where, parameters, &bound->own, err);
    pf_buffer_free(&storage);
    return status;
}

static sluice_status check_place_given(void *info, const char *parameter, sluice_error *err)
{
    void *value = duck.bind_get_named_parameter(info, parameter);
    const bool is_null = value && duck.is_null_value(value);

    if (value)
        duck.destroy_value(&value);
    return is_null ? sql_refuse_null("scan", parameter, err) : SLUICE_OK;
}

static sluice_status bind_type(void *info, sql_session *session, const char *name, sql_place place, const char *where,
                               const char *parameters, sluice_error *err)
{
    table *bound = calloc(1, sizeof *bound);
    if (!bound)
        return pf_fail_memory(err);
    duck.bind_set_bind_data(info, bound, release);
    bound->session = session;
    PF_TRY(check_place_given(info, "at", err));
    PF_TRY(check_place_given(info, "branch", err));
    PF_TRY(sql_open_table(session, name, place, &bound->use, err));
    PF_TRY(sql_describe_table(session, bound->use, err));
    if (where)
        PF_TRY(open_filter(bound, where, parameters, err));
    else if (++bound->use->binds > bound->use->references) /* one of them has no filter */
        bound->use->references = 0;
    declare_columns(info, bound->use);
    return estimate_rows(info, bound, err);
}

static void bind_scan(void *info)
{
    sql_session *session = duck.bind_get_extra_info(info);
    char *name = sql_take_text(duck.bind_get_parameter(info, 0));
    char *where = sql_take_text(duck.bind_get_named_parameter(info, "where"));
    char *parameters = sql_take_text(duck.bind_get_named_parameter(info, "params"));
    char *branch = sql_take_text(duck.bind_get_named_parameter(info, "branch"));
    char *at = sql_take_text(duck.bind_get_named_parameter(info, "at"));
    const sql_place place = {.branch = branch, .at = at};
    sluice_error error = {0};
    sql_lock(session);
    sluice_status status =
        SQL_WITH_CALL(session, bind_type(info, session, name ? name : "", place, where, parameters, &error), &error);
    sql_unlock(session);
    duck.free(name);
    duck.free(where);
    duck.free(parameters);
    duck.free(branch);
    duck.free(at);
    if (status != SLUICE_OK)
        duck.bind_set_error(info, sql_note_failure(session, &error));
}

/* A filter that leaves few batches is read like a lookup. A pushed one that leaves most is dropped, since copying the rows
 * that pass costs more than DuckDB's test. */
static sluice_status weigh_filter(table_scan *scan, sluice_error *err)
{
    const table *bound = &scan->table;
    const st_source *source = bound->use->source;
    uint64_t reach = 0;
    bool useful = bound->own != NULL;
    for (uint32_t i = 0; i < source->part_count; i++) {
        st_table_reader *reader = NULL;
        part_plan plan;
        PF_TRY(plan_part(bound, &source->parts[i], &plan, err));
        PF_TRY(st_table_reader_get(source->snapshot, source->parts[i].type->table, &reader, err));
        if (plan.skips)
            PF_TRY(st_table_reach(reader, plan.filter, bound->rows / 2, &plan.rows, err));
        reach += plan.access.by >= ST_BY_VALUE ? 0 : plan.rows;
        useful |= plan.access.by != ST_BY_SCAN;
    }
    scan->lookup = reach <= bound->rows / 2 && reach < PARALLEL_ROWS;
    if (!useful && reach > bound->rows / 2)
        scan->where = NULL;
    return SLUICE_OK;
}

static sluice_status plan_scan(void *info, const table *bound, sluice_error *err)
{
    uint32_t outputs = (uint32_t)duck.init_get_column_count(info), ahead = bound->use->source->row_ids, fragments = 0;
    PF_TRY(st_source_fragments(bound->use->source, &fragments, err));
    bound->use->scanned = true;
    table_scan *scan = malloc(sizeof *scan + outputs * sizeof *scan->columns);
    if (!scan)
        return pf_fail_memory(err);
    *scan = (table_scan){.table = *bound,
                         .where = where_of(bound),
                         .fragments = fragments,
                         .outputs = outputs,
                         .row_id_output = UINT32_MAX};
    for (uint32_t i = 0; i < outputs; i++) {
        uint32_t column = (uint32_t)duck.init_get_column_index(info, i);
        if (column < ahead)
            scan->row_id_output = i;
        else
            scan->columns[scan->count++] = column - ahead;
    }
    duck.init_set_init_data(info, scan, release);
    if (scan->where)
        PF_TRY(weigh_filter(scan, err));
    if (scan->lookup || bound->use->counted)
        scan->fragments = 1;
    else if (bound->expected >= PARALLEL_ROWS)
        pf_duck_parallelize(&bound->session->db);
    duck.init_set_max_threads(info, scan->fragments ? scan->fragments : 1);
    return SLUICE_OK;
}

static void begin_scan(void *info)
{
    const table *bound = duck.init_get_bind_data(info);
    sluice_error error = {0};
    sql_lock(bound->session);
    sluice_status status = SQL_WITH_CALL(bound->session, plan_scan(info, bound, &error), &error);
    sql_unlock(bound->session);
    if (status != SLUICE_OK)
        duck.init_set_error(info, sql_note_failure(bound->session, &error));
}

static void end_thread(void *data)
{
    thread_scan *own = data;
    sql_lock(own->session);
    thread_scan **link = &own->session->scans;
    while (*link != own)
        link = &(*link)->next;
    *link = own->next;
    st_source_scan_close(own->scan);
    sql_unlock(own->session);
    free(own);
}

bool sql_detach(sql_session *session)
{
    PF_ASSERT(session->stopped);
    if (session->entered > 0)
        return false;
    sql_lock(session);
    for (thread_scan *each = session->scans; each; each = each->next) {
        st_source_scan_close(each->scan);
        each->scan = NULL;
    }
    sql_detach_history(session);
    sql_close_places(session);
    session->call = NULL;
    sql_unlock(session);
    return true;
}

static void begin_thread(void *info)
{
    const table *bound = duck.init_get_bind_data(info);
    thread_scan *own = calloc(1, sizeof *own);
    if (!own) {
        duck.init_set_error(info, "Out of Memory Error");
        return;
    }
    own->session = bound->session;
    sql_lock(own->session);
    own->next = own->session->scans;
    own->session->scans = own;
    sql_unlock(own->session);
    duck.init_set_init_data(info, own, end_thread);
}

static sluice_status open_scan(const table_scan *all, uint32_t fragment, st_source_scan **ret_scan, sluice_error *err)
{
    const st_reading reading = {all->columns,
                                all->count,
                                all->row_id_output != UINT32_MAX,
                                all->where,
                                all->lookup ? ST_READ_KEPT : ST_READ_DETACHED,
                                !all->lookup,
                                fragment,
                                fragment + 1,
                                .watch = sql_watch(all->table.session)};
    return st_source_scan_open(all->table.use->source, &reading, ret_scan, err);
}

/* Leaves own->scan NULL when no fragment remains. */
static sluice_status take_fragment(table_scan *all, thread_scan *own, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    sql_lock(own->session);
    st_source_scan_close(own->scan);
    own->scan = NULL;
    if (all->next_fragment < all->fragments)
        status = open_scan(all, all->next_fragment++, &own->scan, err);
    sql_unlock(own->session);
    return status;
}

static sluice_status next_batch(const table_scan *all, thread_scan *own, sluice_error *err)
{
    sluice_status status = all->lookup ? SLUICE_OK : st_source_scan_next(own->scan, &own->batch, err);
    if (!all->lookup && status != SLUICE_CORRUPT)
        return status;
    sql_lock(own->session);
    status = (all->lookup ? st_source_scan_next : st_source_scan_retry)(own->scan, &own->batch, err);
    sql_unlock(own->session);
    return status;
}

static sluice_status fill_chunk(table_scan *all, thread_scan *own, void *chunk, sluice_error *err)
{
    if (all->table.use->counted) { /* by one thread, without opening a fragment */
        const uint64_t count = all->table.rows < duck.vector_size() ? all->table.rows : duck.vector_size();
        all->table.rows -= count;
        duck.data_chunk_set_size(chunk, count);
        return SLUICE_OK;
    }
    while (!own->batch || own->row == own->batch->rows) {
        if (!own->batch)
            PF_TRY(take_fragment(all, own, err));
        if (!own->scan)
            return SLUICE_OK;
        own->row = 0;
        PF_TRY(next_batch(all, own, err));
    }
    uint64_t left = own->batch->rows - own->row, count = left < duck.vector_size() ? left : duck.vector_size();
    const st_column ids = {.type = ST_ROW_ID, .length = own->batch->rows, .values = own->batch->row_ids};
    const st_column *next = own->batch->columns;
    for (uint32_t i = 0; i < all->outputs; i++)
        PF_TRY(sql_write(duck.data_chunk_get_vector(chunk, i), i == all->row_id_output ? &ids : next++, own->row, count,
                         err));
    own->row += count;
    duck.data_chunk_set_size(chunk, count);
    return SLUICE_OK;
}

static void next_chunk(void *info, void *chunk)
{
    thread_scan *own = duck.function_get_local_init_data(info);
    sluice_error error = {0};
    if (SQL_WITH_CALL(own->session, fill_chunk(duck.function_get_init_data(info), own, chunk, &error), &error) !=
        SLUICE_OK)
        duck.function_set_error(info, sql_note_failure(own->session, &error));
}

sluice_status sql_add_tables(sql_session *session, sluice_error *err)
{
    void *function = duck.create_table_function();
    sql_add_parameter(function, NULL);
    sql_add_parameter(function, "where");
    sql_add_parameter(function, "params");
    sql_add_parameter(function, "branch");
    sql_add_parameter(function, "at");
    duck.table_function_set_bind(function, bind_scan);
    duck.table_function_set_init(function, begin_scan);
    duck.table_function_set_local_init(function, begin_thread);
    duck.table_function_set_function(function, next_chunk);
    duck.table_function_supports_projection_pushdown(function, true);
    return sql_register(session, "scan", function, err);
}

/*
 * The table function scan(TYPE, "where" := FILTER), and a view over it for each type. Each thread takes the next fragment under the
 * session's lock and reads only the projected columns of it, without the lock. A lookup instead runs on one thread and
 * under the lock, in the fragments that the handle keeps open.
 */
#include "ops/output/rows.h"
#include "ops/query/session.h"
#include "store/read/selection.h"
#include "store/read/skipping.h"
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define PARALLEL_ROWS 200000u /* of a scan that is worth more threads */
#define LOOKUP_ROWS   100u    /* an estimate, for the order of joins */

typedef struct table {
    sql_session *session;
    const st_type_def *type;
    sql_table *use;
    st_filter *own; /* "where" */
    uint64_t rows;
} table;

typedef struct table_scan {
    table table;
    const st_filter *filter;
    bool lookup;
    uint32_t next_fragment, fragments; /* 1 for a lookup */
    uint32_t outputs, row_id_output;   /* UINT32_MAX: none */
    uint32_t count, columns[];         /* the other outputs, as indexes of the type's layout */
} table_scan;

typedef struct thread_scan {
    sql_session *session;
    struct thread_scan *next;
    st_scan *scan;
    const st_batch *batch;
    uint64_t row;
} thread_scan;

static sluice_status declare_columns(void *info, st_snapshot *snapshot, const st_type_def *type, sluice_error *err)
{
    st_column_spec *specs = NULL;
    uint32_t count = 0;
    PF_TRY(st_type_columns(st_snapshot_view(snapshot)->schema, type, &specs, &count, err));
    if (op_has_row_id(type))
        sql_add_column(info, "_row_id", &(st_column_spec){.type = ST_ROW_ID});
    for (uint32_t i = 0; i < count; i++) {
        /* SQL ignores case. Names that differ only by it are all numbered, so that neither is taken for the other. */
        char numbered[320];
        unsigned twins = 0, number = 1;
        for (uint32_t k = 0; k < count; k++) {
            bool twin = k != i && strcasecmp(specs[k].name, specs[i].name) == 0;
            twins += twin;
            number += twin && k < i;
        }
        (void)snprintf(numbered, sizeof numbered, "%s#%u", specs[i].name, number);
        sql_add_column(info, twins ? numbered : specs[i].name, &specs[i]);
    }
    st_type_columns_free(specs, count);
    return SLUICE_OK;
}

static void release(void *block)
{
    free(block);
}

static void free_table(void *data)
{
    st_filter_free(((table *)data)->own);
    free(data);
}

void sql_begin_binding(sql_session *session, bool push_down)
{
    for (uint32_t i = 0; i < session->table_count; i++) {
        session->tables[i].binds = 0;
        session->tables[i].references = push_down ? session->tables[i].references : 0;
    }
}

static const st_filter *filter_of(const table *bound)
{
    return bound->own ? bound->own : bound->use->references > 0 ? bound->use->filter : NULL;
}

/* The rows that a scan is expected to read. */
static uint64_t estimate_rows(const table *bound)
{
    const st_filter *filter = filter_of(bound);
    const st_access access = filter ? st_filter_access(filter, bound->type) : (st_access){0};
    if (access.by == ST_BY_SCAN || bound->rows < LOOKUP_ROWS)
        return bound->rows;
    return access.by == ST_BY_RUN ? LOOKUP_ROWS : LOOKUP_ROWS + bound->rows / 64;
}

static sluice_status open_filter(table *bound, const char *where, const char *parameters, sluice_error *err)
{
    pf_buffer storage = {0};
    sluice_status status = parameters ? SLUICE_OK : sql_filter_parameters(bound->session, where, &storage, err);
    if (!parameters) /* an unbound $name is an error */
        parameters = storage.data ? (const char *)storage.data : "{}";
    if (status == SLUICE_OK)
        status = st_filter_open(bound->session->call->snapshot, bound->type, where, parameters, &bound->own, err);
    pf_buffer_free(&storage);
    return status;
}

static sluice_status bind_type(void *info, sql_session *session, const char *name, const char *where,
                               const char *parameters, sluice_error *err)
{
    st_snapshot *snapshot = session->call->snapshot;
    table *bound = calloc(1, sizeof *bound);
    if (!bound)
        return pf_fail_memory(err);
    duck.bind_set_bind_data(info, bound, free_table);
    bound->session = session;
    PF_TRY(st_snapshot_type(snapshot, name, &bound->type, err));
    PF_TRY(st_snapshot_count(snapshot, bound->type, &bound->rows, err));
    bound->use = &session->tables[bound->type - st_snapshot_view(snapshot)->schema->types];
    if (where)
        PF_TRY(open_filter(bound, where, parameters, err));
    else if (++bound->use->binds > bound->use->references) /* one of them has no filter */
        bound->use->references = 0;
    duck.bind_set_cardinality(info, estimate_rows(bound), !filter_of(bound));
    return declare_columns(info, snapshot, bound->type, err);
}

static void bind_scan(void *info)
{
    sql_session *session = duck.bind_get_extra_info(info);
    char *name = sql_take_text(duck.bind_get_parameter(info, 0));
    char *where = sql_take_text(duck.bind_get_named_parameter(info, "where"));
    char *parameters = sql_take_text(duck.bind_get_named_parameter(info, "params"));
    sluice_error error = {0};
    sql_lock(session);
    sluice_status status =
        SQL_WITH_CALL(session, bind_type(info, session, name ? name : "", where, parameters, &error), &error);
    sql_unlock(session);
    duck.free(name);
    duck.free(where);
    duck.free(parameters);
    if (status != SLUICE_OK)
        duck.bind_set_error(info, sql_note_failure(session, &error));
}

/* A filter that leaves few batches is read like a lookup. A pushed one that leaves most is dropped, since copying the rows
 * that pass costs more than DuckDB's test. */
static sluice_status weigh_filter(table_scan *scan, st_table_reader *reader, sluice_error *err)
{
    const table *bound = &scan->table;
    const st_access access = st_filter_access(scan->filter, bound->type);
    uint64_t reach = UINT64_MAX;
    if (access.by == ST_BY_SCAN && st_filter_can_skip(scan->filter, bound->type))
        PF_TRY(st_table_reach(reader, scan->filter, bound->rows / 2, &reach, err));
    scan->lookup = access.by >= ST_BY_VALUE || (reach <= bound->rows / 2 && reach < PARALLEL_ROWS);
    if (access.by == ST_BY_SCAN && reach > bound->rows / 2 && !bound->own)
        scan->filter = NULL;
    return SLUICE_OK;
}

static sluice_status plan_scan(void *info, const table *bound, sluice_error *err)
{
    uint32_t outputs = (uint32_t)duck.init_get_column_count(info), ahead = op_has_row_id(bound->type);
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(bound->session->call->snapshot, bound->type->table, &reader, err));
    bound->use->scanned = true;
    table_scan *scan = malloc(sizeof *scan + outputs * sizeof *scan->columns);
    if (!scan)
        return pf_fail_memory(err);
    *scan = (table_scan){.table = *bound,
                         .filter = filter_of(bound),
                         .fragments = st_table_reader_fragments(reader),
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
    if (scan->filter)
        PF_TRY(weigh_filter(scan, reader, err));
    if (scan->lookup || bound->use->counted)
        scan->fragments = 1;
    else if (estimate_rows(bound) >= PARALLEL_ROWS)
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
    st_scan_close(own->scan);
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
        st_scan_close(each->scan);
        each->scan = NULL;
    }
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

static sluice_status check_stopped(void *session, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return ((sql_session *)session)->stopped ? pf_fail(err, SLUICE_CANCELLED, "the query was cancelled") : SLUICE_OK;
}

static sluice_status open_scan(const table_scan *all, uint32_t fragment, st_scan **ret_scan, sluice_error *err)
{
    st_snapshot *snapshot = all->table.session->call->snapshot;
    const bool row_ids = all->row_id_output != UINT32_MAX;
    if (!all->lookup)
        return st_scan_open_detached(snapshot, all->table.type, all->columns, all->count, fragment, row_ids,
                                     all->filter, ret_scan, err);
    PF_TRY(st_scan_open_kept(snapshot, all->table.type, all->columns, all->count, row_ids, ret_scan, err));
    return st_scan_narrow(*ret_scan, all->filter, err);
}

/* Leaves own->scan NULL when no fragment remains. */
static sluice_status take_fragment(table_scan *all, thread_scan *own, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    sql_lock(own->session);
    st_scan_close(own->scan);
    own->scan = NULL;
    if (all->next_fragment < all->fragments)
        status = open_scan(all, all->next_fragment++, &own->scan, err);
    sql_unlock(own->session);
    if (own->scan)
        st_scan_watch(own->scan, (st_watch){check_stopped, own->session});
    return status;
}

static sluice_status next_batch(const table_scan *all, thread_scan *own, sluice_error *err)
{
    sluice_status status = all->lookup ? SLUICE_OK : st_scan_next(own->scan, &own->batch, err);
    if (!all->lookup && status != SLUICE_CORRUPT)
        return status;
    sql_lock(own->session);
    status = (all->lookup ? st_scan_next : st_scan_retry_detached)(own->scan, &own->batch, err);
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

static sluice_status create_view(sql_session *session, const st_schema *schema, const st_type_def *type, pf_buffer *sql,
                                 sluice_error *err)
{
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (&schema->types[i] != type && strcasecmp(schema->types[i].name, type->name) == 0)
            return SLUICE_OK; /* SQL could not tell the two apart; scan() can */
    sql->length = 0;
    PF_TRY(pf_buffer_append_text(sql, "CREATE VIEW ", err));
    PF_TRY(pf_duck_quote(sql, '"', type->name, err));
    PF_TRY(pf_buffer_append_text(sql, " AS FROM scan(", err));
    PF_TRY(pf_duck_quote(sql, '\'', type->name, err));
    PF_TRY(pf_buffer_append(sql, ")", 2, err));
    return pf_duck_execute(session->db.connection, (const char *)sql->data, err);
}

sluice_status sql_add_tables(sql_session *session, sluice_error *err)
{
    void *function = duck.create_table_function();
    sql_add_parameter(function, NULL);
    sql_add_parameter(function, "where");
    sql_add_parameter(function, "params");
    duck.table_function_set_bind(function, bind_scan);
    duck.table_function_set_init(function, begin_scan);
    duck.table_function_set_local_init(function, begin_thread);
    duck.table_function_set_function(function, next_chunk);
    duck.table_function_supports_projection_pushdown(function, true);
    return sql_register(session, "scan", function, err);
}

sluice_status sql_add_views(sql_session *session, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(session->call->snapshot)->schema;
    pf_buffer sql = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++)
        status = create_view(session, schema, &schema->types[i], &sql, err);
    pf_buffer_free(&sql);
    return status;
}

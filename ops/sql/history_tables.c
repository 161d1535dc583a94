/*
 * See history_tables.h. Binding pins the places (places.h). A scan then makes one chunk at a time, under the session's lock,
 * from a walk over commits or from a trail (ops/history/trail.h).
 */
#include "ops/sql/history_tables.h"
#include "ops/history/trail.h"
#include "ops/history/walk.h"
#include "ops/sql/places.h"
#include "store/arrow/list.h"

#define CHUNK_BYTES (UINT64_C(8) << 20) /* of rows as JSON, after which a chunk ends early */

/* Each function has a range of these columns. */
typedef enum column {
    CHANGE,
    TYPE,
    KEY,
    FROM,
    TO,
    BEFORE,
    AFTER,
    COMMIT,
    GENERATION,
    INDEX,
    TIME,
    KIND,
    ACTOR,
    MESSAGE,
    PARENTS,
    OPERATION,
    INSERTED,
    UPDATED,
    DELETED,
    COLUMN_COUNT
} column;

static const struct {
    const char *name;
    st_type type;
} columns[] = {{"change", ST_STRING},       {"type", ST_STRING},    {"key", ST_STRING},
               {"from", ST_STRING},         {"to", ST_STRING},      {"before", ST_JSON},
               {"after", ST_JSON},          {"commit", ST_STRING},  {"generation", ST_INT64},
               {"index", ST_INT64},         {"time", ST_TIMESTAMP}, {"kind", ST_STRING},
               {"actor", ST_STRING},        {"message", ST_STRING}, {"parents", ST_LIST_OF(ST_STRING)},
               {"operation_id", ST_STRING}, {"inserted", ST_INT64}, {"updated", ST_INT64},
               {"deleted", ST_INT64}};
static_assert(sizeof columns / sizeof *columns == COLUMN_COUNT);

/* The positional ones come first. */
typedef enum argument { NAME, OLDER, NEWER, BRANCH, AT, SINCE, FIRST_KEY, SECOND_KEY, MERGED, ARGUMENT_COUNT } argument;
static const char *const argument_names[ARGUMENT_COUNT] = {[BRANCH] = "branch",     [AT] = "at",
                                                           [SINCE] = "since",       [FIRST_KEY] = "key",
                                                           [SECOND_KEY] = "to_key", [MERGED] = "merged"};

typedef struct history_function {
    const char *name;
    column first, last;
    unsigned arguments; /* a bit for each */
    void (*bind)(void *info);
} history_function;

typedef struct bound_history {
    sql_session *session;
    const history_function *function;
    pf_buffer arguments[ARGUMENT_COUNT]; /* zero-terminated; empty if absent or NULL */
    st_snapshot *anchor, *since;
    bool is_empty; /* a key is NULL, which names no row */
} bound_history;

typedef struct history_scan {
    sql_session *session;
    struct history_scan *next;
    const history_function *function;
    op_trail *trail;         /* of diff and changes */
    op_ancestors *ancestors; /* of commits with `merged` */
    st_lineage_walk lineage; /* of commits without it; zeroed, it has none */
    st_column_builder *builders[COLUMN_COUNT];
    pf_buffer text;
} history_scan;

static void bind_commits(void *info);
static void bind_diff(void *info);
static void bind_changes(void *info);

static const history_function commits = {"commits", COMMIT, DELETED, 1u << BRANCH | 1u << AT | 1u << MERGED,
                                         bind_commits};
static const history_function diff = {"diff", CHANGE, AFTER, 1u << NAME | 1u << OLDER | 1u << NEWER | 1u << BRANCH,
                                      bind_diff};
static const history_function changes = {
    "changes", CHANGE, MESSAGE, 1u << NAME | 1u << BRANCH | 1u << AT | 1u << SINCE | 1u << FIRST_KEY | 1u << SECOND_KEY,
    bind_changes};

/* ---- binding ---- */

static const char *text_of(const bound_history *bound, argument which)
{
    return (const char *)bound->arguments[which].data;
}

static void free_bound(void *data)
{
    bound_history *bound = data;
    for (argument i = 0; i < ARGUMENT_COUNT; i++)
        pf_buffer_free(&bound->arguments[i]);
    free(bound);
}

static sluice_status take_arguments(void *info, bound_history *bound, sluice_error *err)
{
    for (argument i = 0; i < ARGUMENT_COUNT; i++) {
        if (!(bound->function->arguments >> i & 1))
            continue;
        void *value = argument_names[i] ? duck.bind_get_named_parameter(info, argument_names[i])
                                        : duck.bind_get_parameter(info, i);
        const bool is_null = value && duck.is_null_value(value), is_key = i == FIRST_KEY || i == SECOND_KEY;
        bound->is_empty |= is_key && is_null;
        PF_TRY(sql_take_argument(value, false, &bound->arguments[i], err));
        if (argument_names[i] && is_null && !is_key)
            return sql_refuse_null(bound->function->name, argument_names[i], err);
        if (!argument_names[i] && !text_of(bound, i))
            return pf_fail(err, SLUICE_USAGE, "argument %u of %s is NULL", (unsigned)i + 1, bound->function->name);
    }
    const char *merged = text_of(bound, MERGED);
    if (merged && strcmp(merged, "true") != 0 && strcmp(merged, "false") != 0)
        return pf_fail(err, SLUICE_USAGE, "the parameter merged of commits must be true or false");
    if (text_of(bound, SECOND_KEY) && !text_of(bound, FIRST_KEY) && !bound->is_empty)
        return pf_fail(err, SLUICE_USAGE, "the parameter to_key of changes needs key too");
    return SLUICE_OK;
}

static sluice_status declare(void *info, sql_session *session, const history_function *function, sluice_error *err)
{
    const bool is_diff = function == &diff;
    bound_history *bound = NULL;
    PF_TRY(PF_NEW(bound, 1, err));
    *bound = (bound_history){.session = session, .function = function};
    duck.bind_set_bind_data(info, bound, free_bound);
    PF_TRY(take_arguments(info, bound, err));
    const sql_place anchor = {text_of(bound, BRANCH), text_of(bound, is_diff ? NEWER : AT), .with_history = !is_diff};
    const sql_place since = {.branch = text_of(bound, BRANCH), .at = text_of(bound, is_diff ? OLDER : SINCE)};
    PF_TRY(sql_open_place(session, anchor, &bound->anchor, err));
    if (since.at)
        PF_TRY(sql_open_place(session, since, &bound->since, err));
    for (column i = function->first; i <= function->last; i++)
        sql_add_column(info, columns[i].name, &(st_column_spec){.type = columns[i].type});
    return SLUICE_OK;
}

static void bind_function(void *info, const history_function *function)
{
    sql_session *session = duck.bind_get_extra_info(info);
    sluice_error error = {0};
    sql_lock(session);
    const sluice_status status = SQL_WITH_CALL(session, declare(info, session, function, &error), &error);
    sql_unlock(session);
    if (status != SLUICE_OK)
        duck.bind_set_error(info, sql_note_failure(session, &error));
}

static void bind_commits(void *info)
{
    bind_function(info, &commits);
}

static void bind_diff(void *info)
{
    bind_function(info, &diff);
}

static void bind_changes(void *info)
{
    bind_function(info, &changes);
}

/* ---- rows ---- */

/* An empty text is NULL. */
static sluice_status put_text(history_scan *scan, column at, const char *text, sluice_error *err)
{
    return text && text[0] ? st_append_bytes(scan->builders[at], text, strlen(text), err)
                           : st_append_null(scan->builders[at], err);
}

/* Moves scan->text into a column. */
static sluice_status put_buffer(history_scan *scan, column at, sluice_error *err)
{
    const size_t length = scan->text.length;
    scan->text.length = 0;
    return st_append_bytes(scan->builders[at], length > 0 ? (const char *)scan->text.data : "", length, err);
}

static sluice_status put_id(history_scan *scan, column at, const pf_id *id, sluice_error *err)
{
    char text[PF_ID_TEXT];
    pf_id_text(id, text);
    return put_text(scan, at, pf_id_is_nil(id) ? NULL : text, err);
}

static sluice_status put_commit(history_scan *scan, const op_trail_commit *commit, sluice_error *err)
{
    PF_TRY(put_id(scan, COMMIT, &commit->id, err));
    PF_TRY(st_append_i64(scan->builders[GENERATION], (int64_t)commit->generation, err));
    PF_TRY(st_append_i64(scan->builders[INDEX], commit->index, err));
    PF_TRY(st_append_i64(scan->builders[TIME], commit->time_us, err));
    PF_TRY(put_text(scan, KIND, commit->kind, err));
    PF_TRY(put_text(scan, ACTOR, commit->actor, err));
    return put_text(scan, MESSAGE, commit->message, err);
}

static sluice_status put_next_commit(history_scan *scan, bool *ret_found, sluice_error *err)
{
    const st_generation *generation = NULL;
    const st_commit *commit = NULL;
    op_trail_commit summary;
    uint32_t index = 0;
    if (scan->ancestors) {
        PF_TRY(op_ancestors_next(scan->ancestors, &generation, &index, err));
    } else {
        PF_TRY(st_lineage_next(&scan->lineage, &commit, err));
        generation = commit ? &scan->lineage.generation : NULL;
        index = scan->lineage.index;
    }
    *ret_found = generation != NULL;
    if (!generation)
        return SLUICE_OK;
    commit = &generation->commits[index];
    op_trail_copy_commit(generation, index, &summary);
    PF_TRY(put_commit(scan, &summary, err));
    for (unsigned i = 0; i < 2 && !pf_id_is_nil(&commit->parents[i]); i++) {
        char id[PF_ID_TEXT];
        pf_id_text(&commit->parents[i], id);
        PF_TRY(st_items_put(columns[PARENTS].type, (st_datum){id, strlen(id)}, &scan->text, err));
    }
    PF_TRY(put_buffer(scan, PARENTS, err));
    PF_TRY(put_id(scan, OPERATION, &commit->operation, err));
    PF_TRY(st_append_i64(scan->builders[INSERTED], (int64_t)commit->inserted, err));
    PF_TRY(st_append_i64(scan->builders[UPDATED], (int64_t)commit->updated, err));
    return st_append_i64(scan->builders[DELETED], (int64_t)commit->deleted, err);
}

/* Puts `count` of the columns that name a row, as one text. */
static sluice_status put_key(history_scan *scan, column at, const st_row_change *name, uint32_t first, uint32_t count,
                             sluice_error *err)
{
    if (count > 0)
        PF_TRY(st_key_to_text(name->key + first, count, name->key_row, &scan->text, err));
    else if (at == KEY && name->row_id > 0)
        PF_TRY(pf_buffer_append_format(&scan->text, err, "%llu", (unsigned long long)name->row_id));
    else
        return st_append_null(scan->builders[at], err);
    return put_buffer(scan, at, err);
}

static sluice_status put_row(history_scan *scan, const op_delta *row, sluice_error *err)
{
    const bool is_edge = row->type->edge;
    const uint32_t ends = is_edge ? 2 : 0;
    PF_TRY(put_text(scan, TYPE, row->type_name, err));
    PF_TRY(put_key(scan, KEY, &row->change, ends, row->change.key_count - ends, err));
    PF_TRY(put_key(scan, FROM, &row->change, 0, is_edge, err));
    PF_TRY(put_key(scan, TO, &row->change, 1, is_edge, err));
    for (unsigned side = 0; side < OP_SIDES; side++) {
        PF_TRY(op_delta_append_side(row, side, &scan->text, err));
        PF_TRY(scan->text.length > 0 ? put_buffer(scan, BEFORE + side, err) : put_text(scan, BEFORE + side, NULL, err));
    }
    return SLUICE_OK;
}

static sluice_status put_next_change(history_scan *scan, bool *ret_found, sluice_error *err)
{
    const op_trail_event *event = NULL;
    do
        PF_TRY(op_trail_next(scan->trail, &event, err));
    while (event && event->kind == OP_TRAIL_SCHEMA); /* so that a key only selects among the changes of all rows */
    *ret_found = event != NULL;
    if (!event)
        return SLUICE_OK;
    PF_TRY(put_text(scan, CHANGE, op_trail_kind_name(event->kind), err));
    if (event->kind != OP_TRAIL_EXPIRED)
        PF_TRY(put_row(scan, &event->row, err));
    for (column i = TYPE; i <= AFTER && event->kind == OP_TRAIL_EXPIRED; i++)
        PF_TRY(st_append_null(scan->builders[i], err));
    return scan->function == &changes ? put_commit(scan, &event->commit, err) : SLUICE_OK;
}

/* ---- scans ---- */

static void stop_reading(history_scan *scan)
{
    op_trail_close(scan->trail);
    op_ancestors_close(scan->ancestors);
    st_lineage_end(&scan->lineage);
    scan->trail = NULL;
    scan->ancestors = NULL;
    scan->lineage = (st_lineage_walk){0};
}

void sql_detach_history(sql_session *session)
{
    for (history_scan *scan = session->history_scans; scan; scan = scan->next)
        stop_reading(scan);
}

static void end_scan(void *data)
{
    history_scan *scan = data;
    sql_lock(scan->session);
    history_scan **link = &scan->session->history_scans;
    while (*link != scan)
        link = &(*link)->next;
    *link = scan->next;
    stop_reading(scan);
    sql_unlock(scan->session);
    for (column i = 0; i < COLUMN_COUNT; i++)
        st_column_builder_free(scan->builders[i]);
    pf_buffer_free(&scan->text);
    free(scan);
}

static sluice_status open_commits(history_scan *scan, const bound_history *bound, sluice_error *err)
{
    st_graph *graph = scan->session->call->graph;
    const st_view *view = st_snapshot_view(bound->anchor);
    st_log *log = NULL;
    if (text_of(bound, MERGED) && strcmp(text_of(bound, MERGED), "true") == 0)
        return op_ancestors_open(graph, view, &scan->ancestors, err);
    PF_TRY(st_graph_log(graph, view->incarnation, &log, err));
    return st_lineage_begin(graph, log, view->generation, view->index, &scan->lineage, err);
}

static sluice_status open_scan(void *info, const bound_history *bound, sluice_error *err)
{
    sql_session *session = bound->session;
    history_scan *scan = NULL;
    PF_TRY(PF_NEW(scan, 1, err));
    *scan = (history_scan){.session = session, .next = session->history_scans, .function = bound->function};
    session->history_scans = scan;
    duck.init_set_init_data(info, scan, end_scan);
    for (column i = scan->function->first; i <= scan->function->last; i++)
        PF_TRY(st_column_builder_new(&(st_column_spec){.type = columns[i].type, .nullable = true}, &scan->builders[i],
                                     err));
    if (scan->function == &commits)
        return open_commits(scan, bound, err);
    const op_trail_request request = {.graph = session->call->graph,
                                      .anchor = bound->anchor,
                                      .name = text_of(bound, NAME),
                                      .keys = {text_of(bound, FIRST_KEY), text_of(bound, SECOND_KEY)},
                                      .since = bound->since,
                                      .is_diff = scan->function == &diff,
                                      .watch = sql_watch(session)};
    return bound->is_empty ? SLUICE_OK : op_trail_open(&request, &scan->trail, err);
}

static void begin_scan(void *info)
{
    const bound_history *bound = duck.init_get_bind_data(info);
    sluice_error error = {0};
    sql_lock(bound->session);
    const sluice_status status = SQL_WITH_CALL(bound->session, open_scan(info, bound, &error), &error);
    sql_unlock(bound->session);
    if (status != SLUICE_OK)
        duck.init_set_error(info, sql_note_failure(bound->session, &error));
}

static sluice_status fill_chunk(history_scan *scan, void *chunk, sluice_error *err)
{
    const column first = scan->function->first, last = scan->function->last;
    uint64_t count = 0;
    for (column i = first; i <= last; i++)
        st_builder_truncate(scan->builders[i], 0);
    for (bool found = true; found && count < duck.vector_size(); count += found) {
        if (scan->trail && scan->builders[BEFORE]->data_length + scan->builders[AFTER]->data_length >= CHUNK_BYTES)
            break;
        PF_TRY(scan->trail ? put_next_change(scan, &found, err) : put_next_commit(scan, &found, err));
    }
    for (column i = first; i <= last && count > 0; i++) {
        st_column view;
        st_builder_view(scan->builders[i], &view);
        PF_TRY(sql_write(duck.data_chunk_get_vector(chunk, i - first), &view, 0, count, err));
    }
    duck.data_chunk_set_size(chunk, count);
    return SLUICE_OK;
}

static void next_chunk(void *info, void *chunk)
{
    history_scan *scan = duck.function_get_init_data(info);
    sluice_error error = {0};
    sql_lock(scan->session);
    const sluice_status status = SQL_WITH_CALL(scan->session, fill_chunk(scan, chunk, &error), &error);
    sql_unlock(scan->session);
    if (status != SLUICE_OK)
        duck.function_set_error(info, sql_note_failure(scan->session, &error));
}

static sluice_status add_function(sql_session *session, const history_function *own, sluice_error *err)
{
    void *function = duck.create_table_function();
    for (argument i = 0; i < ARGUMENT_COUNT; i++)
        if (own->arguments >> i & 1)
            sql_add_parameter(function, argument_names[i]);
    duck.table_function_set_bind(function, own->bind);
    duck.table_function_set_init(function, begin_scan);
    duck.table_function_set_function(function, next_chunk);
    return sql_register(session, own->name, function, err);
}

sluice_status sql_add_history(sql_session *session, sluice_error *err)
{
    PF_TRY(add_function(session, &commits, err));
    PF_TRY(add_function(session, &diff, err));
    return add_function(session, &changes, err);
}

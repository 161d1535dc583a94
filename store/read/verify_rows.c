/*
 * Verify: the rows of a branch's head (verify.h). Totals of the entries against the lists; in full mode that no key and
 * no unique tuple occurs twice and that every edge has its ends.
 */
#include "platform/check.h"
#include "store/read/semi_join.h"
#include "store/read/verify.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMED_MAX  5u   /* problems of one kind that are named one by one */
#define DEALT_ROWS 512u /* smaller fragments, which come and go with small writes, are all the first share's */

static void fragment_path(const st_table_reader *reader, uint32_t fragment, char ret_path[160])
{
    (void)snprintf(ret_path, 160, "tables/%" PRIu64 "/fragments/%s", reader->table,
                   reader->list.fragments[fragment].fragment.name);
}

/* ---- duplicates ---- */

typedef struct column_check {
    st_verify *verify;
    st_key_pass pass;
    uint64_t problems;
    const char *what; /* "its key" */
} column_check;

static sluice_status report_group(void *context, const st_key_row *rows, uint64_t count, sluice_error *err)
{
    column_check *check = context;
    char path[160], other[160];
    for (uint64_t i = 1; i < count; i++) {
        if (++check->problems > NAMED_MAX)
            continue;
        fragment_path(check->pass.reader, rows[i].fragment, path);
        fragment_path(check->pass.reader, rows[i - 1].fragment, other);
        PF_TRY(st_verify_report(check->verify, path, err, "row %u: %s duplicates row %u of %s", rows[i].position,
                                check->what, rows[i - 1].position, other));
    }
    return SLUICE_OK;
}

/* ---- ends ---- */

typedef struct node_keys { /* one hash range of a node table */
    st_hash_walk walk;
    st_key_set *set;
    struct rows_check *check;
    uint64_t *problems;
} node_keys;

typedef struct end_check {
    st_verify *verify;
    node_keys *nodes;
    st_table_reader *edges;
    uint32_t column; /* 0: from, 1: to */
    uint64_t problems;
} end_check;

static sluice_status report_end(end_check *check, uint32_t fragment, uint64_t position, sluice_error *err)
{
    char path[160];
    if (++check->problems > NAMED_MAX)
        return SLUICE_OK;
    fragment_path(check->edges, fragment, path);
    return st_verify_report(check->verify, path, err, "row %" PRIu64 ": its %s endpoint does not exist", position,
                            check->column == 0 ? "from" : "to");
}

static sluice_status check_end(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch, sluice_error *err)
{
    end_check *check = context;
    PF_TRY(st_key_set_filter(check->nodes->set, batch, false, err));
    for (uint32_t i = 0; i < batch->count; i++)
        PF_TRY(report_end(check, fragment, first + batch->rows[i], err));
    return SLUICE_OK;
}

/* Ends that are row ids: each is looked up by itself. */
static sluice_status check_row_id_end(void *context, uint32_t fragment, uint64_t position, uint64_t hash,
                                      sluice_error *err)
{
    end_check *check = context;
    st_row_key end;
    bool found = false;
    uint32_t at = 0;
    uint64_t place = 0;
    (void)hash;
    PF_TRY(st_row_key_read(check->edges, &check->column, 1, fragment, position, &end, err));
    uint64_t row = ((const uint64_t *)end.columns[0]->values)[end.row];
    PF_TRY(st_reader_find_row(check->nodes->walk.reader, row, &found, &at, &place, err));
    if (found && !st_table_reader_row_is_dead(check->nodes->walk.reader, at, place))
        return SLUICE_OK;
    return report_end(check, fragment, position, err);
}

static sluice_status report_more(st_verify *verify, uint64_t table, uint64_t problems, const char *kind,
                                 sluice_error *err)
{
    char object[64];
    if (problems <= NAMED_MAX)
        return SLUICE_OK;
    (void)snprintf(object, sizeof(object), "tables/%" PRIu64, table);
    return st_verify_report(verify, object, err, "%" PRIu64 " more rows of the same kind: %s", problems - NAMED_MAX,
                            kind);
}

/* ---- tables ---- */

typedef struct rows_check {
    st_verify *verify;
    st_snapshot *snapshot;
} rows_check;

/* The places of this process's fragments. */
static sluice_status deal_fragments(st_verify_share *share, const st_table_list *list, st_row_set *places,
                                    sluice_error *err)
{
    for (uint32_t i = 0, dealt = 0; i < list->count; i++) {
        const st_fragment_info *info = &list->fragments[i].fragment;
        bool large = info->rows >= DEALT_ROWS && !info->attached;
        if ((large ? dealt++ % share->count : 0) == share->index)
            PF_TRY(st_row_set_add_range(places, ST_PLACE(i, 0), info->rows, err));
        if (large)
            share->layout += pf_xxh64_of(info->name, strlen(info->name)) * (2 * dealt + 1);
    }
    return SLUICE_OK;
}

static sluice_status walk_share(st_verify_share *share, st_hash_walk walk, sluice_error *err)
{
    st_row_set *places = NULL;
    st_verify_share repeated;
    if (!share)
        return st_hash_rows(&walk, err);
    if (walk.part > 0) { /* the layout counts once, however many ranges memory takes */
        repeated = *share;
        share = &repeated;
    }
    PF_TRY(st_row_set_new(&places, err));
    walk.only = places;
    sluice_status status = deal_fragments(share, &walk.reader->list, places, err);
    if (status == SLUICE_OK)
        status = st_hash_rows(&walk, err);
    st_row_set_free(places);
    return status;
}

/* All edges whose end `column` is a node of this table, in one hash range. */
static sluice_status check_ends_of(void *context, st_key_set *set, uint32_t part, uint32_t parts, sluice_error *err)
{
    node_keys *nodes = context;
    const rows_check *check = nodes->check;
    uint64_t *problems = nodes->problems;
    nodes->set = set;
    const st_schema *schema = check->snapshot->view->schema;
    bool by_row_id = nodes->walk.column_count == 0;
    uint32_t slot = 0;
    for (uint32_t t = 0; t < schema->type_count; t++) {
        const st_type_def *edge = &schema->types[t];
        for (uint32_t column = 0; column < 2 && edge->edge; column++, slot++) {
            if (schema->types[column == 0 ? edge->from : edge->to].table != nodes->walk.reader->table)
                continue;
            end_check ends = {.verify = check->verify, .nodes = nodes, .column = column, .problems = problems[slot]};
            PF_TRY(st_table_reader_get(check->snapshot, edge->table, &ends.edges, err));
            st_hash_walk walk = {.reader = ends.edges,
                                 .columns = &ends.column,
                                 .column_count = 1,
                                 .part = part,
                                 .parts = parts,
                                 .row = by_row_id ? check_row_id_end : NULL,
                                 .batch = by_row_id ? NULL : check_end,
                                 .context = &ends,
                                 .watch = nodes->walk.watch};
            PF_TRY(walk_share(check->verify->share, walk, err));
            problems[slot] = ends.problems;
        }
    }
    return SLUICE_OK;
}

static sluice_status report_more_ends(rows_check *check, const uint64_t *problems, sluice_error *err)
{
    const st_schema *schema = check->snapshot->view->schema;
    uint32_t slot = 0;
    for (uint32_t t = 0; t < schema->type_count; t++)
        for (uint32_t column = 0; column < 2 && schema->types[t].edge; column++, slot++)
            PF_TRY(report_more(check->verify, schema->types[t].table, problems[slot], "a missing endpoint", err));
    return SLUICE_OK;
}

static sluice_status check_ends(rows_check *check, const st_key_pass *key, uint64_t *problems, sluice_error *err)
{
    node_keys nodes = {.walk = {.reader = key->reader,
                                .columns = key->columns,
                                .column_count = key->column_count,
                                .watch = key->watch},
                       .check = check,
                       .problems = problems};
    return key->column_count > 0 ? st_key_ranges(nodes.walk, check_ends_of, &nodes, err)
                                 : check_ends_of(&nodes, NULL, 0, 1, err);
}

/* Keeps progress and cancellation going while no object is added to the count. */
static sluice_status keep_watching(void *context, uint64_t rows, sluice_error *err)
{
    const st_verify *verify = context;
    (void)rows;
    return verify->watch ? verify->watch(verify->context, verify->seen.count, err) : SLUICE_OK;
}

/* One set of columns of a table: no value twice; with `ends`, also the edges that end in it. */
static sluice_status check_columns(rows_check *check, st_table_reader *reader, st_run_use use, uint32_t unique,
                                   uint64_t live_rows, bool ends, sluice_error *err)
{
    const st_verify_share *share = check->verify->share ? check->verify->share : &(st_verify_share){.count = 1};
    column_check columns = {.verify = check->verify,
                            .what = use == ST_RUN_UNIQUE ? "its unique tuple" : "its key",
                            .pass = {.reader = reader,
                                     .skips_nulls = use == ST_RUN_UNIQUE,
                                     .parts = share->count * st_key_parts(live_rows / share->count),
                                     .watch = {keep_watching, check->verify}}};
    st_key_pass *pass = &columns.pass;
    uint32_t slots = 2 * check->snapshot->view->schema->type_count;
    sluice_status status = SLUICE_OK;
    uint64_t *problems = calloc((size_t)slots + 1, sizeof(*problems));
    if (!problems)
        return pf_fail_memory(err);
    pass->column_count = st_run_columns(reader->type, use, unique, pass->columns);
    if (pass->column_count > 0) {
        uint32_t each = pass->parts / share->count; /* adjacent, so that a share's hashes do not depend on the rows */
        for (uint32_t i = 0; i < each && status == SLUICE_OK; i++) {
            pass->part = share->index * each + i;
            status = st_key_pass_fill(pass, err);
            if (status == SLUICE_OK)
                status = st_key_pass_groups(pass, report_group, &columns, err);
        }
    }
    st_key_pass_free(pass);
    if (status == SLUICE_OK && ends)
        status = check_ends(check, pass, problems, err);
    if (status == SLUICE_OK)
        status = report_more(check->verify, reader->table, columns.problems, "a duplicate value", err);
    if (status == SLUICE_OK)
        status = report_more_ends(check, problems, err);
    free(problems);
    return status;
}

static sluice_status check_totals(rows_check *check, const st_table_reader *reader, uint64_t *ret_rows,
                                  sluice_error *err)
{
    const st_table_entry *entry = st_view_table(check->snapshot->view, reader->table);
    uint64_t rows = 0, bytes = 0;
    char object[64];
    for (uint32_t i = 0; i < reader->list.count; i++) {
        rows += reader->list.fragments[i].fragment.rows - reader->list.dead_count[i];
        bytes += reader->list.fragments[i].fragment.bytes;
    }
    *ret_rows = rows;
    if (entry ? entry->rows == rows && entry->bytes == bytes : rows == 0)
        return SLUICE_OK;
    (void)snprintf(object, sizeof(object), "tables/%" PRIu64, reader->table);
    return st_verify_report(check->verify, object, err,
                            "its entry says %" PRIu64 " rows and %" PRIu64 " bytes, its list has %" PRIu64
                            " and %" PRIu64,
                            entry ? entry->rows : 0, entry ? entry->bytes : 0, rows, bytes);
}

static bool has_edges(const st_schema *schema, const st_type_def *node)
{
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (type->edge && (&schema->types[type->from] == node || &schema->types[type->to] == node))
            return true;
    return false;
}

static sluice_status check_table(rows_check *check, const st_type_def *type, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t rows = 0;
    PF_TRY(st_table_reader_get(check->snapshot, type->table, &reader, err));
    PF_TRY(check_totals(check, reader, &rows, err));
    if (check->verify->quick)
        return SLUICE_OK;
    PF_TRY(check_columns(check, reader, ST_RUN_KEY, 0, rows, has_edges(check->snapshot->view->schema, type), err));
    for (uint32_t i = 0; i < type->unique_count; i++)
        PF_TRY(check_columns(check, reader, ST_RUN_UNIQUE, type->uniques[i].id, rows, false, err));
    return SLUICE_OK;
}

sluice_status st_verify_rows(st_verify *verify, const char *branch, uint64_t incarnation, sluice_error *err)
{
    rows_check check = {.verify = verify};
    sluice_error found = {0};
    char object[64];
    sluice_status status = st_snapshot_open(verify->graph, branch, NULL, &check.snapshot, &found);
    if (status != SLUICE_OK && st_verify_is_deleted(verify, branch, incarnation))
        return SLUICE_OK;
    if (status != SLUICE_OK)
        return st_verify_judge(verify, "branches", status, &found, err);
    const st_schema *schema = check.snapshot->view->schema;
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++) {
        (void)snprintf(object, sizeof(object), "tables/%" PRIu64, schema->types[i].table);
        found = (sluice_error){0};
        status = st_verify_judge(verify, object, check_table(&check, &schema->types[i], &found), &found, err);
    }
    st_snapshot_close(check.snapshot);
    return status;
}

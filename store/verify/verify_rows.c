/*
 * Verify: the rows of a branch's head (verify.h). Totals of the entries against the lists; in full mode that no key and
 * no unique tuple occurs twice, that every edge has its ends, that the rules of labels hold,
 * and that unique runs have their fragment's tuples.
 * A table that several branches have in the same state is checked once.
 */
#include "platform/check.h"
#include "platform/utf8_boundary.h"
#include "store/read/semi_join.h"
#include "store/rules/rule_check.h"
#include "store/verify/verify.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMED_MAX     5u /* problems of one kind that are named one by one */
#define TEXT_SHARES   4u /* at most so many shares read the same keys, unless these are integers */
#define ENDS_PER_NODE 2u /* from so many on, it pays that one process builds the set of nodes for all */

typedef struct rows_check {
    st_verify *verify;
    st_snapshot *snapshot;
    bool divides_rows; /* the shares have the same set of all nodes, and divide the edges by rows instead of hashes */
} rows_check;

typedef struct column_check {
    st_verify *verify;
    st_join_side side;
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    st_verify_share share; /* of the hashes */
    st_key_set *nodes;     /* for endpoints */
    uint64_t problems;
    const char *branch; /* for a violated rule */
} column_check;

static void fragment_path(const st_table_reader *reader, uint64_t place, char ret_path[160])
{
    const st_edit_add *add = &reader->list.fragments[place >> 32];
    char commit[PF_ID_TEXT];
    pf_id_text(&add->commit, commit);
    if (add->fragment.attached) /* it has no file, and the name of a tail is made up */
        (void)snprintf(ret_path, 160, "tables/%" PRIu64 "/(in the log from commit %s on)", reader->table, commit);
    else
        (void)snprintf(ret_path, 160, "tables/%" PRIu64 "/fragments/%s", reader->table, add->fragment.name);
}

static sluice_status report_more(const column_check *check, const char *kind, sluice_error *err)
{
    char object[64];
    if (check->problems <= NAMED_MAX)
        return SLUICE_OK;
    (void)snprintf(object, sizeof(object), "tables/%" PRIu64, check->side.reader->table);
    return st_verify_report(check->verify, object, err, "%" PRIu64 " more rows of the same kind: %s",
                            check->problems - NAMED_MAX, kind);
}

/* Keeps progress and cancellation going while no object is added to the count. */
static sluice_status keep_watching(void *context, uint64_t rows, sluice_error *err)
{
    const st_verify *verify = context;
    (void)rows;
    return verify->watch ? verify->watch(verify->context, verify->seen.count, err) : SLUICE_OK;
}

static bool has_exact_hashes(st_join_side side)
{
    const st_type_def *type = side.reader->type;
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    const uint32_t count = st_run_columns(type, side.use, side.unique, columns);
    return count == 0 || (count == 1 && st_key_type_is_exact(type->properties[columns[0] - (type->edge ? 2 : 0)].type));
}

/* This process's share of the hashes of a key or unique tuple. Different ones go to different processes. False: it has
 * none. */
static bool find_share(const st_verify *verify, st_join_side side, st_verify_share *ret_share)
{
    *ret_share = verify->share;
    if (verify->share.count <= TEXT_SHARES || has_exact_hashes(side))
        return true;
    const uint64_t turn = (side.reader->table + (side.use == ST_RUN_UNIQUE ? side.unique + 1 : 0)) * TEXT_SHARES;
    *ret_share = (st_verify_share){(uint32_t)((verify->share.index + turn) % verify->share.count), TEXT_SHARES};
    return ret_share->index < TEXT_SHARES;
}

/* Over this process's share of the values. */
static st_hash_walk walk_of(column_check *check)
{
    st_hash_walk walk = st_join_walk(&check->side, (st_watch){keep_watching, check->verify}, check->columns);
    walk.part = check->share.index;
    walk.parts = check->share.count;
    walk.context = check;
    return walk;
}

/* ---- duplicates ---- */

static sluice_status report_group(void *context, const uint64_t *places, uint64_t count, sluice_error *err)
{
    column_check *check = context;
    char path[160], other[160];
    for (uint64_t i = 1; i < count; i++) {
        if (++check->problems > NAMED_MAX)
            continue;
        fragment_path(check->side.reader, places[i], path);
        fragment_path(check->side.reader, places[i - 1], other);
        PF_TRY(st_verify_report(check->verify, path, err, "row %u: its %s duplicates row %u of %s", (uint32_t)places[i],
                                check->side.use == ST_RUN_UNIQUE ? "unique tuple" : "key", (uint32_t)places[i - 1],
                                other));
    }
    return SLUICE_OK;
}

static sluice_status check_duplicates(st_verify *verify, st_join_side side, sluice_error *err)
{
    column_check check = {.verify = verify, .side = side};
    if (!find_share(verify, side, &check.share))
        return SLUICE_OK;
    const st_hash_walk walk = walk_of(&check);
    if (walk.column_count > 0)
        PF_TRY(st_key_groups(walk, 1, report_group, &check, err));
    return report_more(&check, "a duplicate value", err);
}

/* ---- endpoints ---- */

static sluice_status check_batch(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                 sluice_error *err)
{
    column_check *check = context;
    char path[160];
    PF_TRY(st_key_set_filter(check->nodes, batch, false, err));
    for (uint32_t i = 0; i < batch->count; i++) {
        if (++check->problems > NAMED_MAX)
            continue;
        fragment_path(check->side.reader, ST_PLACE(fragment, 0), path);
        PF_TRY(st_verify_report(check->verify, path, err, "row %" PRIu64 ": its %s endpoint does not exist",
                                first + batch->rows[i], check->side.use == ST_RUN_FROM ? "from" : "to"));
    }
    return SLUICE_OK;
}

static bool ends_in(const st_schema *schema, const st_type_def *edge, const st_type_def *node)
{
    return edge->edge && (&schema->types[edge->from] == node || &schema->types[edge->to] == node);
}

/* The endpoints of all edges that end in this type of node. */
static sluice_status check_endpoints(const rows_check *rows, const st_type_def *node, st_key_set *keys,
                                     st_verify_share share, sluice_error *err)
{
    const st_schema *schema = rows->snapshot->view->schema;
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++) {
        for (st_run_use end = ST_RUN_FROM; edge->edge && end <= ST_RUN_TO; end++) {
            column_check check = {.verify = rows->verify, .side.use = end, .share = share, .nodes = keys};
            if (&schema->types[end == ST_RUN_FROM ? edge->from : edge->to] != node)
                continue;
            PF_TRY(st_table_reader_get(rows->snapshot, edge->table, &check.side.reader, err));
            st_hash_walk walk = walk_of(&check);
            walk.batch = check_batch;
            if (rows->divides_rows) {
                walk.slice = rows->verify->share.index;
                walk.slices = rows->verify->share.count;
            }
            PF_TRY(st_hash_rows(&walk, err));
            PF_TRY(report_more(&check, "a missing endpoint", err));
        }
    }
    return SLUICE_OK;
}

/* Of nodes that may have edges. The set of their keys shows whether there are duplicates to name. */
static sluice_status check_nodes(const rows_check *rows, const st_type_def *type, st_join_side key, sluice_error *err)
{
    column_check check = {.verify = rows->verify, .side = key};
    st_key_set keys = {0};
    if (!find_share(rows->verify, key, &check.share))
        return SLUICE_OK;
    sluice_status status = st_key_set_of(walk_of(&check), &keys, err);
    if (status == SLUICE_OK && keys.duplicates > 0)
        status = check_duplicates(rows->verify, key, err);
    if (status == SLUICE_OK)
        status = check_endpoints(rows, type, &keys, check.share, err);
    st_key_set_free(&keys);
    return status;
}

/* ---- unique runs ---- */

/* A run names its tuple by an id, so only a schema shows whether it is the right one. */
static sluice_status check_run(const rows_check *check, st_table_reader *reader, uint32_t i, const st_run_ref *named,
                               bool *ret_same, sluice_error *err)
{
    st_run *run = NULL;
    bool suspect = false;
    PF_TRY(st_run_may_omit_rows(reader, i, named, &suspect, err));
    if (check->verify->quick && !suspect)
        return SLUICE_OK;
    PF_TRY(st_run_open(st_graph_volume(reader->graph), reader->table, &named->info, &run, err));
    sluice_status status = st_run_matches(reader, i, named, run, ret_same, err);
    st_run_close(run);
    return status;
}

static sluice_status check_runs(const rows_check *check, st_table_reader *reader, sluice_error *err)
{
    const st_verify_share share = check->verify->share;
    for (uint32_t i = share.index; i < reader->list.count; i += share.count ? share.count : 1) {
        for (uint32_t k = 0; k < reader->type->unique_count; k++) {
            const st_run_ref *named =
                st_named_run(&reader->list.fragments[i], ST_RUN_UNIQUE, reader->type->uniques[k].id);
            sluice_error found = {0};
            bool same = true;
            if (!named)
                continue;
            sluice_status status = check_run(check, reader, i, named, &same, &found);
            st_table_reader_replace(reader, i, NULL); /* frees what was unpacked */
            PF_TRY(st_verify_judge(check->verify, "tables", status, &found, err));
            if (status == SLUICE_OK && !same)
                PF_TRY(st_verify_report_run(check->verify, reader->table, named->info.name, err));
            PF_TRY(keep_watching(check->verify, 0, err));
        }
    }
    return SLUICE_OK;
}

/* ---- tables ---- */

/* The totals are those of the stored list, whose size differs from that of a reader's tails. */
static sluice_status check_totals(rows_check *check, const st_table_reader *reader, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(check->snapshot->view, reader->table);
    uint64_t rows = 0, bytes = 0;
    char object[64];
    st_table_list stored = {0};
    PF_TRY(st_table_materialise(reader->graph, check->snapshot->view, reader->table, &stored, err));
    for (uint32_t i = 0; i < stored.count; i++) {
        rows += stored.fragments[i].fragment.rows - stored.dead_count[i];
        bytes += stored.fragments[i].fragment.bytes;
    }
    st_table_list_free(&stored);
    if (entry ? entry->rows == rows && entry->bytes == bytes : rows == 0)
        return SLUICE_OK;
    (void)snprintf(object, sizeof(object), "tables/%" PRIu64, reader->table);
    return st_verify_report(check->verify, object, err,
                            "its entry says %" PRIu64 " rows and %" PRIu64 " bytes, its list has %" PRIu64
                            " and %" PRIu64,
                            entry ? entry->rows : 0, entry ? entry->bytes : 0, rows, bytes);
}

/* Each file was checked alone. Do the lenders also have the batches and columns that their borrowers expect? */
static sluice_status check_lenders(const rows_check *check, const st_table_reader *reader, sluice_error *err)
{
    for (uint32_t i = 0; i < reader->list.count && check->verify->share.index == 0; i++) {
        const st_edit_add *add = &reader->list.fragments[i];
        st_fragment *fragment = NULL;
        if (add->borrows.count == 0)
            continue;
        sluice_error found = {0};
        sluice_status status =
            st_fragment_open(st_graph_volume(reader->graph), reader->table, &add->fragment, &fragment, &found);
        if (status == SLUICE_OK)
            status = st_fragment_check_lenders(fragment, &found);
        st_fragment_close(fragment);
        PF_TRY(st_verify_judge(check->verify, "tables", status, &found, err));
    }
    return SLUICE_OK;
}

static bool has_edges(const st_schema *schema, const st_type_def *node)
{
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (ends_in(schema, type, node))
            return true;
    return false;
}

/* The checks of a table depend on the schema, on its entry, and on the entries of the edges that end in it. */
static sluice_status key_of(const st_view *view, const st_type_def *type, pf_sha256 *ret_key, sluice_error *err)
{
    const st_schema *schema = view->schema;
    const st_table_entry empty = {.id = type->table}, *own = st_view_table(view, type->table);
    *ret_key = view->schema_identity;
    PF_TRY(st_entry_key_add(ret_key, own ? own : &empty, err));
    for (const st_type_def *edge = schema->types; !type->edge && edge < schema->types + schema->type_count; edge++) {
        const st_table_entry *entry = ends_in(schema, edge, type) ? st_view_table(view, edge->table) : NULL;
        if (entry)
            PF_TRY(st_entry_key_add(ret_key, entry, err));
    }
    return SLUICE_OK;
}

static sluice_status check_table(rows_check *check, const st_type_def *type, sluice_error *err)
{
    st_table_reader *reader = NULL;
    pf_sha256 state;
    PF_TRY(key_of(check->snapshot->view, type, &state, err));
    if (st_seen_entries_have(&check->verify->rows_seen, &state))
        return SLUICE_OK;
    PF_TRY(st_seen_entries_add(&check->verify->rows_seen, &state, err));
    PF_TRY(st_table_reader_get(check->snapshot, type->table, &reader, err));
    PF_TRY(check_totals(check, reader, err));
    PF_TRY(check_lenders(check, reader, err));
    PF_TRY(check_runs(check, reader, err));
    if (check->verify->quick)
        return SLUICE_OK;
    const st_join_side key = {.reader = reader, .use = ST_RUN_KEY};
    if (!has_edges(check->snapshot->view->schema, type))
        PF_TRY(check_duplicates(check->verify, key, err));
    else if (!check->verify->nodes_seen || !st_seen_entries_have(check->verify->nodes_seen, &state))
        PF_TRY(check_nodes(check, type, key, err));
    for (uint32_t i = 0; i < type->unique_count; i++)
        if (!type->uniques[i].lookup)
            PF_TRY(
                check_duplicates(check->verify, (st_join_side){reader, NULL, ST_RUN_UNIQUE, type->uniques[i].id}, err));
    return SLUICE_OK;
}

/* ---- nodes whose set of keys the shares have in common ---- */

static uint64_t count_rows(const st_view *view, const st_type_def *type)
{
    const st_table_entry *entry = st_view_table(view, type->table);
    return entry ? entry->rows : 0;
}

static uint64_t count_endpoints(const st_view *view, const st_type_def *node)
{
    const st_schema *schema = view->schema;
    uint64_t ends = 0;
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++) {
        if (edge->edge && &schema->types[edge->from] == node)
            ends += count_rows(view, edge);
        if (edge->edge && &schema->types[edge->to] == node)
            ends += count_rows(view, edge);
    }
    return ends;
}

static sluice_status share_nodes(st_verify *verify, st_join_side key, st_check_ends_fn *check_ends, sluice_error *err)
{
    column_check check = {.verify = verify, .side = key};
    st_key_set keys = {0};
    sluice_status status = st_key_set_of(walk_of(&check), &keys, err);
    if (status == SLUICE_OK && keys.duplicates > 0)
        status = check_duplicates(verify, key, err);
    if (status == SLUICE_OK)
        status = check_ends(verify->context, key.reader->type, &keys, err);
    st_key_set_free(&keys);
    return status;
}

sluice_status st_verify_shared_nodes(st_verify *verify, st_snapshot *snapshot, uint64_t least, st_seen_entries *seen,
                                     st_check_ends_fn *check_ends, sluice_error *err)
{
    const st_view *view = snapshot->view;
    const st_schema *schema = view->schema;
    PF_ASSERT(verify->share.count == 0 && least > 0);
    for (const st_type_def *node = schema->types; node < schema->types + schema->type_count; node++) {
        const uint64_t ends = node->edge ? 0 : count_endpoints(view, node);
        st_join_side key = {.use = ST_RUN_KEY};
        pf_sha256 state;
        if (ends < least || ends / ENDS_PER_NODE < count_rows(view, node))
            continue;
        PF_TRY(key_of(view, node, &state, err));
        PF_TRY(st_table_reader_get(snapshot, node->table, &key.reader, err));
        if (has_exact_hashes(key) || st_seen_entries_have(seen, &state))
            continue;
        PF_TRY(share_nodes(verify, key, check_ends, err));
        PF_TRY(st_seen_entries_add(seen, &state, err));
    }
    return SLUICE_OK;
}

sluice_status st_verify_endpoints(st_verify *verify, st_snapshot *snapshot, uint64_t node_table, st_key_set *keys,
                                  sluice_error *err)
{
    const rows_check rows = {verify, snapshot, .divides_rows = true};
    const st_type_def *node = st_schema_find_table(snapshot->view->schema, node_table);
    PF_ALWAYS(node);
    return check_endpoints(&rows, node, keys, (st_verify_share){0}, err);
}

/* ---- the rules of labels ---- */

#define VIOLATION_BYTES 350 /* leaves room for the end of the problem's text */

static sluice_status report_violation(void *context, const st_violation *violation, sluice_error *err)
{
    column_check *check = context;
    if (++check->problems > NAMED_MAX)
        return SLUICE_OK;
    const char *text = violation->error->text;
    const int shown = (int)pf_utf8_character_start(text, strnlen(text, VIOLATION_BYTES));
    return st_verify_report(check->verify, ST_VERIFY_RULES, err, "on branch %.100s: %.*s", check->branch, shown, text);
}

static sluice_status check_rules(const rows_check *rows, const char *branch, sluice_error *err)
{
    column_check check = {.verify = rows->verify, .branch = branch};
    PF_TRY(st_validate(&(st_validation){.after = rows->snapshot,
                                        .watch = {keep_watching, rows->verify},
                                        .violated = report_violation,
                                        .context = &check},
                       err));
    return check.problems <= NAMED_MAX
               ? SLUICE_OK
               : st_verify_report(check.verify, ST_VERIFY_RULES, err, "%" PRIu64 " more rows violate a rule",
                                  check.problems - NAMED_MAX);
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
    found = (sluice_error){0};
    if (status == SLUICE_OK && !verify->quick && verify->share.index == 0)
        status = st_verify_judge(verify, "tables", check_rules(&check, branch, &found), &found, err);
    st_snapshot_close(check.snapshot);
    return status;
}

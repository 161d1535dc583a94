/*
 * See trail.h. Between steps, `diff.from` is the oldest state that was opened, and the places `from` are valid in it.
 *
 * With keys, the rows are *tracked*: each step finds them in the older state, by key or else by row id. A commit needs a step
 * if it changes the schema, or touches the id of a tracked row. While deleted rows are sought, so does each commit that deletes
 * one. So the tracked rows are unchanged between steps, and a named row that only the older state has was deleted by that commit.
 */
#include "ops/history/trail.h"
#include "ops/history/diff.h"
#include "ops/read/node.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/diff/touched.h"
#include "store/read/reader.h"
#include "store/schema/convert.h"
#include "store/state/expired.h"
#include "store/state/lineage.h"
#include "store/transfer/transfer.h"
#include <stdio.h>

struct op_trail {
    op_trail_request request;
    st_source *named;     /* at the anchor; NULL: that lacks the name, as `unknown` says */
    sluice_error unknown; /* cleared once the name has meant a table */
    op_diff diff;         /* of the last step; it owns the snapshots that are not the request's */
    st_diff_pairs rows;   /* those that the step has changed, or the tracked ones */
    st_diff_pair ends[2]; /* the tracked endpoints */
    size_t next_row;
    uint64_t table; /* that is being compared */
    st_lineage_walk walk;
    const st_commit *commit; /* the next to examine, in `walk` */
    bool has_ended, has_expired;
    op_trail_event event;
};

const char *op_trail_kind_name(op_trail_kind kind)
{
    static const char *const names[] = {[OP_TRAIL_INSERT] = "insert",   [OP_TRAIL_UPDATE] = "update",
                                        [OP_TRAIL_DELETE] = "delete",   [OP_TRAIL_SCHEMA] = "schema",
                                        [OP_TRAIL_PRESENT] = "present", [OP_TRAIL_EXPIRED] = "expired"};
    return names[kind];
}

static const st_type_def *find_type(const st_snapshot *snapshot, uint64_t table)
{
    return snapshot ? st_schema_find_table(st_snapshot_view(snapshot)->schema, table) : NULL;
}

/* An older state may lack a name, or the constraint that makes a value a name. */
static sluice_status unless_unknown(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_USAGE)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* ---- the tables that the name covers ---- */

/* Covers what the name means in a snapshot, and the types that had another name then. */
static sluice_status choose_sources(op_trail *trail, st_snapshot *snapshot, sluice_error *err)
{
    PF_TRY(unless_unknown(op_diff_add_source(&trail->diff, snapshot, trail->request.name, err), err));
    for (uint32_t i = 0; trail->named && i < trail->named->part_count; i++) {
        const st_part *part = &trail->named->parts[i];
        const st_type_def *type = find_type(snapshot, part->type->table);
        char name[sizeof ST_TYPE_PREFIX + ST_ALIAS_BYTES];
        if (!type || !part->whole || strcmp(type->name, part->type->name) == 0)
            continue;
        (void)snprintf(name, sizeof name, ST_TYPE_PREFIX "%s", type->name);
        PF_TRY(op_diff_add_source(&trail->diff, snapshot, name, err));
    }
    return SLUICE_OK;
}

/* A type that has been renamed since no longer counts under its former name. */
static bool covers(const op_trail *trail, const st_type_def *type)
{
    const st_type_def *now = find_type(trail->request.anchor, type->table);
    if (trail->diff.chosen.count == 0 || op_diff_coverage(&trail->diff, type->table) == OP_COVERS_NONE)
        return false;
    if (trail->named && st_source_part(trail->named, type->table))
        return true;
    return !now || strcmp(now->name, type->name) == 0 || (trail->request.is_diff && !trail->named);
}

/* ---- tracked rows ---- */

static sluice_status find_element(st_snapshot *snapshot, uint64_t table, uint64_t place, st_element *ret_row,
                                  sluice_error *err)
{
    *ret_row = (st_element){.place = place};
    return st_table_reader_get(snapshot, table, &ret_row->reader, err);
}

/* Finds a row in another snapshot, as a diff would pair it. *ret_place is ST_NOWHERE if it is not there. */
static sluice_status find_same_row(st_element row, st_snapshot *snapshot, uint64_t *ret_place, sluice_error *err)
{
    const st_type_def *type = find_type(snapshot, row.reader->table);
    st_table_reader *reader = NULL;
    st_row_change name = {0};
    st_row_key key;
    st_row_place at = {0};
    bool found = false;
    *ret_place = ST_NOWHERE;
    if (!type)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    PF_TRY(st_change_read_key(row.reader, op_row_place(row.place), &key, &name, err));
    if (name.row_id == 0 && st_type_same_key(row.reader->schema, row.reader->type, reader->schema, type)) {
        PF_TRY(
            st_table_find_key(reader, name.key, name.key_count, name.key_row, &found, &at.fragment, &at.position, err));
    } else {
        PF_TRY(st_place_row_id(row.reader, row.place, &name.row_id, err));
        PF_TRY(st_reader_find_row(reader, name.row_id, &found, &at.fragment, &at.position, err));
        found = found && !st_table_reader_row_is_dead(reader, at.fragment, at.position);
    }
    if (found)
        *ret_place = ST_PLACE(at.fragment, at.position);
    return SLUICE_OK;
}

/* Moves a tracked row's places back by the step. */
static sluice_status track_back(const op_trail *trail, st_diff_pair *places, sluice_error *err)
{
    st_element row;
    places->to = places->from;
    if (places->to == ST_NOWHERE)
        return SLUICE_OK;
    PF_TRY(find_element(trail->diff.to, places->table, places->to, &row, err));
    return find_same_row(row, trail->diff.from, &places->from, err);
}

/* Sets *places to a row of the older state, unless the newer one has it too. Then it is tracked, or it has lost the name. */
static sluice_status take_if_deleted(const op_trail *trail, st_element row, st_diff_pair *places, sluice_error *err)
{
    uint64_t later = ST_NOWHERE;
    PF_TRY(find_same_row(row, trail->diff.to, &later, err));
    if (later == ST_NOWHERE)
        *places = (st_diff_pair){row.reader->table, row.place, ST_NOWHERE};
    return SLUICE_OK;
}

static sluice_status track_if_deleted(op_trail *trail, st_element row, sluice_error *err)
{
    st_diff_pair places = {.from = ST_NOWHERE};
    PF_TRY(take_if_deleted(trail, row, &places, err));
    return places.from == ST_NOWHERE ? SLUICE_OK : PF_ARRAY_PUSH(&trail->rows, err, places);
}

/* Any two nodes may have had further edges, but a name has one node at a time. */
static bool seeks_deleted_rows(const op_trail *trail)
{
    return trail->request.keys[1] || trail->rows.count == 0 ||
           trail->rows.items[trail->rows.count - 1].from == ST_NOWHERE;
}

static sluice_status seek_node(op_trail *trail, sluice_error *err)
{
    for (size_t i = 0; i < trail->diff.chosen.count && seeks_deleted_rows(trail); i++) {
        st_source *source = trail->diff.chosen.items[i];
        st_element node = {0};
        if (source->snapshot != trail->diff.from || source->scope.edges)
            continue;
        const sluice_status status = op_find_node(source, trail->request.keys[0], false, &node, err);
        PF_TRY(trail->diff.to ? unless_unknown(status, err) : status);
        if (status == SLUICE_OK && node.reader && covers(trail, node.reader->type))
            PF_TRY(track_if_deleted(trail, node, err));
    }
    return SLUICE_OK;
}

/* Looks for the endpoint among the types that the covered edges have at this end. */
static sluice_status seek_end(op_trail *trail, unsigned end, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(trail->diff.from)->schema;
    const char *name = trail->request.keys[end];
    st_element node = {0};
    bool *types = NULL;
    PF_TRY(PF_NEW(types, schema->type_count + 1, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (type->edge && covers(trail, type))
            types[end ? type->to : type->from] = true;
    const sluice_status status =
        st_node_find(&(st_naming){trail->diff.from, &(st_scope){0}, .types = types}, name, strlen(name), &node, err);
    free(types);
    if (status != SLUICE_OK)
        return trail->diff.to ? unless_unknown(status, err) : status;
    return node.reader ? take_if_deleted(trail, node, &trail->ends[end], err) : SLUICE_OK;
}

static sluice_status add_match(void *places, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)stop;
    return st_row_set_add(places, ST_PLACE(fragment, position), err);
}

/* Makes the set of the edges that have a tracked endpoint. The caller frees it, also on failure. */
static sluice_status find_edges_at(const op_trail *trail, st_table_reader *edges, unsigned end, st_row_set **ret_places,
                                   sluice_error *err)
{
    st_element node;
    st_row_change name = {0};
    st_row_key key;
    st_column endpoint = {.type = ST_ROW_ID, .length = 1, .values = &name.row_id};
    const st_column *columns[] = {&endpoint};
    PF_TRY(st_row_set_new(ret_places, err));
    PF_TRY(find_element(trail->diff.from, trail->ends[end].table, trail->ends[end].from, &node, err));
    PF_TRY(st_change_read_key(node.reader, op_row_place(node.place), &key, &name, err));
    if (name.key_count == 1)
        columns[0] = name.key[0];
    if (name.key_count > 1) /* an edge has a composite key as one struct */
        endpoint = (st_column){
            .type = ST_STRUCT, .length = name.key_row + 1, .children = key.storage, .child_count = name.key_count};
    return st_table_each_match(edges, end ? ST_RUN_TO : ST_RUN_FROM, 0, columns, 1,
                               name.key_count > 0 ? name.key_row : 0, add_match, *ret_places, err);
}

static sluice_status track_if_covered(op_trail *trail, st_element edge, sluice_error *err)
{
    bool is_covered = false;
    for (size_t i = 0; i < trail->diff.chosen.count && !is_covered; i++)
        if (trail->diff.chosen.items[i]->snapshot == trail->diff.from)
            PF_TRY(st_source_has_row(trail->diff.chosen.items[i], edge.reader->type, edge.place, &is_covered, err));
    return is_covered ? track_if_deleted(trail, edge, err) : SLUICE_OK;
}

static sluice_status seek_edges_in(op_trail *trail, uint64_t table, sluice_error *err)
{
    st_row_set *leaving = NULL, *arriving = NULL;
    st_element edge;
    sluice_status status;
    PF_TRY(find_element(trail->diff.from, table, ST_NOWHERE, &edge, err));
    PF_GOTO(status, done, find_edges_at(trail, edge.reader, 0, &leaving, err));
    PF_GOTO(status, done, find_edges_at(trail, edge.reader, 1, &arriving, err));
    for (st_row_iterator each = {.set = leaving}; st_row_next(&each, &edge.place);)
        if (st_row_set_contains(arriving, edge.place))
            PF_GOTO(status, done, track_if_covered(trail, edge, err));
done:
    st_row_set_free(leaving);
    st_row_set_free(arriving);
    return status;
}

static sluice_status seek_edges(op_trail *trail, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(trail->diff.from)->schema;
    const st_diff_pair *ends = trail->ends;
    for (unsigned end = 0; end < 2; end++) {
        PF_TRY(track_back(trail, &trail->ends[end], err));
        if (ends[end].from == ST_NOWHERE)
            PF_TRY(seek_end(trail, end, err));
    }
    if (ends[0].from == ST_NOWHERE || ends[1].from == ST_NOWHERE)
        return SLUICE_OK;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        const bool joins_ends = type->edge && schema->types[type->from].table == ends[0].table &&
                                schema->types[type->to].table == ends[1].table;
        if (joins_ends && covers(trail, type))
            PF_TRY(seek_edges_in(trail, type->table, err));
    }
    return SLUICE_OK;
}

static sluice_status track_rows(op_trail *trail, sluice_error *err)
{
    for (size_t i = 0; i < trail->rows.count; i++)
        PF_TRY(track_back(trail, &trail->rows.items[i], err));
    return trail->request.keys[1] ? seek_edges(trail, err) : seek_node(trail, err);
}

/* ---- steps ---- */

static sluice_status add_changed_row(void *context, const st_row_change *change, sluice_error *err)
{
    op_trail *trail = context;
    const st_diff_pair places = {
        trail->table, change->kind == ST_INSERTED ? ST_NOWHERE : ST_PLACE(change->from.fragment, change->from.position),
        change->kind == ST_DELETED ? ST_NOWHERE : ST_PLACE(change->to.fragment, change->to.position)};
    return PF_ARRAY_PUSH(&trail->rows, err, places);
}

/* Twins are the work of merges on two branches, so a commit and its parent have none. */
static sluice_status find_changed_rows(op_trail *trail, sluice_error *err)
{
    const op_diff *diff = &trail->diff;
    st_diff_pairs twins = {0};
    sluice_status status = trail->request.is_diff ? op_diff_pair_twins(diff, &twins, err) : SLUICE_OK;
    const st_type_def *type;
    trail->rows.count = 0;
    for (uint32_t at = 0; status == SLUICE_OK && (type = st_diff_next_type(diff->from, diff->to, &at));) {
        const st_type_def *older = find_type(diff->from, type->table);
        trail->table = type->table;
        if (covers(trail, type) && (!older || covers(trail, older)))
            status = op_diff_table(diff, type->table, twins, add_changed_row, trail, err);
    }
    PF_ARRAY_FREE(&twins);
    return status;
}

static void release_state(const op_trail *trail, st_snapshot *snapshot)
{
    if (snapshot != trail->request.anchor && snapshot != trail->request.since)
        st_snapshot_close(snapshot);
}

/* Takes `older` over, which may be NULL. The state that was the older one becomes the newer. */
static void shift_states(op_trail *trail, st_snapshot *older)
{
    op_diff *diff = &trail->diff;
    op_delta_reset(&trail->event.row, older, older ? diff->from : NULL);
    op_diff_free(diff);
    release_state(trail, diff->to);
    diff->to = diff->from;
    diff->from = older;
}

/* Finds the rows that may differ between `older`, which it takes over, and the state of the previous step. */
static sluice_status take_step(op_trail *trail, st_snapshot *older, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(older)->schema;
    shift_states(trail, older);
    trail->next_row = 0;
    PF_TRY(choose_sources(trail, older, err));
    if (trail->diff.to)
        PF_TRY(choose_sources(trail, trail->diff.to, err));
    for (uint32_t i = 0; i < schema->type_count && trail->unknown.code != SLUICE_OK; i++)
        if (covers(trail, &schema->types[i]))
            pf_error_clear(&trail->unknown);
    if (trail->request.keys[0])
        return track_rows(trail, err);
    return trail->diff.to ? find_changed_rows(trail, err) : SLUICE_OK;
}

/* ---- commits ---- */

/* Judges a commit by the ids that it has written and deleted in one table. It may change `deleted`. */
static sluice_status weigh_ids(const op_trail *trail, uint64_t table, const st_row_set *written, st_row_set *deleted,
                               bool *ret_matters, sluice_error *err)
{
    const bool deletes = st_row_set_count(deleted) > 0;
    *ret_matters = !trail->request.keys[0] && (deletes || st_row_set_count(written) > 0);
    for (size_t i = 0; trail->request.keys[0] && i < trail->rows.count && !*ret_matters; i++) {
        st_element row;
        uint64_t id = 0;
        if (trail->rows.items[i].table != table || trail->rows.items[i].from == ST_NOWHERE)
            continue;
        PF_TRY(find_element(trail->diff.from, table, trail->rows.items[i].from, &row, err));
        PF_TRY(st_place_row_id(row.reader, row.place, &id, err));
        *ret_matters = st_row_set_contains(written, id) || st_row_set_contains(deleted, id);
    }
    if (*ret_matters || !deletes || !seeks_deleted_rows(trail))
        return SLUICE_OK;
    /* A thin fragment also writes the ids of deleted rows, so the commit's own count is consulted too. */
    PF_TRY(st_row_set_remove_set(deleted, written, err));
    *ret_matters = trail->commit->deleted > 0 || st_row_set_count(deleted) > 0;
    return SLUICE_OK;
}

static sluice_status weigh_table(const op_trail *trail, uint64_t table, bool *ret_matters, sluice_error *err)
{
    st_row_set *written = NULL, *deleted = NULL;
    sluice_status status;
    *ret_matters = true;
    PF_GOTO(status, done, st_row_set_new(&written, err));
    PF_GOTO(status, done, st_row_set_new(&deleted, err));
    if (st_commit_touched_rows(trail->request.graph, &trail->walk.record, trail->commit, table, written, deleted))
        status = weigh_ids(trail, table, written, deleted, ret_matters, err);
done:
    st_row_set_free(written);
    st_row_set_free(deleted);
    return status;
}

static bool is_tracked(const op_trail *trail, uint64_t table)
{
    for (size_t i = 0; trail->request.keys[0] && i < trail->rows.count; i++)
        if (trail->rows.items[i].table == table)
            return true;
    return false;
}

/* May the edits of the next commit have changed one of the trail's rows? */
static sluice_status weigh_edits(const op_trail *trail, bool *ret_matters, sluice_error *err)
{
    *ret_matters = trail->walk.record.collected;
    for (uint32_t i = 0; i < trail->commit->edit_count && !*ret_matters; i++) {
        const st_type_def *type = find_type(trail->diff.from, trail->commit->edits[i].table);
        if (type && (covers(trail, type) || is_tracked(trail, type->table)))
            PF_TRY(weigh_table(trail, type->table, ret_matters, err));
    }
    return SLUICE_OK;
}

/* *ret_snapshot stays NULL if gc has expired the state. */
static sluice_status open_state(const op_trail *trail, uint64_t generation, uint32_t index, st_snapshot **ret_snapshot,
                                sluice_error *err)
{
    const st_reach place = {st_snapshot_view(trail->request.anchor)->incarnation, generation, index};
    const sluice_status status = st_snapshot_open_commit(trail->request.graph, &place, ret_snapshot, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* Ends the trail, because the parent of the event's commit cannot be read. */
static sluice_status end_as_expired(op_trail *trail, sluice_error *err)
{
    char id[PF_ID_TEXT];
    trail->has_ended = trail->has_expired = true;
    if (!trail->request.since)
        return SLUICE_OK;
    pf_id_text(&trail->event.commit.id, id);
    pf_fail(err, SLUICE_NOT_FOUND, "the history has a gap: changes up to generation %llu were collected",
            (unsigned long long)trail->event.commit.generation);
    pf_details(err, "{\"gap\":true,\"generation\":\"%llu\"}", (unsigned long long)trail->event.commit.generation);
    pf_hint(err, "the changes since commit %s are retained", id);
    return SLUICE_NOT_FOUND;
}

/* Compares the event's commit with its parent, where the walk is. */
static sluice_status step_to_parent(op_trail *trail, sluice_error *err)
{
    const op_trail_commit *commit = &trail->event.commit;
    st_snapshot *state = NULL;
    /* Skipped commits may have moved all rows, which would make a diff from the later state long. */
    if (!trail->request.keys[0] && !pf_id_equal(&st_snapshot_view(trail->diff.from)->head, &commit->id))
        PF_TRY(open_state(trail, commit->generation, commit->index, &state, err));
    if (state)
        shift_states(trail, state);
    state = NULL;
    PF_TRY(open_state(trail, trail->walk.generation.number, trail->walk.index, &state, err));
    return state ? take_step(trail, state, err) : end_as_expired(trail, err);
}

void op_trail_copy_commit(const st_generation *generation, uint32_t index, op_trail_commit *copy)
{
    const st_commit *commit = &generation->commits[index];
    copy->id = commit->id;
    copy->generation = generation->number;
    copy->index = index;
    copy->time_us = commit->time_us;
    memcpy(copy->kind, commit->kind, sizeof copy->kind);
    memcpy(copy->actor, commit->actor, sizeof copy->actor);
    (void)snprintf(copy->message, sizeof copy->message, "%s", commit->message ? commit->message : "");
}

/* Moves the walk to the parent of the next commit, and takes a step if that commit needs one. */
static sluice_status examine_commit(op_trail *trail, sluice_error *err)
{
    const pf_id parent = trail->commit->parents[0];
    const pf_sha256 schema = trail->walk.generation.schema_identity;
    const st_snapshot *since = trail->request.since;
    bool matters = false, has_expired = false;
    trail->has_ended =
        pf_id_is_nil(&parent) || (since && pf_id_equal(&trail->commit->id, &st_snapshot_view(since)->head));
    if (trail->has_ended)
        return SLUICE_OK;
    PF_TRY(st_watch_step(trail->request.watch, 0, err));
    PF_TRY(weigh_edits(trail, &matters, err));
    op_trail_copy_commit(&trail->walk.generation, trail->walk.index, &trail->event.commit);
    if (st_commit_follows_gap(trail->commit))
        return end_as_expired(trail, err);
    PF_TRY(st_lineage_next(&trail->walk, &trail->commit, err));
    if (!trail->commit || !pf_id_equal(&trail->commit->id, &parent)) /* gc has dropped its metadata */
        return end_as_expired(trail, err);
    /* The log outlasts the states. Stopping at the first expired one gives every row the same end. */
    PF_TRY(
        st_state_has_expired(trail->request.graph, trail->walk.log, trail->walk.generation.number, &has_expired, err));
    if (matters || has_expired || !pf_sha256_equal(&schema, &trail->walk.generation.schema_identity))
        return step_to_parent(trail, err);
    return SLUICE_OK;
}

static sluice_status check_since(const op_trail *trail, st_log *log, sluice_error *err)
{
    const st_view *since = st_snapshot_view(trail->request.since), *anchor = st_snapshot_view(trail->request.anchor);
    st_lineage_walk walk;
    const st_commit *commit = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_lineage_begin(trail->request.graph, log, since->generation, since->index, &walk, err));
    if (since->generation < anchor->generation ||
        (since->generation == anchor->generation && since->index <= anchor->index))
        status = st_lineage_next(&walk, &commit, err);
    if (status == SLUICE_OK && (!commit || !pf_id_equal(&commit->id, &since->head))) {
        status = pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT,
                             "the commit to start after is not in the history of the one that is read");
        pf_hint(err, "diff compares any two commits");
    }
    st_lineage_end(&walk);
    return status;
}

static sluice_status begin_walk(op_trail *trail, sluice_error *err)
{
    const st_view *anchor = st_snapshot_view(trail->request.anchor);
    st_log *log = NULL;
    PF_TRY(st_graph_log(trail->request.graph, anchor->incarnation, &log, err));
    if (trail->request.since)
        PF_TRY(check_since(trail, log, err));
    PF_TRY(st_lineage_begin(trail->request.graph, log, anchor->generation, anchor->index, &trail->walk, err));
    PF_TRY(st_lineage_next(&trail->walk, &trail->commit, err));
    if (!trail->commit || !pf_id_equal(&trail->commit->id, &anchor->head))
        return st_fail_collected(anchor->incarnation, anchor->generation, err);
    return SLUICE_OK;
}

/* ---- the trail ---- */

/* In an open graph, any name would open as an empty label of the wanted kind, which would hide a wrong number of keys. */
static st_wanted choose_kind(const op_trail_request *request, st_wanted wanted)
{
    const st_schema *schema = st_snapshot_view(request->anchor)->schema;
    char label[ST_LABEL_NAME_BYTES];
    if (st_spell_label(schema, request->name, wanted, label))
        return wanted;
    return st_spell_label(schema, request->name, ST_WANT_ANY, label) ? ST_WANT_ANY : wanted;
}

static sluice_status open_name(op_trail *trail, sluice_error *err)
{
    const op_trail_request *request = &trail->request;
    st_wanted wanted = request->keys[0] ? ST_WANT_NODES : ST_WANT_ANY;
    if (request->keys[1])
        wanted = ST_WANT_EDGES;
    const sluice_status status =
        st_source_open_given(request->anchor, request->name, choose_kind(request, wanted), &trail->named, err);
    if (status == SLUICE_USAGE && err)
        trail->unknown = *err;
    if (status != SLUICE_OK)
        return unless_unknown(status, err);
    if (wanted == ST_WANT_NODES && trail->named->scope.edges)
        return pf_fail(err, SLUICE_USAGE, "edges are named by two keys: those of the nodes that they lead from and to");
    if (wanted == ST_WANT_EDGES && !trail->named->scope.edges)
        return pf_fail(err, SLUICE_USAGE, "a node is named by one key; join the members of a composite key by commas");
    return SLUICE_OK;
}

sluice_status op_trail_open(const op_trail_request *request, op_trail **ret_trail, sluice_error *err)
{
    const st_diff_pair nowhere = {.from = ST_NOWHERE, .to = ST_NOWHERE};
    PF_ASSERT(request->keys[0] || !request->keys[1]);
    PF_TRY(PF_NEW(*ret_trail, 1, err));
    op_trail *trail = *ret_trail;
    *trail = (op_trail){.request = *request, .diff.watch = request->watch, .ends = {nowhere, nowhere}};
    trail->event.row.newest = request->anchor;
    PF_TRY(open_name(trail, err));
    PF_TRY(take_step(trail, request->anchor, err));
    if (!request->lists_present)
        trail->next_row = trail->rows.count;
    trail->has_ended = request->is_diff;
    return request->is_diff ? take_step(trail, request->since, err) : begin_walk(trail, err);
}

void op_trail_close(op_trail *trail)
{
    if (!trail)
        return;
    shift_states(trail, NULL);
    release_state(trail, trail->diff.to);
    st_source_close(trail->named);
    st_lineage_end(&trail->walk);
    PF_ARRAY_FREE(&trail->rows);
    free(trail);
}

static sluice_status note_update(void *is_updated, const st_row_change *change, sluice_error *err)
{
    (void)change, (void)err;
    *(bool *)is_updated = true;
    return SLUICE_OK;
}

/* Would a diff list this row, which both states have? */
static sluice_status check_updated(const op_trail *trail, st_diff_pair places, bool *ret_updated, sluice_error *err)
{
    st_diff_options options = OP_DIFF_OPTIONS;
    st_diff_rows rows = {0};
    sluice_status status;
    *ret_updated = false;
    PF_GOTO(status, done, st_row_set_new(&rows.from, err));
    PF_GOTO(status, done, st_row_set_new(&rows.to, err));
    PF_GOTO(status, done, st_row_set_add(rows.from, places.from, err));
    PF_GOTO(status, done, st_row_set_add(rows.to, places.to, err));
    options.from_rows = rows.from;
    options.to_rows = rows.to;
    status =
        st_diff_table_with(trail->diff.from, trail->diff.to, places.table, &options, note_update, ret_updated, err);
done:
    st_diff_rows_free(&rows);
    return status;
}

/* Makes the event of the next row of the step, unless that shows no change. */
static sluice_status read_next_row(op_trail *trail, bool *ret_found, sluice_error *err)
{
    op_trail_event *event = &trail->event;
    const st_diff_pair places = trail->rows.items[event->row_number = trail->next_row++];
    const bool is_in_both = places.from != ST_NOWHERE && places.to != ST_NOWHERE;
    bool is_updated = true;
    if (places.from == ST_NOWHERE && places.to == ST_NOWHERE)
        return SLUICE_OK;
    if (is_in_both && trail->request.keys[0])
        PF_TRY(check_updated(trail, places, &is_updated, err));
    PF_TRY(op_delta_read(&event->row, places, err));
    event->kind = trail->diff.to ? (op_trail_kind)event->row.change.kind : OP_TRAIL_PRESENT;
    if (is_in_both && !(is_updated && event->row.differs))
        event->kind = OP_TRAIL_SCHEMA;
    *ret_found =
        event->kind != OP_TRAIL_SCHEMA || (trail->request.keys[0] && (event->row.differs || event->row.renames));
    return SLUICE_OK;
}

sluice_status op_trail_next(op_trail *trail, const op_trail_event **ret_event, sluice_error *err)
{
    bool found = false;
    *ret_event = NULL;
    while (!found && (trail->next_row < trail->rows.count || !trail->has_ended)) {
        if (trail->next_row < trail->rows.count)
            PF_TRY(read_next_row(trail, &found, err));
        else
            PF_TRY(examine_commit(trail, err));
    }
    if (!found && trail->unknown.code != SLUICE_OK) {
        if (err)
            *err = trail->unknown;
        return SLUICE_USAGE;
    }
    if (!found && trail->has_expired) {
        trail->event.kind = OP_TRAIL_EXPIRED;
        trail->has_expired = false;
        found = true;
    }
    if (found)
        *ret_event = &trail->event;
    return SLUICE_OK;
}

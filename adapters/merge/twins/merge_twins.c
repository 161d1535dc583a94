/* The classes of twins, and the moves that give each one key (merge_twins.h). */
#include "adapters/merge/twins/merge_twins.h"
#include "adapters/common/deletes.h"
#include "adapters/merge/merge_pairs.h"
#include "adapters/merge/rows/merge_rows.h"
#include "store/arrow/list.h"
#include "store/labels/element_text.h"
#include "store/schema/placement.h"
#include <stdio.h>

#define UNSTORED_BLOCK (UINT64_C(1) << 62)    /* of row ids that no commit gets */
#define LOOKUP_SHARE   16u                    /* of added rows, whose lookups cost about half of a join */
#define FOCUS_MAX      (16 * mrg_many_rows()) /* changed edges */

/* ---- sets ---- */

static mrg_set *root_of(const mrg_sets *sets, size_t at)
{
    mrg_set *all = sets->all.items;
    if (at == PF_NO_POSITION)
        return NULL;
    for (; all[at].parent != at; at = all[at].parent)
        all[at].parent = all[all[at].parent].parent;
    return &all[at];
}

mrg_set *mrg_sets_find(const mrg_sets *sets, uint64_t name)
{
    return root_of(sets, pf_number_map_find(&sets->names, name));
}

sluice_status mrg_sets_root(mrg_sets *sets, uint64_t name, mrg_set **ret_root, sluice_error *err)
{
    const size_t at = sets->all.count;
    if ((*ret_root = mrg_sets_find(sets, name)))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&sets->all, err, (mrg_set){.parent = at, .first = PF_NO_POSITION, .leader = PF_NO_POSITION}));
    *ret_root = &sets->all.items[at];
    return pf_number_map_add(&sets->names, name, at, err);
}

/* The root is that of `a`. */
sluice_status mrg_sets_join(mrg_sets *sets, uint64_t a, uint64_t b, sluice_error *err)
{
    mrg_set *root;
    PF_TRY(mrg_sets_root(sets, a, &root, err));
    const size_t parent = root->parent;
    PF_TRY(mrg_sets_root(sets, b, &root, err));
    root->parent = parent;
    sets->all.items[parent].value |= root->value;
    return SLUICE_OK;
}

void mrg_sets_free(mrg_sets *sets)
{
    pf_number_map_free(&sets->names);
    PF_ARRAY_FREE(&sets->all);
}

/* ---- rows ---- */

size_t mrg_leader_of(const mrg_twins *all, size_t set)
{
    const mrg_set *root = root_of(&all->classes, set);
    if (!root)
        return PF_NO_POSITION;
    return root->crowded ? all->classes.all.items[set].first : root->leader;
}

static bool is_rewired(const mrg_identity *row)
{
    return row->leaders[0] != PF_NO_POSITION || row->leaders[1] != PF_NO_POSITION;
}

uint64_t mrg_count_sets(const mrg_twins *all, uint32_t side, st_row_set *const *sets)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        count += st_row_set_count(sets[mrg_side_slot(side, i)]);
    return count;
}

uint64_t mrg_count_added(const mrg_twins *all, uint32_t side, bool edges)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        count += all->schema->types[i].edge == edges ? st_row_set_count(*mrg_added_rows(all, side, i)) : 0;
    return count;
}

void mrg_free_side_sets(const mrg_twins *all, st_row_set **sets)
{
    for (size_t slot = 0; sets && slot < mrg_side_slot(0, all->schema->type_count); slot++)
        st_row_set_free(sets[slot]);
    free(sets);
}

/* ---- classes ---- */

static sluice_status add_recorded(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    mrg_twins *all = context;
    const int column = st_hidden_column(identity->reader->type, ST_PROPERTY_TWINS);
    const bool may_reverse = identity->reader->type->edge;
    st_datum rest, item;
    uint64_t token;
    if (is_rewired(identity))
        PF_TRY(mrg_sets_root(&all->classes, identity->name, &(mrg_set *){0}, err));
    PF_TRY(st_element_cell((st_element){identity->reader, row.place}, column, &rest, err));
    while (rest.bytes && st_items_next(ST_LIST_OF(ST_INT64), &rest, &item) && item.length == sizeof token) {
        memcpy(&token, item.bytes, sizeof token);
        PF_TRY(mrg_sets_join(&all->classes, identity->name, mrg_between(identity, token), err));
        if (may_reverse) /* a token has no direction */
            PF_TRY(mrg_sets_join(&all->classes, identity->name, mrg_between_reversed(identity, token), err));
    }
    return SLUICE_OK;
}

/* Sides come in order. */
static sluice_status add_member(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    mrg_twins *all = context;
    const size_t set = pf_number_map_find(&all->classes.names, identity->name);
    mrg_set *root = root_of(&all->classes, set);
    uint64_t sides = UINT64_C(1) << row.side;
    if (!root)
        return SLUICE_OK;
    for (uint32_t side = MRG_SOURCE; side < all->side_count && row.side == MRG_TARGET; side++)
        sides |= (uint64_t)!st_row_set_contains(mrg_twin_rows(all, side, row.type)->from, row.place) << side;
    mrg_set *own = &all->classes.all.items[set];
    own->first = own->first == PF_NO_POSITION ? all->members.count : own->first;
    root->leader = root->leader == PF_NO_POSITION ? all->members.count : root->leader;
    root->crowded |= (root->value & sides) != 0;
    root->value |= sides;
    return PF_ARRAY_PUSH(&all->members, err, (mrg_member){row, identity->id, identity->name, .set = set});
}

static bool has_other_side(const mrg_set *root, uint32_t side)
{
    return (root->value & ~(UINT64_C(1) << side)) != 0;
}

bool mrg_is_paired(const mrg_twins *all, uint32_t side, uint64_t name)
{
    const mrg_set *root = mrg_sets_find(&all->classes, name);
    return root && has_other_side(root, side);
}

static sluice_status list_paired(mrg_twins *all, mrg_member *member, sluice_error *err)
{
    const mrg_ref row = member->row;
    if (member->is_listed || row.side >= MRG_ANCESTORS ||
        !has_other_side(root_of(&all->classes, member->set), row.side))
        return SLUICE_OK;
    st_row_set **places = &all->paired[mrg_side_slot(row.side, row.type)];
    if (!*places)
        PF_TRY(st_row_set_new(places, err));
    member->is_listed = true;
    return st_row_set_add(*places, row.place, err);
}

sluice_status mrg_drop_paired(mrg_twins *all, st_row_set **sets, sluice_error *err)
{
    for (size_t i = 0; i < all->members.count; i++)
        PF_TRY(list_paired(all, &all->members.items[i], err));
    for (size_t slot = 0; slot < mrg_side_slot(0, all->schema->type_count); slot++)
        if (sets[slot] && all->paired[slot])
            PF_TRY(st_row_set_remove_set(sets[slot], all->paired[slot], err));
    return SLUICE_OK;
}

/* Finds those of the added rows of a side and type whose keys no other side has. */
static sluice_status find_unshared(mrg_twins *all, mrg_ref row, st_row_set **ret_rows, sluice_error *err)
{
    st_join_side own = {.rows = *mrg_added_rows(all, row.side, row.type), .use = ST_RUN_KEY};
    st_row_set *shared = NULL;
    sluice_status status;
    PF_TRY(mrg_twin_reader(all, row, &own.reader, err));
    PF_TRY(st_row_set_new(&shared, err));
    for (mrg_ref other = {.type = row.type}; other.side < all->side_count; other.side++) {
        st_join_side there = {.use = ST_RUN_KEY};
        if (other.side == row.side)
            continue;
        PF_GOTO(status, done, mrg_twin_reader(all, other, &there.reader, err));
        PF_GOTO(status, done, mrg_semi_join(all->job, own, there, shared, err));
    }
    PF_GOTO(status, done, st_row_set_new(ret_rows, err));
    PF_GOTO(status, done, st_row_set_add_set(*ret_rows, own.rows, err));
    status = st_row_set_remove_set(*ret_rows, shared, err);
done:
    st_row_set_free(shared);
    return status;
}

/* Has no other side a row with this key? Once that has been asked of many added rows, one join answers for all. */
static sluice_status is_unshared(mrg_twins *all, mrg_ref row, st_table_reader *reader, bool *ret_is, sluice_error *err)
{
    const size_t slot = mrg_side_slot(row.side, row.type);
    const st_join_side keys = {.reader = reader, .use = ST_RUN_KEY};
    const uint64_t added = st_row_set_count(all->unshared[slot] ? NULL : all->added[slot]);
    if (added > 0 && ++all->lookups[slot] > added / LOOKUP_SHARE)
        PF_TRY(find_unshared(all, row, &all->unshared[slot], err));
    *ret_is = true;
    if (all->unshared[slot] && st_row_set_contains(all->unshared[slot], row.place))
        return SLUICE_OK;
    for (mrg_ref other = {.type = row.type}; *ret_is && other.side < all->side_count; other.side++) {
        st_join_side there = {.use = ST_RUN_KEY};
        if (other.side == row.side)
            continue;
        PF_TRY(mrg_twin_reader(all, other, &there.reader, err));
        PF_TRY(st_join_first(&keys, row.place, &there, &other.place, err));
        *ret_is = other.place == ST_NOWHERE;
    }
    return SLUICE_OK;
}

sluice_status mrg_is_new_as(mrg_twins *all, const mrg_identified *known, bool *ret_new, sluice_error *err)
{
    const mrg_set *root = mrg_sets_find(&all->classes, known->identity.name);
    if (!root)
        return is_unshared(all, known->row, known->identity.reader, ret_new, err);
    *ret_new = root->value == UINT64_C(1) << known->row.side && !root->crowded;
    return SLUICE_OK;
}

sluice_status mrg_is_new(mrg_twins *all, mrg_ref row, bool *ret_new, sluice_error *err)
{
    mrg_identified known = {.row = row};
    PF_TRY(mrg_identify(all, row, &known.identity, err));
    return mrg_is_new_as(all, &known, ret_new, err);
}

sluice_status mrg_fuse(mrg_twins *all, const mrg_identified rows[MRG_ANCESTORS], sluice_error *err)
{
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        mrg_set *root;
        PF_ASSERT(rows[side].row.side == side);
        PF_TRY(mrg_sets_root(&all->classes, rows[side].identity.name, &root, err));
        if (root->leader == PF_NO_POSITION)
            PF_TRY(add_member(all, rows[side].row, &rows[side].identity, err));
    }
    return mrg_sets_join(&all->classes, rows[MRG_TARGET].identity.name, rows[MRG_SOURCE].identity.name, err);
}

void mrg_doubt(const mrg_twins *all, uint32_t type, const char *reason)
{
    co_merge_result *result = all->job->result;
    if (!result->warning[0])
        (void)snprintf(result->warning, sizeof result->warning,
                       "both branches added similar rows to %s, and all are kept: %s", all->schema->types[type].name,
                       reason);
}

static bool records_twins(const st_snapshot *snapshot, uint64_t table)
{
    const st_type_def *type = st_schema_find_table(st_snapshot_view(snapshot)->schema, table);
    return type && st_type_find_property(type, ST_PROPERTY_TWINS) >= 0;
}

/* Adds the twins that a table records in a snapshot which is no side. */
static sluice_status recall_table(mrg_twins *all, st_snapshot *snapshot, uint64_t table, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_diff_rows apart = {0};
    mrg_ref row = {0};
    sluice_status status;
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    PF_GOTO(status, done, st_diff_candidates(all->job->write->base, snapshot, table, &apart, err));
    for (st_row_iterator rows = {.set = apart.to}; st_row_next(&rows, &row.place);) {
        mrg_identity identity;
        PF_GOTO(status, done, mrg_identify_in(all, reader, row.place, &identity, err));
        PF_GOTO(status, done, add_recorded(all, row, &identity, err));
        PF_GOTO(status, done, mrg_step(all->job, all->steps++, err));
    }
done:
    st_diff_rows_free(&apart);
    return status;
}

static sluice_status recall_commit(mrg_twins *all, const st_reach *commit, bool edges, sluice_error *err)
{
    const st_type_def *types = all->schema->types;
    st_snapshot *snapshot = NULL;
    sluice_status status = st_snapshot_open_commit(all->job->graph, commit, &snapshot, err);
    if (status == SLUICE_NOT_FOUND) { /* it has expired */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    for (uint32_t i = 0; status == SLUICE_OK && i < all->schema->type_count; i++)
        if (types[i].edge == edges && records_twins(snapshot, types[i].table))
            status = recall_table(all, snapshot, types[i].table, err);
    st_snapshot_close(snapshot);
    return status;
}

/* Recalls the heads of the sides' parents and of main, except for the sides themselves. */
static sluice_status find_parents(mrg_twins *all, sluice_error *err)
{
    st_graph *graph = all->job->graph;
    uint64_t branches[2 * MRG_ANCESTORS + 1] = {[2 * MRG_ANCESTORS] = ST_MAIN_INCARNATION};
    st_log *log = NULL;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        st_fork fork;
        branches[side] = st_snapshot_view(mrg_stored_side(all->job, side))->incarnation;
        PF_TRY(st_graph_log(graph, branches[side], &log, err));
        PF_TRY(st_log_fork(log, &fork, err));
        branches[MRG_ANCESTORS + side] = fork.incarnation;
    }
    for (uint32_t i = MRG_ANCESTORS; i <= 2 * MRG_ANCESTORS; i++) {
        bool is_new = branches[i] != 0;
        st_reach head;
        for (uint32_t k = 0; k < i; k++)
            is_new &= branches[k] != branches[i];
        if (!is_new)
            continue;
        PF_TRY(st_graph_log(graph, branches[i], &log, err));
        PF_TRY(st_log_refresh(log, err));
        PF_TRY(st_commit_place(graph, log, st_log_end(log).number, &head, err));
        PF_TRY(PF_ARRAY_PUSH(&all->recalled, err, head));
    }
    return SLUICE_OK;
}

static bool may_be_rewired(const st_schema *schema, const st_type_def *type)
{
    return type->edge &&
           (mrg_may_have_twins(&schema->types[type->from]) || mrg_may_have_twins(&schema->types[type->to]));
}

static sluice_status find_classes(mrg_twins *all, bool edges, sluice_error *err)
{
    const st_type_def *types = all->schema->types;
    const size_t known = all->classes.all.count; /* of nodes */
    if (edges && known > 0)
        PF_TRY(PF_NEW(all->resolved, (size_t)all->schema->type_count * all->side_count, err));
    for (size_t i = 0; i < all->recalled.count; i++)
        PF_TRY(recall_commit(all, &all->recalled.items[i], edges, err));
    for (uint32_t side = 0; side < all->side_count; side++)
        for (uint32_t i = 0; i < all->schema->type_count; i++)
            if (types[i].edge == edges &&
                ((known > 0 && side != MRG_TARGET && may_be_rewired(all->schema, &types[i])) ||
                 records_twins(mrg_shown_side(all->job, side), types[i].table)))
                PF_TRY(mrg_visit(all, side, i, mrg_twin_rows(all, side, i)->to, add_recorded, all, err));
    for (uint32_t side = 0; side < all->side_count && all->classes.all.count > known; side++)
        for (uint32_t i = 0; i < all->schema->type_count; i++)
            if (types[i].edge == edges)
                PF_TRY(mrg_visit(all, side, i, mrg_twin_rows(all, side, i)->to, add_member, all, err));
    return SLUICE_OK;
}

/* ---- moves ---- */

/* The type for an edge between its endpoints' leaders. NULL if the schema must grow, or if the type has a declared key: the
 * edge then stays, and loses its endpoint. */
static sluice_status place_edge(mrg_twins *all, mrg_ref row, const mrg_identity *edge, const st_type_def **ret_type,
                                sluice_error *err)
{
    const st_type_def *types = all->schema->types, *own = &types[row.type];
    uint32_t ends[] = {own->from, own->to};
    mrg_element element;
    for (unsigned i = 0; i < 2; i++)
        ends[i] = edge->leaders[i] == PF_NO_POSITION ? ends[i] : all->members.items[edge->leaders[i]].row.type;
    *ret_type = own;
    if (ends[0] == own->from && ends[1] == own->to)
        return SLUICE_OK;
    PF_TRY(mrg_twin_element(all, row, &element, err));
    PF_ALWAYS(element.count > 0 && element.items[0].kind == MRG_LABEL);
    const char *label = element.items[0].name.bytes;
    const st_type_def *type = st_edge_type_for(all->schema, label, types[ends[0]].table, types[ends[1]].table);
    *ret_type = type && mrg_may_have_twins(type) ? type : NULL;
    if (type)
        return SLUICE_OK;
    PF_TRY(mrg_begin_growth(all->job, err));
    return st_schema_place_edge(all->job->grown, label, types[ends[0]].table, types[ends[1]].table, &(uint64_t){0},
                                err);
}

static sluice_status take_row_id(mrg_twins *all, size_t leader, uint64_t *ret_id, sluice_error *err)
{
    const bool stored = all->members.items[leader].row.side == MRG_SOURCE && !all->job->options->dry_run;
    if (stored && !all->job->row_block)
        PF_TRY(st_control_take_row_block(all->job->graph, pf_deadline_in_ms(CO_WAIT_MS), &all->job->row_block, err));
    *ret_id = (stored ? all->job->row_block : UNSTORED_BLOCK) + leader;
    return SLUICE_OK;
}

/* A row that the source has as the only ancestor had it is never compared. */
static bool is_compared(const mrg_twins *all, mrg_ref row)
{
    const st_diff_rows *changed = &all->changed[row.type];
    return all->job->ancestor_count > 1 || all->job->retyped || !st_has_generated_key(&all->schema->types[row.type]) ||
           st_row_set_contains(row.side == MRG_SOURCE ? changed->to : changed->from, row.place);
}

/* Has the undone commit added this row, which a merge has since united with one of another origin? The base then shows it
 * without its own token, so that the target's row has gained a twin (undo_kept.c). */
static bool is_undone_twin(const mrg_twins *all, const mrg_member *member, const mrg_identity *own,
                           const mrg_identity *leader)
{
    const uint64_t sides = root_of(&all->classes, member->set)->value;
    const bool may_be_renumbered = mrg_is_keyless(own->reader->type) && is_rewired(own);
    return all->job->options->undo && sides == (UINT64_C(1) << MRG_TARGET | UINT64_C(1) << MRG_ANCESTORS) &&
           own->id != leader->id && !may_be_renumbered;
}

/* Edges come first, because a conflict names them by their endpoints. */
static sluice_status add_move(mrg_twins *all, const mrg_member *member, mrg_moves *moves, sluice_error *err)
{
    const size_t at = mrg_leader_of(all, member->set);
    const mrg_ref row = member->row, first = all->members.items[at].row;
    const st_type_def *type = &all->schema->types[first.type];
    mrg_identity own, leader;
    if (!all->members.items[at].is_endpoint && !is_compared(all, row)) {
        all->job->aligned |=
            member->name != all->members.items[at].name; /* its absence from the target is no deletion */
        return SLUICE_OK;
    }
    PF_TRY(mrg_identify(all, row, &own, err));
    PF_TRY(mrg_identify(all, first, &leader, err));
    const bool renumbered = is_rewired(&leader) && mrg_is_keyless(type);
    if (is_rewired(&leader))
        PF_TRY(place_edge(all, first, &leader, &type, err));
    if (!type)
        return SLUICE_OK;
    mrg_move move = {row.side, row.type, (uint32_t)(type - all->schema->types), .place = row.place, .id = leader.id};
    move.token = renumbered || mrg_token_of(type, leader.id) != own.token ? own.token : 0;
    move.assumed =
        move.token && (st_has_generated_key(type) || !is_rewired(&leader)) ? mrg_token_of(type, leader.id) : 0;
    move.reversed = own.ends[0] != leader.ends[0];
    if (!move.token && !move.reversed && !is_rewired(&own))
        return SLUICE_OK;
    if (is_undone_twin(all, member, &own, &leader))
        move.token = 0;
    for (unsigned i = 0; i < 2; i++)
        if ((move.rewired[i] = own.leaders[i] != PF_NO_POSITION)) {
            move.ends[i] = all->members.items[own.leaders[i]].id;
            all->members.items[own.leaders[i]].is_endpoint = true;
        }
    PF_TRY(is_rewired(&leader) ? take_row_id(all, at, &move.row_id, err)
                               : st_place_row_id(leader.reader, first.place, &move.row_id, err));
    return PF_ARRAY_PUSH(moves, err, move);
}

/* ---- the focus ---- */

static sluice_status add_to_focus(void *context, mrg_ref row, const mrg_identity *edge, sluice_error *err)
{
    mrg_twins *all = context;
    (void)row;
    PF_TRY(pf_number_map_add(&all->focus, edge->ends[0], 0, err));
    return pf_number_map_add(&all->focus, edge->ends[1], 0, err);
}

static bool is_in_focus(const mrg_twins *all, uint64_t name)
{
    return pf_number_map_find(&all->focus, name) != PF_NO_POSITION;
}

static sluice_status narrow_edges(mrg_twins *all, mrg_ref row, sluice_error *err)
{
    st_row_set **inside = &mrg_twin_rows(all, row.side, row.type)->to, *places = *inside;
    st_table_reader *reader = NULL;
    uint64_t row_bytes = 0, name;
    sluice_status status;
    if (!all->schema->types[row.type].edge || st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(mrg_twin_reader(all, row, &reader, err));
    *inside = NULL;
    PF_GOTO(status, done, st_row_set_new(inside, err));
    for (st_row_iterator rows = {.set = places}; st_row_next(&rows, &row.place);) {
        PF_GOTO(status, done, mrg_read_endpoint(all, reader, row.place, 0, &name, err));
        if (is_in_focus(all, name))
            PF_GOTO(status, done, mrg_read_endpoint(all, reader, row.place, 1, &name, err));
        if (is_in_focus(all, name))
            PF_GOTO(status, done, st_row_set_add(*inside, row.place, err));
        st_reader_limit_unpacked(reader, (uint32_t)(row.place >> 32), &row_bytes);
        PF_GOTO(status, done, mrg_step(all->job, all->steps++, err));
    }
    PF_GOTO(status, done, st_row_set_remove_set(places, *inside, err));
    if (row.side == MRG_TARGET && *mrg_added_rows(all, MRG_TARGET, row.type))
        status = st_row_set_remove_set(*mrg_added_rows(all, MRG_TARGET, row.type), places, err);
done:
    st_row_set_free(places);
    return status;
}

/* Once the nodes have their classes. */
static sluice_status narrow_to_focus(mrg_twins *all, sluice_error *err)
{
    const mrg_member *members = all->members.items;
    PF_ASSERT(all->job->ancestor_count == 1);
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        if (all->schema->types[i].edge) {
            PF_TRY(mrg_visit(all, MRG_ANCESTORS, i, all->changed[i].from, add_to_focus, all, err));
            PF_TRY(mrg_visit(all, MRG_SOURCE, i, all->changed[i].to, add_to_focus, all, err));
        }
    for (size_t i = 0; i < all->members.count; i++)
        if (is_in_focus(all, members[mrg_leader_of(all, members[i].set)].name))
            PF_TRY(pf_number_map_add(&all->focus, members[i].name, 0, err));
    for (mrg_ref row = {0}; row.type < all->schema->type_count; row.type++)
        for (row.side = 0; row.side < all->side_count; row.side++)
            PF_TRY(narrow_edges(all, row, err));
    return SLUICE_OK;
}

/* ---- all types ---- */

static bool may_move(const st_schema *schema, const st_type_def *type)
{
    return mrg_may_have_twins(type) || may_be_rewired(schema, type);
}

static sluice_status find_differences(mrg_twins *all, uint32_t type, sluice_error *err)
{
    st_row_set **united = &mrg_twin_rows(all, MRG_TARGET, type)->to;
    PF_TRY(st_row_set_new(united, err));
    for (uint32_t side = MRG_SOURCE; side < all->side_count; side++) {
        st_diff_rows *rows = mrg_twin_rows(all, side, type);
        PF_TRY(st_diff_candidates(mrg_target(all->job), mrg_shown_side(all->job, side), all->schema->types[type].table,
                                  rows, err));
        PF_TRY(st_row_set_add_set(*united, rows->from, err));
    }
    return SLUICE_OK;
}

/* The rows whose row ids the first merge base lacks. A row id never changes its key, so no other row is new. */
static sluice_status find_added(mrg_twins *all, uint32_t side, uint32_t type, sluice_error *err)
{
    st_table_reader *base = NULL, *reader = NULL;
    st_row_set *ids = NULL, *updated = NULL;
    st_diff_rows rows = {0};
    sluice_status status;
    PF_GOTO(status, done,
            st_diff_candidates(mrg_shown_side(all->job, MRG_ANCESTORS), mrg_shown_side(all->job, side),
                               all->schema->types[type].table, &rows, err));
    if (st_row_set_count(rows.from) > 0 && st_row_set_count(rows.to) > 0) {
        PF_GOTO(status, done, mrg_side_reader(all->job, MRG_ANCESTORS, type, &base, err));
        PF_GOTO(status, done, mrg_side_reader(all->job, side, type, &reader, err));
        PF_GOTO(status, done, st_row_set_new(&ids, err));
        PF_GOTO(status, done, st_row_set_new(&updated, err));
        PF_GOTO(status, done, ad_row_ids(base, rows.from, ids, err));
        PF_GOTO(status, done, ad_row_places(reader, 0, ids, updated, err));
        PF_GOTO(status, done, st_row_set_remove_set(rows.to, updated, err));
    }
    all->adds[side] |= st_row_set_count(rows.to) > 0;
    all->deletes[side] |= st_row_set_count(rows.from) > st_row_set_count(updated);
    *mrg_added_rows(all, side, type) = rows.to;
    rows.to = NULL;
done:
    st_diff_rows_free(&rows);
    st_row_set_free(ids);
    st_row_set_free(updated);
    return status;
}

/* The rows that replace a table without a key only seem new. merge_values.c and merge_successors.c match them. */
static sluice_status spare_replaced(mrg_twins *all, uint32_t index, sluice_error *err)
{
    const st_type_def *type = &all->schema->types[index];
    bool replaced = false;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        if (st_row_set_count(*mrg_added_rows(all, side, index)) == 0)
            return SLUICE_OK;
    PF_TRY(mrg_both_replaced(all->job, type, &replaced, err));
    if (!replaced) {
        st_row_set *const added[] = {*mrg_added_rows(all, MRG_TARGET, index), *mrg_added_rows(all, MRG_SOURCE, index)};
        return mrg_spare_successors(all->job, type, added, err);
    }
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        st_row_set_free(*mrg_added_rows(all, side, index));
        *mrg_added_rows(all, side, index) = NULL;
    }
    return SLUICE_OK;
}

static sluice_status find_rows(mrg_twins *all, uint32_t index, sluice_error *err)
{
    const st_type_def *type = &all->schema->types[index];
    if (may_move(all->schema, type))
        PF_TRY(find_differences(all, index, err));
    PF_TRY(st_diff_candidates(mrg_shown_side(all->job, MRG_ANCESTORS), mrg_shown_side(all->job, MRG_SOURCE),
                              type->table, &all->changed[index], err));
    if (!mrg_may_have_twins(type) || mrg_count_changes(mrg_twin_rows(all, MRG_SOURCE, index)) == 0)
        return SLUICE_OK;
    PF_TRY(find_added(all, MRG_SOURCE, index, err));
    PF_TRY(find_added(all, MRG_TARGET, index, err));
    return mrg_is_keyless(type) ? spare_replaced(all, index, err) : SLUICE_OK;
}

/* A rewritten table is taken as it is, so it gets no rows, and its endpoints must stay. Otherwise no row moves. */
static void spare_rewritten(const mrg_twins *all, mrg_moves *moves)
{
    for (uint32_t i = 0; i < all->schema->type_count; i++) {
        const st_type_def *type = &all->schema->types[i];
        for (size_t k = 0; all->job->rewritten[i] && k < moves->count; k++) {
            const mrg_move *move = &moves->items[k];
            if (move->to == i || (type->edge && (move->from == type->from || move->from == type->to))) {
                mrg_doubt(all, move->from, "the source changed a key or a property's type in their relationships");
                moves->count = 0;
            }
        }
    }
}

static sluice_status match_edges(mrg_twins *all, sluice_error *err)
{
    uint64_t changed = 0;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        changed += all->schema->types[i].edge ? mrg_count_changes(&all->changed[i]) : 0;
    if (all->job->ancestor_count == 1 && changed == 0)
        return SLUICE_OK;
    bool has_twins = all->members.count > 0; /* otherwise few edges are read anyway */
    for (uint32_t i = 0; i < all->schema->type_count && !has_twins; i++)
        has_twins = st_type_find_property(&all->schema->types[i], ST_PROPERTY_TWINS) >= 0;
    if (all->job->ancestor_count == 1 && changed <= FOCUS_MAX && has_twins && !all->job->retyped)
        PF_TRY(narrow_to_focus(all, err));
    PF_TRY(find_classes(all, true, err));
    return mrg_match(all, true, err);
}

/* The source's members, but no more than it has changed rows. */
static size_t count_likely_moves(const mrg_twins *all)
{
    uint64_t members = 0, changed = 0;
    for (size_t i = 0; i < all->members.count; i++)
        members += all->members.items[i].row.side == MRG_SOURCE;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        changed += st_row_set_count(all->changed[i].to);
    return members < changed ? members : changed;
}

static sluice_status find_moves(mrg_twins *all, mrg_moves *moves, sluice_error *err)
{
    PF_ASSERT(moves->count == 0);
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        if (!all->job->rewritten[i])
            PF_TRY(find_rows(all, i, err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        if (all->adds[side] && all->deletes[side]) /* as it seems of a twin */
            PF_TRY(mrg_find_reverted(all->job, side == MRG_SOURCE, &all->recalled, err));
    if (all->adds[MRG_TARGET] && all->adds[MRG_SOURCE])
        PF_TRY(find_parents(all, err));
    PF_TRY(find_classes(all, false, err));
    PF_TRY(mrg_match(all, false, err));
    PF_TRY(match_edges(all, err));
    PF_TRY(PF_ARRAY_RESERVE(moves, count_likely_moves(all), err));
    for (size_t i = all->members.count; i > 0; i--) {
        if (all->members.items[i - 1].row.side != MRG_TARGET)
            PF_TRY(add_move(all, &all->members.items[i - 1], moves, err));
        PF_TRY(mrg_step(all->job, i, err));
    }
    spare_rewritten(all, moves);
    return SLUICE_OK;
}

/* Call free_twins in any case. */
static sluice_status begin_twins(mrg_job *job, mrg_twins *all, sluice_error *err)
{
    static_assert(MRG_ANCESTORS + MRG_ANCESTORS_MAX <= 64, "a bit for each side");
    *all = (mrg_twins){
        .job = job, .schema = mrg_schema(job), .side_count = MRG_ANCESTORS + job->ancestor_count, .room = {.job = job}};
    const size_t count = (size_t)all->schema->type_count * all->side_count;
    PF_TRY(PF_NEW(all->rows, count, err));
    PF_TRY(PF_NEW(all->readers, count, err));
    PF_TRY(PF_NEW(all->changed, count, err));
    PF_TRY(PF_NEW(all->paired, count, err));
    PF_TRY(PF_NEW(all->unshared, count, err));
    PF_TRY(PF_NEW(all->lookups, count, err));
    return PF_NEW(all->added, count, err);
}

static void free_twins(mrg_twins *all)
{
    for (size_t i = 0; all->added && i < (size_t)all->schema->type_count * all->side_count; i++) {
        st_diff_rows_free(&all->rows[i]);
        st_diff_rows_free(&all->changed[i]);
        if (all->resolved)
            mrg_resolved_free(&all->resolved[i]);
    }
    mrg_free_side_sets(all, all->added);
    mrg_free_side_sets(all, all->unmatched);
    mrg_free_side_sets(all, all->paired);
    mrg_free_side_sets(all, all->unshared);
    free(all->lookups);
    free(all->resolved);
    free(all->changed);
    free(all->rows);
    free(all->readers);
    mrg_sets_free(&all->classes);
    pf_number_map_free(&all->focus);
    PF_ARRAY_FREE(&all->members);
    PF_ARRAY_FREE(&all->recalled);
    mrg_room_free(&all->room);
}

sluice_status mrg_find_twins(mrg_job *job, mrg_moves *moves, sluice_error *err)
{
    mrg_twins all;
    bool may_have_twins = false;
    for (uint32_t i = 0; i < mrg_schema(job)->type_count; i++)
        may_have_twins |= mrg_may_have_twins(&mrg_schema(job)->types[i]);
    ad_warnings_free(&job->result->similar); /* alignment may start again */
    if (!may_have_twins)
        return SLUICE_OK;
    sluice_status status = begin_twins(job, &all, err);
    if (status == SLUICE_OK)
        status = find_moves(&all, moves, err);
    free_twins(&all);
    return status;
}

/* ---- two snapshots (merge_pairs.h): `to` as the target, and `from` as the source ---- */

static sluice_status add_pair(mrg_twins *all, const mrg_member *member, st_diff_pairs *pairs, sluice_error *err)
{
    const mrg_ref from = member->row, to = all->members.items[mrg_leader_of(all, member->set)].row;
    mrg_identity own, leader;
    mrg_element elements[2];
    bool same = false;
    if (from.side != MRG_SOURCE || to.side != MRG_TARGET)
        return SLUICE_OK;
    PF_TRY(mrg_identify(all, from, &own, err));
    PF_TRY(mrg_identify(all, to, &leader, err));
    if (own.name == leader.name && !is_rewired(&own))
        return SLUICE_OK;
    if (from.type == to.type)
        return PF_ARRAY_PUSH(pairs, err, (st_diff_pair){own.reader->table, from.place, to.place});
    /* No update spans two types, so unequal rows stay a deletion and an insertion. */
    PF_TRY(mrg_twin_element(all, from, &elements[0], err));
    PF_TRY(mrg_element_read(&all->room, leader.reader, NULL, to.place, &elements[1], err));
    PF_TRY(mrg_element_same(&all->room, &elements[0], &elements[1], &same, err));
    PF_TRY(PF_ARRAY_PUSH(pairs, err, (st_diff_pair){own.reader->table, same ? from.place : ST_NOWHERE, ST_NOWHERE}));
    return PF_ARRAY_PUSH(pairs, err, (st_diff_pair){leader.reader->table, ST_NOWHERE, same ? to.place : ST_NOWHERE});
}

static int compare_pairs(const void *a, const void *b)
{
    const st_diff_pair *one = a, *two = b;
    return one->table != two->table ? pf_compare_u64(&one->table, &two->table) : pf_compare_u64(&one->to, &two->to);
}

static sluice_status find_pairs(mrg_twins *all, st_diff_pairs *pairs, sluice_error *err)
{
    const st_type_def *types = all->schema->types;
    bool recorded = false;
    for (uint32_t i = 0; i < 2 * all->schema->type_count && !recorded; i++)
        recorded = records_twins(mrg_shown_side(all->job, i % 2), types[i / 2].table);
    if (!recorded)
        return SLUICE_OK;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        if (may_move(all->schema, &types[i]))
            PF_TRY(find_differences(all, i, err));
    PF_TRY(find_classes(all, false, err));
    PF_TRY(find_classes(all, true, err));
    for (size_t i = 0; i < all->members.count; i++) {
        PF_TRY(add_pair(all, &all->members.items[i], pairs, err));
        PF_TRY(mrg_step(all->job, i, err));
    }
    PF_ARRAY_SORT(pairs, compare_pairs);
    return SLUICE_OK;
}

sluice_status co_pair_twins(st_snapshot *from, st_snapshot *to, st_watch watch, st_diff_pairs *pairs, sluice_error *err)
{
    mrg_job job = {.options = &(co_merge_options){.watch = watch}, .source.snapshot = from, .cast = to};
    mrg_twins all;
    sluice_status status = begin_twins(&job, &all, err);
    if (status == SLUICE_OK)
        status = find_pairs(&all, pairs, err);
    free_twins(&all);
    return status;
}

/* See merge_align.h. */
#include "adapters/merge/schema/merge_align.h"
#include "adapters/merge/base/merge_named.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/schema/merge_schema.h"
#include "store/fragment/row_block.h"
#include "store/labels/extra_scan.h"
#include "store/schema/equality.h"
#include "store/schema/large.h"
#include "store/schema/merge.h"
#include "store/state/workspace.h"
#include <stdio.h>

#define FRAGMENT_ROWS  65536u
#define FRAGMENT_BYTES (UINT64_C(8) << 20)

/* ---- rewriting rows ---- */

static bool must_stop(const mrg_job *job)
{
    return job->grown || job->result->conflicts_found > 0;
}

typedef struct writer {
    mrg_job *job;
    mrg_room room;
    st_table_reader *reader; /* of the row that was read last */
    mrg_element element;
    st_column_spec *specs;
    st_column_builder **builders;
    uint32_t count; /* without _row_id and _commit */
    uint64_t bytes, steps;
} writer;

/* The undone commit has moved values of this row, and so rewritten it without the properties that it dropped. If the row has been
 * deleted since, it gets them from the source, so that restoring them is no change. */
static sluice_status add_restored(writer *out, const mrg_move *move, const st_type_def *own, sluice_error *err)
{
    st_table_reader *target = NULL, *source = NULL;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;
    PF_TRY(mrg_side_reader(out->job, MRG_TARGET, move->from, &target, err));
    PF_TRY(st_reader_find_row(target, move->row_id, &found, &fragment, &position, err));
    if (found && !st_table_reader_row_is_dead(target, fragment, position))
        return SLUICE_OK;
    PF_TRY(mrg_side_reader(out->job, MRG_SOURCE, move->from, &source, err));
    PF_TRY(st_reader_find_row(source, move->row_id, &found, &fragment, &position, err));
    for (uint32_t i = 0; found && i < source->type->property_count; i++) {
        const st_property *property = &source->type->properties[i];
        if (!st_property_is_hidden(property) && st_type_find_property_id(own, property->id) < 0)
            PF_TRY(mrg_element_add_stored(&out->room, source, ST_PLACE(fragment, position), i, &out->element, err));
    }
    return SLUICE_OK;
}

static sluice_status add_respilled(writer *out, const mrg_move *move, st_table_reader *stored, sluice_error *err)
{
    bool has_any = false;
    for (size_t i = 0; i < move->respills->count; i++) {
        const mrg_respill *column = &move->respills->items[i];
        if (!st_row_set_contains(column->places, move->place))
            continue;
        has_any = true;
        PF_TRY(mrg_element_add_stored(&out->room, stored, move->place, column->property, &out->element, err));
    }
    return has_any && out->job->options->undo ? add_restored(out, move, stored->type, err) : SLUICE_OK;
}

static sluice_status read_row(writer *out, const mrg_move *move, sluice_error *err)
{
    st_table_reader *stored = NULL;
    pf_arena_reset(&out->room.arena);
    PF_TRY(mrg_step(out->job, out->steps++, err));
    PF_TRY(mrg_side_reader(out->job, move->side, move->from, &out->reader, err));
    if (move->displaced)
        PF_TRY(st_table_reader_get(mrg_stored_side(out->job, move->side), out->reader->table, &stored, err));
    PF_TRY(mrg_element_read(&out->room, out->reader, stored, move->place, &out->element, err));
    if (move->displaced)
        PF_TRY(add_respilled(out, move, stored, err));
    for (size_t i = out->element.count; i > 0 && out->element.items[i - 1].kind == MRG_TWIN; i--) {
        mrg_item *item = &out->element.items[i - 1];
        if (st_canonical_equal(item->name, (st_datum){&move->assumed, sizeof move->assumed}))
            memmove(item, item + 1, (out->element.count-- - i) * sizeof *item);
    }
    return move->token ? mrg_element_add_twin(&out->room, &out->element, move->token, err) : SLUICE_OK;
}

/* The side's own column for a property of the merged schema, if the row keeps its type; else -1. */
static int find_kept_column(const mrg_job *job, const mrg_move *move, uint32_t property)
{
    if (!move->keeps_types)
        return -1;
    const st_schema *schema = st_snapshot_view(mrg_stored_side(job, move->side))->schema;
    const st_type_def *type = &mrg_schema(job)->types[move->to], *own = st_schema_find_table(schema, type->table);
    int at = mrg_rival(mrg_schema(job), type, property, schema);
    if (at < 0)
        at = st_type_find_property_id(own, type->properties[property].id);
    return at >= 0 && !st_type_keeps_values(own->properties[at].type, type->properties[property].type) ? at : -1;
}

static sluice_status open_stored(const mrg_job *job, uint32_t side, const mrg_move *move, st_table_reader **ret_reader,
                                 sluice_error *err)
{
    return st_table_reader_get(mrg_stored_side(job, side), mrg_schema(job)->types[move->from].table, ret_reader, err);
}

/* Appends the values of the columns that keep their types, and takes them out of the element. */
static sluice_status put_kept_columns(writer *out, const mrg_move *move, sluice_error *err)
{
    const st_type_def *type = &mrg_schema(out->job)->types[move->to];
    const uint32_t ends = type->edge ? 2 : 0;
    mrg_element *element = &out->element;
    st_table_reader *stored = NULL;
    PF_TRY(open_stored(out->job, move->side, move, &stored, err));
    for (uint32_t i = 0; i < type->property_count; i++) {
        const int own = find_kept_column(out->job, move, i);
        st_row_key cell;
        if (own < 0)
            continue;
        PF_TRY(mrg_read_cell(stored, move->place, ends + (uint32_t)own, &cell, err));
        PF_TRY(st_append_from(out->builders[ends + i], cell.columns[0], cell.row, err));
        const mrg_item *item = mrg_element_find(element, MRG_PROPERTY, type->properties[i].name);
        if (!item)
            continue;
        const size_t at = (size_t)(item - element->items);
        out->bytes += item->value.length;
        memmove(element->items + at, item + 1, (--element->count - at) * sizeof *item);
    }
    return SLUICE_OK;
}

static sluice_status put_row(writer *out, const mrg_move *move, sluice_error *err)
{
    const st_type_def *type = &mrg_schema(out->job)->types[move->to];
    const uint32_t ends = type->edge ? 2 : 0;
    st_datum *cells = NULL;
    st_row_key end;
    pf_id commit;
    PF_TRY(read_row(out, move, err));
    if (move->keeps_types)
        PF_TRY(put_kept_columns(out, move, err));
    PF_TRY(mrg_element_cells(&out->room, &out->element, type, &cells, err));
    if (st_has_generated_key(type))
        cells[type->key[0]] = (st_datum){&move->id, sizeof move->id};
    for (uint32_t i = 0; i < ends; i++) {
        st_column_builder *builder = out->builders[move->reversed ? 1 - i : i];
        PF_TRY(mrg_read_cell(out->reader, move->place, i, &end, err));
        PF_TRY(move->rewired[i] ? st_append_datum(builder, (st_datum){&move->ends[i], sizeof *move->ends}, err)
                                : st_append_from(builder, end.columns[0], end.row, err));
    }
    for (uint32_t i = 0; i < type->property_count; i++) {
        if (find_kept_column(out->job, move, i) < 0)
            PF_TRY(st_append_datum(out->builders[ends + i], cells[i], err));
        out->bytes += cells[i].length;
    }
    PF_TRY(mrg_row_commit(out->reader, move->place, &commit, err));
    PF_TRY(st_append_u64(out->builders[out->count], move->row_id, err));
    return st_append_bytes(out->builders[out->count + 1], commit.bytes, sizeof commit.bytes, err);
}

static sluice_status show_fragment(writer *out, const mrg_move *first, size_t rows, sluice_error *err)
{
    st_edit_add add = {
        .fragment = {.rows = rows, .explicit_ids = true}, .low = first->row_id, .high = first[rows - 1].row_id};
    st_table_reader *reader = NULL;
    st_row_set *none = NULL;
    st_column *views;
    PF_TRY(mrg_side_reader(out->job, first->side, first->to, &reader, err));
    PF_TRY(PF_ARENA_NEW(&out->room.arena, views, (size_t)out->count + 2, err));
    for (uint32_t i = 0; i < out->count + 2; i++)
        st_builder_view(out->builders[i], &views[i]);
    (void)snprintf(add.fragment.name, sizeof add.fragment.name, MRG_ALIGNED "%u-%u.arrow", first->side,
                   reader->list.count);
    PF_TRY(st_schema_is_large(mrg_schema(out->job))
               ? st_row_block_encode(out->specs, views, out->count + 2, &add.fragment, err)
               : st_workspace_encode(out->job->graph, NULL, reader->table, out->specs, views, out->count + 2,
                                     &add.fragment, err));
    sluice_status status = st_row_set_new(&none, err);
    if (status == SLUICE_OK)
        status = st_reader_append(reader, &add, none, err);
    st_row_set_free(none);
    st_fragment_drop_content(&add.fragment);
    return status;
}

static sluice_status keep_types(writer *out, const mrg_move *move, sluice_error *err)
{
    st_table_reader *stored = NULL;
    PF_TRY(open_stored(out->job, move->side, move, &stored, err));
    const uint32_t ends = stored->type->edge ? 2 : 0;
    for (uint32_t i = ends; i < out->count; i++) {
        const int own = find_kept_column(out->job, move, i - ends);
        if (own >= 0)
            out->specs[i].type = stored->type->properties[own].type;
    }
    return SLUICE_OK;
}

static bool shares_fragment(const mrg_move *one, const mrg_move *two)
{
    return one->side == two->side && one->to == two->to && one->keeps_types == two->keeps_types;
}

/* Of the first of these rows. */
static sluice_status write_fragment(writer *out, const mrg_move *first, size_t count, size_t *ret_rows,
                                    sluice_error *err)
{
    size_t rows = 0;
    sluice_status status;
    PF_GOTO(status, done,
            mrg_copy_specs(out->job, &mrg_schema(out->job)->types[first->to], &out->specs, &out->count, err));
    if (first->keeps_types)
        PF_GOTO(status, done, keep_types(out, first, err));
    PF_GOTO(status, done, PF_NEW(out->builders, (size_t)out->count + 2, err));
    for (uint32_t i = 0; i < out->count + 2; i++)
        PF_GOTO(status, done, st_column_builder_new(&out->specs[i], &out->builders[i], err));
    for (out->bytes = 0;
         rows < count && rows < FRAGMENT_ROWS && out->bytes < FRAGMENT_BYTES && shares_fragment(first, &first[rows]);
         rows++)
        PF_GOTO(status, done, put_row(out, &first[rows], err));
    *ret_rows = rows;
    status = show_fragment(out, first, rows, err);
done:
    for (uint32_t i = 0; out->builders && i < out->count + 2; i++)
        st_column_builder_free(out->builders[i]);
    free(out->builders);
    st_type_columns_free(out->specs, out->count);
    out->builders = NULL;
    out->specs = NULL;
    return status;
}

/* It can still be read by its place. */
static sluice_status hide_row(mrg_job *job, const mrg_move *move, sluice_error *err)
{
    st_table_reader *reader = NULL;
    const uint32_t fragment = (uint32_t)(move->place >> 32);
    PF_ASSERT(move->side != MRG_TARGET);
    PF_TRY(mrg_cast_side(job, move->side, err));
    job->aligned = mrg_shown_side(job, move->side)->rewritten = true;
    PF_TRY(mrg_side_reader(job, move->side, move->from, &reader, err));
    PF_ASSERT(!st_table_reader_row_is_dead(reader, fragment, (uint32_t)move->place));
    if (!reader->list.dead[fragment])
        PF_TRY(st_row_set_new(&reader->list.dead[fragment], err));
    reader->list.dead_count[fragment]++;
    return st_row_set_add(reader->list.dead[fragment], (uint32_t)move->place, err);
}

static int compare_moves(const void *a, const void *b)
{
    const mrg_move *one = a, *two = b;
    if (one->side != two->side)
        return pf_compare_u32(&one->side, &two->side);
    if (one->to != two->to)
        return pf_compare_u32(&one->to, &two->to);
    if (one->keeps_types != two->keeps_types)
        return one->keeps_types ? 1 : -1;
    return pf_compare_u64(&one->row_id, &two->row_id);
}

/* Has the base every column of the source's row that needs a conversion, with the same type? */
static bool has_kept_columns(const mrg_job *job, const mrg_move *move, const st_type_def *source,
                             const st_type_def *base)
{
    for (uint32_t i = 0; i < mrg_schema(job)->types[move->to].property_count; i++) {
        const int own = find_kept_column(job, move, i);
        if (own < 0)
            continue;
        const int old = base ? st_type_find_property_id(base, source->properties[own].id) : -1;
        if (old < 0 || base->properties[old].type != source->properties[own].type)
            return false;
    }
    return true;
}

/* Has each merge base this version of the source's row, with those columns? */
static sluice_status is_unchanged(const mrg_job *job, const mrg_move *move, bool *ret_is, sluice_error *err)
{
    st_table_reader *source = NULL, *base = NULL;
    pf_id ours, before;
    PF_TRY(open_stored(job, MRG_SOURCE, move, &source, err));
    PF_TRY(mrg_row_commit(source, move->place, &ours, err));
    *ret_is = false;
    for (uint32_t side = MRG_ANCESTORS; side < MRG_ANCESTORS + job->base_count; side++) {
        const st_schema *schema = st_snapshot_view(mrg_stored_side(job, side))->schema;
        uint32_t fragment = 0;
        uint64_t position = 0;
        bool found = false;
        if (!has_kept_columns(job, move, source->type, st_schema_find_table(schema, source->table)))
            return SLUICE_OK;
        PF_TRY(open_stored(job, side, move, &base, err));
        PF_TRY(st_reader_find_row(base, move->row_id, &found, &fragment, &position, err));
        if (!found || st_table_reader_row_is_dead(base, fragment, position))
            return SLUICE_OK;
        PF_TRY(mrg_row_commit(base, ST_PLACE(fragment, position), &before, err));
        if (!pf_id_equal(&ours, &before))
            return SLUICE_OK;
    }
    *ret_is = true;
    return SLUICE_OK;
}

/* Invariant 5. */
static sluice_status keep_or_report(writer *out, mrg_move *move, const mrg_item *inexact, sluice_error *err)
{
    bool may_keep = move->side >= MRG_ANCESTORS;
    move->keeps_types = out->job->retyped = true;
    if (!may_keep)
        PF_TRY(is_unchanged(out->job, move, &may_keep, err));
    if (may_keep)
        return SLUICE_OK;
    return mrg_report_inexact(out->job, out->reader, move->place, inexact->name.bytes, inexact->type, inexact->value,
                              err);
}

static sluice_status fit_row(writer *out, mrg_move *move, sluice_error *err)
{
    mrg_job *job = out->job;
    const st_type_def *type = &mrg_schema(job)->types[move->to];
    const bool may_spill = !move->displaced || mrg_schema(job)->open || st_type_spills(type);
    for (size_t i = 0; i < out->element.count && !may_spill; i++) {
        const mrg_item *item = &out->element.items[i];
        bool fits = true;
        if (item->kind == MRG_PROPERTY)
            PF_TRY(mrg_item_fits(&out->room, item, mrg_schema(job), type, &fits, err));
        if (!fits)
            return keep_or_report(out, move, item, err);
    }
    return mrg_element_fit(job, &out->room, &out->element, type, err);
}

static sluice_status move_rows(mrg_job *job, mrg_moves *moves, sluice_error *err)
{
    writer out = {.job = job, .room = {.job = job, .hides_remains = job->revives, .aligning = job}};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < moves->count; i++) {
        mrg_move *move = &moves->items[i];
        PF_GOTO(status, done, hide_row(job, move, err));
        const bool keeps_cells = move->from == move->to && !move->displaced && !move->token;
        if (keeps_cells && !job->retyped) /* an ancestor's value may not convert */
            continue;
        PF_GOTO(status, done, read_row(&out, move, err));
        PF_GOTO(status, done, fit_row(&out, move, err));
    }
    PF_ARRAY_SORT(moves, compare_moves);
    for (size_t at = 0, rows = 0; at < moves->count && !must_stop(job); at += rows)
        PF_GOTO(status, done, write_fragment(&out, moves->items + at, moves->count - at, &rows, err));
done:
    moves->count = 0;
    mrg_room_free(&out.room);
    return status;
}

/* ---- displaced columns ---- */

static sluice_status add_place(void *places, uint32_t fragment, uint64_t position, uint64_t hash, sluice_error *err)
{
    (void)hash;
    return st_row_set_add(places, ST_PLACE(fragment, position), err);
}

sluice_status mrg_find_values(const mrg_job *job, st_table_reader *reader, uint32_t property, st_row_set *places,
                              sluice_error *err)
{
    const uint32_t column = property + (reader->type->edge ? 2 : 0);
    const st_hash_walk walk = {.reader = reader,
                               .columns = &column,
                               .column_count = 1,
                               .skips_nulls = true,
                               .row = add_place,
                               .context = places,
                               .watch = job->options->watch};
    return st_hash_rows(&walk, err);
}

/* Sets *found if the snapshot has spilled values under a former name of this property. */
static sluice_status find_former(const mrg_job *job, st_snapshot *snapshot, const st_type_def *type, const char *name,
                                 const char **found, sluice_error *err)
{
    const st_schema *own = st_snapshot_view(snapshot)->schema;
    const st_type_def *stored = st_schema_find_table(own, type->table);
    const char *former = mrg_name_in(mrg_schema(job), type, name, own);
    return strcmp(former, name) != 0 ? st_extra_search(snapshot, stored, former, found, NULL, err) : SLUICE_OK;
}

/* Has the side members to rename? Not if the target has any: the source's renames must then arrive as updates. */
static sluice_status has_renamed_members(mrg_job *job, uint32_t side, const st_type_def *type, const char *name,
                                         const char **ret_former, sluice_error *err)
{
    const char *found = NULL, *in_target = NULL;
    PF_TRY(find_former(job, mrg_stored_side(job, side), type, name, &found, err));
    for (uint32_t i = 0; i < type->property_count && found && !in_target; i++)
        PF_TRY(find_former(job, job->write->base, type, type->properties[i].name, &in_target, err));
    *ret_former = in_target ? NULL : found;
    if (*ret_former && side == MRG_SOURCE && job->rewritten[type - mrg_schema(job)->types])
        return mrg_schema_conflict(job, type->name, NULL, name,
                                   "one branch renamed it, the other one changed a key or type in its table", err);
    return SLUICE_OK;
}

/* The rows with a value in a displaced column, or with the remains of a dropped one in a column of the merged schema. */
static sluice_status find_displaced(mrg_job *job, uint32_t side, uint32_t index, st_row_set *places, sluice_error *err)
{
    const st_type_def *type = &mrg_schema(job)->types[index];
    const st_schema *own = st_snapshot_view(mrg_stored_side(job, side))->schema;
    for (uint32_t i = 0; i < type->property_count; i++) {
        const int rival = mrg_rival(mrg_schema(job), type, i, own);
        st_table_reader *stored = NULL, *shown = NULL;
        const char *renamed = NULL;
        if (mrg_schema(job)->open)
            PF_TRY(has_renamed_members(job, side, type, type->properties[i].name, &renamed, err));
        const bool revived = job->revives && st_property_has_remains(&type->properties[i], own) &&
                             st_schema_find_table(own, type->table);
        if (rival < 0 && !renamed && !revived)
            continue;
        PF_TRY(st_table_reader_get(mrg_stored_side(job, side), type->table, &stored, err));
        PF_TRY(mrg_side_reader(job, side, index, &shown, err));
        if (job->retyped && !st_table_list_same(&stored->list, &shown->list)) /* it shows another side's table */
            break;
        if (renamed)
            PF_TRY(st_extra_places(stored, renamed, job->options->watch, &places, err));
        if (rival >= 0)
            PF_TRY(mrg_find_values(job, stored, (uint32_t)rival, places, err));
        if (rival >= 0 || revived)
            PF_TRY(mrg_find_values(job, shown, i, places, err));
    }
    return SLUICE_OK;
}

static sluice_status add_displaced(mrg_job *job, mrg_move move, mrg_moves *moves, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_key key;
    PF_TRY(mrg_side_reader(job, move.side, move.from, &reader, err));
    PF_TRY(st_place_row_id(reader, move.place, &move.row_id, err));
    if (st_has_generated_key(reader->type)) {
        PF_TRY(mrg_read_cell(reader, move.place, (uint32_t)st_hidden_column(reader->type, ST_PROPERTY_ID), &key, err));
        move.id = ((const uint64_t *)key.columns[0]->values)[key.row];
    }
    PF_TRY(PF_ARRAY_PUSH(moves, err, move));
    return moves->count < FRAGMENT_ROWS ? SLUICE_OK : move_rows(job, moves, err);
}

static sluice_status align_columns(mrg_job *job, uint32_t side, uint32_t type, mrg_moves *moves, sluice_error *err)
{
    mrg_respills respills = {0};
    mrg_move move = {.side = side, .from = type, .to = type, .displaced = true, .respills = &respills};
    st_row_set *places = NULL;
    sluice_status status;

    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, find_displaced(job, side, type, places, err));
    if (side >= MRG_ANCESTORS)
        PF_GOTO(status, done, mrg_find_respills(job, side, &mrg_schema(job)->types[type], &respills, err));
    for (size_t i = 0; i < respills.count; i++)
        PF_GOTO(status, done, st_row_set_add_set(places, respills.items[i].places, err));
    for (st_row_iterator rows = {.set = places}; st_row_next(&rows, &move.place);)
        PF_GOTO(status, done, add_displaced(job, move, moves, err));
    status = move_rows(job, moves, err); /* they borrow `respills` */
done:
    for (size_t i = 0; i < respills.count; i++)
        st_row_set_free(respills.items[i].places);
    PF_ARRAY_FREE(&respills);
    st_row_set_free(places);
    return status;
}

/* ---- all sides ---- */

/* Grows the schema by the columns in which the moves record their tokens. */
static sluice_status add_twin_columns(mrg_job *job, const mrg_moves *moves, sluice_error *err)
{
    uint32_t last = UINT32_MAX;
    for (const mrg_move *move = moves->items; move && move < moves->items + moves->count; move++) {
        if (!move->token || move->to == last)
            continue;
        last = move->to;
        PF_TRY(mrg_need_hidden(job, &mrg_schema(job)->types[last], MRG_TWIN, err));
    }
    return SLUICE_OK;
}

static sluice_status align_all_columns(mrg_job *job, mrg_moves *moves, sluice_error *err)
{
    for (uint32_t side = MRG_SOURCE; mrg_stored_side(job, side); side++)
        for (uint32_t i = 0; i < mrg_schema(job)->type_count && mrg_shown_side(job, side)->recast; i++)
            PF_TRY(align_columns(job, side, i, moves, err));
    return SLUICE_OK;
}

/* The moves are empty before and after, unless they wait for their columns (invariant 4). */
static sluice_status align_once(mrg_job *job, mrg_moves *moves, sluice_error *err)
{
    PF_TRY(mrg_choose_rewritten(job, err));
    if (must_stop(job)) {
        moves->count = 0;
        return SLUICE_OK;
    }
    if (moves->count > 0)
        return move_rows(job, moves, err);
    PF_TRY(align_all_columns(job, moves, err));
    const bool shows_stored_rows = !job->aligned && !job->retyped && !job->revives;
    if (!must_stop(job))
        PF_TRY(mrg_find_twins(job, moves, err));
    if (shows_stored_rows && !must_stop(job)) {
        PF_TRY(add_twin_columns(job, moves, err));
        if (job->grown)
            return SLUICE_OK;
    }
    return move_rows(job, moves, err);
}

sluice_status mrg_align(mrg_job *job, sluice_error *err)
{
    mrg_moves moves = {0};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < job->options->pair_count && job->result->conflicts_found == 0; i++)
        PF_TRY(mrg_named_parse(mrg_schema(job), job->options->pairs[i], &(mrg_named){0}, err));
    while (status == SLUICE_OK && job->result->conflicts_found == 0) {
        status = align_once(job, &moves, err);
        if (status != SLUICE_OK || !job->grown || job->result->conflicts_found > 0)
            break;
        status = mrg_take_growth(job, err);
    }
    PF_ARRAY_FREE(&moves);
    return status;
}

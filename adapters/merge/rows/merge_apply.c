/*
 * Applying decided changes. Where many rows of one fragment of the source are taken, the target lists that fragment
 * without its other rows; they keep their commits and row ids. All other rows are copied: attached to the record if
 * they are few, else staged with their runs. A copy has the id of the target's row, or else of the source's, so a row
 * without a key is known by it on both sides from then on.
 *
 * Only a merge of over MRG_MANY_ROWS changed rows adopts fragments. It deletes the rows that they replace by row id.
 * A row that combines properties of both sides is always copied.
 */
#include "adapters/common/deletes.h"
#include "adapters/common/record_limits.h"
#include "adapters/common/unique_ids.h"
#include "adapters/merge/base/merge_convert.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include "store/fragment/row_block.h"
#include "store/read/table_compression.h"
#include "store/schema/large.h"
#include "store/state/workspace.h"
#include "worker/sink/sink.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FRAGMENT_ROWS (UINT32_C(1) << 18)
#define BATCH_BYTES   (UINT64_C(8) << 20) /* of strings, at most */

/* ---- adopting ---- */

/* Runs name their unique tuple by its id, which must mean the same in the merged schema, now and later. */
bool mrg_keeps_unique_ids(const mrg_job *job, const st_type_def *merged)
{
    const st_type_def *source = st_schema_find_table(st_snapshot_view(job->source.snapshot)->schema, merged->table);
    bool same = source && source->next_unique <= merged->next_unique;
    for (uint32_t i = 0; same && i < merged->unique_count; i++)
        same = ad_shares_unique(merged, &merged->uniques[i], source);
    return same;
}

static bool is_adopted(const mrg_table *table, uint32_t fragment)
{
    return st_row_set_count_range(table->adopted, ST_PLACE(fragment, 0), ST_PLACE(1, 0)) > 0;
}

/* A fragment is not adopted for fewer than a quarter of MRG_MANY_ROWS rows, nor listed twice. */
bool mrg_adopts(const mrg_table *table, uint32_t fragment, uint64_t rows)
{
    const st_table_list *target = &table->target->list;
    if (!table->may_adopt || rows == 0 ||
        strncmp(table->source->list.fragments[fragment].fragment.name, MRG_ALIGNED, strlen(MRG_ALIGNED)) == 0)
        return false;
    if (is_adopted(table, fragment))
        return true;
    bool adopts = rows >= mrg_many_rows() / 4;
    for (uint32_t i = 0; adopts && i < target->count; i++)
        adopts = strcmp(target->fragments[i].fragment.name, table->source->list.fragments[fragment].fragment.name) != 0;
    return adopts;
}

static sluice_status adopt_fragment(mrg_table *table, uint32_t fragment, sluice_error *err)
{
    const st_edit_add *add = &table->source->list.fragments[fragment];
    st_row_set *taken = NULL, *dead = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_row_set_new(&taken, err));
    PF_GOTO(status, done, st_row_set_new(&dead, err));
    PF_GOTO(status, done, st_row_set_add_part(taken, 0, table->adopted, fragment, err));
    PF_GOTO(status, done, st_row_set_add_range(dead, 0, add->fragment.rows, err));
    PF_GOTO(status, done, st_row_set_remove_set(dead, taken, err));
    status = st_reader_append(table->merged, add, dead, err);
done:
    st_row_set_free(taken);
    st_row_set_free(dead);
    return status;
}

/* ---- copying ---- */

typedef struct copier {
    mrg_job *job;
    const mrg_block *block;
    mrg_table *table;
    st_row_cursor source, target, base;
    st_column_builder **builders;
    st_column *views;
    uint32_t count; /* of both */
    wk_sink *sink;
    st_converter converter;
} copier;

static sluice_status copy_row(copier *copy, const mrg_change *change, sluice_error *err)
{
    const mrg_table *table = copy->table;
    const pf_id *commit = &copy->job->write->delta.commit.id;
    const uint8_t *marks = mrg_marks(copy->block, change);
    if (change->source != ST_NOWHERE) /* else an undo keeps the row, and each marked cell is a blend */
        PF_TRY(st_row_cursor_move(&copy->source, change->source, err));
    st_row_cursor *target = change->is_shared ? &copy->base : &copy->target;
    if (change->action == MRG_COMBINE)
        PF_TRY(st_row_cursor_move(target, mrg_target_row(copy->block, change).place, err));
    for (uint32_t i = 0; i < table->count; i++) {
        bool ours = change->action == MRG_COMBINE && (i < table->ends || !st_bit(marks, i - table->ends));
        const st_row_cursor *from = ours ? target : &copy->source;
        const mrg_blend *blend = change->action == MRG_COMBINE ? change->blends : NULL;
        while (blend && blend->column != i)
            blend = blend->next;
        if (blend)
            PF_TRY(st_append_datum(copy->builders[i], blend->value, err));
        else if (mrg_reads_column(copy->job, table, i, from->columns[i].type))
            PF_TRY(st_append_from(copy->builders[i], &from->columns[i], from->row, err));
        else
            PF_TRY(mrg_append_converted(&copy->converter, copy->builders[i], &from->columns[i], from->row, err));
    }
    PF_TRY(st_append_u64(copy->builders[table->count], change->id, err));
    return st_append_bytes(copy->builders[table->count + 1], commit->bytes, sizeof commit->bytes, err);
}

static uint64_t string_bytes(const copier *copy)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < copy->table->count; i++) {
        const st_column_builder *builder = copy->builders[i];
        bytes += builder->data_length;
        for (uint32_t k = 0; k < builder->child_count; k++)
            bytes += builder->children[k].data_length;
    }
    return bytes;
}

/* Makes `views` a batch of the first of these rows. */
static sluice_status fill_batch(copier *copy, const mrg_change *changes, uint32_t count, uint32_t *ret_rows,
                                sluice_error *err)
{
    uint32_t rows = 0;
    for (uint32_t i = 0; i < copy->count; i++)
        st_builder_truncate(copy->builders[i], 0);
    for (; rows < count && rows < WK_SINK_ROWS && string_bytes(copy) < BATCH_BYTES; rows++)
        PF_TRY(copy_row(copy, &changes[rows], err));
    for (uint32_t i = 0; i < copy->count; i++)
        st_builder_view(copy->builders[i], &copy->views[i]);
    st_row_cursor_close(&copy->source);
    st_row_cursor_close(&copy->target);
    st_row_cursor_close(&copy->base);
    *ret_rows = rows;
    return st_watch_step(copy->job->options->watch, rows, err);
}

/* Leaves `add` empty if the batch is too large for the record. */
static sluice_status attach(copier *copy, uint32_t rows, st_edit_add *add, sluice_error *err)
{
    mrg_job *job = copy->job;
    const st_edit *written = &copy->table->written;
    const uint64_t *ids = copy->views[copy->table->count].values;
    char id[PF_ID_TEXT];
    uint64_t own = 0;
    *add = (st_edit_add){.fragment = {.rows = rows, .explicit_ids = true}, .low = ids[0], .high = ids[rows - 1]};
    pf_id_text(&job->write->delta.commit.id, id);
    (void)snprintf(add->fragment.name, sizeof add->fragment.name, "%s-%u.arrow", id, (unsigned)job->fragments++);
    PF_TRY(st_schema_is_large(mrg_schema(job))
               ? st_row_block_encode(copy->table->specs, copy->views, copy->count, &add->fragment, err)
               : st_workspace_encode(job->graph, NULL, copy->table->type->table, copy->table->specs, copy->views,
                                     copy->count, &add->fragment, err));
    for (uint32_t i = 0; i < written->add_count; i++)
        own += written->adds[i].fragment.bytes;
    const uint64_t all = job->attached_bytes + ad_record_cost(mrg_schema(job), add->fragment.bytes);
    if (ad_fits_record(own, all)) {
        job->attached_bytes = all;
    } else {
        st_fragment_drop_content(&add->fragment);
        *add = (st_edit_add){0};
    }
    return SLUICE_OK;
}

static sluice_status open_sink(copier *copy, uint32_t rows, sluice_error *err)
{
    mrg_job *job = copy->job;
    char id[PF_ID_TEXT];
    PF_TRY(mrg_begin_staging(job, err));
    wk_sink_setup setup = {.volume = st_graph_volume(job->graph),
                           .schema = st_snapshot_view(job->merged)->schema,
                           .type = copy->table->type,
                           .specs = copy->table->specs,
                           .count = copy->count,
                           .expected = rows,
                           .number = ((uint64_t)job->write->plan_number << 24) + WK_SINK_NAMES * job->fragments++};
    pf_id_text(&job->write->attempt->id, id);
    (void)snprintf(setup.prefix, sizeof setup.prefix, "%s-", id);
    wk_sink_close(copy->sink);
    copy->sink = NULL;
    for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++) /* the target's setting, or else the source's */
        PF_TRY(st_table_compression(mrg_shown_side(job, side), setup.type->table, &setup.compression, err));
    return wk_sink_open(&setup, &copy->sink, err);
}

static sluice_status write_fragment(copier *copy, const mrg_change *changes, uint32_t count, sluice_error *err)
{
    st_edit *written = &copy->table->written;
    uint32_t rows = 0;
    PF_TRY(PF_APPEND(written->adds, written->add_count, err, (st_edit_add){0}));
    st_edit_add *add = &written->adds[written->add_count - 1];
    PF_TRY(fill_batch(copy, changes, count, &rows, err));
    if (!copy->job->stages && rows == count && ad_may_attach(rows, st_row_set_count(copy->table->gone)))
        PF_TRY(attach(copy, rows, add, err));
    if (add->fragment.rows > 0)
        return SLUICE_OK;
    PF_TRY(open_sink(copy, count, err));
    for (uint32_t done = rows;; done += rows) {
        PF_TRY(wk_sink_write(copy->sink, copy->views, rows, err));
        if (done == count)
            return wk_sink_finish(copy->sink, add, err);
        PF_TRY(fill_batch(copy, changes + done, count - done, &rows, err));
    }
}

static int by_id(const void *a, const void *b)
{
    const mrg_change *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

/* Of the block's first `count` changes. */
static sluice_status copy_rows(mrg_job *job, mrg_block *block, uint32_t count, sluice_error *err)
{
    mrg_table *table = block->table;
    copier copy = {.job = job,
                   .block = block,
                   .table = table,
                   .source.reader = table->source,
                   .target.reader = table->target,
                   .base.reader = block->base,
                   .count = table->count + 2};
    uint32_t sorted = 1;
    while (sorted < count && block->changes[sorted - 1].id < block->changes[sorted].id)
        sorted++;
    if (sorted < count)
        qsort(block->changes, count, sizeof *block->changes, by_id);
    copy.builders = calloc(copy.count, sizeof(st_column_builder *));
    copy.views = calloc(copy.count, sizeof *copy.views);
    sluice_status status = copy.builders && copy.views ? SLUICE_OK : pf_fail_memory(err);
    for (uint32_t i = 0; i < copy.count && status == SLUICE_OK; i++)
        status = st_column_builder_new(&table->specs[i], &copy.builders[i], err);
    for (uint32_t first = 0; first < count && status == SLUICE_OK; first += FRAGMENT_ROWS)
        status = write_fragment(&copy, block->changes + first,
                                count - first < FRAGMENT_ROWS ? count - first : FRAGMENT_ROWS, err);
    wk_sink_close(copy.sink);
    st_converter_free(&copy.converter);
    st_row_cursor_close(&copy.source);
    st_row_cursor_close(&copy.target);
    st_row_cursor_close(&copy.base);
    for (uint32_t i = 0; copy.builders && i < copy.count; i++)
        st_column_builder_free(copy.builders[i]);
    free(copy.builders);
    free(copy.views);
    return status;
}

/* ---- blocks and tables ---- */

static sluice_status note_copy(mrg_table *table, const mrg_change *change, sluice_error *err)
{
    if (change->base != ST_NOWHERE)
        PF_TRY(st_row_set_add(table->copied.from, change->base, err));
    if (change->source != ST_NOWHERE)
        PF_TRY(st_row_set_add(table->copied.to, change->source, err));
    return st_row_set_add(table->copied_ids, change->id, err);
}

/* Enters a change into the table's sets, and gives it the id of its merged row. */
static sluice_status note_change(mrg_job *job, const mrg_block *block, mrg_change *change, bool adopted,
                                 sluice_error *err)
{
    mrg_table *table = block->table;
    bool inserted = change->id == 0;
    if (!inserted)
        PF_TRY(st_row_set_add(table->gone, change->id, err));
    if (change->action == MRG_DELETE) {
        job->result->deleted++;
        return st_row_set_add(table->deleted, change->id, err);
    }
    if (adopted)
        PF_TRY(st_row_set_add(table->adopted, change->source, err));
    if (adopted || inserted)
        PF_TRY(st_place_row_id(table->source, change->source, &change->id, err));
    if (!adopted)
        PF_TRY(note_copy(table, change, err));
    if (inserted) {
        job->result->inserted++;
        return st_row_set_add(table->inserted, change->id, err);
    }
    job->result->updated++;
    table->combines |= change->action == MRG_COMBINE;
    for (uint32_t i = 0; i < table->type->property_count; i++)
        if (st_bit(mrg_marks(block, change), i))
            PF_TRY(st_row_set_add(table->updated[i], change->id, err));
    return SLUICE_OK;
}

sluice_status mrg_apply_block(mrg_job *job, mrg_block *block, sluice_error *err)
{
    mrg_change *changes = block->changes;
    uint32_t copies = 0;
    for (uint32_t at = 0, end = 0; at < block->count;) {
        uint32_t fragment = (uint32_t)(changes[at].source >> 32), taken = 0;
        for (; end < block->count && changes[end].source >> 32 == fragment; end++)
            taken += changes[end].action == MRG_TAKE;
        bool adopts = mrg_adopts(block->table, fragment, taken);
        for (; at < end; at++) {
            bool adopted = adopts && changes[at].action == MRG_TAKE;
            if (changes[at].action == MRG_KEEP)
                continue;
            PF_TRY(note_change(job, block, &changes[at], adopted, err));
            if (!adopted && changes[at].action != MRG_DELETE)
                changes[copies++] = changes[at];
        }
    }
    return copies > 0 ? copy_rows(job, block, copies, err) : SLUICE_OK;
}

sluice_status mrg_apply_table(mrg_job *job, mrg_table *table, sluice_error *err)
{
    st_row_set *none = NULL;
    table->whole = st_row_set_count(table->adopted) > 0;
    PF_TRY(st_table_reader_get(job->merged, table->type->table, &table->merged, err));
    PF_TRY(st_reader_hide(table->merged, table->gone, err));
    for (uint32_t i = 0; i < table->source->list.count; i++)
        if (is_adopted(table, i))
            PF_TRY(adopt_fragment(table, i, err));
    sluice_status status = st_row_set_new(&none, err);
    for (uint32_t i = 0; i < table->written.add_count && status == SLUICE_OK; i++)
        status = st_reader_append(table->merged, &table->written.adds[i], none, err);
    st_row_set_free(none);
    return status;
}

static sluice_status find_rows(const mrg_table *table, bool old, const uint32_t *properties, uint32_t count,
                               st_row_set **ret_places, sluice_error *err)
{
    st_table_reader *reader = old ? table->target : table->merged;
    uint32_t first = old ? 0 : table->target->list.count;
    PF_TRY(st_row_set_new(ret_places, err));
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(ad_row_places(reader, first, table->updated[properties[i]], *ret_places, err));
    return ad_row_places(reader, first, old ? table->deleted : table->inserted, *ret_places, err);
}

sluice_status mrg_new_rows(const mrg_table *table, const uint32_t *properties, uint32_t count, st_row_set **ret_places,
                           sluice_error *err)
{
    return find_rows(table, false, properties, count, ret_places, err);
}

sluice_status mrg_old_rows(const mrg_table *table, const uint32_t *properties, uint32_t count, st_row_set **ret_places,
                           sluice_error *err)
{
    return find_rows(table, true, properties, count, ret_places, err);
}

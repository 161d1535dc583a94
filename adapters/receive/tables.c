/*
 * Turns the frames of a received commit's tables into edits (store/transfer/transfer.h).
 *
 * A fragment is either a file of the origin, which is listed as it is, or a *block* of rows in the response. A few small blocks
 * stay attached to the edit. Others are merged into files with runs, as incremental compaction merges the rows of the log.
 */
#include "adapters/common/commit.h"
#include "adapters/receive/receive_job.h"
#include "platform/array.h"
#include "store/state/fold.h"
#include "store/state/list_edit.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ATTACHED_MAX 16u                  /* blocks that stay in an edit */
#define FILE_BYTES   (UINT64_C(32) << 20) /* of the blocks that become one file */

typedef struct table_plan {
    const received_commit *commit;
    co_write *write;
    const st_schema *schema;
    st_sent_table sent;
    st_row_set *deleted;
    st_table_list files, blocks;
    uint64_t block_bytes;
    bool blocks_have_dead_rows;
    st_table_list merged; /* the files that were made of blocks */
    bool may_stage;
} table_plan;

/* Prepares the plan for the table's first staged or placed file. */
static sluice_status begin_staging(table_plan *plan, sluice_error *err)
{
    if (plan->may_stage)
        return SLUICE_OK;
    PF_TRY(co_write_need_attempt(plan->write, err));
    plan->may_stage = true;
    return st_table_make_folders(st_graph_volume(plan->write->graph), plan->sent.table, err);
}

/* Moves the item's fragment and deleted rows into the list. The caller frees the item. */
static sluice_status append_item(st_table_list *list, st_item *item, sluice_error *err)
{
    PF_TRY(st_table_list_reserve(list, 1, err));
    st_table_list_adopt(list, item);
    return SLUICE_OK;
}

/* ---- blocks ---- */

static sluice_status list_blocks(table_plan *plan, st_list *list, sluice_error *err)
{
    for (uint32_t i = 0; i < plan->blocks.count; i++) {
        st_item item;
        PF_TRY(st_list_make_item(list, &plan->blocks.fragments[i], &plan->commit->sent.commit.id, &(uint64_t){0}, &item,
                                 err));
        item.dead = plan->blocks.dead[i];
        item.dead_count = plan->blocks.dead_count[i];
        plan->blocks.dead[i] = NULL;
        st_fragment_drop_content(&plan->blocks.fragments[i].fragment); /* the item has a copy */
        PF_TRY(st_list_append_item(list, &item, err));
    }
    st_table_list_cut(&plan->blocks, 0);
    plan->block_bytes = 0;
    plan->blocks_have_dead_rows = false;
    return SLUICE_OK;
}

static sluice_status merge_blocks(table_plan *plan, sluice_error *err)
{
    char plan_stem[AD_STEM], stem[AD_STEM + 12];
    st_list list = {0};
    st_fold fold = {0};
    sluice_status status;
    PF_TRY(begin_staging(plan, err));
    ad_commit_stem(plan->write, plan_stem);
    (void)snprintf(stem, sizeof stem, "%sr%x", plan_stem, (unsigned)plan->merged.count);
    PF_TRY(st_list_open(plan->write->graph, plan->sent.table, NULL, 0, &list, err));
    PF_GOTO(status, done, list_blocks(plan, &list, err));
    PF_GOTO(status, done, st_fold_move_rows(&list, plan->schema, &(st_merge_limits){0}, stem, &fold, err));
    for (uint32_t i = 0; i < fold.made.add_count; i++) {
        st_item item = {0};
        status = st_add_copy(&fold.made.adds[i], &item.add, err);
        if (status == SLUICE_OK)
            status = append_item(&plan->merged, &item, err);
        st_item_free(&item);
        if (status != SLUICE_OK)
            goto done;
    }
    status = receive_show_progress(plan->commit->job, err);
done:
    st_fold_free(&fold);
    st_list_free(&list);
    return status;
}

/* ---- frames ---- */

/* *ret_set stays NULL without such a frame. */
static sluice_status take_set(st_frames *frames, const char *name, uint64_t table, st_row_set **ret_set,
                              sluice_error *err)
{
    st_frame frame;
    PF_TRY(receive_take(frames, name, &frame, err));
    if (!frame.bytes)
        return SLUICE_OK;
    return st_deletion_decode(frame.bytes, (size_t)frame.size, table, "a received deletion set", ret_set, err);
}

/* Reads the frames that follow an add. */
static sluice_status complete_item(table_plan *plan, st_frames *frames, st_item *item, sluice_error *err)
{
    st_fragment_info *fragment = &item->add.fragment;
    st_frame rows;
    item->add.first_row_given = !fragment->explicit_ids;
    item->add.commit_given = !pf_id_is_nil(&item->add.commit);
    PF_TRY(receive_take(frames, "rows", &rows, err));
    PF_TRY(take_set(frames, "dead", plan->sent.table, &item->dead, err));
    item->dead_count = st_row_set_count(item->dead);
    if (item->dead_count >= fragment->rows || st_row_set_count_range(item->dead, 0, fragment->rows) != item->dead_count)
        return pf_fail(err, SLUICE_CORRUPT, "a transfer has deletions that do not fit their fragment");
    if (!fragment->attached)
        return rows.bytes ? receive_fail_order(err) : SLUICE_OK;
    if (!rows.bytes || rows.size != fragment->bytes || rows.size == 0)
        return receive_fail_order(err);
    PF_TRY(PF_RESIZE(fragment->content, (size_t)rows.size, err));
    memcpy(fragment->content, rows.bytes, (size_t)rows.size);
    plan->block_bytes += rows.size;
    plan->blocks_have_dead_rows |= item->dead_count > 0;
    return SLUICE_OK;
}

static sluice_status take_adds(table_plan *plan, st_frames *frames, sluice_error *err)
{
    for (;;) {
        st_item item = {0};
        bool found = false;
        PF_TRY(receive_take_document(frames, "add", st_sent_add_fields, &item.add, &found, err));
        if (!found)
            return SLUICE_OK;
        const receive_inspector *inspector = plan->commit->inspector;
        sluice_status status = complete_item(plan, frames, &item, err);
        if (status == SLUICE_OK && inspector)
            status = inspector->fragment(inspector->context, &item.add, item.dead, err);
        if (status == SLUICE_OK)
            status = append_item(item.add.fragment.attached ? &plan->blocks : &plan->files, &item, err);
        st_item_free(&item);
        PF_TRY(status);
        if (plan->block_bytes >= FILE_BYTES)
            PF_TRY(merge_blocks(plan, err));
    }
}

/* ---- the edit ---- */

/* A block has no checksum, so a damaged one must not reach the log. */
static sluice_status check_blocks(const table_plan *plan, sluice_error *err)
{
    for (uint32_t i = 0; i < plan->blocks.count; i++) {
        st_fragment *fragment = NULL;
        PF_TRY(st_fragment_open(st_graph_volume(plan->write->graph), plan->sent.table,
                                &plan->blocks.fragments[i].fragment, &fragment, err));
        const sluice_status status = st_fragment_verify(fragment, err);
        st_fragment_close(fragment);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status append_adds(st_edit *edit, const st_table_list *list, sluice_error *err)
{
    PF_TRY(PF_RESIZE(edit->adds, (size_t)edit->add_count + list->count + 1, err));
    for (uint32_t i = 0; i < list->count; i++) {
        PF_TRY(st_add_copy(&list->fragments[i], &edit->adds[edit->add_count], err));
        edit->add_count++;
    }
    return SLUICE_OK;
}

/* The caller frees the edit, also on failure. */
static sluice_status make_edit(table_plan *plan, st_edit *edit, sluice_error *err)
{
    char stem[AD_STEM];
    /* An edit with many files may become a file itself, which cannot have attachments. Nor can the intent of a push. */
    const bool keeps_blocks = !plan->commit->inspector &&
                              plan->blocks.count + plan->files.count + plan->merged.count <= ATTACHED_MAX &&
                              plan->block_bytes <= ST_PACK_BYTES && !plan->blocks_have_dead_rows;
    if (plan->blocks.count > 0 && !keeps_blocks)
        PF_TRY(merge_blocks(plan, err));
    PF_TRY(check_blocks(plan, err));
    if (plan->files.count > 0 || st_row_set_count(plan->deleted) > ST_LISTED_ROWS_MAX)
        PF_TRY(begin_staging(plan, err));
    if (plan->files.count > 0) {
        PF_TRY(receive_place_files(plan->commit->job, plan->write, plan->sent.table, &plan->files, err));
        ad_commit_stem(plan->write, stem);
        PF_TRY(st_edit_adopt(plan->write->graph, plan->sent.table, &plan->files, stem, edit, err));
    }
    edit->table = plan->sent.table;
    edit->replace = plan->sent.replace;
    edit->carried = plan->sent.carried;
    PF_TRY(append_adds(edit, &plan->merged, err));
    return append_adds(edit, &plan->blocks, err);
}

static uint64_t count_thin_rows(const st_table_list *list)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < list->count; i++)
        if (list->fragments[i].borrows.count > 0)
            rows += list->fragments[i].fragment.rows - list->dead_count[i];
    return rows;
}

static sluice_status plan_table(table_plan *plan, st_frames *frames, sluice_error *err)
{
    const uint64_t table = plan->sent.table;
    st_edit edit = {0};
    if (!st_schema_find_table(plan->schema, table) || ad_changes_have_table(&plan->write->delta.changes, table))
        return pf_fail(err, SLUICE_CORRUPT, "a transfer has a table twice, or one that its schema lacks");
    PF_TRY(take_set(frames, "delete", table, &plan->deleted, err));
    if (plan->commit->inspector)
        PF_TRY(plan->commit->inspector->table(plan->commit->inspector->context, &plan->sent, plan->deleted, err));
    PF_TRY(take_adds(plan, frames, err));
    if (plan->sent.carried > count_thin_rows(&plan->files))
        return pf_fail(err, SLUICE_CORRUPT, "a transfer has more carried rows than its thin fragments have");
    const sluice_status status = make_edit(plan, &edit, err);
    if (status != SLUICE_OK || (edit.add_count == 0 && !edit.replace && !plan->deleted)) {
        st_edit_free(&edit);
        return status;
    }
    PF_TRY(ad_commit_edit(plan->write, &edit, plan->deleted, err));
    return ad_commit_change_table(plan->write, table, err);
}

sluice_status receive_plan_tables(const received_commit *commit, co_write *write, const st_schema *schema,
                                  sluice_error *err)
{
    for (st_frames frames = commit->tables; frames.length > 0;) {
        table_plan plan = {.commit = commit, .write = write, .schema = schema};
        bool found = false;
        PF_TRY(receive_take_document(&frames, "table", st_sent_table_fields, &plan.sent, &found, err));
        const sluice_status status = found ? plan_table(&plan, &frames, err) : receive_fail_order(err);
        st_row_set_free(plan.deleted);
        st_table_list_free(&plan.files);
        st_table_list_free(&plan.blocks);
        st_table_list_free(&plan.merged);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

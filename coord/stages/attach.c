/* See attach.h. */
#include "coord/stages/attach.h"
#include "coord/files/objects.h"
#include "platform/array.h"
#include "platform/test_switch.h"
#include "store/fragment/row_block.h"
#include "store/graph/schemas.h"
#include "store/schema/large.h"
#include "store/state/fold.h"
#include <stdio.h>

/* An edit moves if it has at most EDIT_ROWS rows and ST_PACK_BYTES. By invariant 2 of attach.h, a load's edit
 * usually has at most the rows that its change set lists (LISTED_MAX in adapters/load/load_declare.c). */
#define EDIT_ROWS    2048u
#define RECORD_BYTES (UINT64_C(32) << 20) /* of all edits that move into one record */

typedef struct mover {
    const co_write *write;
    st_edit edit;   /* owns only its adds */
    uint64_t bytes; /* of the finished blocks; above ST_PACK_BYTES, the edit stays as it is */
    st_edit_add block;
    st_fragment *first; /* has the columns of the unfinished block; NULL: there is none */
    st_column_builder **builders;
    st_column *views;
} mover;

static bool is_own(const co_write *write, const st_edit_add *add)
{
    pf_id attempt;
    return !add->fragment.attached && add->borrows.count == 0 && co_attempt_of_name(add->fragment.name, &attempt) &&
           pf_id_equal(&attempt, &write->attempt->id);
}

static bool is_candidate(const co_write *write, const st_edit *edit)
{
    const st_changes *changes = &write->delta.changes;
    uint64_t rows = 0;
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (is_own(write, &edit->adds[i]))
            rows += edit->adds[i].fragment.bytes <= ST_ATTACHED_EDIT_MAX ? edit->adds[i].fragment.rows : EDIT_ROWS + 1;
    bool is = rows > 0 && rows <= EDIT_ROWS && edit->out_count == 0;
    for (uint32_t i = 0; is && i < changes->count; i++)
        for (uint32_t k = 0; k < changes->items[i].run_count; k++)
            is &= changes->items[i].runs[k].table != edit->table; /* invariant 2 */
    return is;
}

/* ---- blocks ---- */

static void drop_block(mover *m)
{
    for (uint32_t i = 0; m->builders && i < st_fragment_columns(m->first); i++)
        st_column_builder_free(m->builders[i]);
    free(m->builders);
    free(m->views);
    st_fragment_close(m->first);
    *m = (mover){m->write, m->edit, .bytes = m->bytes};
}

static sluice_status begin_block(mover *m, st_fragment *from, const st_edit_add *add, uint64_t position,
                                 sluice_error *err)
{
    char id[PF_ID_TEXT];
    st_fragment_hold(m->first = from);
    m->block = (st_edit_add){.fragment.explicit_ids = add->fragment.explicit_ids,
                             .first_row = add->first_row_given ? add->first_row + position : 0,
                             .first_row_given = add->first_row_given,
                             .commit = add->commit,
                             .commit_given = add->commit_given};
    pf_id_text(&m->write->delta.commit.id, id);
    (void)snprintf(m->block.fragment.name, sizeof m->block.fragment.name, "%s-b%u.arrow", id, m->edit.add_count);
    PF_TRY(PF_NEW(m->builders, st_fragment_columns(from) + 1, err));
    for (uint32_t i = 0; i < st_fragment_columns(from); i++)
        PF_TRY(st_column_builder_new(st_fragment_spec(from, i), &m->builders[i], err));
    return PF_NEW(m->views, st_fragment_columns(from) + 1, err);
}

static sluice_status end_block(mover *m, sluice_error *err)
{
    if (!m->first)
        return SLUICE_OK;
    const uint32_t count = st_fragment_columns(m->first);
    for (uint32_t i = 0; i < count; i++)
        st_builder_view(m->builders[i], &m->views[i]);
    PF_TRY(PF_APPEND(m->edit.adds, m->edit.add_count, err, m->block));
    st_fragment_info *info = &m->edit.adds[m->edit.add_count - 1].fragment;
    PF_TRY(st_row_block_encode(count > 0 ? st_fragment_spec(m->first, 0) : NULL, m->views, count, info, err));
    m->bytes += info->bytes;
    drop_block(m);
    return SLUICE_OK;
}

/* Are its row ids and its commit bound in stage G? */
static bool is_new(const st_edit_add *add)
{
    return !add->fragment.explicit_ids && !add->first_row_given && !add->commit_given;
}

static bool continues_block(const mover *m, const st_fragment *from, const st_edit_add *add)
{
    bool does =
        m->first && is_new(&m->block) && is_new(add) && st_fragment_columns(from) == st_fragment_columns(m->first);
    for (uint32_t i = 0; does && i < st_fragment_columns(from); i++) {
        const st_column_spec *a = st_fragment_spec(from, i), *b = st_fragment_spec(m->first, i);
        does = a->property == b->property && a->type == b->type && a->nullable == b->nullable;
    }
    return does;
}

static sluice_status move_row(mover *m, st_fragment *from, const st_edit_add *add, uint64_t position, sluice_error *err)
{
    uint32_t batch = 0;
    uint64_t row = 0;
    if (!m->first)
        PF_TRY(begin_block(m, from, add, position, err));
    st_fragment_locate(from, position, &batch, &row);
    for (uint32_t i = 0; i < st_fragment_columns(from); i++) {
        PF_TRY(st_fragment_column(from, batch, i, &m->views[i], err));
        PF_TRY(st_append_from(m->builders[i], &m->views[i], row, err));
        if (m->builders[i]->data_length > ST_PACK_BYTES) /* the file may be compressed */
            m->bytes += m->builders[i]->data_length;
    }
    m->block.fragment.rows++;
    return SLUICE_OK;
}

static sluice_status move_fragment(mover *m, const st_edit_add *add, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(m->write->graph);
    st_fragment *from = NULL;
    st_row_set *dead = NULL;
    if (!is_own(m->write, add)) {
        PF_TRY(end_block(m, err));
        PF_TRY(PF_APPEND(m->edit.adds, m->edit.add_count, err, (st_edit_add){0}));
        return st_add_copy(add, &m->edit.adds[m->edit.add_count - 1], err);
    }
    PF_TRY(st_fragment_open(volume, m->edit.table, &add->fragment, &from, err));
    sluice_status status =
        add->dead.present ? st_deletion_read(volume, m->edit.table, &add->dead, &dead, err) : SLUICE_OK;
    if (status == SLUICE_OK && !continues_block(m, from, add))
        status = end_block(m, err);
    for (uint64_t at = 0; at < add->fragment.rows && m->bytes <= ST_PACK_BYTES && status == SLUICE_OK; at++)
        if (!st_row_set_contains(dead, at))
            status = move_row(m, from, add, at, err);
        else if (add->first_row_given) /* such ids are consecutive */
            status = end_block(m, err);
    st_row_set_free(dead);
    st_fragment_close(from);
    return status;
}

/* ---- edits ---- */

static sluice_status attach_edit(co_write *write, struct st_delta_edit *at, uint64_t *record_bytes, sluice_error *err)
{
    mover m = {write, .edit = at->edit};
    pf_buffer text = {0};
    sluice_status status;
    m.edit.adds = NULL;
    m.edit.add_count = 0;
    for (uint32_t i = 0; i < at->edit.add_count && m.bytes <= ST_PACK_BYTES; i++)
        PF_GOTO(status, done, move_fragment(&m, &at->edit.adds[i], err));
    PF_GOTO(status, done, end_block(&m, err));
    PF_GOTO(status, done, st_edit_encode(&m.edit, &text, err));
    if (m.edit.add_count > 0 && m.bytes <= ST_PACK_BYTES && text.length <= ST_ATTACHED_EDIT_MAX) {
        const st_edit staged = at->edit;
        *at = (struct st_delta_edit){m.edit, .digest = pf_sha256_of(text.data, text.length)};
        m.edit = staged;
        *record_bytes += m.bytes + text.length;
        write->attempt->litter = true;
    }
done:
    drop_block(&m);
    st_edit_free(&(st_edit){.adds = m.edit.adds, .add_count = m.edit.add_count});
    pf_buffer_free(&text);
    return status;
}

sluice_status co_write_attach_small(co_write *write, sluice_error *err)
{
    st_delta *delta = &write->delta;
    st_schema *after = NULL;
    uint64_t bytes = 0;
    if (!write->attempt || delta->in_rows || pf_test_switch("SLUICE_NO_ATTACH", 0))
        return SLUICE_OK;
    if (st_delta_changes_schema(delta))
        PF_TRY(st_graph_fetch_new_schema(write->graph, &delta->new_schema, &after, err));
    const bool is_large = st_schema_is_large(after ? after : st_snapshot_view(write->base)->schema);
    st_schema_free(after);
    for (uint32_t i = 0; is_large && i < delta->edit_count && bytes < RECORD_BYTES; i++)
        if (is_candidate(write, &delta->edits[i].edit))
            PF_TRY(attach_edit(write, &delta->edits[i], &bytes, err));
    return SLUICE_OK;
}

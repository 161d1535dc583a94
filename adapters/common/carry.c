/* See carry.h. */
#include "adapters/common/carry.h"
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "adapters/common/redo.h"
#include "store/state/codec.h"
#include <stdio.h>

sluice_status ad_carry_write_dead(const co_write *write, uint64_t table, const st_row_set *dead, st_edit_add *add,
                                  sluice_error *err)
{
    char name[sizeof add->dead.name];
    const int length = snprintf(name, sizeof name, "%.*s-g%x.dead", (int)strcspn(add->fragment.name, "."),
                                add->fragment.name, (unsigned)write->plan_number);

    PF_ALWAYS(length > 0 && (size_t)length < sizeof name);
    return st_deletion_write(st_graph_volume(write->graph), table, name, dead, &add->dead, err);
}

static sluice_status add_live_ids(st_table_reader *reader, uint32_t source, st_row_set *ids, sluice_error *err)
{
    const st_edit_add *add = &reader->list.fragments[source];
    st_row_set *live = NULL, *dead = NULL;
    sluice_status status;

    if (!add->fragment.explicit_ids && st_row_set_count(reader->list.dead[source]) == 0)
        return st_row_set_add_range(ids, add->first_row, add->fragment.rows, err);
    PF_GOTO(status, done, st_row_set_new(&live, err));
    PF_GOTO(status, done, st_row_set_new(&dead, err));
    PF_GOTO(status, done, st_row_set_add_range(live, ST_PLACE(source, 0), add->fragment.rows, err));
    if (reader->list.dead[source])
        PF_GOTO(status, done, st_row_set_add_part(dead, source, reader->list.dead[source], 0, err));
    PF_GOTO(status, done, st_row_set_remove_set(live, dead, err));
    status = ad_row_ids(reader, live, ids, err);
done:
    st_row_set_free(live);
    st_row_set_free(dead);
    return status;
}

/* Invariant 2. Rows without a key have no run that could name them. */
static sluice_status read_carried(co_write *write, const ad_carry *carry, sluice_error *err)
{
    const ad_keys keys = {.type = carry->type, .use = ST_RUN_KEY, .fragments = &carry->thin, .fragment_count = 1};

    return carry->type->key_count > 0 ? ad_commit_read(write, CO_READ_ROW, &keys, err)
                                      : ad_commit_read_table(write, CO_READ_WHOLE_TABLE, carry->type->table, err);
}

sluice_status ad_carry_add(co_write *write, const ad_carry *carry, st_edit *edit, st_row_set *deleted,
                           sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *dead = NULL;
    sluice_status status;

    PF_TRY(st_table_reader_get(write->base, carry->type->table, &reader, err));
    PF_ALWAYS(carry->source < reader->list.count &&
              reader->list.fragments[carry->source].fragment.rows == carry->thin->fragment.rows);
    PF_TRY(st_row_set_new(&dead, err));
    st_edit_add *add = &edit->adds[edit->add_count++];
    PF_GOTO(status, done, st_add_copy(carry->thin, add, err));
    if (reader->list.dead[carry->source])
        PF_GOTO(status, done, st_row_set_add_set(dead, reader->list.dead[carry->source], err));
    if (carry->removed)
        PF_GOTO(status, done, st_row_set_add_part(dead, 0, carry->removed, carry->source, err));
    if (st_row_set_count(dead) > 0)
        PF_GOTO(status, done, ad_carry_write_dead(write, carry->type->table, dead, add, err));
    const uint64_t live = add->fragment.rows - st_row_set_count(dead);
    PF_ALWAYS(carry->changed > 0 && carry->changed <= live);
    edit->carried += live - carry->changed;
    if (live > carry->changed)
        PF_GOTO(status, done, read_carried(write, carry, err));
    ad_redo_read_purges(write);
    status = add_live_ids(reader, carry->source, deleted, err);
done:
    st_row_set_free(dead);
    return status;
}

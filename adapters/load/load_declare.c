/*
 * See load_declare.h. Endpoints that are nodes of the load itself are declared like any others: nobody can delete a node
 * that is not committed, so they conflict with nothing.
 */
#include "adapters/common/carry.h"
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "adapters/load/load_borrow.h"
#include "adapters/load/load_mode.h"
#include "store/arrow/bits.h"
#include "store/state/codec.h" /* st_add_copy */
#include <inttypes.h>
#include <stdio.h>

#define LISTED_MAX 256u /* hashes of a set that are listed rather than named by runs */

/* ---- the fragments of a type ---- */

enum { NEW_ROWS = 1, UPDATED_ROWS = 2, DEAD_ROWS = 4 /* also fragments without a live row */ };
#define LIVE_ROWS (NEW_ROWS | UPDATED_ROWS)
#define ALL_ROWS  (LIVE_ROWS | DEAD_ROWS)

static uint64_t live_rows(const wk_catalogue *rows, uint32_t item)
{
    return rows->items[item].add.fragment.rows - load_row_sets_count(rows->dead, item);
}

static bool is_chosen(const wk_catalogue *rows, uint32_t item, const st_type_def *type, unsigned which)
{
    return rows->items[item].table == type->table && (which & (rows->items[item].updates ? UPDATED_ROWS : NEW_ROWS)) &&
           ((which & DEAD_ROWS) || live_rows(rows, item) > 0);
}

/* The keys of the chosen fragments; they last as long as the plan. Without any fragment, sets are declared empty. */
static sluice_status choose(co_write *write, const wk_catalogue *rows, const st_type_def *type, unsigned which,
                            ad_keys *ret_keys, sluice_error *err)
{
    static const st_edit_add empty;
    const st_edit_add **fragments = NULL;
    uint32_t count = 0;

    for (uint32_t i = 0; i < rows->count; i++)
        count += is_chosen(rows, i, type, which);
    PF_TRY(PF_ARENA_NEW(&write->arena, fragments, (size_t)count + 1, err));
    *ret_keys = (ad_keys){.type = type,
                          .use = ST_RUN_KEY,
                          .listed_max = LISTED_MAX,
                          .fragments = fragments,
                          .fragment_count = count ? count : 1};
    fragments[0] = &empty;
    for (uint32_t i = 0; i < rows->count; i++)
        if (is_chosen(rows, i, type, which))
            *fragments++ = &rows->items[i].add;
    return SLUICE_OK;
}

/* The other values of the same fragments. */
static ad_keys values(ad_keys keys, const wk_run_plan *plan)
{
    keys.use = plan->use;
    keys.unique = plan->unique;
    return keys;
}

/* ---- edits ---- */

static sluice_status share_gate(co_write *write, const st_type_def *type, sluice_error *err)
{
    return type ? ad_gate_table(write, type->table, false, err) : SLUICE_OK;
}

static sluice_status commit_edit(const load_job *job, const st_type_def *type, st_edit *edit, const st_row_set *deleted,
                                 co_write *write, sluice_error *err)
{
    const st_type_def *types = job->payload.schema->types;

    PF_TRY(ad_commit_edit(write, edit, deleted, err));
    PF_TRY(share_gate(write, type, err));
    PF_TRY(share_gate(write, type->edge ? &types[type->from] : NULL, err));
    return share_gate(write, type->edge ? &types[type->to] : NULL, err);
}

typedef struct leaving {       /* the rows that an edit deletes; zeroed: none */
    st_row_set *ids;           /* adding a thin fragment adds the rows that it carries */
    const st_row_set *removed; /* the places of those that it does not add again */
} leaving;

/* Dead rows go into a deletion file. */
static sluice_status add_fragments(const load_job *job, const st_type_def *type, leaving old, st_edit *edit,
                                   co_write *write, sluice_error *err)
{
    const wk_catalogue *rows = job->plan.added;
    char stem[AD_STEM], name[AD_STEM + 24];
    uint32_t count = 0;
    bool dead = false;

    ad_commit_stem(write, stem);
    for (uint32_t i = 0; i < rows->count; i++)
        count += is_chosen(rows, i, type, LIVE_ROWS);
    PF_TRY(PF_NEW(edit->adds, count, err));
    for (uint32_t i = 0; i < rows->count; i++) {
        if (!is_chosen(rows, i, type, LIVE_ROWS))
            continue;
        *(rows->items[i].updates ? &write->delta.commit.updated : &write->delta.commit.inserted) += live_rows(rows, i);
        st_edit_add *add = &edit->adds[edit->add_count];
        if (wk_is_thin(&rows->items[i])) {
            const ad_carry carry = {type, load_borrow_source(job, i)->fragment, &rows->items[i].add, old.removed,
                                    live_rows(rows, i)};
            PF_TRY(ad_carry_add(write, &carry, edit, old.ids, err));
            dead |= add->dead.present;
            continue;
        }
        edit->add_count++;
        PF_TRY(st_add_copy(&rows->items[i].add, add, err));
        if (live_rows(rows, i) == add->fragment.rows)
            continue;
        dead = true;
        if (add->dead.present) /* by a redo */
            continue;
        (void)snprintf(name, sizeof name, "%s-%u.dead", stem, i);
        PF_TRY(st_deletion_write(job->runner.spool.volume, type->table, name, rows->dead[i], &add->dead, err));
    }
    (void)snprintf(name, sizeof name, "tables/%" PRIu64 "/deletions", type->table);
    return dead ? pf_sync_dir(job->runner.spool.volume, name, err) : SLUICE_OK;
}

/* *ret_edited false: there is nothing to add, delete or replace. */
static sluice_status add_edit(const load_job *job, const st_type_def *type, bool replace, leaving old, co_write *write,
                              bool *ret_edited, sluice_error *err)
{
    st_edit edit = {.table = type->table, .replace = replace};
    sluice_status status = add_fragments(job, type, old, &edit, write, err);

    *ret_edited = status == SLUICE_OK && (edit.add_count > 0 || replace || st_row_set_count(old.ids) > 0);
    if (*ret_edited)
        return commit_edit(job, type, &edit, old.ids, write, err);
    st_edit_free(&edit);
    return status;
}

/* Declares all but the edit, which must delete `ids`. */
static sluice_status remove_rows(const st_type_def *type, const st_row_set *places, st_row_set *ids, co_write *write,
                                 sluice_error *err)
{
    st_table_reader *reader = NULL;

    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(write->base, type->table, &reader, err));
    PF_TRY(ad_commit_delete(write, reader, places, ST_LISTED_HASHES_MAX, err));
    return ad_row_ids(reader, places, ids, err);
}

/* ---- inserts and replacements ---- */

static sluice_status claim(const load_job *job, const st_type_def *type, bool only_endpoints, co_write *write,
                           sluice_error *err)
{
    wk_run_plan *plans = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;
    ad_keys added;

    PF_TRY(choose(write, job->plan.added, type, LIVE_ROWS, &added, err));
    PF_TRY(wk_run_plans(type, &plans, &count, err));
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        const ad_keys keys = values(added, &plans[i]);
        if (!only_endpoints || keys.use == ST_RUN_FROM || keys.use == ST_RUN_TO)
            status = ad_commit_claim(write, &keys, err);
    }
    free(plans);
    return status;
}

sluice_status load_declare_insert(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    bool edited = false;

    PF_TRY(add_edit(job, type, false, (leaving){0}, write, &edited, err));
    return edited ? claim(job, type, false, write, err) : SLUICE_OK;
}

sluice_status load_declare_replace(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    const st_table_entry *entry = st_view_table(st_snapshot_view(write->base), type->table);
    const uint64_t old_rows = entry ? entry->rows : 0;
    bool edited = false;

    PF_TRY(ad_commit_change_table(write, type->table, err));
    PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, type->table, err));
    /* New edges change this table's sets. So of the edges' own tables only a replacement matters. */
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        if (edge->edge && (&schema->types[edge->from] == type || &schema->types[edge->to] == type))
            PF_TRY(ad_commit_read_table(write, CO_READ_KEY_PRESENT, edge->table, err));
    PF_TRY(add_edit(job, type, old_rows > 0, (leaving){0}, write, &edited, err));
    if (!edited)
        return SLUICE_OK;
    write->delta.commit.deleted += old_rows;
    PF_TRY(ad_gate_table(write, type->table, true, err));
    return claim(job, type, true, write, err);
}

/* ---- upserts ---- */

typedef struct upserted {
    const wk_gone *gone;
    ad_keys all, added, updated;
} upserted;

static bool has_thin_fragment(const ad_keys *keys)
{
    for (uint32_t i = 0; i < keys->fragment_count; i++)
        if (keys->fragments[i]->borrows.count > 0)
            return true;
    return false;
}

static bool changes_few_properties(const upserted *rows)
{
    enum { FEW = 4 }; /* each names the runs of all fragments */
    const st_type_def *type = rows->all.type;
    uint32_t count = 0;

    for (uint32_t i = 0; i < type->property_count; i++)
        count += st_bit((const uint8_t *)rows->gone->changed, i + (type->edge ? 2 : 0));
    return count > 0 && count <= FEW;
}

/* Updates of few rows or few properties are declared by property, so that writers of the others do not conflict. */
static sluice_status declare_upserted_keys(const upserted *rows, co_write *write, sluice_error *err)
{
    const st_type_def *type = rows->all.type;
    uint64_t count = ad_keys_count(&rows->updated);
    ad_keys updated = rows->updated;

    if (has_thin_fragment(&updated)) { /* a list of hashes could not tell carried rows from changed ones */
        updated.listed_max = 0;
        count = st_row_set_count(rows->gone->ids);
    }
    if (ad_keys_count(&rows->added) > 0)
        PF_TRY(ad_commit_change(write, AD_ADD, &rows->added, err));
    if (count > LISTED_MAX && !changes_few_properties(rows))
        return ad_commit_change(write, AD_UPDATE, &updated, err);
    for (uint32_t i = 0; count > 0 && i < type->property_count; i++) {
        updated.property = type->properties[i].id;
        if (st_bit((const uint8_t *)rows->gone->changed, i + (type->edge ? 2 : 0)))
            PF_TRY(ad_commit_change(write, AD_UPDATE, &updated, err));
    }
    return SLUICE_OK;
}

/* Without a key, their row ids name them. */
static sluice_status declare_updated_ids(const wk_gone *gone, co_write *write, sluice_error *err)
{
    ad_keys keys = {.use = ST_RUN_KEY, .listed_max = ST_LISTED_HASHES_MAX};
    st_row_set *places = NULL;
    sluice_status status;

    PF_TRY(st_table_reader_get(write->base, gone->type->table, &keys.reader, err));
    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, ad_row_places(keys.reader, 0, gone->ids, places, err));
    keys.type = keys.reader->type;
    keys.places = places;
    status = ad_commit_change(write, AD_UPDATE, &keys, err);
done:
    st_row_set_free(places);
    return status;
}

/* If the new tuples can be listed, those that updated rows had before are left out. */
static sluice_status declare_upserted_tuples(const upserted *rows, const wk_run_plan *plan, co_write *write,
                                             sluice_error *err)
{
    const st_type_def *type = rows->all.type;
    const uint32_t position = load_unique_position(type, plan->unique);
    const wk_hashes *set = &rows->gone->set[position], *freed = &rows->gone->freed[position];
    const ad_keys all = values(rows->all, plan), old = {type,
                                                        plan->use,
                                                        plan->unique,
                                                        .listed_max = ST_LISTED_HASHES_MAX,
                                                        .hashes = freed->items,
                                                        .hash_count = freed->total};
    ad_keys fresh = values(rows->added, plan);

    fresh.hashes = set->items;
    fresh.hash_count = set->total;
    if (!type->uniques[position].lookup)
        PF_TRY(ad_commit_read(write, CO_READ_UNIQUE_ABSENT, &all, err));
    if (ad_keys_count(&fresh) > 0)
        PF_TRY(ad_commit_change(write, AD_ADD, ad_keys_count(&fresh) > LISTED_MAX ? &all : &fresh, err));
    return ad_commit_change(write, AD_REMOVE, &old, err);
}

static sluice_status declare_upserted(const upserted *rows, const wk_run_plan *plan, co_write *write, sluice_error *err)
{
    if (plan->use == ST_RUN_KEY)
        return declare_upserted_keys(rows, write, err);
    if (plan->use == ST_RUN_UNIQUE)
        return declare_upserted_tuples(rows, plan, write, err);
    const ad_keys endpoints = values(rows->added, plan); /* updated edges keep theirs */
    return ad_keys_count(&endpoints) > 0 ? ad_commit_claim(write, &endpoints, err) : SLUICE_OK;
}

static sluice_status add_upsert_edit(const load_job *job, const wk_gone *gone, const st_row_set *removed,
                                     co_write *write, bool *ret_edited, sluice_error *err)
{
    st_row_set *ids = NULL;
    sluice_status status;

    PF_TRY(st_row_set_new(&ids, err));
    PF_GOTO(status, done, st_row_set_add_set(ids, gone->ids, err));
    PF_GOTO(status, done, remove_rows(gone->type, removed, ids, write, err));
    status = add_edit(job, gone->type, false, (leaving){ids, removed}, write, ret_edited, err);
done:
    st_row_set_free(ids);
    return status;
}

sluice_status load_declare_upsert(load_job *job, const wk_gone *gone, const st_row_set *removed, co_write *write,
                                  sluice_error *err)
{
    const st_type_def *type = gone->type;
    upserted rows = {.gone = gone};
    wk_run_plan *plans = NULL;
    uint32_t count = 0;
    bool edited = false;
    sluice_status status = SLUICE_OK;

    PF_TRY(add_upsert_edit(job, gone, removed, write, &edited, err));
    if (wk_type_has_key(type))
        PF_TRY(load_declare_keys(job, type, CO_READ_ROW, write, err));
    else if (st_row_set_count(gone->ids) > 0)
        PF_TRY(declare_updated_ids(gone, write, err));
    else if (edited)
        return claim(job, type, false, write, err);
    if (!edited)
        return SLUICE_OK;
    PF_TRY(choose(write, job->plan.added, type, LIVE_ROWS, &rows.all, err));
    PF_TRY(choose(write, job->plan.added, type, NEW_ROWS, &rows.added, err));
    PF_TRY(choose(write, job->plan.added, type, UPDATED_ROWS, &rows.updated, err));
    PF_TRY(wk_run_plans(type, &plans, &count, err));
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = declare_upserted(&rows, &plans[i], write, err);
    free(plans);
    return status;
}

/* ---- deletes and reads ---- */

sluice_status load_declare_delete(load_job *job, const st_type_def *type, const st_row_set *places, co_write *write,
                                  sluice_error *err)
{
    st_row_set *ids = NULL;

    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&ids, err));
    sluice_status status = remove_rows(type, places, ids, write, err);
    if (status == SLUICE_OK)
        status = commit_edit(job, type, &(st_edit){.table = type->table}, ids, write, err);
    st_row_set_free(ids);
    return status;
}

sluice_status load_declare_keys(load_job *job, const st_type_def *type, co_read_kind kind, co_write *write,
                                sluice_error *err)
{
    ad_keys keys;

    PF_TRY(choose(write, &job->catalogue, type, ALL_ROWS, &keys, err));
    if (kind == CO_READ_COUNT)
        keys.use = ST_RUN_FROM;
    if (ad_keys_count(&keys) == 0)
        return SLUICE_OK;
    PF_TRY(share_gate(write, type, err));
    return ad_commit_read(write, kind, &keys, err);
}

/* A row is skipped because of what the base has or lacks, so that is read too. */
static sluice_status read_refusal(const load_job *job, const wk_probe *probe, co_write *write, sluice_error *err)
{
    static const co_read_kind reasons[] = {
        [WK_RULE_KEY] = CO_READ_KEY_PRESENT,    [WK_RULE_UNIQUE] = CO_READ_UNIQUE_PRESENT,
        [WK_RULE_ENDS] = CO_READ_KEY_ABSENT,    [WK_RULE_IDENTITY] = CO_READ_KEY_PRESENT,
        [WK_RULE_COUNTS] = CO_READ_WHOLE_TABLE, /* no set tells which edges were deleted at a node */
    };
    ad_keys keys;

    PF_ALWAYS(probe->rule >= WK_RULE_KEY && probe->rule <= WK_RULE_COUNTS); /* other refusals end the load */
    if (probe->alone || probe->node_alone)                                  /* by rows of the load itself */
        return SLUICE_OK;
    PF_TRY(choose(write, job->plan.checked, probe->type, ALL_ROWS, &keys, err));
    keys = values(keys, &probe->plan);
    return ad_commit_read(write, reasons[probe->rule], &keys, err);
}

sluice_status load_declare(load_job *job, co_write *write, sluice_error *err)
{
    PF_TRY(ad_gate_branch(write, err));
    for (uint32_t i = 0; i < job->payload.schema->type_count; i++)
        PF_TRY(job->spec->mode->declare(job, &job->payload.schema->types[i], write, err));
    for (uint32_t i = 0; write->delta.edit_count > 0 && i < job->plan.probe_count; i++) {
        const wk_probe *probe = &job->plan.probes[i];
        PF_TRY(share_gate(write, probe->type, err));
        PF_TRY(share_gate(write, probe->node, err));
        PF_TRY(share_gate(write, probe->joined, err));
        if (job->plan.refusals[i].any)
            PF_TRY(read_refusal(job, probe, write, err));
    }
    return SLUICE_OK;
}

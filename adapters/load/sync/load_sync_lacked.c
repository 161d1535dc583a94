/*
 * Decides which of the values that a sync clears were cleared because a column has vanished, which refuses the sync. Their property is
 * called *lacked*. The others are meant as null.
 *
 * Among records without a header, an absent member means null if other records of the same source have it. A *file* is all inputs of
 * one origin (load_supplied.h), and each of those inputs is a *part*. The first row that applies decides:
 *
 *   | the records that have the property | for a value that a record of this part clears, the property is          |
 *   | none of the sync                   | lacked                                                                  |
 *   | some of this part                  | null                                                                    |
 *   | none of this file                  | lacked                                                                  |
 *   | only those of other parts          | lacked if the part clears several values                                |
 *
 * A part may clear a single value, because an ordinary update of a rare member looks the same. For rows without a key,
 * load_sync_keyless.c finds the part that clears a value.
 */
#include "adapters/load/load_carried.h"
#include "adapters/load/load_supplied.h"
#include "adapters/load/sync/load_sync.h"
#include "store/arrow/bits.h"
#include "store/schema/equality.h"

typedef struct lack_judge {
    load_job *job;
    const st_type_def *type;
    load_given_columns given; /* zeroed until it is needed */
    wk_member_tally *members; /* of the `_extra` of each input; NULL until they are needed */
    /* Of the property at hand: */
    st_named property;
    pf_number_map giving_files; /* by hash_file */
    bool has_lacking_file;
} lack_judge;

/* The record with the member may belong to another type of the same name. A given `_extra` counts as having no header. */
static bool may_be_null(const load_job *job, const st_type_def *type, const char *name)
{
    const load_spec *spec = job->spec;
    const st_properties own = st_properties_of(type);
    const st_named lacked = st_properties_find(&own, name);
    const bool is_member = wk_replaces_member(&own, &lacked, &load_sync_of(job, type)->diff.given);
    const char *path = NULL;

    for (uint32_t i = 0; i < spec->input_count; i++) {
        if (job->files[i].columns.type != type)
            continue;
        if (!is_member && !load_is_sparse(job, i))
            return false;
        path = spec->inputs[i].path;
    }
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const st_type_def *other = job->files[i].columns.type;
        const bool has_same_name = other != type && !load_commits_parts(job) && spec->options->inputs[i].given_name;
        const st_properties layout = st_properties_of(other);
        const st_named property = st_properties_find(&layout, name);
        if ((other == type || (has_same_name && spec->inputs[i].path == path)) &&
            wk_gives(&load_sync_of(job, other)->diff.given, &property))
            return true;
    }
    return false;
}

/* ---- parts and files ---- */

static bool part_gives(const lack_judge *judge, uint32_t input)
{
    const st_named *property = &judge->property;

    if (property->column >= 0 && st_bit(load_columns_of_input(&judge->given, input), (uint64_t)property->column))
        return true;
    if (judge->members && wk_tally_records(&judge->members[input], property) > 0)
        return true;
    if (load_commits_parts(judge->job))
        return false;
    const co_load_input *surveyed = &judge->job->spec->options->inputs[input];
    for (uint32_t i = 0; i < surveyed->column_count; i++)
        if (strcmp(surveyed->columns[i].property, property->name) == 0)
            return true;
    return false;
}

static uint64_t hash_file(const lack_judge *judge, uint32_t input)
{
    const char *label = judge->type->shared ? load_supplied_label(judge->job, input) : "";

    return load_supplied_origin(judge->job, input) + pf_xxh64_of(label, strlen(label));
}

static bool file_gives(const lack_judge *judge, uint32_t input)
{
    return pf_number_map_find(&judge->giving_files, hash_file(judge, input)) != PF_NO_POSITION;
}

static sluice_status find_giving_files(lack_judge *judge, bool *ret_has_any, sluice_error *err)
{
    load_job *job = judge->job;

    if (!judge->given.rows)
        PF_TRY(load_sync_find_given(job, judge->type, &judge->given, err));
    pf_number_map_free(&judge->giving_files);
    judge->giving_files = (pf_number_map){0};
    judge->has_lacking_file = *ret_has_any = false;
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        if (job->files[i].columns.type != judge->type || file_gives(judge, i) || !part_gives(judge, i))
            continue;
        PF_TRY(pf_number_map_add(&judge->giving_files, hash_file(judge, i), 0, err));
        *ret_has_any = true;
    }
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        judge->has_lacking_file |= judge->given.rows[i] > 0 && load_supplied_origin(job, i) && !file_gives(judge, i);
    return SLUICE_OK;
}

static sluice_status tally_members(lack_judge *judge, sluice_error *err)
{
    const load_job *job = judge->job;

    PF_TRY(PF_NEW(judge->members, job->spec->input_count, err));
    for (const wk_staged *chunk = job->catalogue.items; chunk < job->catalogue.items + job->catalogue.count; chunk++)
        for (load_span span = {0}; chunk->table == judge->type->table && load_span_next(job, chunk, &span);)
            PF_TRY(wk_tally_add_chunk(&judge->members[span.input], &job->runner.spool, judge->type, chunk,
                                      (wk_row_range){span.first, span.end}, err));
    return SLUICE_OK;
}

/* The members of a given `_extra` are in no list of columns. Reading them is slow, so it is done only for such a property. */
static sluice_status find_givers(lack_judge *judge, bool *ret_has_any, sluice_error *err)
{
    const wk_member_tally *all = &load_sync_of(judge->job, judge->type)->members;

    PF_TRY(find_giving_files(judge, ret_has_any, err));
    if (*ret_has_any || judge->members || wk_tally_records(all, &judge->property) == 0)
        return SLUICE_OK;
    PF_TRY(tally_members(judge, err));
    return find_giving_files(judge, ret_has_any, err);
}

static bool is_lacked_by(const lack_judge *judge, uint32_t source, uint64_t cleared)
{
    if (source == 0) /* a concurrent commit has changed the row, so it may be in any file */
        return judge->has_lacking_file;
    const uint32_t input = source - 1;
    if (!load_supplied_origin(judge->job, input) || part_gives(judge, input))
        return false;
    return cleared > 1 || !file_gives(judge, input);
}

/* ---- entries ---- */

/* The entries have one name, and are in the order of their sources. */
static sluice_status judge_property(lack_judge *judge, const wk_emptied_entry *entries, size_t count, bool is_replaced,
                                    wk_emptied *lacked, sluice_error *err)
{
    load_job *job = judge->job;
    const st_properties layout = st_properties_of(judge->type);
    const char *name = pf_arena_copy(&job->plan.arena, entries->name.bytes, entries->name.length);
    bool has_giver = false;

    if (!name)
        return pf_fail_memory(err);
    judge->property = st_properties_find(&layout, name);
    /* A row without a key is noted even if its new version has the property. */
    const bool is_lacked_by_all = !is_replaced && !may_be_null(job, judge->type, name);
    if (!is_lacked_by_all && job->spec->input_count > 1)
        PF_TRY(find_givers(judge, &has_giver, err));
    for (size_t first = 0, end = 0; first < count; first = end) {
        uint64_t cleared = 0;
        for (; end < count && entries[end].source == entries[first].source; end++)
            cleared += entries[end].rows;
        if (!is_lacked_by_all && !(has_giver && is_lacked_by(judge, entries[first].source, cleared)))
            continue;
        for (size_t i = first; i < end; i++)
            PF_TRY(wk_emptied_put(lacked, &entries[i], err));
    }
    return SLUICE_OK;
}

static int compare_names_and_sources(const void *left, const void *right)
{
    const wk_emptied_entry *a = left, *b = right;

    if (a->name.length != b->name.length)
        return a->name.length < b->name.length ? -1 : 1;
    const int order = memcmp(a->name.bytes, b->name.bytes, a->name.length);
    return order != 0 ? order : (a->source > b->source) - (a->source < b->source);
}

sluice_status load_sync_add_lacked(load_job *job, const st_type_def *type, const wk_emptied *cleared, bool is_replaced,
                                   wk_emptied *lacked, sluice_error *err)
{
    lack_judge judge = {.job = job, .type = type};
    PF_ARRAY(wk_emptied_entry) sorted = {0};
    st_datum rest = st_bytes_of(&cleared->entries);
    sluice_status status = SLUICE_OK;

    for (wk_emptied_entry entry; wk_emptied_next(&rest, &entry);)
        PF_GOTO(status, done, PF_ARRAY_PUSH(&sorted, err, entry));
    PF_ALWAYS(rest.length == 0);
    PF_ARRAY_SORT(&sorted, compare_names_and_sources);
    for (size_t first = 0, end = 0; first < sorted.count; first = end) {
        while (end < sorted.count && st_canonical_equal(sorted.items[end].name, sorted.items[first].name))
            end++;
        PF_GOTO(status, done, judge_property(&judge, sorted.items + first, end - first, is_replaced, lacked, err));
    }
done:
    for (uint32_t i = 0; judge.members && i < job->spec->input_count; i++)
        wk_tally_free(&judge.members[i]);
    free(judge.members);
    free(sorted.items);
    pf_number_map_free(&judge.giving_files);
    return status;
}

/*
 * Prepares a sync for keeping stored values by the rule of worker/load/keep.h, and checks the names in --keep.
 *
 * A kept property that no record gives is left out of the fingerprints, so it costs nothing for unchanged rows. The lists of
 * absent values tell which columns no record gives. The phase `members` (load_sync.c) tells it for the members of `_extra`.
 */
#include "adapters/load/load_carried.h"
#include "adapters/load/load_supplied.h"
#include "adapters/load/sync/load_sync.h"
#include "store/arrow/bits.h"
#include "store/labels/extra_scan.h"
#include "store/schema/property_rules.h"

const char co_load_labels_name[] = ST_PROPERTY_LABELS;

static uint32_t find_input(const void *job, const wk_staged *chunk, uint64_t position)
{
    return load_origin_of(job, chunk, wk_staged_record(chunk, position)).input;
}

/* The commit of a load in parts has no record of imports, but only the loader's notes. */
sluice_status load_sync_open_keep(const load_job *job, const wk_keep_list *listed, const st_notes *notes,
                                  const st_type_def *type, pf_arena *arena, wk_keep *ret_keep, sluice_error *err)
{
    static const co_load_supplied unknown;
    const load_spec *spec = job->spec;
    const co_load_supplied *previous = NULL;
    const char *previous_label = "", *last_label = NULL; /* the second: whose last sync is among the names */
    load_name_list names = {0};
    bool is_noted = false;

    *ret_keep =
        (wk_keep){listed, spec->options->overwrites, .knows_supplied = true, .find_input = find_input, .load = job};
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const co_load_supplied *supplied = load_commits_parts(job) ? &unknown : &spec->options->inputs[i].supplied;
        if (strcmp(spec->inputs[i].type, type->name) != 0)
            continue;
        const char *label = load_supplied_label(job, i);
        /* The parts of one file have the same lists, unless they have different labels. */
        if (!previous || supplied->names != previous->names || supplied->origin != previous->origin ||
            strcmp(label, previous_label) != 0) {
            PF_TRY(PF_ARENA_RESERVE(arena, &names, supplied->count, err));
            for (size_t at = 0; at < supplied->count; at++)
                names.items[names.count++] = supplied->names[at];
            const uint64_t origin = supplied->is_afresh ? 0 : load_supplied_origin(job, i);
            const size_t known = names.count;
            PF_TRY(co_load_find_supplied(origin, label, type, notes, arena, &names, &is_noted, err));
            if (origin != 0 && names.count == known && (!last_label || strcmp(last_label, label) != 0)) {
                PF_TRY(co_load_find_presumed(origin, label, type, notes, arena, &names, err));
                if (names.count > known)
                    last_label = label;
            }
        }
        ret_keep->is_sparse |= load_is_sparse(job, i);
        ret_keep->knows_supplied &= supplied->is_known || is_noted || !load_is_sparse(job, i);
        previous = supplied;
        previous_label = label;
    }
    ret_keep->supplied = names.items;
    ret_keep->supplied_count = names.count;
    return SLUICE_OK;
}

sluice_status co_load_keeps(const co_load_options *options, const co_load_input *input, const st_schema *schema,
                            const st_type_def *type, const char *column, bool *ret_keeps, sluice_error *err)
{
    const st_properties layout = st_properties_of(type);
    const int at = st_type_find_property(type, column);

    PF_ASSERT(at >= 0);
    const st_named property = st_properties_column(&layout, (uint32_t)at + (type->edge ? 2 : 0));
    uint8_t all[WK_ABSENT_BYTES];
    wk_keep_list listed;
    const wk_keep keep = {&listed,
                          options->mode == CO_LOAD_OVERWRITE,
                          input->is_sparse,
                          input->supplied.is_known,
                          input->supplied.names,
                          input->supplied.count,
                          .any = NULL};
    const sluice_status status = wk_keep_list_open(schema, options->keep, options->keep_count, &listed, err);

    memset(all, 0xff, sizeof all);
    *ret_keeps = status == SLUICE_OK && wk_keeps(&keep, &layout, &property, &(wk_given){.absent = all});
    wk_keep_list_close(&listed);
    return status;
}

/* ---- the columns that records lack ---- */

/* Is called for the rows of one input in one chunk. `bits` are the columns that all of them lack, or some, as was asked. */
typedef void lacking_fn(void *context, uint32_t input, uint64_t rows, const uint8_t *bits);

static sluice_status each_span(load_job *job, const st_type_def *type, load_lacking among, lacking_fn *each,
                               void *context, sluice_error *err)
{
    const uint32_t columns = (type->edge ? 2 : 0) + type->property_count;

    for (uint32_t item = 0; item < job->catalogue.count; item++) {
        const wk_staged *staged = &job->catalogue.items[item];
        uint8_t bits[WK_ABSENT_BYTES] = {0};
        char name[WK_SPOOL_NAME];
        if (staged->table != type->table || staged->add.fragment.rows == 0)
            continue;
        load_side_file(job, "absent", item, name);
        /* Records are rows, or a bad one fails the sync. */
        for (load_span span = {0}; load_span_next(job, staged, &span);) {
            const uint64_t end = span.end < staged->add.fragment.rows ? span.end : staged->add.fragment.rows;
            if (span.first >= end)
                continue;
            const bool lack_the_same = !load_is_sparse(job, span.input);
            if (job->files[span.input].columns.lists_absent)
                PF_TRY(wk_absent_columns(&job->runner.spool, name, columns, span.first,
                                         lack_the_same ? span.first + 1 : end, among == LOAD_SOME_RECORD, bits, err));
            each(context, span.input, end - span.first, bits);
        }
    }
    return SLUICE_OK;
}

static size_t count_column_bytes(const st_type_def *type)
{
    return ((type->edge ? 2u : 0u) + type->property_count + 7) / 8;
}

typedef struct lacking_sum {
    load_lacking among;
    uint8_t *bits;
    size_t bytes;
} lacking_sum;

static void add_lacking(void *context, uint32_t, uint64_t, const uint8_t *bits)
{
    const lacking_sum *sum = context;

    for (size_t i = 0; i < sum->bytes; i++)
        sum->bits[i] = sum->among == LOAD_ALL_RECORDS ? sum->bits[i] & bits[i] : sum->bits[i] | bits[i];
}

sluice_status load_sync_find_lacking(load_job *job, const st_type_def *type, load_lacking among,
                                     const uint8_t **ret_bits, sluice_error *err)
{
    lacking_sum sum = {among, .bytes = count_column_bytes(type)};

    PF_TRY(PF_ARENA_NEW(&job->plan.arena, sum.bits, sum.bytes + 1, err));
    memset(sum.bits, among == LOAD_ALL_RECORDS ? 0xff : 0, sum.bytes);
    *ret_bits = sum.bits;
    return each_span(job, type, among, add_lacking, &sum, err);
}

static void add_given(void *context, uint32_t input, uint64_t rows, const uint8_t *lacking)
{
    const load_given_columns *given = context;
    uint8_t *bits = load_columns_of_input(given, input);

    given->rows[input] += rows;
    for (size_t i = 0; i < given->stride; i++)
        bits[i] |= (uint8_t)~lacking[i];
}

sluice_status load_sync_find_given(load_job *job, const st_type_def *type, load_given_columns *ret_given,
                                   sluice_error *err)
{
    ret_given->stride = count_column_bytes(type);
    PF_TRY(PF_ARENA_NEW(&job->plan.arena, ret_given->rows, job->spec->input_count, err));
    PF_TRY(PF_ARENA_NEW(&job->plan.arena, ret_given->bits, job->spec->input_count * ret_given->stride + 1, err));
    return each_span(job, type, LOAD_ALL_RECORDS, add_given, ret_given, err);
}

sluice_status load_sync_open_kept(load_job *job, load_sync_type *sync, sluice_error *err)
{
    wk_diff *diff = &sync->diff;
    const st_type_def *type = diff->type;
    const st_properties layout = st_properties_of(type);
    st_extent *kept;

    PF_TRY(PF_ARENA_NEW(&job->plan.arena, kept, (size_t)type->property_count + 2, err));
    diff->kept = kept;
    diff->given = (wk_given){.tally = &sync->members};
    PF_TRY(load_sync_find_lacking(job, type, LOAD_ALL_RECORDS, &diff->given.absent, err));
    sync->keep.any = &diff->given;
    for (uint32_t i = 0, column = type->edge ? 2 : 0; i < type->property_count; i++, column++)
        kept[column] =
            st_type_key_has(type, i) ? ST_NO_ROWS : wk_keep_extent(diff->keep, &layout, column, &diff->given);
    return SLUICE_OK;
}

/* ---- unknown names ---- */

/* An open graph adds these columns to a type when its first row needs them. */
static bool may_be_added(const st_schema *schema, const st_type_def *type, const char *name)
{
    return schema->open &&
           (strcmp(name, ST_PROPERTY_EXTRA) == 0 || (!type->edge && strcmp(name, ST_PROPERTY_LABELS) == 0));
}

/* A merge rule may name a property before any branch has brought it. */
static bool has_merge_rule(const st_schema *schema, const char *name)
{
    const st_property_rule *first = NULL;
    return st_property_rules_find(&schema->merge_rules, name, &first) > 0;
}

static bool means_column(const wk_keep_entry *entry, const st_schema *schema, const st_type_def *type)
{
    return wk_keep_entry_extent(entry, type) != ST_NO_ROWS &&
           (st_type_find_property(type, entry->property) >= 0 || may_be_added(schema, type, entry->property) ||
            has_merge_rule(schema, entry->property));
}

static sluice_status means_member(const wk_keep_entry *entry, st_snapshot *base, const load_synced *synced,
                                  bool *ret_means, sluice_error *err)
{
    const st_properties layout = st_properties_of(synced->type);
    const st_named property = st_properties_find(&layout, entry->property);
    const char *found = NULL;

    if (wk_keep_entry_extent(entry, synced->type) == ST_NO_ROWS)
        return SLUICE_OK;
    *ret_means = synced->members && wk_tally_records(synced->members, &property) > 0;
    if (!*ret_means)
        PF_TRY(st_extra_search(base, synced->type, entry->property, &found, NULL, err));
    *ret_means |= found != NULL;
    return SLUICE_OK;
}

/* Rows are read only if no type has such a column. */
static sluice_status is_known(const wk_keep_list *listed, uint32_t argument, st_snapshot *base,
                              const load_synced *types, size_t count, bool *ret_known, sluice_error *err)
{
    const wk_keep_entry *first = listed->items, *end = first + listed->count;

    *ret_known = false;
    for (const wk_keep_entry *entry = first; entry < end; entry++)
        for (size_t i = 0; i < count && entry->argument == argument; i++)
            *ret_known |= means_column(entry, st_snapshot_view(base)->schema, types[i].type);
    for (const wk_keep_entry *entry = first; entry < end; entry++)
        for (size_t i = 0; i < count && entry->argument == argument && !*ret_known; i++)
            PF_TRY(means_member(entry, base, &types[i], ret_known, err));
    return SLUICE_OK;
}

sluice_status load_sync_find_unknown(const wk_keep_list *listed, const co_load_options *options, st_snapshot *base,
                                     const load_synced *types, size_t count, const char **ret_argument,
                                     sluice_error *err)
{
    *ret_argument = NULL;
    for (uint32_t k = 0; k < options->keep_count - options->recalled_keep_count && !*ret_argument; k++) {
        bool known = false;
        PF_TRY(is_known(listed, k, base, types, count, &known, err));
        *ret_argument = known ? NULL : options->keep[k];
    }
    return SLUICE_OK;
}

/* A misspelled name would lose the values. The first sync, of types without rows, may come before the property. */
sluice_status load_sync_check_keep(load_job *job, sluice_error *err)
{
    const load_sync_state *state = job->plan.state;
    const char *unknown = NULL;
    load_synced *types;
    size_t count = 0;
    bool stored = false;

    PF_TRY(PF_ARENA_NEW(&job->plan.arena, types, job->payload.schema->type_count, err));
    for (const load_sync_type *sync = state->types; sync < state->types + job->payload.schema->type_count; sync++) {
        if (sync->diff.type)
            types[count++] = (load_synced){sync->diff.type, &sync->members};
        stored |= sync->diff.buckets > 0;
    }
    if (stored)
        PF_TRY(load_sync_find_unknown(&state->listed, job->spec->options, job->plan.base, types, count, &unknown, err));
    if (!unknown)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "--keep names an unknown property",
                          "--keep %s: no synced type has this property", unknown);
    pf_hint(err, "give each one as PROPERTY, TYPE.PROPERTY or LABEL.PROPERTY; `sluice describe GRAPH --by label` "
                 "lists them");
    return SLUICE_USAGE;
}

/*
 * Reads the keys of node types into sets, and finds those that repeat. A key that was only a guess then gives way to the next
 * column. For any other, a few repeats are faults in the data, which only the user can judge.
 */
#include "ops/input/import/value_formats.h"
#include "ops/input/infer/questions.h"
#include <inttypes.h>

typedef struct key_faults { /* of one type; each example is a message */
    imp_repeats repeats;
    imp_example why_no_key; /* at the first repeat */
    imp_example too_long;
} key_faults;

typedef struct key_reading {
    uint32_t first_set, count; /* of the types that are being read */
    imp_type **types;          /* by set, like the next */
    key_faults *faults;
} key_reading;

typedef struct key_columns { /* the `work` of a group */
    uint32_t columns[ST_KEY_MEMBERS_MAX];
    key_faults *faults;
} key_columns;

/* May the type do without this key, rather than fail? */
static bool is_tentative(const imp_job *job, const imp_type *type)
{
    return type->undecided || (job->schema_only && type->candidate > 0);
}

static bool leaves_repeats_to_loader(const imp_job *job, const imp_type *type)
{
    return !is_tentative(job, type) &&
           (job->options.skip_bad_rows || job->options.mode == CO_LOAD_UPSERT || type->known);
}

static void merge_faults(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    for (size_t i = 0; i < size / sizeof(key_faults); i++) {
        key_faults *all = (key_faults *)total + i;
        const key_faults *old = (const key_faults *)before + i, *found = (const key_faults *)after + i;
        all->repeats.conflicts += found->repeats.conflicts - old->repeats.conflicts;
        imp_merge_example(job, &all->repeats.any, NULL, &found->repeats.any, 0);
        imp_merge_example(job, &all->repeats.other_row, NULL, &found->repeats.other_row, 0);
        imp_merge_example(job, &all->why_no_key, NULL, &found->why_no_key, 0);
        imp_merge_example(job, &all->too_long, NULL, &found->too_long, 0);
    }
}

/* ---- rows ---- */

static uint64_t hash_row(const imp_table *table)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < table->count; i++)
        hash = hash * 1000003 + pf_xxh64_of(table->cells[i].text, table->cells[i].length);
    return hash;
}

static sluice_status mention_key(imp_inference *in, imp_group *group, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_type *type = group->type;
    const imp_table *table = group->source->table;
    const key_columns *key = group->work;

    job->key.length = 0;
    for (uint32_t i = 0; i < type->key_count; i++) {
        if (!imp_has_value(table, key->columns[i])) /* the loader reports it */
            return SLUICE_OK;
        PF_TRY(imp_key_append(job, &table->cells[key->columns[i]], type->key[i]->type, err));
    }
    if (job->key.length + 3 > ST_KEY_BYTES_MAX && is_tentative(job, type) && !key->faults->too_long.shown)
        key->faults->too_long =
            (imp_example){imp_format(job, "a value of column %s exceeds the key length limit (%u bytes)",
                                     type->key[0]->name, ST_KEY_BYTES_MAX),
                          table, table->line, table->row};
    imp_mention mention = imp_mention_of(job, table, type->set);
    mention.key.row_hash = hash_row(table);
    mention.tag = key->columns[0];
    if (leaves_repeats_to_loader(job, type))
        return imp_collect(job, &mention, err);
    mention.text = (wk_name){table->cells[mention.tag].text, table->cells[mention.tag].length};
    for (size_t i = 0; type->key_count > 1 && i < job->key.length; i++) /* for the message */
        if (job->key.data[i] == '\0')
            job->key.data[i] = ',';
    if (type->key_count > 1)
        mention.text = (wk_name){(const char *)job->key.data, job->key.length - 1};
    return imp_collect(job, &mention, err);
}

/* ---- repeats ---- */

static sluice_status note_repeat(imp_job *job, void *context, imp_key *first, bool is_new, const imp_mention *mention,
                                 sluice_error *err)
{
    const key_reading *reading = context;
    const imp_table *table = &job->tables[mention->key.table];
    key_faults *faults = &reading->faults[first->set - reading->first_set];
    const bool is_identical = first->row_hash == mention->key.row_hash, is_same_file = first->table == table->number;
    imp_example at = {"", table, mention->key.line, mention->row};
    char shown[WK_SHOWN_ROOM];

    (void)err;
    if (is_new || (is_identical && table->choices.drops_duplicates) ||
        leaves_repeats_to_loader(job, reading->types[first->set - reading->first_set]))
        return SLUICE_OK;
    faults->repeats.conflicts += is_same_file && !is_identical;
    const bool is_first = imp_example_precedes(&at, &faults->repeats.any);
    const bool is_first_other = !is_identical && imp_example_precedes(&at, &faults->repeats.other_row);
    if (!is_first && !is_first_other)
        return SLUICE_OK;
    const char *name = table->columns[mention->tag].name, *of = is_same_file ? "" : " of ";
    const char *place = imp_format(job, "line %" PRIu64 "%s%s", (uint64_t)first->line, of,
                                   is_same_file ? "" : job->tables[first->table].given.path);
    const imp_type *type = reading->types[first->set - reading->first_set];
    for (uint32_t i = 1; i < type->key_count; i++)
        name = imp_format(job, "%s,%s", name, type->key[i]->name);
    wk_shown(mention->text.text, mention->text.length, shown);
    at.shown = imp_format(job, "column %s: the key %s is already on %s", name, shown, place);
    if (is_first_other)
        faults->repeats.other_row = at;
    if (!is_first)
        return SLUICE_OK;
    faults->repeats.any = faults->why_no_key = at;
    faults->why_no_key.shown = imp_format(job, "column %s has %s twice, on %s and line %" PRIu64 "%s%s", name, shown,
                                          place, at.line, of, is_same_file ? "" : table->given.path);
    return SLUICE_OK;
}

/* *ret_again: the type has got another key, which is still to be read. */
static sluice_status judge_key(imp_inference *in, imp_type *type, const key_faults *faults, bool *ret_again,
                               sluice_error *err)
{
    imp_job *job = in->job;
    const imp_example *repeat = &faults->repeats.any;

    if (faults->too_long.shown && !imp_example_precedes(repeat, &faults->too_long))
        type->no_key = faults->too_long.shown;
    else if (!repeat->shown)
        return SLUICE_OK;
    if (!type->no_key)
        type->no_key = faults->why_no_key.shown;
    if (!is_tentative(job, type) && job->schema_only)
        return imp_fail(repeat->table, repeat->line, SLUICE_KEY_CONFLICT, NULL, err, "%s", repeat->shown);
    if (!is_tentative(job, type))
        return imp_ask_about_repeats(job, type, &faults->repeats, err);
    PF_TRY(imp_take_next_key(in, type, err));
    if (type->key_count > 0) {
        type->set = 0;
        *ret_again = true;
    }
    return SLUICE_OK;
}

/* ---- the pass ---- */

static sluice_status list_unread(imp_inference *in, key_reading *reading, sluice_error *err)
{
    imp_job *job = in->job;

    *reading = (key_reading){.first_set = job->sets + 1};
    IMP_NEW(job, reading->types, in->type_count + 1);
    IMP_NEW(job, reading->faults, in->type_count + 1);
    IMP_EACH (imp_type, type, in->types)
        if (type->key_count && !type->set) {
            type->set = ++job->sets;
            reading->types[reading->count++] = type;
        }
    IMP_EACH (imp_group, group, in->groups) {
        key_columns *key;
        group->work = NULL;
        if (group->edge || !group->type->key_count || group->type->set < reading->first_set)
            continue;
        IMP_NEW(job, key, 1);
        key->faults = &reading->faults[group->type->set - reading->first_set];
        for (uint32_t i = 0; i < group->type->key_count; i++)
            key->columns[i] = imp_column_of(group, group->type->key[i]);
        group->work = key;
    }
    return SLUICE_OK;
}

sluice_status imp_read_keys(imp_inference *in, sluice_error *err)
{
    key_reading reading;
    bool again = false;

    PF_TRY(list_unread(in, &reading, err));
    const imp_tallied faults = {reading.faults, reading.count * sizeof *reading.faults, merge_faults};
    imp_group_pass pass = {mention_key, {faults}, .combiner = {&reading, note_repeat, {faults}, .counts = true}};
    IMP_EACH (const imp_group, group, in->groups)
        if (group->work && !group->type->undecided) /* which may have few distinct keys */
            pass.combiner.expected += group->rows;
    PF_TRY(imp_scan_groups(in, IMP_ALL_ROWS, &pass, err));
    for (uint32_t i = 0; i < reading.count; i++)
        PF_TRY(judge_key(in, reading.types[i], &reading.faults[i], &again, err));
    return again ? imp_read_keys(in, err) : imp_end_step(in->job, err);
}

sluice_status imp_read_graph_keys(imp_inference *in, imp_type *type, imp_reliance reliance, sluice_error *err)
{
    const bool is_replaced = type->first && !type->shares_nodes && imp_replaces_types(in->job);

    if (!type->known || !type->key_count || type->numbered || is_replaced)
        return SLUICE_OK;
    if (!type->set) /* under a sample, the keys may not have been read; what needs them then asks for all rows */
        return SLUICE_OK;
    return imp_include_stored_keys(in->job, type->set, type->name, reliance, err);
}

void imp_hint_at_guessed_key(imp_job *job, sluice_status status, sluice_error *err)
{
    char word[PF_WORD_BYTES];

    IMP_EACH (const imp_type, type, job->inference && err ? job->inference->types : NULL) {
        const char *remedy = NULL;
        if (type->edge || type->key_count != 1)
            continue;
        if (status == SLUICE_CONSTRAINT_NULL && type->candidate > 0 && imp_is_nullable(type, type->key[0]))
            remedy = imp_format(job, "%s was taken for the key, and --key %s=COLUMN chooses another",
                                type->key[0]->name, pf_word(word, type->name));
        else if (status == SLUICE_KEY_CONFLICT && job->options.mode == CO_LOAD_SYNC &&
                 imp_was_inferred(job, type->known))
            remedy = "if different rows may share that value, give the type another key with `schema apply`";
        if (!remedy)
            continue;
        pf_hint(err, "%s", imp_format(job, "%s; %s", err->hint, remedy));
        return;
    }
}

typedef struct key_count {
    const uint32_t *columns;
    uint32_t count;
    uint64_t *keys;
} key_count;

static sluice_status count_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    const key_count *counted = group->work;

    for (uint32_t i = 0; i < counted->count; i++) {
        const imp_key *found = NULL;
        IMP_EACH (const imp_type, node, in->types) {
            if (found || node->edge || node->key_count != 1)
                continue;
            PF_TRY(imp_key_set(in->job, &group->source->table->cells[counted->columns[i]], node->key[0]->type, err));
            PF_TRY(imp_key_seek(in->job, node->set, &found, err));
        }
        counted->keys[i] += found != NULL;
    }
    return SLUICE_OK;
}

sluice_status imp_count_keys(imp_inference *in, const imp_group *group, const uint32_t *columns, uint32_t count,
                             uint64_t *ret_keys, sluice_error *err)
{
    const imp_group_pass pass = {count_row, .tallies = {{ret_keys, count * sizeof *ret_keys, imp_merge_counts}}};

    memset(ret_keys, 0, count * sizeof *ret_keys);
    IMP_EACH (imp_type, node, in->types)
        PF_TRY(imp_read_graph_keys(in, node, IMP_ON_SOUGHT, err));
    return imp_scan_group(in, group, IMP_ALL_ROWS, &pass, &(key_count){columns, count, ret_keys}, err);
}

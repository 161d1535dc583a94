/*
 * Finds how a property refers to the nodes of a type: whether its cells are lists, and which column has their items.
 *
 * The simplest reading, one key in each cell, is tried first and is kept whenever every cell fits it. Only if references
 * are missing does the search try lists, and then the target's other columns.
 */
#include "ops/input/infer/link_search.h"
#include "store/arrow/list.h"

#define COLUMNS_TRIED 32u /* of a target */

static const char text_forms[] = {IMP_FORM_ONE, IMP_FORM_LIST, ';', '|', ',', ' '};
#define FORMS_MAX (sizeof text_forms)

char imp_usual_form(const imp_type *type, const imp_property *property)
{
    const uint32_t column = imp_column_of(type->first, property);
    const imp_table *table = type->first->source->table;
    wk_target target = {0};

    if (column != IMP_NONE && table->format == WK_FORMAT_CSV && st_type_has_items(property->type))
        (void)wk_heading_style(imp_heading_of(table, column), property->type, &target); /* the loader reports a fault */
    if (target.style.separator)
        return target.style.separator;
    return st_type_has_items(property->type) || property->type == ST_JSON ? IMP_FORM_LIST : IMP_FORM_ONE;
}

/* ---- the columns of the target ---- */

bool imp_has_column(const imp_type *node, const char *column, st_type *ret_type)
{
    const imp_property *property = imp_property_find(node, column);
    const int stored = node->known ? st_type_find_property(node->known, column) : -1;

    *ret_type = property ? property->type : stored >= 0 ? node->known->properties[stored].type : ST_STRING;
    return property || stored >= 0;
}

static sluice_status add_node(imp_inference *in, imp_group *group, sluice_error *err)
{
    const imp_type *node = group->type;
    const imp_table *table = group->source->table;
    const uint32_t key = node->key_count == 1 ? imp_column_of(group, node->key[0]) : IMP_NONE;
    const wk_cell position = {WK_CELL_STRING, (const char *)&table->row, sizeof table->row}; /* if there is no key */

    for (imp_lookup *lookup = node->lookups; lookup != *(imp_lookup **)group->work; lookup = lookup->next) {
        const uint32_t column = imp_column_of(group, imp_property_find(node, lookup->column));
        if (column != IMP_NONE)
            PF_TRY(imp_lookup_add(in->job, lookup, &table->cells[column],
                                  key == IMP_NONE ? &position : &table->cells[key], err));
    }
    return SLUICE_OK;
}

/* Fills the lookups of a type that precede `filled`, in one pass over its inputs. */
static sluice_status fill_lookups(imp_inference *in, imp_type *node, imp_lookup *filled, sluice_error *err)
{
    const bool keeps_stored_rows =
        node->known && node->key_count == 1 && !(node->first && !node->shares_nodes && imp_replaces_types(in->job));

    if (node->lookups != filled)
        PF_TRY(
            imp_scan_type(in, node, &(imp_group_pass){add_node, .combiner.combine = imp_lookup_combine}, &filled, err));
    for (imp_lookup *lookup = node->lookups; keeps_stored_rows && lookup != filled; lookup = lookup->next)
        PF_TRY(imp_lookup_add_stored(in->job, lookup, err));
    return SLUICE_OK;
}

/* The lookup is empty if it is new. */
static sluice_status get_lookup(imp_job *job, imp_type *node, const char *column, imp_lookup **ret_lookup,
                                sluice_error *err)
{
    st_type type;

    for (*ret_lookup = node->lookups; *ret_lookup; *ret_lookup = (*ret_lookup)->next)
        if (strcmp((*ret_lookup)->column, column) == 0)
            return SLUICE_OK;
    (void)imp_has_column(node, column, &type);
    IMP_NEW(job, *ret_lookup, 1);
    **ret_lookup =
        imp_lookup_make(job, node->name, column, type, node->key_count == 1 ? node->key[0]->type : ST_STRING);
    (*ret_lookup)->next = node->lookups;
    node->lookups = *ret_lookup;
    return SLUICE_OK;
}

sluice_status imp_find_lookup(imp_inference *in, imp_type *node, const char *column, const imp_lookup **ret_lookup,
                              sluice_error *err)
{
    imp_lookup *filled = node->lookups, *lookup;

    *ret_lookup = NULL;
    if (!column && node->key_count != 1)
        return SLUICE_OK;
    PF_TRY(get_lookup(in->job, node, column ? column : node->key[0]->name, &lookup, err));
    *ret_lookup = lookup;
    if (column || !node->set || node->numbered)
        return fill_lookups(in, node, filled, err);
    lookup->set = node->set; /* the keys have been read */
    return imp_read_graph_keys(in, node, IMP_LIKE_LOADER, err);
}

static sluice_status list_column(imp_job *job, imp_type *node, const char *name, const imp_lookup **lookups,
                                 uint32_t *count, sluice_error *err)
{
    imp_lookup *lookup;
    st_type type;

    (void)imp_has_column(node, name, &type);
    if (*count == COLUMNS_TRIED || !imp_is_key_type(type) || name[0] == '_' ||
        (node->key_count == 1 && strcmp(node->key[0]->name, name) == 0))
        return SLUICE_OK;
    PF_TRY(get_lookup(job, node, name, &lookup, err));
    lookups[(*count)++] = lookup;
    return SLUICE_OK;
}

/* The columns that could be keys but are not. A column does not refer to itself. */
static sluice_status list_other_columns(imp_inference *in, const imp_link *link,
                                        const imp_lookup *lookups[COLUMNS_TRIED], uint32_t *ret_count,
                                        sluice_error *err)
{
    imp_type *node = link->target;
    imp_lookup *filled = node->lookups;

    *ret_count = 0;
    IMP_EACH (const imp_property, p, node->properties)
        if (p != link->property)
            PF_TRY(list_column(in->job, node, p->name, lookups, ret_count, err));
    for (uint32_t i = 0; node->known && i < node->known->property_count; i++)
        if (!imp_property_find(node, node->known->properties[i].name))
            PF_TRY(list_column(in->job, node, node->known->properties[i].name, lookups, ret_count, err));
    return fill_lookups(in, node, filled, err);
}

/* ---- trials ---- */

typedef struct trial_run {
    imp_job *job;
    const imp_table *table;
    imp_trial *trials, *current;
    uint32_t count;
} trial_run;

static sluice_status find_reference(imp_job *job, const imp_lookup *lookup, const wk_cell *cell,
                                    const imp_key **ret_entry, sluice_error *err)
{
    *ret_entry = NULL;
    if (!lookup)
        return SLUICE_OK;
    PF_TRY(imp_key_set(job, cell, lookup->type, err));
    return imp_key_seek(job, lookup->set, ret_entry, err);
}

static sluice_status count_item(void *context, const wk_cell *item, sluice_error *err)
{
    const trial_run *run = context;
    imp_trial *trial = run->current;
    const imp_key *entry;

    PF_TRY(find_reference(run->job, trial->lookup, item, &entry, err));
    if (!entry) {
        if (trial->misses++ == 0)
            trial->missing = imp_example_of(run->job, run->table, item);
        return SLUICE_OK;
    }
    trial->hits++;
    trial->ambiguous += entry->row_hash == IMP_SEVERAL;
    trial->digest += st_mix(entry->row_hash) * imp_hash_place(run->table);
    return SLUICE_OK;
}

static sluice_status try_cell(trial_run *run, imp_trial *trial, const wk_cell *cell, sluice_error *err)
{
    const imp_lookup *lookup = trial->lookup;
    const imp_items items = {trial->form, lookup ? lookup->type : ST_STRING, lookup ? lookup->column : "id", count_item,
                             run};
    const imp_key *whole = NULL;
    bool is_list;

    run->current = trial;
    PF_TRY(imp_each_item(&items, cell, &is_list, err));
    if (is_list || cell->length == 0)
        PF_TRY(find_reference(run->job, lookup, cell, &whole, err));
    trial->cells += cell->length > 0 && !imp_is_null_word(cell);
    trial->splits_a_key |= is_list && whole;
    trial->has_empty_text |= cell->length == 0 && !whole;
    if (is_list && trial->lists++ == 0)
        trial->list = imp_example_of(run->job, run->table, cell);
    return SLUICE_OK;
}

static sluice_status try_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    trial_run *run = group->work;
    imp_table *table = group->source->table;
    bool is_open = false;

    (void)in;
    run->table = table;
    for (imp_trial *trial = run->trials; trial < run->trials + run->count; trial++) {
        if (trial->is_strict && trial->misses)
            continue;
        const uint32_t column = imp_column_of(group, trial->property);
        is_open = true;
        if (imp_has_value(table, column) && !imp_is_null_in_text(run->job, table, &table->cells[column]))
            PF_TRY(try_cell(run, trial, &table->cells[column], err));
    }
    table->stop = !is_open;
    return SLUICE_OK;
}

static void merge_trials(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    for (size_t i = 0; i < size / sizeof(imp_trial); i++) {
        imp_trial *trial = (imp_trial *)total + i;
        const imp_trial *old = (const imp_trial *)before + i, *found = (const imp_trial *)after + i;
        if (trial->is_strict && trial->misses) /* it has ended in an earlier piece */
            continue;
        trial->hits += found->hits - old->hits;
        trial->misses += found->misses - old->misses;
        trial->ambiguous += found->ambiguous - old->ambiguous;
        trial->digest += found->digest - old->digest;
        trial->cells += found->cells - old->cells;
        trial->lists += found->lists - old->lists;
        trial->splits_a_key |= found->splits_a_key;
        trial->has_empty_text |= found->has_empty_text;
        imp_merge_example(job, &trial->missing, NULL, &found->missing, 0);
        imp_merge_example(job, &trial->list, NULL, &found->list, 0);
    }
}

sluice_status imp_run_trials(imp_inference *in, const imp_type *type, imp_trial *trials, uint32_t count, uint64_t limit,
                             sluice_error *err)
{
    trial_run run = {.job = in->job, .trials = trials, .count = count};

    IMP_EACH (imp_group, group, in->groups)
        group->work = count && group->type == type ? &run : NULL;
    return imp_scan_groups(in, limit < in->limit ? limit : in->limit,
                           &(imp_group_pass){try_row, .tallies = {{trials, count * sizeof *trials, merge_trials}}},
                           err);
}

/* ---- the search ---- */

/* Sets up one trial for each form that the link may have, the usual one first. Returns their number. */
static uint32_t list_trials(const imp_link *link, const imp_lookup *lookup, imp_trial trials[FORMS_MAX])
{
    const char usual = link->form ? link->form : imp_usual_form(link->source, link->property);
    uint32_t count = link->form || link->property->type != ST_STRING ? 1 : FORMS_MAX;

    for (uint32_t i = 0; i < count; i++)
        trials[i] = (imp_trial){link->property, lookup, i ? text_forms[i] : usual, .is_strict = false};
    return count;
}

/* Ordinary text has commas and spaces, so most of the items between them must be found. `whole` does not split cells. */
static bool finds_most_items(const imp_trial *split, const imp_trial *whole)
{
    return split->hits + whole->misses > split->misses + whole->hits + split->lists;
}

static const imp_trial *best_form(const imp_trial *trials, uint32_t count)
{
    const imp_trial *best = trials;

    for (const imp_trial *t = trials + 1; t < trials + count; t++) {
        const bool all_bracketed = t->form == IMP_FORM_LIST && t->lists == t->cells;
        const bool is_plausible = (t->form != ',' && t->form != ' ') || finds_most_items(t, trials);
        if (t->lists && !t->splits_a_key && is_plausible && (t->hits > best->hits || all_bracketed))
            best = t;
    }
    return best;
}

/* Small integers match by chance, so they must fit better than text. A list often reaches beyond the data set. */
static bool fits(const imp_trial *trial)
{
    const uint64_t tenths = trial->lookup->type != ST_STRING ? 9 : trial->lists ? 1 : 5;

    return trial->hits > 0 && trial->ambiguous * 10 <= trial->hits &&
           trial->hits * 10 >= (trial->hits + trial->misses) * tenths;
}

static sluice_status search_other_columns(imp_inference *in, const imp_link *link, uint64_t limit, imp_finding *finding,
                                          sluice_error *err)
{
    const imp_lookup *lookups[COLUMNS_TRIED];
    uint32_t columns, forms = 0;
    imp_trial *trials;

    PF_TRY(list_other_columns(in, link, lookups, &columns, err));
    IMP_NEW(in->job, trials, columns * FORMS_MAX + 1);
    for (uint32_t i = 0; i < columns; i++)
        forms = list_trials(link, lookups[i], trials + i * forms);
    PF_TRY(imp_run_trials(in, link->source, trials, columns * forms, IMP_FIRST_ROWS, err));
    if (columns && trials->cells == 0) /* the first rows have no reference */
        PF_TRY(imp_run_trials(in, link->source, trials, columns * forms, limit, err));
    const imp_trial *best = NULL;
    for (uint32_t i = 0; i < columns; i++) {
        const imp_trial *t = best_form(trials + i * forms, forms);
        if (!fits(t))
            continue;
        if (!best || t->hits - t->ambiguous > best->hits - best->ambiguous) {
            best = t;
            finding->rival = (imp_trial){0};
        } else if (t->hits - t->ambiguous == best->hits - best->ambiguous && t->digest != best->digest) {
            finding->rival = *t;
        }
    }
    if (!best)
        return SLUICE_OK;
    imp_trial all = {link->property, best->lookup, best->form, .is_strict = false};
    PF_TRY(imp_run_trials(in, link->source, &all, 1, limit, err));
    if (fits(&all) && all.hits > finding->stated.hits)
        finding->other = all;
    return SLUICE_OK;
}

sluice_status imp_search_link(imp_inference *in, const imp_link *link, uint64_t limit, imp_finding *ret_finding,
                              sluice_error *err)
{
    imp_trial trials[FORMS_MAX];
    const imp_lookup *lookup = NULL;

    *ret_finding = (imp_finding){0};
    if (link->target->first || link->target->known)
        PF_TRY(imp_find_lookup(in, link->target, link->column, &lookup, err));
    const uint32_t count = list_trials(link, lookup, trials);
    PF_TRY(imp_run_trials(in, link->source, trials, 1, limit, err));
    if (!link->form && trials->splits_a_key) { /* such as the keys ["a","b"] of a NetworkX graph */
        trials[0] = (imp_trial){link->property, lookup, IMP_FORM_ONE, .is_strict = false};
        PF_TRY(imp_run_trials(in, link->source, trials, 1, limit, err));
    }
    ret_finding->stated = trials[0];
    if (trials->misses == 0)
        return SLUICE_OK;
    PF_TRY(imp_run_trials(in, link->source, trials + 1, count - 1, limit, err));
    const imp_trial *best = best_form(trials, count);
    ret_finding->stated = *best;
    for (const imp_trial *t = trials + count - 1; best == trials && t > trials; t--)
        if (t->form != ' ' && t->lists && !t->splits_a_key)
            ret_finding->unsure = *t;
    const bool may_be_other = !link->column && !link->names_key && (link->target->first || link->target->known) &&
                              best->hits < 9 * best->misses;
    return may_be_other ? search_other_columns(in, link, limit, ret_finding, err) : SLUICE_OK;
}

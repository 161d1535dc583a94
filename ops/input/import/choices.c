/* See choices.h. */
#include "ops/input/import/choices.h"
#include "ops/input/import/record.h"
#include "ops/input/import/survey.h"

/* ---- the choices of names ---- */

imp_named_choice *imp_seek_choice(imp_named_choice *first, const char *field)
{
    while (first && strcmp(first->field, field) != 0)
        first = first->next;
    return first;
}

imp_named_choice *imp_find_choice(const imp_job *job, const char *field, const char *name)
{
    const size_t length = strlen(name);

    IMP_EACH_CHOICE (choice, job, field)
        if (strncmp(choice->item, name, length) == 0 && choice->item[length] == '=')
            return choice;
    return NULL;
}

const char *imp_choice(const imp_job *job, const char *field, const char *name)
{
    const imp_named_choice *choice = imp_find_choice(job, field, name);
    return choice ? choice->item + strlen(name) + 1 : NULL;
}

bool imp_has_choices(const imp_job *job, const char *field)
{
    return imp_seek_choice(job->choices.named, field) != NULL;
}

bool imp_is_stated(const imp_job *job, const char *field, const char *name)
{
    const imp_named_choice *choice = imp_find_choice(job, field, name);
    return choice && choice->origin == IMP_STATED;
}

bool imp_states_endpoint_columns(const imp_job *job, const char *name)
{
    const imp_named_choice *choice = imp_find_choice(job, "endpoints", name);
    return choice && choice->states_columns;
}

static sluice_status append(imp_job *job, const char *field, const char *item, imp_origin origin,
                            imp_named_choice **ret_added, sluice_error *err)
{
    imp_named_choice **last = &job->choices.named;

    while (*last)
        last = &(*last)->next;
    IMP_NEW(job, *last, 1);
    **last = (imp_named_choice){.field = field, .item = item, .origin = origin};
    if (origin != IMP_GUESSED)
        (*last)->settled = item;
    if (ret_added)
        *ret_added = *last;
    return SLUICE_OK;
}

sluice_status imp_remember_choice(imp_job *job, const char *field, const char *item, imp_named_choice **ret_added,
                                  sluice_error *err)
{
    if (ret_added)
        *ret_added = NULL;
    if (imp_find_choice(job, field, imp_format(job, "%.*s", (int)strcspn(item, "="), item)))
        return SLUICE_OK;
    return append(job, field, item, IMP_REMEMBERED, ret_added, err);
}

sluice_status imp_state_choices(imp_job *job, sluice_error *err)
{
    static const char *const fields[] = {"key", "edge-key", "endpoints", "link", "positions"};
    imp_named_choice *added;

    job->choices.label = imp_option(job, "label")->text;
    job->choices.opens = imp_option(job, "open")->given;
    job->choices.shares_types = imp_option(job, "shared-types")->given;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        const op_value *list = imp_option(job, fields[i]);
        for (uint64_t at = 0; at < list->number; at++) {
            const char *item = list->items[at];
            PF_TRY(append(job, fields[i], item, IMP_STATED, &added, err));
            added->states_columns = strchr(item + strcspn(item, "="), ':') != NULL;
        }
    }
    return SLUICE_OK;
}

/* ---- the choices of an input ---- */

void imp_settle_table(const imp_job *job, imp_table *table, const imp_reading *earlier)
{
    static const imp_reading none;
    const imp_reading *before = earlier ? earlier : &none;

    table->choices = (imp_choices){
        .earlier = before,
        .has_delimiter = job->options.dialect.delimiter || before->has_one_column,
        .has_header_rows = imp_option(job, "header")->given || before->header >= IMP_HEADER_EACH,
        .shares_first_header = job->options.dialect.header_first_only || before->header == IMP_HEADER_FIRST,
        .creates_nodes = imp_option(job, "create-nodes")->given || before->creates_nodes,
        .omits_dangling = imp_option(job, "omit-dangling")->given || before->omits_dangling,
        .drops_duplicates = imp_option(job, "drop-duplicates")->given || before->drops_duplicates,
        .identify_by = *imp_option(job, "identify-by")};
    if (!table->choices.identify_by.given && before->identifying.count > 0)
        table->choices.identify_by =
            (op_value){.given = true, .items = before->identifying.items, .number = before->identifying.count};
}

/* --label applies to all inputs, so it yields to the record in one that lacks its column. JSON lists its columns as it is read. */
const char *imp_label_column(const imp_job *job, const imp_table *table)
{
    const char *stated = job->choices.label, *remembered = table->choices.earlier->label;

    if (!remembered || (stated && imp_column_find(table, stated, 0) != IMP_NONE))
        return stated;
    if (imp_column_find(table, remembered, 0) != IMP_NONE)
        return remembered;
    const uint32_t respelled = imp_match_column(table, remembered);
    return respelled == IMP_NONE ? remembered : table->columns[respelled].name;
}

bool imp_creates_nodes(const imp_table *table, const imp_type *node)
{
    const imp_stored_types *implied = &table->choices.earlier->implied;

    if (table->choices.creates_nodes)
        return true;
    return node ? !node->first && imp_stored_types_have(implied, node->name) : implied->count > 0;
}

bool imp_had_stated_endpoints(const imp_table *table, const char *label)
{
    const imp_stored_endpoints *ends = imp_find_endpoint_columns(table->choices.earlier, label);
    return ends && ends->are_stated;
}

/* ---- guesses ---- */

static bool *find_flag(imp_choices *choices, const char *field)
{
    if (strcmp(field, "create-nodes") == 0)
        return &choices->creates_nodes;
    if (strcmp(field, "omit-dangling") == 0)
        return &choices->omits_dangling;
    PF_ASSERT(strcmp(field, "drop-duplicates") == 0);
    return &choices->drops_duplicates;
}

static sluice_status assume_named(imp_job *job, const char *field, const char *name, const char *value,
                                  bool *ret_changed, sluice_error *err)
{
    imp_named_choice *choice = imp_find_choice(job, field, name);
    const char *item = imp_format(job, "%s=%s", name, value);

    *ret_changed |= !choice || strcmp(choice->item, item) != 0;
    if (!choice)
        return append(job, field, item, IMP_GUESSED, NULL, err);
    choice->item = item;
    return SLUICE_OK;
}

sluice_status imp_assume(imp_job *job, const char *field, const char *name, const char *value, bool *ret_changed,
                         sluice_error *err)
{
    if (name)
        return assume_named(job, field, name, value, ret_changed, err);
    if (strcmp(field, "label") == 0) {
        *ret_changed |= !job->choices.label;
        job->choices.label = value;
        return SLUICE_OK;
    }
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        bool *flag = find_flag(&table->choices, field);
        *ret_changed |= !*flag;
        *flag = true;
    }
    return SLUICE_OK;
}

void imp_forget_guesses(imp_job *job)
{
    for (imp_named_choice **at = &job->choices.named; *at;) {
        (*at)->item = (*at)->settled;
        if ((*at)->origin == IMP_GUESSED)
            *at = (*at)->next;
        else
            at = &(*at)->next;
    }
    job->choices.label = imp_option(job, "label")->text;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        imp_settle_table(job, table, table->choices.earlier);
}

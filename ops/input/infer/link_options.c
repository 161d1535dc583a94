/*
 * The links that --link TYPE.COLUMN=TARGET[.COLUMN][[FORM]][:EDGE] or --link TYPE.COLUMN,COLUMN=TARGET[:EDGE] asks for.
 *
 * What the flag leaves open is settled by the values (link_search.c), and written back into the choice, so that the
 * same link can be stated in full. Once the graph has a link, the values no longer change the column that it refers to.
 * A link never changes the key of its target, unless that has none.
 */
#include "ops/input/import/record.h"
#include "ops/input/infer/link_search.h"
#include "ops/input/infer/type_list.h"

/* ---- the flag ---- */

const char *imp_link_value(imp_job *job, const imp_link *link)
{
    const char *column = link->names_key ? link->target->key[0]->name : link->column;
    const bool states_form =
        link->form && (link->names_form || link->form != imp_usual_form(link->source, link->property));

    return imp_format(job, "%s%s%s%s%s%s", link->target->name, column ? "." : "", column ? column : "",
                      states_form ? imp_format(job, "[%s]", imp_form_text(job, link->form)) : "",
                      link->label ? ":" : "", link->label ? link->label : "");
}

/* The type of a link's rows and its columns, joined by these two separators. */
static const char *join_columns(imp_job *job, const imp_link *link, char first, char other)
{
    const char *text = imp_format(job, "%s%c%s", link->source->name, first, link->property->name);

    for (uint32_t i = 1; i < link->member_count; i++)
        text = imp_format(job, "%s%c%s", text, other, link->members[i]->name);
    return text;
}

static const char *source_of(imp_job *job, const imp_link *link)
{
    return join_columns(job, link, '.', ',');
}

const char *imp_link_flag(imp_job *job, const imp_link *link)
{
    char word[PF_WORD_BYTES];

    return imp_format(job, "--link %s",
                      pf_word(word, imp_format(job, "%s=%s", source_of(job, link), imp_link_value(job, link))));
}

static sluice_status refuse(const char *item, const char *cause, const char *hint, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "an option fits no input", "--link %s: %s", item, cause);
    if (hint)
        pf_hint(err, "%s", hint);
    return SLUICE_USAGE;
}

/* Splits TYPE or TYPE.COLUMN, where both may contain dots. Returns NULL if no node type fits. */
static imp_type *split_name(imp_inference *in, const char *text, const char **ret_column)
{
    for (size_t length = strlen(text); length > 0; length--) {
        imp_type *type = text[length] == '.' || !text[length]
                             ? imp_type_find(in, imp_format(in->job, "%.*s", (int)length, text), false)
                             : NULL;
        if (type) {
            *ret_column = text[length] ? text + length + 1 : NULL;
            return type;
        }
    }
    return NULL;
}

static bool is_in_key(const imp_type *type, const imp_property *property)
{
    for (uint32_t i = 0; i < type->key_count; i++)
        if (type->key[i] == property)
            return true;
    return false;
}

/* Reads A,B as the columns of a link. Leaves link->property NULL if the rows have none of them besides their own key. */
static sluice_status find_members(imp_job *job, imp_link *link, const char *names, sluice_error *err)
{
    const char *missing = NULL;
    bool has_some = false;

    for (size_t length; *names; names += length + (names[length] == ',')) {
        length = strcspn(names, ",");
        const char *name = imp_format(job, "%.*s", (int)length, names);
        imp_property *member = imp_property_find(link->source, name);
        if (link->member_count == ST_KEY_MEMBERS_MAX)
            return refuse(link->option, "no key has so many columns", NULL, err);
        link->members[link->member_count++] = member;
        has_some |= member && !is_in_key(link->source, member);
        if (!member)
            missing = name;
    }
    if (missing && has_some)
        return refuse(link->option, imp_format(job, "%s has no column \"%s\"", link->source->name, missing),
                      "give all columns of the link, or none", err);
    if (!missing)
        link->property = link->members[0];
    return SLUICE_OK;
}

static sluice_status find_source(imp_inference *in, imp_link *link, sluice_error *err)
{
    imp_job *job = in->job;
    const char *name = imp_format(job, "%.*s", (int)strcspn(link->option, "="), link->option);
    char word[PF_WORD_BYTES];

    IMP_EACH (imp_type, type, strchr(link->option, '=') ? in->types : NULL) {
        const size_t length = strlen(type->name);
        if (type->first && !link->property && strncmp(name, type->name, length) == 0 && name[length] == '.') {
            link->source = type;
            link->property = imp_property_find(type, name + length + 1);
        }
    }
    if (!link->property && link->source && strchr(name + strlen(link->source->name), ','))
        PF_TRY(find_members(job, link, name + strlen(link->source->name) + 1, err));
    if (!link->property && link->choice->origin == IMP_REMEMBERED)
        return SLUICE_OK;
    if (!link->property && link->source)
        return refuse(
            link->option,
            imp_format(job, "%s has no column \"%s\"", link->source->name, name + strlen(link->source->name) + 1), NULL,
            err);
    if (!link->property) {
        const char *types = imp_list_types(in, false, imp_format(job, "%.*s", (int)strcspn(name, "."), name));
        return refuse(link->option, imp_format(job, "expected TYPE.COLUMN=TYPE; %s", types), NULL, err);
    }
    if (link->property->link && link->member_count == 0)
        return refuse(link->option, "the column has another link", NULL, err);
    if (link->source->edge)
        return refuse(link->option, imp_format(job, "%s has edges, not nodes", link->source->name),
                      imp_format(job, "if its rows are nodes, add --key %s",
                                 pf_word(word, imp_format(job, "%s=COLUMN", link->source->name))),
                      err);
    return SLUICE_OK;
}

static bool creates_targets(const imp_link *link)
{
    return imp_creates_nodes(link->source->first->source->table, link->target);
}

/* A type that is in no input is made of the references. */
static sluice_status add_target(imp_inference *in, const char *text, imp_link *link, sluice_error *err)
{
    imp_job *job = in->job;
    const char *name = imp_format(job, "%.*s", (int)strcspn(text, "."), text);
    const char *key = text[strlen(name)] ? text + strlen(name) + 1 : "id";

    if (!st_name_is_valid(name, strlen(name), false) || !st_name_is_valid(key, strlen(key), false) ||
        imp_type_find(in, name, true))
        return refuse(link->option,
                      imp_format(job, "expected TYPE.COLUMN=TYPE, where both types are nodes; %s",
                                 imp_list_types(in, false, name)),
                      NULL, err);
    if (!creates_targets(link))
        return refuse(link->option,
                      imp_format(job, "there is no node type %s; %s", name, imp_list_types(in, false, name)),
                      "add its file, or --create-nodes to make a node of each value", err);
    PF_TRY(imp_need_all_rows(job, err));
    PF_TRY(imp_type_get(in, name, false, &link->target, err));
    link->target->key_count = 1;
    link->target->implied = true;
    link->column = text[strlen(name)] ? key : NULL;
    return imp_property_get(job, link->target, key, &link->target->key[0], err);
}

static sluice_status find_target(imp_inference *in, imp_link *link, sluice_error *err)
{
    imp_job *job = in->job;
    const char *value = imp_split_link_value(job, strchr(link->option, '=') + 1, &link->form, &link->label);
    const char *whole = link->form ? imp_format(job, "%s[%s]", value, imp_form_text(job, link->form)) : value;
    st_type type;

    if (imp_type_find(in, whole, false)) { /* the brackets are part of its name */
        value = whole;
        link->form = IMP_FORM_NONE;
    }
    link->names_form = link->form != IMP_FORM_NONE;
    if (link->label && !st_name_is_valid(link->label, strlen(link->label), false))
        return refuse(link->option, "the name after the colon is not valid for edges", NULL, err);
    if (!(link->target = split_name(in, value, &link->column)))
        PF_TRY(add_target(in, value, link, err));
    if (link->column && !imp_has_column(link->target, link->column, &type))
        return refuse(link->option, imp_format(job, "%s has no column \"%s\"", link->target->name, link->column),
                      "write TARGET, TARGET.COLUMN, or TARGET[;] for items that ; separates", err);
    link->names_key =
        link->column && link->target->key_count == 1 && strcmp(link->target->key[0]->name, link->column) == 0;
    link->column = link->names_key ? NULL : link->column;
    return SLUICE_OK;
}

/* ---- what the values say ---- */

static sluice_status ask(imp_job *job, const imp_link *link, const imp_example *at, const char *hint, const char *text,
                         sluice_error *err)
{
    return imp_ask(job, at && at->table ? at->table : link->source->first->source->table, at ? at->line : 0,
                   SLUICE_CONSTRAINT_ENDPOINT, hint, err, "column %s: %s", link->property->name, text);
}

static imp_link read_as(const imp_link *link, const imp_trial *trial)
{
    imp_link other = *link;

    other.form = trial->form;
    other.column = trial->lookup ? trial->lookup->column : NULL;
    other.names_key =
        other.column && link->target->key_count == 1 && strcmp(other.column, link->target->key[0]->name) == 0;
    other.column = other.names_key ? NULL : other.column;
    return other;
}

static sluice_status ask_for_column(imp_job *job, const imp_link *link, const imp_trial *one, const imp_trial *another,
                                    sluice_error *err)
{
    imp_link first = read_as(link, one), second = read_as(link, another);
    const char *node = link->target->name;

    PF_TRY(ask(job, link, NULL,
               imp_format(job, "choose with %s or %s", imp_link_flag(job, &first), imp_link_flag(job, &second)),
               imp_format(job, "its values may refer to %s.%s or to %s.%s", node, one->lookup->column, node,
                          another->lookup->column),
               err));
    first.column = "COLUMN";
    return imp_answer(job, IMP_BLANK, "link", source_of(job, link), imp_link_value(job, &first), err);
}

/* Nodes that are made of unsplit lists, or of split names, would be wrong without any error. */
static sluice_status ask_for_form(imp_job *job, const imp_link *link, const imp_trial *split, sluice_error *err)
{
    imp_link list = *link, one = *link;

    list.form = split->form;
    one.form = IMP_FORM_ONE;
    one.names_form = true;
    return ask(job, link, &split->list,
               imp_format(job, "for a list, use %s; for one name, use %s", imp_link_flag(job, &list),
                          imp_link_flag(job, &one)),
               imp_format(job, "%s may be a list, or the name of one node", split->list.shown), err);
}

static sluice_status ask_for_nodes(imp_job *job, const imp_link *link, const imp_trial *trial, sluice_error *err)
{
    const char *node = link->target->name, *value = trial->missing.shown;
    const char *counts = imp_format(job, "%llu of %llu references", (unsigned long long)trial->misses,
                                    (unsigned long long)trial->hits + trial->misses);
    const bool is_sync = job->options.mode == CO_LOAD_SYNC;
    const char *or_omit =
        imp_format(job, ", or --omit-dangling to keep the rows without such edges%s", is_sync ? "" : imp_or_skip(job));

    if (link->column)
        PF_TRY(ask(job, link, &trial->missing,
                   imp_format(job, "add the missing nodes, which need their own keys%s", or_omit),
                   imp_format(job, "there is no %s whose %s is %s (%s)", node, link->column, value, counts), err));
    else
        PF_TRY(ask(job, link, &trial->missing,
                   trial->hits ? imp_format(job, "add the missing nodes, or --create-nodes to make them%s", or_omit)
                               : "no column of the target has these values: check its type, or add the missing nodes; "
                                 "--create-nodes makes them",
                   imp_format(job, "there is no %s with the key %s (%s)", node, value, counts), err));
    if (!trial->hits || (link->column && !is_sync))
        return SLUICE_OK;
    /* In a sync, the target's file says which nodes there are. */
    const bool omits = is_sync && (link->column || link->target->first);
    return imp_answer(job, IMP_SUGGESTED, omits ? "omit-dangling" : "create-nodes", NULL, NULL, err);
}

/* Edges end at keys, so a target without one takes the column that the link refers to. */
static sluice_status give_key(imp_job *job, const imp_link *link, sluice_error *err)
{
    const imp_type *node = link->target;

    if (node->known || node->key_count || imp_choice(job, "key", node->name) || strchr(link->column, ','))
        return refuse(link->option, imp_format(job, "%s has no single key column for edges to end at", node->name),
                      NULL, err);
    if (job->inquiry)
        PF_TRY(imp_note_decision(
            job, node->name, imp_format(job, "%s: the key is %s, because edges refer to it", node->name, link->column),
            err));
    PF_TRY(imp_answer(job, IMP_ASSUMED, "key", node->name, link->column, err));
    return imp_end_step(job, err);
}

typedef struct item_survey {
    imp_job *job;
    const imp_link *link;
    const imp_table *table;
} item_survey;

static sluice_status survey_item(void *context, const wk_cell *item, sluice_error *err)
{
    const item_survey *s = context;

    (void)err;
    imp_values_add(s->job, &s->link->target->key[0]->values, s->table, item);
    return SLUICE_OK;
}

/* Only what decides the type of the key. */
static void merge_types(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    imp_values *values = total;
    const imp_values *found = after;

    (void)job, (void)before, (void)size;
    values->unnatural |= found->unnatural;
    values->impossible |= found->impossible;
    values->kinds |= found->kinds;
}

static sluice_status survey_items(imp_inference *in, imp_group *group, sluice_error *err)
{
    const imp_link *link = group->work;
    item_survey s = {in->job, link, group->source->table};
    const uint32_t column = imp_column_of(group, link->property);
    const imp_items items = {link->form, ST_STRING, link->target->key[0]->name, survey_item, &s};

    return column == IMP_NONE ? SLUICE_OK : imp_each_item(&items, &s.table->cells[column], NULL, err);
}

/* The key of a new type that is made of references. Integers may be written like 2.0. */
static sluice_status choose_key_type(imp_inference *in, imp_link *link, sluice_error *err)
{
    imp_property *key = link->target->key[0];
    const imp_group_pass pass = {survey_items, .tallies = {{&key->values, sizeof key->values, merge_types}}};
    bool integers;

    PF_TRY(imp_holds_integers(in, link->source, link->property, &integers, err));
    if (integers)
        imp_values_declare(&key->values, ST_INT64);
    else
        PF_TRY(imp_scan_type(in, link->source, &pass, link, err));
    const st_type type = imp_values_type(&key->values);
    if (type != ST_FLOAT64 || key->type != ST_INT64) /* imp_unify_endpoints has decided */
        key->type = type == ST_INT64 || type == ST_UINT64 ? type : ST_STRING;
    return SLUICE_OK;
}

static sluice_status create_targets(imp_inference *in, imp_link *link, const imp_finding *found, sluice_error *err)
{
    imp_type *node = link->target;

    if (found->unsure.form)
        return ask_for_form(in->job, link, &found->unsure, err);
    if (found->stated.hits == 0 && node->rows > 0 && !link->names_key && !link->warning)
        link->warning =
            imp_format(in->job, "warning: no value of %s is a key of %s, and --create-nodes adds them all to it",
                       source_of(in->job, link), node->name);
    node->implied = true;
    return node->first || node->known ? SLUICE_OK : choose_key_type(in, link, err);
}

/* Under a sample, a plain foreign key is left to the loader. If that fails, the import starts again with all rows. */
static bool is_plain(const imp_link *link)
{
    return !link->column && !link->form && link->target->key_count == 1 && !link->target->implied &&
           link->property->type == link->target->key[0]->type && !creates_targets(link);
}

/* So is a link whose column and form the record names. */
static bool is_settled_by_record(const imp_link *link)
{
    return link->form && link->source->known && link->target->known && link->target->key_count == 1 &&
           link->choice->origin == IMP_REMEMBERED && !link->target->implied && !creates_targets(link);
}

/* If the graph has this link and the flag names no column, the link refers to the same column as before. */
static sluice_status follow_stored_link(imp_job *job, imp_link *link, bool *ret_is_stored, sluice_error *err)
{
    const st_type_def *node = link->source->known;
    const int column = node ? st_type_find_property(node, link->property->name) : -1;
    imp_record record = {.schema = job->base, .arena = &job->arena};
    st_snapshot *snapshot;

    *ret_is_stored = false;
    if (column < 0 || !link->target->known || link->column || link->names_key)
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    const sluice_status status = imp_record_read_links(st_snapshot_view(snapshot), &record, err);
    imp_close_unread(snapshot);
    PF_TRY(status);
    const imp_stored_link *stored = imp_find_link(&record, &node->properties[column]);
    const st_type_def *edges =
        stored ? stored->edges : imp_find_unrecorded_link(&record, node, &node->properties[column]);
    *ret_is_stored = edges && &job->base->types[edges->to] == link->target->known;
    if (*ret_is_stored && stored && stored->target)
        link->column = imp_format(job, "%s", stored->target->name);
    return SLUICE_OK;
}

/* Integers that are no keys may equal those of an unrelated column. */
static bool may_match_by_chance(const imp_link *link, const imp_lookup *other)
{
    return other->type != ST_STRING && other->key_type != ST_STRING && !strstr(link->property->name, other->column);
}

static bool expects_missing_nodes(const imp_job *job, const imp_link *link)
{
    return job->options.skip_bad_rows || link->source->first->source->table->choices.omits_dangling;
}

/* Another column fits better than the key. If the request provides for missing keys, the references may be just that. */
static bool may_be_missing_keys(const imp_job *job, const imp_link *link, const imp_finding *found, bool is_stored)
{
    if (!found->stated.lookup)
        return false;
    if (is_stored)
        return expects_missing_nodes(job, link) || creates_targets(link);
    return expects_missing_nodes(job, link) && (found->stated.hits || may_match_by_chance(link, found->other.lookup));
}

static void warn_of_column(imp_job *job, imp_link *link, const imp_trial *other)
{
    const imp_link better = read_as(link, other);

    link->warning =
        imp_format(job, "warning: %s refers to the key of %s, but the column %s fits better; for that, use %s",
                   source_of(job, link), link->target->name, other->lookup->column, imp_link_flag(job, &better));
}

static bool names_key_members(const imp_link *link)
{
    for (uint32_t i = 0; i < link->member_count; i++)
        if (!is_in_key(link->target, imp_property_find(link->target, link->members[i]->name)))
            return false;
    return true;
}

/* The columns give the members of the target's key by their names if all are the same, and otherwise by their order. */
static sluice_status settle_members(imp_job *job, imp_link *link, sluice_error *err)
{
    const imp_type *node = link->target;
    char word[PF_WORD_BYTES];

    if (link->column || link->form)
        return refuse(link->option, "several columns can refer only to a key, and hold no lists", NULL, err);
    if (node->key_count != link->member_count)
        return refuse(link->option,
                      imp_format(job, "the key of %s does not have %u columns", node->name, link->member_count),
                      node->known ? NULL
                                  : imp_format(job, "give it one with --key %s",
                                               pf_word(word, imp_format(job, "%s=COLUMNS", node->name))),
                      err);
    if (!names_key_members(link))
        return SLUICE_OK;
    for (uint32_t i = 0; i < link->member_count; i++)
        link->members[i] = imp_property_find(link->source, node->key[i]->name);
    link->property = link->members[0];
    return SLUICE_OK;
}

/* An earlier import has only seen no list. Where a list would silently become one node or no edge, the values decide again. */
static void reopen_guessed_form(imp_link *link)
{
    if (!link->choice->has_guessed_form)
        return;
    link->names_form = false;
    if (link->property->type == ST_STRING &&
        (creates_targets(link) || link->source->first->source->table->choices.omits_dangling))
        link->form = IMP_FORM_NONE;
}

static sluice_status settle(imp_inference *in, imp_link *link, sluice_error *err)
{
    imp_job *job = in->job;
    imp_type *node = link->target;
    imp_finding found;
    bool is_stored;

    if (link->member_count > 0)
        return settle_members(job, link, err);
    reopen_guessed_form(link);
    if (link->column && node->key_count > 1) { /* the extraction looks each value up, and reports one without a node */
        link->form = link->form ? link->form : imp_usual_form(link->source, link->property);
        return SLUICE_OK;
    }
    /* These endpoints are arrays of a key's members, or row ids. */
    if (!link->column && !link->form && (node->key_count > 1 || (node->known && !node->key_count)))
        return SLUICE_OK;
    PF_TRY(follow_stored_link(job, link, &is_stored, err));
    if (job->sampled && is_plain(link)) {
        link->form = link->label ? IMP_FORM_ONE : IMP_FORM_NONE;
        return SLUICE_OK;
    }
    if (job->sampled && is_settled_by_record(link))
        return SLUICE_OK;
    PF_TRY(imp_need_all_rows(job, err));
    PF_TRY(imp_search_link(in, link, IMP_ALL_ROWS, &found, err));
    const imp_trial *trial = &found.stated;
    const bool creates = node->implied || creates_targets(link);
    const bool key_fails = trial->hits * 9 <= trial->misses;
    if (found.other.lookup && (key_fails || found.other.misses == 0)) {
        if (may_be_missing_keys(job, link, &found, is_stored)) {
            warn_of_column(job, link, &found.other);
        } else if (trial->lookup && (is_stored || !key_fails)) {
            return ask_for_column(job, link, &found.other, trial, err);
        } else if (found.rival.lookup) {
            return ask_for_column(job, link, &found.other, &found.rival, err);
        } else {
            trial = &found.other;
            link->column = trial->lookup->column;
        }
    }
    if (node->key_count != 1)
        return link->column
                   ? give_key(job, link, err)
                   : refuse(link->option,
                            imp_format(job, "%s has no single key column, and no column has these values", node->name),
                            NULL, err);
    const bool is_simple = trial->form == IMP_FORM_ONE &&
                           imp_usual_form(link->source, link->property) == IMP_FORM_ONE && !trial->has_empty_text &&
                           !link->form && !link->column && !link->label && !creates;
    link->form = is_simple ? (char)IMP_FORM_NONE : trial->form;
    PF_TRY(imp_assume(job, "link", source_of(job, link), imp_link_value(job, link), &(bool){false}, err));
    if (trial->misses && creates && !link->column && node->key[0]->name[0] == '_')
        return refuse(
            link->option,
            imp_format(job, "the keys of %s are generated, so references cannot become its nodes", node->name),
            "load the missing nodes first", err);
    if (trial->misses && creates && !link->column)
        return create_targets(in, link, &found, err);
    /* A writer ahead of this one may add the nodes to the graph, so the loader decides. */
    const bool may_appear = node->known && !node->first && !link->column && (trial->hits || is_plain(link));
    return trial->misses && !expects_missing_nodes(job, link) && !may_appear ? ask_for_nodes(job, link, trial, err)
                                                                             : SLUICE_OK;
}

sluice_status imp_list_links(imp_inference *in, sluice_error *err)
{
    imp_link **last = &in->links;

    IMP_EACH_CHOICE (choice, in->job, "link") {
        imp_link *link;
        IMP_NEW(in->job, link, 1);
        link->choice = choice;
        link->option = choice->item;
        PF_TRY(find_source(in, link, err));
        if (!link->property) /* a remembered link, whose column is in no input */
            continue;
        if (link->member_count == 0)
            link->property->link = link;
        *last = link;
        last = &link->next;
    }
    return SLUICE_OK;
}

sluice_status imp_settle_links(imp_inference *in, sluice_error *err)
{
    IMP_EACH (imp_link, link, in->links) {
        PF_TRY(find_target(in, link, err));
        link->target->referenced = true;
        PF_TRY(settle(in, link, err));
    }
    return imp_require_answers(in->job, err);
}

/* ---- edge types ---- */

static bool joins(const st_schema *base, const st_type_def *edges, const imp_link *link)
{
    return edges->edge && &base->types[edges->from] == link->source->known &&
           &base->types[edges->to] == link->target->known;
}

/* As for the labels in a file: a name that joins several pairs of node types becomes one type for each. */
static const char *name_labelled(imp_inference *in, const imp_link *link)
{
    const st_schema *base = in->job->base;
    const char *full = imp_format(in->job, "%s_%s_%s", link->source->name, link->label, link->target->name);
    const st_type_def *known = base ? st_schema_find(base, link->label) : NULL;
    bool is_free = !imp_type_find(in, link->label, false) && !imp_type_find(in, link->label, true);

    if (known && joins(base, known, link))
        return link->label;
    IMP_EACH (const imp_link, other, in->links)
        is_free &= !other->label || strcmp(other->label, link->label) != 0 ||
                   (other->source == link->source && other->target == link->target);
    return is_free && !(base && st_schema_find(base, full)) ? link->label : full;
}

sluice_status imp_name_links(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;

    IMP_EACH (imp_link, link, in->links) {
        link->name = link->label ? name_labelled(in, link) : join_columns(job, link, '_', '_');
        const st_type_def *known = job->base ? st_schema_find(job->base, link->name) : NULL;
        if (known && !joins(job->base, known, link))
            return refuse(source_of(job, link),
                          imp_format(job, "the graph's type %s does not lead from %s to %s", link->name,
                                     link->source->name, link->target->name),
                          "give the edges another name, as in TYPE.COLUMN=TARGET:NAME", err);
    }
    return SLUICE_OK;
}

void imp_report_link(imp_job *job, const imp_link *link)
{
    const char *each = link->form <= IMP_FORM_ONE    ? ""
                       : link->form == IMP_FORM_LIST ? ", one for each item"
                                                     : imp_format(job, ", one for each item between '%c'", link->form);

    op_on_info(job->call,
               imp_format(job, "%s: edges from %s to %s%s%s%s", link->name, link->source->name, link->target->name,
                          link->column ? " by its " : "", link->column ? link->column : "", each));
    if (link->warning)
        op_warn(job->call, OP_WARN_LINK_DOUBTFUL, "%s", link->warning);
}

/*
 * The conflicts about new rows that stay apart although they may be the same (merge_match.h). These are the rows that are too
 * wide to be searched for a pattern, and equal rows: they have no unique value, and share a label or relationship type, all
 * their properties and, for edges, their endpoints. Equal nodes must have some property. Rows that are merely alike are two.
 *
 * There is one conflict for each label. It suggests the properties in which all its look-alikes agree, so that this `--pair`
 * unites them all. Nodes that agree in none of those begin another suggestion. A property with a merge rule is expected to
 * differ, so it never counts as agreeing. A caller that accepts look-alikes gets warnings instead.
 */
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/twins/merge_match.h"
#include "adapters/merge/twins/merge_sieve.h"
#include "adapters/merge/twins/merge_tally.h"
#include <stdio.h>

#define SUGGESTIONS_MAX 20u
#define EXAMPLES_MAX    16384u /* look-alikes of one type that shape its suggestions */

typedef struct suggestion {
    mrg_named pair;              /* without a property, it is of no use for nodes */
    mrg_ref rows[MRG_ANCESTORS]; /* its first look-alikes */
    mrg_obstacle obstacle;
    bool is_fallback; /* its pattern is of no use, so it yields to another for its label */
} suggestion;

typedef struct mrg_advice {
    PF_ARRAY(suggestion) suggestions;
    bool has_more;
    bool *warned;                     /* per type */
    uint32_t examples_type, examples; /* the last type in which look-alikes were found, and how many */
} mrg_advice;

void mrg_advice_free(mrg_advice *advice)
{
    if (!advice)
        return;
    PF_ARRAY_FREE(&advice->suggestions);
    free(advice->warned);
    free(advice);
}

static sluice_status begin_advice(mrg_matcher *m, sluice_error *err)
{
    if (m->advice)
        return SLUICE_OK;
    PF_TRY(PF_NEW(m->advice, 1, err));
    return PF_NEW(m->advice->warned, m->all->schema->type_count, err);
}

/* ---- suggestions ---- */

typedef struct agreement { /* of two rows */
    mrg_element shared;    /* the labels and properties that both have */
    bool is_complete;      /* neither has another property */
} agreement;

static sluice_status find_agreement(mrg_twins *all, const mrg_ref rows[MRG_ANCESTORS], agreement *ret,
                                    sluice_error *err)
{
    st_table_reader *reader = NULL;
    mrg_element ours, theirs;
    size_t unshared = 0;
    PF_TRY(mrg_twin_element(all, rows[MRG_TARGET], &ours, err));
    PF_TRY(mrg_twin_reader(all, rows[MRG_SOURCE], &reader, err));
    PF_TRY(mrg_element_read(&all->room, reader, NULL, rows[MRG_SOURCE].place, &theirs, err));
    *ret = (agreement){.shared = {.items = ours.items}};
    const mrg_element labeled[CO_SIDES] = {[CO_SIDE_THEIRS] = theirs}; /* `ours` is overwritten below */
    const st_type_def *type = &all->schema->types[rows[MRG_SOURCE].type];
    for (size_t i = 0; i < theirs.count; i++)
        unshared += theirs.items[i].kind == MRG_PROPERTY;
    for (size_t i = 0; i < ours.count && ours.items[i].kind != MRG_TWIN; i++) {
        const mrg_item own = ours.items[i], *other = mrg_element_find(&theirs, own.kind, own.name.bytes);
        uint64_t terms[2] = {0, 1};
        if (other && !(own.kind == MRG_PROPERTY && mrg_rules_of(all->job, type, labeled, own.name.bytes))) {
            PF_TRY(mrg_item_term(&all->room, &own, &terms[0], err));
            PF_TRY(mrg_item_term(&all->room, other, &terms[1], err));
        }
        if (own.kind == MRG_PROPERTY)
            unshared = terms[0] == terms[1] ? unshared - 1 : unshared + 1;
        if (terms[0] == terms[1])
            ret->shared.items[ret->shared.count++] = own;
    }
    ret->is_complete = unshared == 0;
    return SLUICE_OK;
}

static mrg_named name_agreement(const agreement *rows, bool edges)
{
    mrg_named pair = {.count = 1};
    bool is_cut = false;
    for (size_t i = 0; i < rows->shared.count; i++) {
        const mrg_item *item = &rows->shared.items[i];
        const bool fits = item->name.length < sizeof *pair.names && pair.count <= ST_KEY_MEMBERS_MAX;
        if (item->kind == MRG_LABEL ? i == 0 : fits)
            (void)snprintf(pair.names[item->kind == MRG_LABEL ? 0 : pair.count++], sizeof *pair.names, "%s",
                           (const char *)item->name.bytes);
        is_cut |= item->kind == MRG_PROPERTY && !fits;
    }
    pair.all_properties = rows->is_complete && (is_cut || (!edges && pair.count == 1));
    pair.count = pair.all_properties ? 1 : pair.count;
    return pair;
}

/* Drops the properties in which these rows differ, unless the pattern would then be of no use. */
static bool widen_pair(mrg_named *pair, const agreement *rows, bool edges)
{
    uint32_t count = 1;
    if (pair->names[0][0] && !mrg_element_find(&rows->shared, MRG_LABEL, pair->names[0]))
        return false;
    if (pair->all_properties)
        return rows->is_complete;
    for (uint32_t i = 1; i < pair->count; i++)
        if (mrg_element_find(&rows->shared, MRG_PROPERTY, pair->names[i]))
            memmove(pair->names[count++], pair->names[i], sizeof *pair->names);
    if (count == 1 && !edges)
        return false;
    pair->count = count;
    return true;
}

static bool is_usable(const mrg_named *pair, bool edges)
{
    return edges || pair->count > 1 || pair->all_properties;
}

static bool suggests_label(const mrg_advice *advice, const char *label, bool fallbacks)
{
    for (size_t i = 0; i < advice->suggestions.count; i++)
        if (advice->suggestions.items[i].is_fallback == fallbacks &&
            strcmp(advice->suggestions.items[i].pair.names[0], label) == 0)
            return true;
    return false;
}

sluice_status mrg_advise(mrg_matcher *m, const mrg_ref rows[MRG_ANCESTORS], mrg_obstacle obstacle, sluice_error *err)
{
    agreement common;
    bool named, agree;
    PF_TRY(mrg_compare_named(m, rows, &named, &agree, err));
    if (named && !agree)
        return SLUICE_OK;
    PF_TRY(begin_advice(m, err));
    mrg_advice *advice = m->advice;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        const st_type_def *type = &m->all->schema->types[rows[side].type];
        advice->warned[rows[side].type] |= !type->shared;
        obstacle = mrg_is_keyless(type) ? MRG_NO_KEY : obstacle;
    }
    PF_TRY(find_agreement(m->all, rows, &common, err));
    for (size_t i = 0; i < advice->suggestions.count; i++)
        if (!advice->suggestions.items[i].is_fallback &&
            widen_pair(&advice->suggestions.items[i].pair, &common, m->edges))
            return SLUICE_OK;
    suggestion added = {name_agreement(&common, m->edges), {rows[MRG_TARGET], rows[MRG_SOURCE]}, obstacle, false};
    added.is_fallback = !is_usable(&added.pair, m->edges);
    if (added.is_fallback && suggests_label(advice, added.pair.names[0], true))
        return SLUICE_OK;
    advice->has_more |= advice->suggestions.count == SUGGESTIONS_MAX;
    return advice->has_more ? SLUICE_OK : PF_ARRAY_PUSH(&advice->suggestions, err, added);
}

/* ---- reporting ---- */

static sluice_status describe_suggestion(const mrg_matcher *m, const suggestion *each, pf_buffer *out,
                                         sluice_error *err)
{
    static const char *const reasons[] = {
        [MRG_NO_PATTERN] = "they record no common MERGE",
        [MRG_NO_KEY] = "the type has no key, so it does not record whether MERGE made them",
        [MRG_TOO_WIDE] = "they have too many properties to tell whether one MERGE pattern made them"};
    const char *label = each->pair.names[0];
    PF_ALWAYS(each->obstacle != MRG_NO_OBSTACLE && each->obstacle <= MRG_TOO_WIDE);
    PF_TRY(pf_buffer_append_format(out, err, "both branches added similar %s%s: %s; --keep-apart keeps them all; ",
                                   *label ? "rows to " : "nodes", label, reasons[each->obstacle]));
    if (!is_usable(&each->pair, m->edges))
        return pf_buffer_append_format(out, err, "they agree in no property%s, so --pair cannot unite them",
                                       m->all->job->result->has_rules ? " without a merge rule" : "");
    if (!m->edges && mrg_count_added(m->all, MRG_TARGET, true) > 0 && mrg_count_added(m->all, MRG_SOURCE, true) > 0)
        PF_TRY(pf_buffer_append_text(
            out, "their relationships may need pairing too, so try the option in a dry run first; ", err));
    const bool commits = !m->all->job->options->dry_run && !m->all->job->options->refuses_similar;
    PF_TRY(pf_buffer_append_format(out, err, "the option pair unites such rows%s: --pair ",
                                   commits ? " if you repeat the merge on a branch from the commit before it" : ""));
    return mrg_named_format(&each->pair, out, err);
}

/* Lists a conflict that names the source's row, and the commits that have added both. */
static sluice_status put_conflict(mrg_twins *all, const mrg_ref rows[MRG_ANCESTORS], const char *text,
                                  sluice_error *err)
{
    st_table_reader *readers[MRG_ANCESTORS] = {0};
    pf_id commits[MRG_ANCESTORS];
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        PF_TRY(mrg_twin_reader(all, rows[side], &readers[side], err));
        PF_TRY(mrg_row_commit(readers[side], rows[side].place, &commits[side], err));
    }
    return mrg_conflict(all->job, CO_CONFLICT_ALIKE, readers[MRG_SOURCE], rows[MRG_SOURCE].place, NULL,
                        &commits[MRG_TARGET], &commits[MRG_SOURCE], text, err);
}

/* Adds the suggestion to the merge's result, as a conflict or a warning. */
static sluice_status put_suggestion(const mrg_matcher *m, const suggestion *each, sluice_error *err)
{
    const mrg_job *job = m->all->job;
    pf_buffer text = {0};
    sluice_status status;
    PF_GOTO(status, done, describe_suggestion(m, each, &text, err));
    PF_GOTO(status, done, pf_buffer_append(&text, "", 1, err));
    if (job->options->refuses_similar)
        status = put_conflict(m->all, each->rows, (const char *)text.data, err);
    else
        status = ad_warn(&job->result->similar, AD_WARN_ROWS_SIMILAR, err, "%s", (const char *)text.data);
done:
    pf_buffer_free(&text);
    return status;
}

/* Adds all suggestions, except a fallback whose label has a better one. */
static sluice_status put_suggestions(const mrg_matcher *m, sluice_error *err)
{
    const mrg_advice *advice = m->advice;
    ad_warnings *out = &m->all->job->result->similar;
    for (size_t i = 0; i < advice->suggestions.count; i++) {
        const suggestion *each = &advice->suggestions.items[i];
        if (each->is_fallback && suggests_label(advice, each->pair.names[0], false))
            continue;
        PF_TRY(put_suggestion(m, each, err));
    }
    static const char more[] = "both branches added further similar rows, which are listed once those above are paired";
    return advice->has_more ? ad_warn(out, AD_WARN_ROWS_SIMILAR, err, "%s", more) : SLUICE_OK;
}

/* ---- finding look-alikes ---- */

static sluice_status claim_edge(mrg_tally *tally, mrg_matcher *m, mrg_ref row, const mrg_identity *edge,
                                sluice_error *err)
{
    m->terms.list.count = 0;
    PF_TRY(mrg_add_terms(&m->terms, row, MRG_OWN, err));
    const mrg_term *terms = m->terms.list.items;
    PF_ALWAYS(m->terms.list.count > 0 && terms[0].is_label);
    uint64_t sum = 0;
    for (size_t i = 0; i < m->terms.list.count; i++)
        sum += terms[i].value;
    return mrg_claim(tally, mrg_between(edge, sum), err);
}

static sluice_status claim_node(mrg_tally *tally, mrg_twins *all, mrg_ref row, const mrg_identity *identity,
                                sluice_error *err)
{
    mrg_element node;
    uint64_t properties = 0, term;
    size_t labels = 0;
    PF_TRY(mrg_twin_element(all, row, &node, err));
    for (size_t i = 0; i < node.count && node.items[i].kind != MRG_TWIN; i++) {
        PF_TRY(mrg_item_term(&all->room, &node.items[i], &term, err));
        labels += node.items[i].kind == MRG_LABEL;
        properties += node.items[i].kind == MRG_PROPERTY ? term : 0;
    }
    for (size_t i = 0; properties != 0 && (i < labels || i == 0); i++) {
        const char *label = labels > 0 ? node.items[i].name.bytes : "";
        const uint64_t scope = pf_xxh64_of(label, strlen(label));
        PF_TRY(mrg_claim(tally, mrg_between(identity, scope + properties), err));
    }
    return SLUICE_OK;
}

/* With one merge base, nearly all added rows are new, and are checked only when they meet. */
static sluice_status claim_row(mrg_tally *tally, void *context, mrg_ref row, const mrg_identity *identity,
                               sluice_error *err)
{
    mrg_matcher *m = context;
    bool is_new = !mrg_is_paired(m->all, row.side, identity->name);
    if (is_new && m->all->job->ancestor_count > 1)
        PF_TRY(mrg_is_new(m->all, row, &is_new, err));
    if (!is_new)
        return SLUICE_OK;
    return m->edges ? claim_edge(tally, m, row, identity, err) : claim_node(tally, m->all, row, identity, err);
}

static sluice_status are_new(mrg_twins *all, const mrg_ref rows[MRG_ANCESTORS], bool *ret_new, sluice_error *err)
{
    PF_TRY(mrg_is_new(all, rows[MRG_TARGET], ret_new, err));
    return *ret_new ? mrg_is_new(all, rows[MRG_SOURCE], ret_new, err) : SLUICE_OK;
}

static sluice_status judge_likeness(void *context, const mrg_meeting *meeting, sluice_error *err)
{
    mrg_matcher *m = context;
    bool both_new = false;
    mrg_advice *advice = m->advice;
    const uint32_t type = meeting->rows[m->smaller].type; /* meetings come in the order of that side */
    advice->examples = type == advice->examples_type ? advice->examples : 0;
    advice->examples_type = type;
    if (advice->examples >= EXAMPLES_MAX && advice->warned[type])
        return SLUICE_OK;
    PF_TRY(are_new(m->all, meeting->rows, &both_new, err));
    advice->examples += both_new && advice->examples < EXAMPLES_MAX;
    return both_new ? mrg_advise(m, meeting->rows, MRG_NO_PATTERN, err) : SLUICE_OK;
}

static sluice_status add_identified(void *context, mrg_ref row, uint64_t hash, sluice_error *err)
{
    st_row_set **places = (st_row_set **)context + mrg_side_slot(row.side, row.type);
    (void)hash;
    if (!*places)
        PF_TRY(st_row_set_new(places, err));
    return st_row_set_add(*places, row.place, err);
}

/* Both arrays of sets are empty at first. */
static sluice_status find_alike(mrg_matcher *m, st_row_set **identified, st_row_set **sifted, sluice_error *err)
{
    const mrg_value_sieve sieve = {.compares_rest = true};
    st_row_set *const *rows = m->edges ? m->all->added : sifted;
    const mrg_tally_plan plan = {m->edges,          m->smaller, {rows, rows},   identified,
                                 m->advice->warned, claim_row,  judge_likeness, m};
    if (!m->edges)
        PF_TRY(mrg_sift_agreeing(m->all, &sieve, m->smaller, sifted, err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        PF_TRY(mrg_visit_unique(m, side, add_identified, identified, err));
    /* A type that has a warning from one part of the join is not read for the others. */
    memset(m->advice->warned, 0, m->all->schema->type_count * sizeof *m->advice->warned);
    return mrg_tally_run(m->all, &plan, err);
}

sluice_status mrg_report_alike(mrg_matcher *m, sluice_error *err)
{
    st_row_set **identified = NULL, **sifted = NULL;
    PF_TRY(begin_advice(m, err));
    for (size_t i = 0; i < m->doubts.count; i++) {
        const mrg_proposal *doubt = &m->doubts.items[i];
        bool both_new = false;
        PF_TRY(are_new(m->all, doubt->rows, &both_new, err));
        if (both_new)
            PF_TRY(mrg_advise(m, doubt->rows, doubt->obstacle, err));
    }
    PF_TRY(PF_NEW(identified, mrg_side_slot(0, m->all->schema->type_count), err));
    sluice_status status = PF_NEW(sifted, mrg_side_slot(0, m->all->schema->type_count), err);
    if (status == SLUICE_OK)
        status = find_alike(m, identified, sifted, err);
    mrg_free_side_sets(m->all, sifted);
    mrg_free_side_sets(m->all, identified);
    PF_TRY(status);
    return put_suggestions(m, err);
}

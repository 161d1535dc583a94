/*
 * Finds what endpoints refer to when it is not the key that names suggest: another unique column, or row positions.
 *
 * The distinct endpoints go into a set, and one pass over the nodes counts how many of them each column has. A fit is
 * adopted only if it is the only one and the key has next to none of the endpoints; otherwise it is a question.
 */
#include "ops/input/infer/questions.h"
#include "ops/input/infer/type_list.h"
#include "store/value/scalar.h"

typedef struct column_fit {
    imp_type *node;
    const imp_property *property;
    uint32_t set;     /* of the endpoints that it has */
    uint64_t hits[2]; /* distinct endpoints, by end */
    uint64_t digest;  /* of the rows that they select */
    bool repeats;
} column_fit;

typedef struct node_scan {
    column_fit *fits; /* ends with a zeroed one */
    uint32_t endpoints;
    uint32_t count;
} node_scan;

typedef struct search {
    const imp_reference *reference;
    uint32_t set; /* of the endpoints; an entry's row_hash has a bit per end */
    uint64_t distinct[2], least[2], most[2];
    bool has_text[2]; /* some endpoint is no position */
    const column_fit *best, *rival;
} search;

/* ---- the endpoints ---- */

static sluice_status mention_endpoints(imp_inference *in, imp_group *group, sluice_error *err)
{
    const search *s = group->work;
    const imp_table *table = group->source->table;

    for (uint32_t end = 0; end < 2; end++) {
        if (!imp_has_value(table, group->ends[end]))
            continue;
        PF_TRY(imp_key_set(in->job, &table->cells[group->ends[end]], ST_INT64, err));
        imp_mention mention = imp_mention_of(in->job, table, s->set);
        mention.tag = end;
        mention.text = (wk_name){(const char *)in->job->key.data, in->job->key.length - 1};
        PF_TRY(imp_collect(in->job, &mention, err));
    }
    return SLUICE_OK;
}

static void extend_range(search *s, uint32_t end, uint64_t least, uint64_t most)
{
    s->least[end] = least < s->least[end] ? least : s->least[end];
    s->most[end] = most > s->most[end] ? most : s->most[end];
}

static sluice_status count_endpoint(imp_job *job, void *context, imp_key *entry, bool is_new,
                                    const imp_mention *mention, sluice_error *err)
{
    search *s = context;
    const uint32_t end = mention->tag;
    uint64_t position = 0;

    (void)job, (void)is_new, (void)err;
    if (entry->row_hash & 1u << end)
        return SLUICE_OK;
    entry->row_hash |= 1u << end;
    s->distinct[end]++;
    s->has_text[end] |= st_parse_u64(mention->text.text, mention->text.length, &position) != ST_PARSE_OK;
    extend_range(s, end, position, position);
    return SLUICE_OK;
}

static void merge_search(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    search *s = total;
    const search *found = after;

    (void)job, (void)size;
    for (uint32_t end = 0; end < 2; end++) {
        s->distinct[end] += found->distinct[end] - ((const search *)before)->distinct[end];
        s->has_text[end] |= found->has_text[end];
        extend_range(s, end, found->least[end], found->most[end]);
    }
}

/* ---- the columns of nodes ---- */

static sluice_status count_hits(imp_inference *in, imp_group *group, sluice_error *err)
{
    const node_scan *scan = group->work;
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count; i++) {
        column_fit *fit = scan->fits;
        while (fit->node && fit->property != group->fields[i].property)
            fit++;
        if (!fit->node || fit->repeats || !imp_has_value(table, i))
            continue;
        PF_TRY(imp_key_set(in->job, &table->cells[i], ST_INT64, err));
        const imp_key *found = imp_key_find(in->job, scan->endpoints);
        if (!found)
            continue;
        fit->hits[0] += found->row_hash & 1;
        fit->hits[1] += found->row_hash >> 1;
        fit->digest += (found->hash | 1) * imp_hash_place(table);
        imp_mention mention = imp_mention_of(in->job, table, fit->set);
        mention.tag = (uint32_t)(fit - scan->fits);
        PF_TRY(imp_collect(in->job, &mention, err));
    }
    return SLUICE_OK;
}

static sluice_status note_repeat(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                                 sluice_error *err)
{
    (void)job, (void)entry, (void)err;
    ((const node_scan *)context)->fits[mention->tag].repeats |= !is_new;
    return SLUICE_OK;
}

static void merge_fits(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    for (size_t i = 0; i < size / sizeof(column_fit); i++) {
        column_fit *fit = (column_fit *)total + i;
        const column_fit *old = (const column_fit *)before + i, *found = (const column_fit *)after + i;
        imp_merge_counts(job, fit->hits, old->hits, found->hits, sizeof fit->hits);
        fit->digest += found->digest - old->digest;
        fit->repeats |= found->repeats;
    }
}

static bool is_searched(const imp_reference *reference, const imp_type *node)
{
    return !node->edge && node->first && !node->numbered &&
           (!reference->type || strcmp(reference->type, node->name) == 0);
}

/* Small integers match by chance, so they must fit better than text. */
static void weigh(search *s, const column_fit *fit)
{
    int end = s->reference->end;
    const column_fit *best = s->best;

    if (fit->repeats || fit->hits[end] * (s->has_text[end] ? 19 : 10) <= s->distinct[end] * 9 ||
        (fit->node == s->reference->other && fit->hits[!end] < s->distinct[!end]))
        return;
    if (!best || fit->hits[end] > best->hits[end] ||
        (fit->hits[end] == best->hits[end] && fit->hits[!end] > best->hits[!end])) {
        s->best = fit;
        s->rival = NULL;
    } else if (fit->hits[0] == best->hits[0] && fit->hits[1] == best->hits[1] && fit->digest != best->digest) {
        s->rival = fit;
    }
}

static sluice_status search_columns(imp_inference *in, search *s, imp_type *node, sluice_error *err)
{
    node_scan scan = {.endpoints = s->set};

    IMP_NEW(in->job, scan.fits, node->property_count + 1);
    IMP_EACH (const imp_property, p, node->properties)
        if (imp_is_key_type(p->type) && !imp_is_nullable(node, p) && p->name[0] != '_' && !strchr(p->name, ',') &&
            !(node->key_count == 1 && node->key[0] == p) && scan.count < 64)
            scan.fits[scan.count++] = (column_fit){node, p, .set = ++in->job->sets};
    const imp_tallied fits = {scan.fits, scan.count * sizeof *scan.fits, merge_fits};
    const imp_group_pass pass = {count_hits, {fits}, .combiner = {&scan, note_repeat, .tallies = {fits}}};
    PF_TRY(imp_scan_type(in, scan.count ? node : NULL, &pass, &scan, err));
    for (uint32_t i = 0; i < scan.count; i++)
        weigh(s, &scan.fits[i]);
    return SLUICE_OK;
}

/* ---- positions ---- */

typedef struct numbering {
    imp_type *node;
    int first;       /* 0 or 1; -1: either */
    bool convincing; /* D3's form, or the endpoints reach from the first row to the last */
    bool has_rival;
} numbering;

/* Positions count the rows of one file, or of one array in it. */
static bool can_number(const imp_inference *in, const imp_type *node)
{
    IMP_EACH (const imp_group, group, in->groups)
        if (!group->edge && group != node->first &&
            (group->type == node || (group->source == node->first->source && !group->source->table->document)))
            return false;
    return node->key_count <= 1 && (!node->key_count || node->key[0]->name[0] != '_');
}

static numbering search_positions(const imp_inference *in, const search *s)
{
    const imp_reference *reference = s->reference;
    int end = reference->end;
    numbering best = {0};

    IMP_EACH (imp_type, node, s->has_text[end] ? NULL : in->types) {
        if (!is_searched(reference, node) || !can_number(in, node))
            continue;
        bool both =
            !s->has_text[!end] && s->most[!end] <= node->rows && (!reference->other || reference->other == node);
        uint64_t least = both && s->least[!end] < s->least[end] ? s->least[!end] : s->least[end];
        uint64_t most = both && s->most[!end] > s->most[end] ? s->most[!end] : s->most[end];
        if (most > node->rows || (least == 0 && most == node->rows) || (reference->other == node && !both))
            continue;
        bool document = node->first->source == reference->group->source && node->first->source->table->document;
        numbering found = {node,
                           most == node->rows       ? 1
                           : least == 0 || document ? 0
                                                    : -1,
                           document || most - least + 1 == node->rows, false};
        if (!best.node || found.convincing > best.convincing)
            best = found;
        else
            best.has_rival |= found.convincing == best.convincing;
    }
    return best;
}

sluice_status imp_number_rows(imp_inference *in, sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX] = "";
    imp_key *added;

    IMP_EACH_CHOICE (choice, in->job, "positions") {
        const char *item = choice->item, *first = item + strcspn(item, "=");
        const char *name = imp_format(in->job, "%.*s", (int)(first - item), item);
        imp_type *node = imp_type_find(in, name, false);
        PF_TRY(imp_need_all_rows(in->job, err));
        if (!node || !node->first || !wk_is_one_of(first, strlen(first), "=0 =1") || !can_number(in, node))
            return pf_fail_private(err, SLUICE_USAGE, "an option fits no input",
                                   "--positions %s: expected TYPE=0 or TYPE=1, for nodes that come from one file or "
                                   "array and have at most one key column; %s",
                                   item, imp_list_types(in, false, name));
        node->numbered = true;
        node->first_position = first[1] == '1';
        node->set = ++in->job->sets;
        for (uint64_t row = 0; row < node->rows; row++) {
            wk_cell cell = {WK_CELL_BARE, text, st_format_u64(row + node->first_position, text)};
            PF_TRY(imp_key_set(in->job, &cell, ST_INT64, err));
            PF_TRY(imp_key_add(in->job, node->set, &added, err));
        }
    }
    return SLUICE_OK;
}

/* ---- the verdict ---- */

#define ASK(in, reference, hint, fmt, ...)                                                                             \
    imp_ask((in)->job, (reference)->group->source->table, 0, SLUICE_CONSTRAINT_ENDPOINT, hint, err,                    \
            "column %s: the endpoints of %s " fmt,                                                                     \
            (reference)->group->source->table->columns[(reference)->group->ends[(reference)->end]].name,               \
            (reference)->group->type->name, __VA_ARGS__)

static const char *option(imp_job *job, const char *field, const imp_type *node, const char *value)
{
    char word[PF_WORD_BYTES];
    return imp_format(job, "--%s %s", field, pf_word(word, imp_format(job, "%s=%s", node->name, value)));
}

/* For a key that has many of the endpoints itself. */
static const char *or_keep_key(imp_job *job, const imp_type *node)
{
    return node->key_count == 1 ? imp_format(job, "; if the key is right and nodes are missing, confirm it with %s",
                                             option(job, "key", node, node->key[0]->name))
                                : "";
}

static sluice_status use_positions(imp_inference *in, const imp_reference *reference, numbering found, bool unmatched,
                                   sluice_error *err)
{
    imp_job *job = in->job;
    const char *name = found.node->name, *first = found.first < 0 ? "FIRST" : found.first ? "1" : "0";
    bool certain = unmatched && found.first >= 0 && !found.has_rival;

    if (certain && found.convincing) {
        PF_TRY(imp_note_decision(
            job, name, imp_format(job, "%s: edges give the positions of its rows, from %s", name, first), err));
        return imp_answer(job, IMP_ASSUMED, "positions", name, first, err);
    }
    PF_TRY(ASK(in, reference,
               imp_format(job, "if they are, add %s, with the number of the first row (0 or 1)%s",
                          option(job, "positions", found.node, first), unmatched ? "" : or_keep_key(job, found.node)),
               "are not all keys, but may be positions of the rows of %s%s", name,
               found.has_rival ? " or of another type" : ""));
    return imp_answer(job, certain ? IMP_SUGGESTED : IMP_BLANK, "positions", found.has_rival ? "TYPE" : name,
                      certain ? first : "FIRST", err);
}

static sluice_status use_column(imp_inference *in, const search *s, bool unmatched, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_type *node = s->best->node;
    const char *column = s->best->property->name, *flag = option(job, "key", node, column);

    if (node->known)
        return ASK(in, s->reference,
                   imp_format(job, "a type keeps its key: write the endpoints as keys, or import into a new graph%s",
                              or_keep_key(job, node)),
                   "are values of %s.%s, which is not its key in the graph", node->name, column);
    if (imp_has_decision(job, node->name)) {
        PF_TRY(ASK(in, s->reference, "a type has one key: rewrite one of the endpoint columns",
                   "are values of %s.%s, but other endpoints use another column of it", node->name, column));
    } else if (s->rival) {
        PF_TRY(ASK(
            in, s->reference,
            imp_format(job, "choose with %s or %s", flag, option(job, "key", s->rival->node, s->rival->property->name)),
            "may be values of %s.%s or of %s.%s", node->name, column, s->rival->node->name, s->rival->property->name));
    } else if (!unmatched) {
        PF_TRY(ASK(in, s->reference, imp_format(job, "if they refer to it, add %s%s", flag, or_keep_key(job, node)),
                   "are not all keys, but all are values of %s.%s", node->name, column));
    } else {
        bool chosen = imp_choice(job, "key", node->name) != NULL;
        if (chosen)
            PF_TRY(ASK(in, s->reference, imp_format(job, "edges refer to the key, so use %s", flag),
                       "are values of %s.%s, which is not its key", node->name, column));
        PF_TRY(imp_note_decision(
            job, node->name, imp_format(job, "%s: the key is %s, because edges refer to it", node->name, column), err));
        return imp_answer(job, chosen ? IMP_SUGGESTED : IMP_ASSUMED, "key", node->name, column, err);
    }
    return imp_answer(job, IMP_BLANK, "key", node->name, "COLUMN", err);
}

sluice_status imp_find_reference(imp_inference *in, const imp_reference *reference, bool *ret_found, sluice_error *err)
{
    imp_job *job = in->job;
    search s = {reference, ++job->sets, .least = {UINT64_MAX, UINT64_MAX}};
    bool unmatched = reference->found * 10 <= reference->group->rows, any = false;

    *ret_found = false;
    IMP_EACH (const imp_type, node, in->types)
        any |= is_searched(reference, node);
    if (!job->inquiry || job->schema_only || !any)
        return SLUICE_OK;
    PF_TRY(imp_need_all_rows(job, err));
    const imp_group_pass pass = {mention_endpoints,
                                 .combiner = {&s, count_endpoint, .tallies = {{&s, sizeof s, merge_search}}}};
    PF_TRY(imp_scan_group(in, reference->group, IMP_ALL_ROWS, &pass, &s, err));
    if (s.distinct[reference->end] == 0)
        return SLUICE_OK;
    IMP_EACH (imp_type, node, in->types)
        if (is_searched(reference, node))
            PF_TRY(search_columns(in, &s, node, err));
    numbering positions = search_positions(in, &s);
    bool complete = s.best && s.best->hits[reference->end] == s.distinct[reference->end];
    if (s.best &&
        (imp_choice(job, "key", s.best->node->name) ? !unmatched || s.best->node->known : !unmatched && !complete))
        s.best = NULL;
    if (positions.node && (imp_has_decision(job, positions.node->name) ||
                           (!unmatched && (!positions.convincing || imp_choice(job, "key", positions.node->name)))))
        positions.node = NULL;
    /* In a D3 document, a column such as "group" holds all positions by chance. */
    if (s.best && positions.node && positions.convincing &&
        (!complete || (positions.node->first->source->table->document && !strcasestr(s.best->property->name, "id") &&
                       !strcasestr(s.best->property->name, "index") && !strcasestr(s.best->property->name, "node"))))
        s.best = NULL;
    *ret_found = s.best || positions.node;
    return s.best           ? use_column(in, &s, unmatched, err)
           : positions.node ? use_positions(in, reference, positions, unmatched, err)
                            : SLUICE_OK;
}

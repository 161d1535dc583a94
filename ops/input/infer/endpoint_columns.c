/*
 * Chooses the endpoint columns of edges whose names allow several pairs, as in source,target,from,to.
 *
 * --endpoints decides if it names columns. Otherwise each kind of evidence in turn keeps the pairs with its best score:
 * the graph's schema, the types of the values, the keys of the nodes, and the file's format. A tie is a question,
 * unless the tied pairs hold keys of nodes: then the first pair is taken with a warning, as `load` takes it.
 *
 * The first pair is from,to, and failing that src,dst. It is not taken in a tie if it holds years or dates. The format
 * counts only in node-link JSON, where it favors the name `source`. If from,to hold years or dates and follow at least
 * two other columns, as in person,company,from,to, the first two columns compete with them as a second pair.
 */
#include "ops/input/infer/questions.h"
#include "store/value/scalar.h"
#include <strings.h>

#define WORDS_AHEAD 100u /* of the dates, after which columns hold no periods */

enum { FEW_KEYS, SOME_KEYS, ONLY_KEYS }; /* coarse scores, so that a few missing nodes decide nothing */

typedef struct contest {
    imp_column_pairs pairs;
    uint64_t scores[IMP_PAIRS_MAX];
    bool periods;           /* the first pair holds years and dates, and otherwise only words such as "present" */
    const imp_table *table; /* while that is examined, like the rest */
    uint64_t limit;
    struct period_counts {
        uint64_t dates, words, others;
    } counts;
    bool hold_keys; /* all pairs that are left have the score ONLY_KEYS */
} contest;

static void keep_best(contest *c)
{
    uint64_t best = 0;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < c->pairs.count; i++) {
        kept = c->scores[i] > best ? 0 : kept;
        if (c->scores[i] >= best) {
            best = c->scores[i];
            memmove(c->pairs.ends[kept++], c->pairs.ends[i], sizeof *c->pairs.ends);
        }
    }
    c->pairs.count = kept;
    memset(c->scores, 0, sizeof c->scores);
}

/* Takes the columns of FROM:COLUMN,TO:COLUMN. Another file of the type may have them instead. */
static bool follow_option(imp_job *job, imp_group *group, const char *choice)
{
    uint32_t ends[2] = {group->ends[0], group->ends[1]};
    const char *names[2];

    imp_chosen_columns(job, choice, names);
    for (int end = 0; end < 2; end++)
        if (names[end] && strcmp(names[end], imp_column_name(job, group->source->table, ends[end])) != 0)
            ends[end] = imp_match_column(group->source->table, names[end]);
    if ((!names[0] && !names[1]) || ends[0] == IMP_NONE || ends[1] == IMP_NONE || ends[0] == ends[1])
        return false;
    memcpy(group->ends, ends, sizeof ends);
    return true;
}

/* A year, alone or with a month and a day in any order, as in 31/01/1995 and Jan 2019. Text without a number is a word. */
static void count_period(contest *c, const char *at, const char *end)
{
    unsigned years = 0, numbers = 0, large = 0, others = 0;

    for (const char *part = at; at < end; part = at += at < end) {
        uint64_t number;
        while (at < end && !strchr(" -/.,", *at))
            at++;
        if (st_parse_u64(part, (size_t)(at - part), &number) == ST_PARSE_OK) {
            number /= at - part == 8 && number / 100 % 100 - 1 < 12 && number % 100 - 1 < 31 ? 10000 : 1;
            years += (number >= 1800 && number < 2200) || number == 9999;
            numbers++;
            large += number > 31;
        } else if (at > part) {
            others += at - part < 3 || !wk_is_one_of(part, 3, "jan feb mar apr may jun jul aug sep oct nov dec");
        }
    }
    ++*(numbers ? &c->counts.dates : &c->counts.words);
    c->counts.others += numbers && !(years == 1 && large == 1 && numbers <= 3 && !others);
}

static sluice_status find_periods(void *context, imp_table *table, sluice_error *err)
{
    contest *c = context;

    (void)err;
    for (int end = 0; end < 2; end++) {
        const wk_cell *cell = &table->cells[c->pairs.ends[0][end]];
        if (cell->length == 0 || imp_is_null_word(cell))
            continue;
        if (wk_nature_of(&table->dialect.spelling, cell).natural & 1u << ST_TIMESTAMP)
            c->counts.dates++;
        else
            count_period(c, cell->text, cell->text + cell->length);
    }
    table->stop = c->counts.others > 0 || c->counts.words > c->counts.dates + WORDS_AHEAD;
    return SLUICE_OK;
}

static uint64_t count_examined(void *context, const imp_table *table)
{
    const contest *c = context;
    return table == c->table ? c->limit : 0;
}

/* Whether words end the pass depends on the dates before them, and a worker may not know them all. */
static sluice_status read_periods(void *context, imp_piece *piece, sluice_error *err)
{
    contest *c = context;
    imp_job *job = piece->scan.job;
    const uint64_t words = c->counts.words;

    PF_TRY(imp_tally(job, &c->counts, sizeof c->counts, imp_merge_counts, err));
    piece->scan.each = find_periods;
    piece->scan.context = c;
    PF_TRY(imp_scan_run(&piece->scan, err));
    return c->counts.words > words && c->counts.words > c->counts.dates ? imp_require_caller(job, err) : SLUICE_OK;
}

/* Sets c->periods. */
static sluice_status check_periods(imp_inference *in, const imp_table *table, contest *c, sluice_error *err)
{
    c->table = table;
    c->limit = in->limit;
    c->counts = (struct period_counts){0};
    PF_TRY(imp_pass_run(in->job, &(imp_pass){c, count_examined, .read = read_periods}, err));
    c->periods = c->counts.others == 0 && c->counts.dates >= c->counts.words;
    return SLUICE_OK;
}

static sluice_status weigh_values(imp_inference *in, imp_group *group, contest *c, sluice_error *err)
{
    PF_TRY(imp_need_all_rows(in->job, err));
    for (uint32_t i = 0; i < 2 * c->pairs.count && !c->periods; i++) {
        const imp_values *values = &group->fields[c->pairs.ends[i / 2][i % 2]].values;
        const st_type type = imp_values_type(values);
        c->scores[i / 2] +=
            values->count * 2 >= group->rows && type != ST_DATE && type != ST_TIMESTAMP && type != ST_BOOL;
    }
    keep_best(c);
    uint32_t columns[2 * IMP_PAIRS_MAX];
    uint64_t found[2 * IMP_PAIRS_MAX];
    memcpy(columns, c->pairs.ends, sizeof columns);
    PF_TRY(imp_count_keys(in, group, columns, 2 * c->pairs.count, found, err));
    for (uint32_t i = 0; i < c->pairs.count; i++) {
        const uint64_t keys = found[2 * i] + found[2 * i + 1];
        c->scores[i] = keys * 10 >= 2 * group->rows * 9 ? ONLY_KEYS : keys >= group->rows ? SOME_KEYS : FEW_KEYS;
        c->hold_keys |= c->scores[i] == ONLY_KEYS;
    }
    keep_best(c);
    for (uint32_t i = 0; i < c->pairs.count && group->by_section; i++) /* node-link JSON */
        c->scores[i] = strcmp(imp_column_name(in->job, group->source->table, c->pairs.ends[i][0]), "source") == 0;
    keep_best(c);
    return SLUICE_OK;
}

/* The first pair of columns is taken if it holds keys, unless those are years that merely happen to be keys. */
static sluice_status may_take_first(imp_inference *in, const imp_group *group, contest c, bool *ret_may,
                                    sluice_error *err)
{
    *ret_may = false;
    if (!c.hold_keys || c.periods || group->rows == 0 ||
        memcmp(c.pairs.ends[0], group->source->layout.pairs.ends[0], sizeof *c.pairs.ends) != 0)
        return SLUICE_OK;
    PF_TRY(check_periods(in, group->source->table, &c, err));
    *ret_may = !c.periods;
    return SLUICE_OK;
}

static sluice_status ask(imp_job *job, const imp_table *table, const char *type, const contest *c, sluice_error *err)
{
    const char *names = "", *hint = "add";
    char word[PF_WORD_BYTES];

    for (uint32_t i = 0; i < c->pairs.count; i++) {
        const char *from = imp_column_name(job, table, c->pairs.ends[i][0]),
                   *to = imp_column_name(job, table, c->pairs.ends[i][1]);
        names = imp_format(job, "%s%s%s and %s", names, i ? ", or " : "", from, to);
        hint = imp_format(job, "%s%s --endpoints %s", hint, i ? " or" : "",
                          pf_word(word, imp_format(job, "%s=:%s,:%s", type, from, to)));
    }
    if (c->periods)
        hint = imp_format(job, "%s; for nodes, add --key %s=COLUMN", hint, pf_word(word, type));
    PF_TRY(imp_ask(job, table, 0, SLUICE_INPUT_SYNTAX, hint, err, "the endpoints may be the columns %s", names));
    return imp_answer(job, IMP_BLANK, "endpoints", type, ":COLUMN,:COLUMN", err);
}

static sluice_status choose(imp_inference *in, imp_group *group, bool *asked, sluice_error *err)
{
    imp_job *job = in->job;
    imp_table *table = group->source->table;
    const char *type = imp_type_name(in, group), *choice = imp_choice(job, "endpoints", type);
    const st_type_def *known = imp_stored_edges(job, type);
    contest c = {.pairs = group->source->layout.pairs};

    if (follow_option(job, group, choice ? choice : imp_choice(job, "endpoints", table->stem)))
        return SLUICE_OK;
    for (uint32_t i = 0; i < 2 * c.pairs.count; i++)
        c.scores[i / 2] += group->fields[c.pairs.ends[i / 2][i % 2]].values.count > 0;
    keep_best(&c);
    const char *first = imp_column_name(job, table, c.pairs.ends[0][0]);
    const bool from = strcasecmp(first, "from") == 0,
               range = from && group->fields[c.pairs.ends[0][0]].values.typed > 0;
    for (uint32_t i = 0; i < c.pairs.count && !range; i++) /* source_id beside source describes the same node */
        c.scores[i] = i == 0 || strncasecmp(first, imp_column_name(job, table, c.pairs.ends[i][0]), 3) != 0;
    keep_best(&c);
    c.periods = c.pairs.count == 1 && !table->json && group->rows > 0 && group->ends[0] > 1 && group->ends[1] > 1 &&
                from && strncasecmp(table->columns[c.pairs.ends[0][0]].heading, first, 4) == 0;
    if (c.periods && !(known && imp_stores_column(known, first)))
        PF_TRY(check_periods(in, table, &c, err));
    if (c.periods) /* person,company,from,to */
        memcpy(c.pairs.ends[c.pairs.count++], (uint32_t[]){0, 1}, sizeof group->ends);
    known = known ? known : imp_stored_edges(job, table->stem);
    for (uint32_t i = 0; known && i < 2 * c.pairs.count; i++)
        c.scores[i / 2] += !imp_stores_column(known, imp_column_name(job, table, c.pairs.ends[i / 2][i % 2]));
    keep_best(&c);
    if (c.pairs.count > 1)
        PF_TRY(weigh_values(in, group, &c, err));
    memcpy(group->ends, c.pairs.ends[0], sizeof group->ends);
    if (c.pairs.count == 1)
        return SLUICE_OK;
    bool takes_first;
    PF_TRY(may_take_first(in, group, c, &takes_first, err));
    if (takes_first) {
        imp_warn_of_second_pair(job, table, &c.pairs);
        return SLUICE_OK;
    }
    *asked = true;
    return ask(job, table, choice || group->source->type || !table->stem[0] ? type : table->stem, &c, err);
}

sluice_status imp_choose_endpoint_columns(imp_inference *in, sluice_error *err)
{
    bool asked = false;

    IMP_EACH (imp_group, group, in->groups) {
        const imp_layout *layout = &group->source->layout;
        imp_table *table = group->source->table;
        if (group->type || table->converted || table->ends[0] != table->ends[1]) /* nodes, or already decided */
            continue;
        if (in->job->schema_only) {
            const st_type_def *known = imp_stored_edges(in->job, imp_type_name(in, group));
            if (layout->pairs.count > 1 &&
                !(known && imp_stores_column(known, imp_column_name(in->job, table, layout->pairs.ends[1][0]))))
                imp_warn_of_second_pair(in->job, table, &layout->pairs);
            continue;
        }
        PF_TRY(choose(in, group, &asked, err));
        if (layout->mixed && !group->section && group->ends[1] != layout->ends[1]) {
            memcpy(table->ends, group->ends, sizeof table->ends); /* other rows are edges, too */
            in->again = true;
        }
    }
    return asked ? imp_require_answers(in->job, err) : SLUICE_OK;
}

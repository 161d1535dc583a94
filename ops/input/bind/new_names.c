/*
 * Doubts about a name that is new to the graph and has no colon (leader.h). Such a name may be a misspelled one, or its rows may
 * be relationships although no column is named like an endpoint.
 *
 * Those rows would become nodes. That is doubtful if two columns refer to other nodes, and the rows have no identity of their own.
 * A column refers to nodes if it names a label's key or unique property, as Person.id and orderID do. An identity is a column such
 * as `id`, an id or a number that is named after the input, a further id that names no label, or any other column that comes first.
 *
 * A name in capitals, such as WORKS_AT, is the usual spelling of a relationship type, so it needs less evidence. Its only identity is
 * a column such as `id`, or an id that is named after it. Each of its first two columns may name only a label or any id, and one of them
 * may name only a unique property.
 */
#include "ops/input/bind/leader.h"
#include "store/schema/nearest.h"
#include <ctype.h>
#include <strings.h>

/* Post and Host are two words, so a few letters of difference are only advice. */
static void report_similar_name(bind_state *binder, const bind_input *input)
{
    const char *nearest = st_schema_nearest(binder->base, input->name);

    if (!nearest)
        return;
    const bool is_same_word = imp_is_similar(nearest, input->name);
    op_warn(binder->job->call, is_same_word ? OP_WARN_NAME_SIMILAR : OP_WARN_NAME_NEW,
            "warning: %s is new to the graph, which has %s; if it is meant to be, write :%s", input->name, nearest,
            input->name);
}

/* ---- columns that refer to nodes ---- */

typedef enum evidence {
    NAMES_NOTHING,
    NAMES_SOME_ID,
    NAMES_PROPERTY,
    NAMES_LABEL,
    NAMES_ID_PROPERTY,
    NAMES_BOTH_PARTS
} evidence;

typedef struct reference {
    const char *column;
    evidence evidence;
    const st_rule *rule; /* the constraint that the column names best; NULL below NAMES_PROPERTY */
} reference;

static bool identifies_nodes(const st_rule *rule)
{
    return st_rule_is_constraint(rule) && !rule->scope.edges && rule->scope.count > 0 && rule->count == 1;
}

/* How clearly does the column's name mean this property of this label? */
static evidence weigh_column(const char *column, const char *label, const char *property)
{
    char both[2 * IMP_NAME_BYTES];
    const bool names_label = imp_refers_to(column, label), names_property = imp_is_similar(column, property);

    (void)snprintf(both, sizeof both, "%s.%s", label, property);
    if (imp_is_similar(column, both) || (names_property && strncasecmp(property, label, strlen(label)) == 0))
        return NAMES_BOTH_PARTS;
    const bool is_id = strcasecmp(property, "id") == 0 || imp_refers_to(property, label);
    if (imp_ends_in_id(column) && (names_property || (names_label && is_id)))
        return NAMES_ID_PROPERTY;
    if (names_label)
        return NAMES_LABEL;
    return names_property ? NAMES_PROPERTY : NAMES_NOTHING;
}

static reference find_reference(const st_schema *schema, const char *column)
{
    reference best = {column, imp_ends_in_id(column) ? NAMES_SOME_ID : NAMES_NOTHING, NULL};

    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++) {
        if (!identifies_nodes(rule))
            continue;
        const evidence found = weigh_column(column, rule->scope.labels[0], rule->properties[0]);
        if (found > best.evidence)
            best = (reference){column, found, rule};
    }
    return best;
}

/* Does the column hold the ids or the labels of the input's own rows? Hidden columns do. */
static bool describes_own_nodes(const bind_input *input, const wk_heading *heading, const char *column)
{
    return imp_has_word(heading, "ID LABEL") || st_hidden_find(column) ||
           wk_is_one_of(column, strlen(column), "id uuid _id") ||
           (imp_ends_in_id(column) && imp_refers_to(column, input->name));
}

/* Is the column a number or code that is named after the input, as invoice_number is? */
static bool numbers_own_nodes(const bind_input *input, const char *column)
{
    const size_t length = strlen(input->name);

    if (strncasecmp(column, input->name, length) != 0)
        return false;
    const char *rest = column + length + strspn(column + length, "_ ");
    return wk_is_one_of(rest, strlen(rest), "no number key code");
}

/* A single capital, as in Q1, is also the usual spelling of a label. */
static bool is_in_capitals(const char *name)
{
    uint32_t capitals = 0;

    for (; *name && !islower((unsigned char)*name); name++)
        capitals += isupper((unsigned char)*name) != 0;
    return !*name && capitals > 1;
}

/* Do the rows seem to be relationships? Then `ends` gets the first two references. */
static bool find_likely_ends(bind_state *binder, const bind_input *input, reference ends[2])
{
    const bool has_capitals = is_in_capitals(input->name);
    uint32_t count = 0, place = 0;

    for (uint32_t i = 0; i < input->fields.count; i++) {
        const wk_heading *heading = &input->fields.items[i].parts;
        const char *column = imp_format(binder->job, "%.*s", (int)heading->name.length, heading->name.text);
        /* Capitals show nothing if the columns have them too, as in the dump of an SQL database. */
        const bool is_type_name = has_capitals && !is_in_capitals(column);
        if (imp_has_word(heading, "IGNORE"))
            continue;
        if (describes_own_nodes(input, heading, column) || (!is_type_name && numbers_own_nodes(input, column)))
            return false;
        if (count == 2 && !has_capitals && imp_ends_in_id(column) && !find_reference(binder->base, column).rule)
            return false;
        if (count == 2 || !column[0]) /* pandas writes its index without a name */
            continue;
        const reference found = find_reference(binder->base, column);
        const bool needs_less = place++ < 2 && is_type_name;
        if (found.evidence >= (needs_less ? NAMES_SOME_ID : NAMES_ID_PROPERTY))
            ends[count++] = found;
        else if (count == 0 && !has_capitals)
            return false;
    }
    return count == 2 && (ends[0].evidence != NAMES_PROPERTY || ends[1].evidence != NAMES_PROPERTY);
}

/* ---- the doubt ---- */

/* Does a value without a property's name mean the property of this rule? It means a key, or a label's only unique property. */
static bool is_implied(const st_schema *schema, const st_rule *rule)
{
    if (!rule)
        return false;
    for (const st_rule *other = schema->rules; other < schema->rules + schema->rule_count; other++)
        if (other != rule && identifies_nodes(other) && strcmp(other->scope.labels[0], rule->scope.labels[0]) == 0)
            return rule->kind == ST_RULE_KEY;
    return true;
}

/* The heading that makes an endpoint of the column. */
static const char *format_heading(imp_job *job, const reference *ends, bind_role end)
{
    const char *name = end == BIND_TO ? "to" : "from", *word = end == BIND_TO ? "END_ID" : "START_ID";
    const st_rule *rule = ends[end].rule;

    return rule ? imp_format(job, "%s.%s:%s(%s)", name, rule->properties[0], word, rule->scope.labels[0]) : name;
}

/* The ways to load the rows as relationships. --endpoints cannot choose a property, and has its own use for commas. */
static const char *format_edge_remedy(bind_state *binder, const char *name, const reference ends[2])
{
    imp_job *job = binder->job;
    char word[PF_WORD_BYTES];
    const char *renaming = imp_format(job, "rename the two to %s and %s", format_heading(job, ends, BIND_FROM),
                                      format_heading(job, ends, BIND_TO));

    for (bind_role end = BIND_FROM; end <= BIND_TO; end++)
        if (!is_implied(binder->base, ends[end].rule) || strchr(ends[end].column, ','))
            return renaming;
    pf_word(word, imp_format(job, "%s=%s:%s,%s:%s", name, ends[0].rule->scope.labels[0], ends[0].column,
                             ends[1].rule->scope.labels[0], ends[1].column));
    return imp_format(job, "%s, or use `import` with --endpoints %s", renaming, word);
}

sluice_status bind_check_new_name(bind_state *binder, const bind_input *input, sluice_error *err)
{
    reference ends[2];

    if (input->only || imp_is_label_name(input->name))
        return SLUICE_OK;
    report_similar_name(binder, input);
    if (input->edge || strchr(input->name, ':') || !find_likely_ends(binder, input, ends))
        return SLUICE_OK;
    const char *remedy = format_edge_remedy(binder, input->name, ends);
    if (strcmp(ends[0].column, ends[1].column) == 0) /* no node can have both, so this is more than a doubt */
        return imp_fail(
            input->table, 1, SLUICE_INPUT_SYNTAX,
            imp_format(binder->job, "for relationships, %s; for nodes, rename one and write :%s", remedy, input->name),
            err, "column \"%s\" is named twice, so %s may be relationships", ends[0].column, input->name);
    op_warn(binder->job->call, OP_WARN_KIND_DOUBTFUL,
            "warning: %s would be a new label of nodes, but its columns %s and %s look like endpoints; "
            "for relationships, %s; for nodes, write :%s",
            input->name, ends[0].column, ends[1].column, remedy, input->name);
    return SLUICE_OK;
}

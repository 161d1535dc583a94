/*
 * Naming conventions of published graphs: which columns are ids, endpoints and labels, and what types are called.
 */
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/import/survey.h"
#include <strings.h>

#define FOLDED IMP_NAME_BYTES

/* Lower case, without punctuation. */
static char *fold(const char *text, size_t length, char folded[FOLDED])
{
    size_t size = 0;
    for (size_t i = 0; i < length && size < FOLDED - 8; i++)
        if ((text[i] >= 'a' && text[i] <= 'z') || !strchr(" _-.~@#", text[i]))
            folded[size++] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] + 32 : text[i]);
    folded[size] = '\0';
    return folded;
}

static bool is_plural_of(const char *many, const char *one)
{
    size_t n = 0;
    while (one[n] && one[n] == many[n])
        n++;
    if (!one[n])
        return n > 0 && (!many[n] || wk_is_one_of(many + n, strlen(many + n), "s es"));
    return (strcmp(one + n, "y") == 0 && strcmp(many + n, "ies") == 0) ||
           (strcmp(one, "person") == 0 && strcmp(many, "people") == 0);
}

bool imp_is_similar(const char *a, const char *b)
{
    char x[FOLDED], y[FOLDED];
    return is_plural_of(fold(a, strlen(a), x), fold(b, strlen(b), y)) || is_plural_of(y, x);
}

bool imp_refers_to(const char *column, const char *type)
{
    char name[FOLDED] = "";
    if (imp_is_similar(column, type))
        return true;
    (void)imp_strip_suffix(fold(column, strlen(column), name), "1 2");
    (void)imp_strip_suffix(name, "id key 1id 2id");
    for (size_t skip = 0; skip < strlen(name) && skip < 12; skip++)
        if ((skip == 0 || wk_is_one_of(name, skip, "from to src dst source target destination start end")) &&
            imp_is_similar(name + skip, type))
            return true;
    return false;
}

bool imp_ends_in_id(const char *name)
{
    size_t length = strlen(name);
    return length > 3 && (wk_is_one_of(name + length - 3, 3, "_id .id") ||
                          (name[length - 3] >= 'a' && name[length - 2] == 'I' && (name[length - 1] | 32) == 'd'));
}

void imp_chosen_columns(imp_job *job, const char *choice, const char *ret_names[2])
{
    ret_names[0] = ret_names[1] = NULL;
    for (int end = 0; end < 2 && choice; end++, choice = strchr(choice, ',')) {
        choice += (size_t)end + strcspn(choice + end, ":,");
        if (*choice == ':')
            ret_names[end] = imp_format(job, "%.*s", (int)strcspn(choice + 1, ","), choice + 1);
    }
}

/* ---- columns ---- */

/* A column outside any envelope with one of these names, or with one of these words after its colon. */
static uint32_t find_column(const imp_table *table, const char *names, const char *words)
{
    for (uint32_t i = 0; i < table->count; i++) {
        wk_heading heading = imp_split_heading(&table->columns[i], table->columns[i].heading);
        if (imp_has_word(&heading, words) ||
            (wk_is_one_of(heading.name.text, heading.name.length, names) && !imp_has_word(&heading, "IGNORE")))
            return i;
    }
    return IMP_NONE;
}

static void add_pair(imp_column_pairs *pairs, uint32_t from, uint32_t to)
{
    for (uint32_t i = 0; i < pairs->count; i++)
        if (pairs->ends[i][0] == from || pairs->ends[i][1] == to)
            return;
    if (from != IMP_NONE && to != IMP_NONE && pairs->count < IMP_PAIRS_MAX)
        memcpy(pairs->ends[pairs->count++], (uint32_t[]){from, to}, sizeof *pairs->ends);
}

/* The first column that is one of `words`, alone or followed by "id" or the like. */
static uint32_t find_endpoint(const imp_table *table, const char *words, bool inside)
{
    for (uint32_t i = 0; i < table->count; i++) {
        wk_heading heading = imp_heading_of(table, i);
        char name[FOLDED] = "";
        if ((heading.name.text != table->columns[i].heading) != inside || imp_has_word(&heading, "IGNORE"))
            continue;
        fold(heading.name.text, heading.name.length, name);
        if (wk_is_one_of(name, strlen(name), words) ||
            (imp_strip_suffix(name, "id nid node nodeid vertex key") && wk_is_one_of(name, strlen(name), words)))
            return i;
    }
    return IMP_NONE;
}

/* Finds a column for each of the two lists of words. False if either has none. */
static bool find_endpoints(const imp_table *table, const char *const words[2], bool inside, uint32_t ret_ends[2])
{
    for (int end = 0; end < 2; end++)
        if ((ret_ends[end] = find_endpoint(table, words[end], inside)) == IMP_NONE)
            return false;
    return true;
}

/* The column target_X, if this one is source_X, or the like, and X is no point in time; IMP_NONE. */
static uint32_t find_prefixed_partner(const imp_table *table, uint32_t column)
{
    static const char *const prefixes[][2] = {{"from", "to"}, {"source", "target"}, {"src", "dst"}, {"src", "dest"}};
    const wk_name heading = imp_heading_of(table, column).name;
    char name[FOLDED], partner[FOLDED];

    fold(heading.text, heading.length, name);
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
        const size_t from = strlen(prefixes[i][0]), to = strlen(prefixes[i][1]);
        if (strncmp(name, prefixes[i][0], from) != 0 ||
            wk_is_one_of(name + from, strlen(name + from), "date time timestamp year month day"))
            continue;
        for (uint32_t other = 0; other < table->count; other++) {
            const wk_name own = imp_heading_of(table, other).name;
            if (strncmp(fold(own.text, own.length, partner), prefixes[i][1], to) == 0 &&
                strcmp(name + from, partner + to) == 0)
                return other;
        }
    }
    return IMP_NONE;
}

/* Did the earlier versions of the file hold only edges, whose endpoints were found by their usual names? */
static bool had_named_endpoints(const imp_reading *earlier)
{
    if (!earlier || earlier->was_planned || earlier->dialect.no_header)
        return false;
    for (size_t i = 0; i < earlier->endpoints.count; i++)
        if (earlier->endpoints.items[i].columns[0])
            return false;
    for (size_t i = 0; i < earlier->filled.count; i++)
        if (!earlier->filled.items[i].type->edge)
            return false;
    return earlier->type ? earlier->type->edge : earlier->filled.count > 0;
}

/* Was this column a property in the earlier versions of the file? */
static bool was_property(const imp_table *table, uint32_t column)
{
    const imp_reading *earlier = table->choices.earlier;
    bool was = false;

    if (earlier->knows_supplied) {
        for (size_t i = 0; i < table->given.supplied.count; i++)
            was |= imp_column_resembles(table, column, table->given.supplied.names[i]);
        return was;
    }
    for (size_t i = 0; i < earlier->filled.count; i++)
        was |= imp_stores_column(earlier->filled.items[i].type, table->columns[column].name);
    return was || (earlier->type && imp_stores_column(earlier->type, table->columns[column].name));
}

/* Has the file too few other new columns for its endpoints to be among them under other names? */
static bool has_one_new_pair(const imp_table *table)
{
    const char *label = table->choices.earlier->label;
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->count && count < 4; i++) {
        const wk_heading heading = imp_heading_of(table, i);
        const bool is_label = imp_has_word(&heading, "TYPE LABEL") || (label && imp_column_resembles(table, i, label));
        count += !is_label && !was_property(table, i);
    }
    return count < 4;
}

/* Adds a pair of names that properties have too. It counts as the first two columns of a table, or else, with `anywhere`,
 * unless its columns were properties before. */
static void add_weak_pair(const imp_table *table, bool anywhere, uint32_t from, uint32_t to, imp_column_pairs *pairs)
{
    if (from == IMP_NONE || to == IMP_NONE)
        return;
    if (anywhere ? !was_property(table, from) && !was_property(table, to) : from < 2 && to < 2)
        add_pair(pairs, from, to);
}

static void add_weak_pairs(const imp_table *table, bool anywhere, imp_column_pairs *pairs)
{
    static const char *const roles[][2] = {{"origin", "dest destination"},
                                           {"parent", "child"},
                                           {"sender", "receiver recipient"},
                                           {"follower", "followee followed following"},
                                           {"citing", "cited"}};
    uint32_t ends[2];

    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++)
        if (find_endpoints(table, roles[i], false, ends))
            add_weak_pair(table, anywhere, ends[0], ends[1], pairs);
    for (uint32_t from = 0; from < table->count && (anywhere || from == 0); from++)
        add_weak_pair(table, anywhere, from, find_prefixed_partner(table, from), pairs);
}

void imp_find_pairs(const imp_job *job, const imp_table *table, imp_column_pairs *pairs)
{
    static const char *const exact[][2] = {
        {"~from _from _start", "~to _to _end"}, {"from", "to"}, {"src", "dst"}, {"source", "target"}};
    static const char *const loose[][2] = {{"from", "to"},
                                           {"src source", "dst dest tgt target destination"},
                                           {"startid startnode", "endid endnode"},
                                           {"subject", "object"},
                                           {"head", "tail"},
                                           {"node1 id1 nodea", "node2 id2 nodeb"},
                                           {"outv", "inv"}};
    uint32_t ends[2];

    *pairs = (imp_column_pairs){0};
    add_pair(pairs, find_column(table, exact[0][0], "START_ID"), find_column(table, exact[0][1], "END_ID"));
    if (pairs->count || find_column(table, "~id", "ID") != IMP_NONE) /* these conventions mark their endpoints */
        return;
    for (size_t i = 1; i < sizeof exact / sizeof *exact; i++) {
        for (int end = 0; end < 2; end++) {
            size_t length = strlen(exact[i][end]);
            ends[end] = find_column(table, exact[i][end], "");
            for (uint32_t c = 0; c < table->count && ends[end] == IMP_NONE && i < 3; c++) /* from.MEMBER */
                if (strncmp(table->columns[c].heading, exact[i][end], length) == 0 &&
                    table->columns[c].heading[length] == '.')
                    ends[end] = c;
        }
        const uint32_t from = imp_column_find(table, exact[i][0], 0), to = imp_column_find(table, exact[i][1], 0);
        if (table->document || from == ends[0] || to == ends[1]) /* "Source" is then a property */
            add_pair(pairs, from, to);
        add_pair(pairs, ends[0], ends[1]);
    }
    if (job->schema_only && !table->envelope && find_column(table, "id key", "") != IMP_NONE)
        return; /* a load without a plan can read these rows only as nodes */
    bool bare_envelope = !pairs->count && table->envelope &&
                         find_column(table, "id key type label labels", "") == IMP_NONE; /* Cytoscape */
    for (size_t i = 0; i < sizeof loose / sizeof *loose; i++)
        for (int inside = 0; inside < (bare_envelope ? 2 : 1); inside++)
            if (find_endpoints(table, loose[i], inside, ends))
                add_pair(pairs, ends[0], ends[1]);
    if (table->envelope && !pairs->count) /* Memgraph */
        add_pair(pairs, find_column(table, "start", ""), find_column(table, "end", ""));
    if (job->schema_only || table->json)
        return;
    if (!pairs->count && had_named_endpoints(table->choices.earlier) && has_one_new_pair(table)) {
        add_weak_pairs(table, true, pairs);
        if (pairs->count)
            return;
    }
    if (find_column(table, "id key", "") == IMP_NONE)
        add_weak_pairs(table, false, pairs);
}

const char *imp_column_name(imp_job *job, const imp_table *table, uint32_t column)
{
    return imp_valid_name(job, imp_heading_of(table, column).name);
}

/* A load cannot choose, and `from` is what a scan writes. It makes no nodes, but years may happen to be keys. */
void imp_warn_of_second_pair(imp_job *job, const imp_table *table, const imp_column_pairs *pairs)
{
    op_warn(job->call, OP_WARN_ENDPOINTS_DOUBTFUL,
            "warning: %s: the endpoints are the columns %s and %s, not %s and %s; `import --endpoints` can choose",
            table->given.path, imp_column_name(job, table, pairs->ends[0][0]),
            imp_column_name(job, table, pairs->ends[0][1]), imp_column_name(job, table, pairs->ends[1][0]),
            imp_column_name(job, table, pairs->ends[1][1]));
}

static uint32_t either(uint32_t column, uint32_t other)
{
    return column != IMP_NONE ? column : other;
}

/* GraphQL lists any records in "nodes". Pairs in it are edges if they have no id, or if an option or the graph says so. */
static bool has_only_edges(const imp_job *job, const imp_table *table, const imp_layout *layout)
{
    if (layout->pairs.count != 1 || table->envelope)
        return false;
    const uint32_t id = find_column(table, "id _id key name label", "");
    const st_type_def *edges = imp_stored_edges(job, "Edge");
    if (id == IMP_NONE)
        return true;
    const bool stored = edges && job->base->types[edges->from].property_count == 1 &&
                        imp_stores_column(edges, table->columns[id].heading);
    return (imp_choice(job, "endpoints", table->given.type[0] ? table->given.type : table->stem) ||
            (job->table_count == 1 && (stored || imp_choice(job, "endpoints", "Edge")))) &&
           imp_lacks_edge_section(table);
}

static bool names_other_file(const imp_job *job, const imp_table *table)
{
    for (const imp_table *other = job->tables; other < job->tables + job->table_count; other++)
        if (!other->json && strcmp(other->stem, table->stem) == 0)
            return true;
    return false;
}

/* Does --key say so, or a node type of the graph that has the columns as properties? A JSON file may hold both kinds. */
static bool holds_nodes(const imp_job *job, const imp_table *table, const char *stem, const imp_column_pairs *pairs)
{
    const st_type_def *known = job->base && !job->schema_only ? st_schema_find(job->base, stem) : NULL;
    bool are_properties = known && !known->edge && pairs->count == 1 && !imp_choice(job, "endpoints", stem);

    if (table->json && (table->envelope || table->converted || find_column(table, "_labels @section", "") != IMP_NONE))
        return false;
    for (int end = 0; are_properties && end < 2; end++)
        are_properties = st_type_find_property(known, table->columns[pairs->ends[0][end]].heading) >= 0;
    return are_properties || (imp_choice(job, "key", stem) && !(table->json && names_other_file(job, table)));
}

/* With --endpoints and --label, a table of three columns holds triples: the two other columns are the endpoints. */
static void add_labelled_pair(const imp_table *table, const char *endpoints, uint32_t label, imp_column_pairs *pairs)
{
    if (endpoints && table->count == 3 && label != IMP_NONE)
        add_pair(pairs, label == 0, label == 2 ? 1 : 2);
}

/* Called with a current row. What an earlier row's values showed is kept. */
void imp_find_layout(const imp_job *job, const imp_table *table, imp_layout *layout)
{
    const st_type_def *known = job->base ? st_schema_find(job->base, table->given.type) : NULL;
    const char *stem = table->given.type[0] ? table->given.type : table->stem, *chosen = imp_label_column(job, table);
    uint32_t type = find_column(table, "type", ""), category = find_column(table, "category", "");

    imp_find_pairs(job, table, &layout->pairs);
    if ((known && !known->edge) || table->why_nodes || holds_nodes(job, table, stem, &layout->pairs))
        layout->pairs.count = 0;
    else if (!layout->pairs.count && chosen && !table->json)
        add_labelled_pair(table, imp_choice(job, "endpoints", stem), imp_column_find(table, chosen, 0), &layout->pairs);
    for (int end = 0; end < 2; end++)
        layout->ends[end] = !layout->pairs.count               ? IMP_NONE
                            : table->ends[0] != table->ends[1] ? table->ends[end]
                                                               : layout->pairs.ends[0][end];
    layout->mixed |= table->envelope || find_column(table, "_labels @section", "") != IMP_NONE;
    layout->id = find_column(table, table->envelope ? "~id _id id key" : job->schema_only ? "~id" : "~id _id", "");
    if (layout->mixed && imp_has_value(table, type) &&
        wk_is_one_of(table->cells[type].text, table->cells[type].length, "node relationship edge") &&
        table->cells[type].text[0] >= 'a')
        layout->kind = type;
    uint32_t marked = chosen ? imp_column_find(table, chosen, 0) : IMP_NONE,
             section = find_column(table, "@section", "");
    uint32_t nodes = either(marked, find_column(table, "~label _labels", "LABEL"));
    uint32_t edges = either(marked, find_column(table, "~label _type", "TYPE"));
    if (layout->mixed && (table->envelope || section == IMP_NONE)) {
        type = layout->kind == type ? IMP_NONE : type;
        nodes = either(nodes, either(find_column(table, "labels", ""), either(type, find_column(table, "label", ""))));
        edges = either(edges, either(find_column(table, "edge", ""), either(type, find_column(table, "label", ""))));
    }
    if (!table->given.type[0]) { /* KGX, and triples */
        if (layout->labels[0] == category ||
            (imp_has_value(table, category) &&
             memmem(table->cells[category].text, table->cells[category].length, "biolink:", 8)))
            nodes = either(nodes, category);
        if (find_column(table, "subject head", "") != IMP_NONE)
            edges = either(edges,
                           either(find_column(table, "predicate edge_label", ""), find_column(table, "relation", "")));
    }
    layout->section = known || has_only_edges(job, table, layout) ? IMP_NONE : either(section, layout->kind);
    layout->labels[0] = either(nodes, section);
    layout->labels[1] = either(edges, section);
}

/* ---- types ---- */

/* The first of "A;B", ":A:B", "biolink:A|biolink:B" or ["A","B"]. */
static wk_name first_label(const imp_group *group)
{
    const char *text = group->label.text;
    const char *stops = text[0] == '[' ? "\"]" : text[0] == ':' ? ":" : group->edge ? "" : ";|";

    text += strspn(text, text[0] == '[' ? "[\" \t\r\n" : ":");
    text += strncmp(text, "biolink:", 8) == 0 ? 8 : 0;
    return (wk_name){text, strcspn(text, stops)};
}

static const imp_type *similar_node(imp_inference *in, const char *text, size_t length)
{
    char name[FOLDED] = "";
    IMP_EACH (const imp_type, type, in->types)
        if (!type->edge && imp_is_similar(fold(text, length, name), type->name))
            return type;
    return NULL;
}

/* FROM_label_TO, as LDBC names its files. Returns the label, or the stem as it is. */
static const char *take_file_endpoints(imp_inference *in, imp_group *group, const char *stem)
{
    for (const char *first = strchr(stem, '_'); first; first = strchr(first + 1, '_')) {
        const imp_type *from = similar_node(in, stem, (size_t)(first - stem)), *to;
        for (const char *last = first; from && last; last = strchr(last + 1, '_'))
            if ((to = similar_node(in, last + 1, strlen(last + 1)))) {
                group->file_ends[0] = from->name;
                group->file_ends[1] = to->name;
                return last > first + 1 ? imp_valid_name(in->job, (wk_name){first + 1, (size_t)(last - first - 1)})
                                        : stem;
            }
    }
    return stem;
}

/* For edges, after all node types have their names. */
const char *imp_type_name(imp_inference *in, imp_group *group)
{
    const char *stem = group->source->table->stem, *name = group->edge ? take_file_endpoints(in, group, stem) : stem;
    const char *label = imp_valid_name(in->job, first_label(group));
    uint32_t column = group->source->layout.labels[group->edge];

    if (group->source->type &&
        !(group->edge && imp_type_find(in, group->source->type, false) && group->source->layout.mixed))
        return group->source->type;
    if (label[0] && !(group->source->table->columns[column].name[0] == '@' &&
                      wk_is_one_of(label, strlen(label), IMP_GENERIC_NAMES)))
        return imp_type_of_labels(in->job, group, label);
    const st_type_def *named = in->job->base ? st_schema_find(in->job->base, stem) : NULL;
    if (named && (named->edge == group->edge || group->source->group_count == 1 ||
                  !st_schema_find(in->job->base, group->edge ? "Edge" : "Node")))
        return stem;
    const char *first = strchr(name, '_'), *last = strrchr(name, '_'), *shorter = name;
    if (last && wk_is_one_of(last + 1, strlen(last + 1), IMP_GENERIC_NAMES))
        shorter = imp_format(in->job, "%.*s", (int)(last - name), name);
    else if (first && wk_is_one_of(name, (size_t)(first - name), IMP_GENERIC_NAMES))
        shorter = imp_valid_name(in->job, (wk_name){first, strlen(first)});
    if (!shorter[0] || group->source->layout.mixed || wk_is_one_of(name, strlen(name), IMP_GENERIC_NAMES))
        return group->edge || (!group->source->layout.mixed && wk_is_one_of(name, strlen(name), IMP_EDGE_NAMES))
                   ? "Edge"
                   : "Node";
    IMP_EACH (const imp_group, other, in->groups) /* x_nodes and x_edges must not merge while both count as nodes */
        if (other->type && !other->edge && strcmp(other->type->name, shorter) == 0 &&
            strcmp(other->source->table->stem, stem) != 0)
            return name;
    if (!group->edge && (strcasestr(name, "edge") || strcasestr(name, "links") || strcasestr(name, "_rel")))
        return name;
    IMP_EACH (const imp_type, type, in->types)
        if (type->known && type->edge == group->edge && imp_is_similar(type->name, shorter))
            return type->name;
    return shorter;
}

/*
 * JSON documents that hold a graph in another way than as arrays of records, which json.c reads: Cytoscape's elements,
 * JSON Graph Format, NetworkX's adjacency and tree forms, D3's hierarchies and simulated links, edges as pairs,
 * and the formats in `shapes`.
 * Values are spans of the text. Recursion follows the document's nesting, which the tokenizer bounds.
 */
#include "ops/input/formats/readers.h"
#include "store/format/tokens.h"
#include "store/value/scalar.h"
#include "worker/ingest/foreign.h"

#define INNER IMP_ENVELOPES " metadata"

typedef struct value {
    st_token token; /* its first; ST_TOKEN_END: there is no such value */
    const char *end;
} value;

typedef enum part {
    NODES,
    EDGES,
    ADJACENCY,
    ELEMENTS,
    GRAPH,
    GRAPHS,
    CHILDREN,
    HYPER,
    LINKED,
    DIRECTED,
    NAME,
    PARTS
} part;

typedef struct attribute { /* declared once for all nodes or edges */
    value name, alias, fallback;
    const char *type; /* NULL: it is inferred */
    uint64_t seen;    /* the last element that had it */
} attribute;

typedef struct reader {
    const char *envelope;              /* the members that may hold an element's properties */
    PF_ARRAY(attribute) attributes[2]; /* by NODES and EDGES */
    imp_sink *sink;
    imp_element element;
    pf_buffer ids[2];
    bool mixed;        /* only some of the graphs are directed */
    uint64_t numbered; /* nodes without an id so far */
} reader;

#define REFUSE(r, v, hint, ...) IMP_REFUSE((r)->sink, (v).token.line, SLUICE_INPUT_SYNTAX, hint, __VA_ARGS__)

/* ---- values ---- */

static bool is(value v, st_token_kind kind)
{
    return v.token.kind == kind;
}

static bool exists(value v)
{
    return !is(v, ST_TOKEN_END) && !is(v, ST_TOKEN_NULL);
}

static bool is_named(st_token name, const char *words)
{
    return wk_is_one_of(name.text, name.length, words);
}

/* Before the first member or item; any other value has none. */
static st_tokens enter(value v)
{
    st_tokens tokens = {0};
    st_token bracket;

    if (is(v, ST_TOKEN_OBJECT) || is(v, ST_TOKEN_ARRAY)) {
        st_tokens_begin_data(&tokens, v.token.text, (size_t)(v.end - v.token.text));
        tokens.line = v.token.line;
        (void)st_tokens_next(&tokens, &bracket);
    }
    return tokens;
}

/* False after the last one, or at a syntax error. The name of an item is empty. */
static bool step(st_tokens *tokens, value *ret_name, value *ret_value)
{
    st_token token;

    *ret_name = (value){.token = {.text = ""}};
    if (!tokens->depth || !st_tokens_next(tokens, &token) || !tokens->depth)
        return false;
    if (token.kind == ST_TOKEN_NAME) {
        ret_name->token = token;
        if (!st_tokens_next(tokens, &token))
            return false;
    }
    if (!st_tokens_skip(tokens, &token))
        return false;
    *ret_value = (value){token, tokens->at};
    return true;
}

/* The first member with one of these names, preferably in the same case; with NULL, the first member or item. */
static value member(value v, const char *words)
{
    st_tokens tokens = enter(v);
    value best = {.token = {.text = "", .line = v.token.line}};

    for (value name, found; step(&tokens, &name, &found);)
        if (!words || (is_named(name.token, words) && memmem(words, strlen(words), name.token.text, name.token.length)))
            return found;
        else if (!exists(best) && is_named(name.token, words))
            best = found;
    return best;
}

/* Returns the line of the first other array or object, or of a repeated part; else 0. */
static uint64_t find_parts(value graph, value parts[PARTS])
{
    static const char *const names[PARTS] = {"nodes vertices", "edges links", "adjacency", "elements",
                                             "graph",          "graphs",      "children",  "hyperedges",
                                             "@graph",         "directed",    "id name"};
    st_tokens tokens = enter(graph);
    uint64_t other = 0;

    memset(parts, 0, PARTS * sizeof *parts);
    for (value name, found; step(&tokens, &name, &found);) {
        int i = 0;
        while (i < PARTS && (!is_named(name.token, names[i]) || exists(member(parts[i], NULL))))
            i++;
        if (i < PARTS)
            parts[i] = found;
        else if (!other && exists(member(found, NULL)))
            other = found.token.line;
    }
    return other;
}

static value root_of(const char *text, size_t length)
{
    st_tokens tokens;
    value root = {.end = text + length};

    st_tokens_begin_data(&tokens, text, length);
    return st_tokens_next(&tokens, &root.token) ? root : (value){0};
}

/* ---- recognizing ---- */

static bool has_data(value element)
{
    return is(member(element, "data"), ST_TOKEN_OBJECT);
}

static bool is_tree(const value parts[PARTS])
{
    return !is(parts[NODES], ST_TOKEN_ARRAY) && !is(parts[NODES], ST_TOKEN_OBJECT) && exists(parts[NAME]) &&
           is(member(parts[CHILDREN], NULL), ST_TOKEN_OBJECT);
}

/* In NetworkX's node-link form, json.c would take the graph's own lists for nodes. */
static bool misleads_table(value graph, value attributes)
{
    st_tokens tokens = enter(attributes);
    bool found = false;

    for (value name, v; step(&tokens, &name, &v);)
        found |= is(v, ST_TOKEN_ARRAY) && is(member(v, NULL), ST_TOKEN_OBJECT);
    return found && exists(member(graph, "multigraph"));
}

static bool has_shape(value graph, bool typed, int depth)
{
    value parts[PARTS];

    if (is(graph, ST_TOKEN_ARRAY))
        return has_data(member(graph, NULL)) && is_named(member(member(graph, NULL), "group").token, "nodes edges");
    (void)find_parts(graph, parts);
    value node = member(parts[NODES], NULL), edge = member(parts[EDGES], NULL), element = member(parts[ELEMENTS], NULL);
    bool other_nodes = is(parts[NODES], ST_TOKEN_OBJECT) ||
                       (exists(node) && (!is(node, ST_TOKEN_OBJECT) || is(member(node, "id"), ST_TOKEN_ARRAY)));
    bool other_edges = is(edge, ST_TOKEN_ARRAY) || (exists(edge) && is(parts[EDGES], ST_TOKEN_OBJECT)) ||
                       (is(member(edge, "source"), ST_TOKEN_OBJECT) && !exists(member(edge, INNER)));
    return other_nodes || other_edges || (exists(node) && misleads_table(graph, parts[GRAPH])) ||
           (exists(member(edge, "sub")) && exists(member(edge, "obj")) && !exists(member(edge, "source from src"))) ||
           (exists(node) && exists(parts[ADJACENCY])) || exists(member(parts[HYPER], NULL)) ||
           exists(member(member(parts[GRAPHS], NULL), "nodes")) ||
           has_data(is(parts[ELEMENTS], ST_TOKEN_ARRAY) ? element : member(element, NULL)) ||
           (!typed && (is_tree(parts) || exists(parts[LINKED]))) ||
           (depth == 0 && !exists(node) && is(parts[GRAPH], ST_TOKEN_OBJECT) && has_shape(parts[GRAPH], true, 1));
}

static bool is_undirected(value graph)
{
    return is(member(graph, "directed"), ST_TOKEN_FALSE);
}

/* The default for the edges' "directed" in JSON Graph Format; "" if no edge has that member. */
static const char *default_direction(value graph)
{
    st_tokens edges = enter(member(graph, "edges"));

    for (value name, edge; step(&edges, &name, &edge);)
        if (is(member(edge, "directed"), ST_TOKEN_TRUE) || is(member(edge, "directed"), ST_TOKEN_FALSE))
            return is_undirected(graph) ? "false" : "true";
    return "";
}

const char *imp_default_direction(const imp_table *table)
{
    return default_direction(member(root_of(table->document, table->input.source.size), "graph"));
}

bool imp_lacks_edge_section(const imp_table *table)
{
    return table->document &&
           !exists(member(root_of(table->document, table->input.source.size), IMP_EDGE_NAMES " graph elements"));
}

/* ---- nodes and edges ---- */

/* Appends the value without white space, so that it fits a line and equal ids have equal text. */
static sluice_status compact(value v, pf_buffer *text, sluice_error *err)
{
    const char *at = v.token.text - is(v, ST_TOKEN_STRING);

    PF_TRY(pf_buffer_reserve(text, (size_t)(v.end - at), err));
    for (bool quoted = false, escaped = false; at < v.end; at++) {
        quoted ^= *at == '"' && !escaped;
        escaped = *at == '\\' && !escaped;
        if (quoted || (uint8_t)*at > ' ')
            text->data[text->length++] = (uint8_t)*at;
    }
    return SLUICE_OK;
}

/* The text lies in r->ids[slot]. */
static sluice_status id_text(reader *r, value id, int slot, wk_name *ret_text)
{
    pf_buffer *text = &r->ids[slot];

    text->length = 0;
    if (is(id, ST_TOKEN_OBJECT)) /* D3's simulation puts the node in place of its id */
        id = member(id, exists(member(id, "id")) ? "id" : "index");
    if (!exists(id))
        return REFUSE(r, id, NULL, "a node needs an id, and an edge a source and a target");
    PF_TRY(is(id, ST_TOKEN_STRING) || is(id, ST_TOKEN_NAME) ? st_token_decode(&id.token, text, r->sink->err)
                                                            : compact(id, text, r->sink->err));
    *ret_text = (wk_name){text->length ? (const char *)text->data : "", text->length};
    return SLUICE_OK;
}

static sluice_status put_member(reader *r, const char *prefix, value name, const char *type, value v)
{
    pf_buffer *text = &r->sink->scratch;

    text->length = 0;
    PF_TRY(pf_buffer_append_text(text, prefix, r->sink->err));
    PF_TRY(st_token_decode(&name.token, text, r->sink->err));
    PF_TRY(imp_element_name(r->sink, &r->element, (wk_name){(const char *)text->data, text->length}, type));
    text->length = 0;
    PF_TRY(compact(v, text, r->sink->err));
    st_json_raw(&r->element.json, (const char *)text->data, text->length);
    return SLUICE_OK;
}

static bool has_member(value v, st_token wanted)
{
    st_tokens tokens = enter(v);
    for (value name, found; step(&tokens, &name, &found);)
        if (name.token.length == wanted.length && memcmp(name.token.text, wanted.text, wanted.length) == 0)
            return true;
    return false;
}

static attribute *find_attribute(const reader *r, part kind, st_token name, bool by_alias)
{
    for (size_t i = 0; i < r->attributes[kind].count; i++) {
        attribute *a = &r->attributes[kind].items[i];
        const st_token *own = by_alias ? &a->alias.token : &a->name.token;
        if (own->length == name.length && name.length > 0 && memcmp(own->text, name.text, name.length) == 0)
            return a;
    }
    return by_alias ? find_attribute(r, kind, name, false) : NULL;
}

/* A node, or with `target` an edge. Its properties are the members of `record` and of the envelope in it, except for
 * the ids and `structure`. */
static sluice_status put_element(reader *r, value record, value id, const value *target, value structure)
{
    const part kind = target ? EDGES : NODES;
    value inner = member(record, r->envelope), name, v;
    wk_name ids[2] = {0};
    uint32_t count = 0;

    r->sink->restart |= !r->sink->text_ids && !target && (is(id, ST_TOKEN_STRING) || is(id, ST_TOKEN_NAME));
    PF_TRY(id_text(r, id, 0, &ids[0]));
    if (target)
        PF_TRY(id_text(r, *target, 1, &ids[1]));
    PF_TRY(imp_element_begin(r->sink, &r->element, record.token.line, ids[0], ids[1], NULL));
    inner = is(inner, ST_TOKEN_OBJECT) ? inner : (value){0};
    for (int outer = 0; outer < (is(record, ST_TOKEN_OBJECT) ? 2 : 0); outer++)
        for (st_tokens tokens = enter(outer ? record : inner); step(&tokens, &name, &v);) {
            if (++count > IMP_COLUMNS_MAX)
                return IMP_REFUSE(r->sink, record.token.line, SLUICE_RESOURCE_LIMIT, NULL,
                                  "an element has more than %u members", IMP_COLUMNS_MAX);
            if (v.end == id.end || v.end == inner.end || v.end == structure.end || (target && v.end == target->end))
                continue;
            attribute *a = find_attribute(r, kind, name.token, !outer);
            bool shadowed =
                outer && ((a && a->alias.token.text) || has_member(inner, name.token)); /* CX2 declares inner members */
            if (outer)
                PF_TRY(imp_sink_anywhere(r->sink, (wk_name){name.token.text, name.token.length}, kind, &shadowed));
            if (shadowed) {
                PF_TRY(put_member(r, target ? "edge_" : "node_", name, NULL, v));
                continue;
            }
            if (a)
                a->seen = r->sink->elements;
            PF_TRY(put_member(r, "", a ? a->name : name, a ? a->type : NULL, v));
        }
    for (size_t i = 0; i < r->attributes[kind].count; i++) {
        const attribute *a = &r->attributes[kind].items[i];
        if (a->seen != r->sink->elements && exists(a->fallback))
            PF_TRY(put_member(r, "", a->name, a->type, a->fallback));
    }
    if (is(record, ST_TOKEN_NUMBER) && target) /* the third item of [source, target, weight] */
        PF_TRY(put_member(r, "", (value){.token = {ST_TOKEN_NAME, .text = "weight", .length = 6}}, NULL, record));
    return imp_element_end(r->sink, &r->element, "");
}

/* A member of the record, else of its envelope. */
static value field(value record, const char *words)
{
    value found = member(record, words);
    return exists(found) ? found : member(member(record, INNER), words);
}

static bool graph_has_property(const imp_job *job, const char *name)
{
    for (uint32_t i = 0; job->base && i < job->base->type_count; i++)
        if (st_type_find_property(&job->base->types[i], name) >= 0)
            return true;
    return false;
}

/* The type Node shows whether an earlier import took an object for an envelope, while members come and go. */
void imp_follow_envelope(imp_job *job, imp_table *table)
{
    const st_type_def *node = job->base && job->table_count == 1 && table->document && !table->given.type[0]
                                  ? st_schema_find(job->base, "Node")
                                  : NULL;

    for (uint32_t i = 0; node && !table->fault && i < table->count; i++) {
        const char *own = table->columns[i].name;
        if (table->cells[i].kind != WK_CELL_OBJECT || table->cells[i].length == 2 ||
            !wk_is_one_of(own, strlen(own), IMP_ENVELOPES))
            continue;
        st_tokens tokens = enter(root_of(table->cells[i].text, table->cells[i].length));
        const int at = st_type_find_property(node, own);
        bool flat = false;
        for (value name, v; !flat && step(&tokens, &name, &v);) {
            const char *inner = imp_valid_name(job, (wk_name){name.token.text, name.token.length});
            flat = st_type_find_property(node, inner) >= 0 && imp_column_find(table, inner, 0) == IMP_NONE;
        }
        if (flat ? !graph_has_property(job, own) : at >= 0 && node->properties[at].type == ST_JSON)
            table->envelope = flat;
    }
}

/* In node-link JSON, "name:en" and "road:type" are names, unlike Neo4j's "kind:TYPE". So is "start:date", beside "start"
 * or from NetworkX, unless the graph has it as "start". */
bool imp_is_plain_member(imp_job *job, const imp_table *table, uint32_t column)
{
    const wk_heading heading = imp_heading_of(table, column);

    if (!heading.typed || !heading.name.length || job->schema_only)
        return false;
    const value record = root_of(table->record.text, table->record.length);
    const char *name = imp_valid_name(job, heading.name);
    if (exists(field(record, name)) && !imp_has_word(&heading, "IGNORE"))
        return true;
    if (!exists(field(record, "id source from")) || wk_is_one_of(name, strlen(name), "source target from to src dst"))
        return table->networkx;
    if (!wk_heading_type(&heading, &(st_type){0}) && !imp_has_word(&heading, "bool point duration"))
        return heading.word.text[0] >= 'a' && (table->networkx || !imp_has_word(&heading, "IGNORE START_ID END_ID"));
    return table->networkx && (!graph_has_property(job, name) ||
                               graph_has_property(job, imp_valid_name(job, imp_text_of(heading.name.text))));
}

/* A node without an id gets its position, written to `digits`. */
static value node_id(reader *r, value node, char digits[ST_SCALAR_TEXT_MAX])
{
    value id = is(node, ST_TOKEN_OBJECT) ? field(node, "id") : node;
    if (exists(id))
        return id;
    return (value){{ST_TOKEN_NUMBER, node.token.line, digits, 0, false}, digits + st_format_u64(r->numbered++, digits)};
}

static sluice_status read_edge(reader *r, value edge, value structure)
{
    static const char *const ends[][2] = {{"source", "target"},
                                          {"from", "to"},
                                          {"src", "dst"},
                                          {"source from src", "target to dst"},
                                          {"s", "t"} /* CX2 */,
                                          {"sub subj", "obj"} /* OBO Graphs */,
                                          {"source_id", "target_id"} /* VOSviewer */};
    value items[4] = {0}, name;
    st_tokens tokens = enter(edge);

    if (is(edge, ST_TOKEN_OBJECT)) {
        const value data = member(edge, "data");
        const bool inside = exists(member(data, "source from src")) && !exists(member(edge, "source from src"));
        for (size_t i = 0; i < sizeof ends / sizeof *ends && !(items[0].end && items[1].end); i++)
            for (int end = 0; end < 2; end++)
                items[end] = member(inside ? data : edge, ends[i][end]);
        return put_element(r, edge, items[0], &items[1], structure);
    }
    for (int i = 0; i < 4 && step(&tokens, &name, &items[i]); i++)
        ;
    if (!exists(items[1]) || exists(items[3]) ||
        (exists(items[2]) && !is(items[2], ST_TOKEN_NUMBER) && !is(items[2], ST_TOKEN_OBJECT)))
        return REFUSE(r, edge, NULL, "an edge is an object, or an array of source, target and a weight or an object");
    items[2].token.line = edge.token.line;
    return put_element(r, items[2], items[0], &items[1], structure);
}

/* `kind`: NODES, EDGES, or ELEMENTS for both. */
static sluice_status read_elements(reader *r, value list, part kind)
{
    st_tokens tokens = enter(list);
    char digits[ST_SCALAR_TEXT_MAX];

    for (value name, item; step(&tokens, &name, &item);) {
        value group = has_data(item) ? member(item, "group") : (value){0};
        bool keyed = is(list, ST_TOKEN_OBJECT);
        group = is(group, ST_TOKEN_STRING) && is_named(group.token, "nodes edges") ? group : (value){0};
        if (keyed && (kind != NODES || !is(item, ST_TOKEN_OBJECT)))
            return REFUSE(r, item, NULL, "expected an array of edges, and an array or an object of nodes");
        if (kind == EDGES ||
            (kind == ELEMENTS && (exists(group) ? is_named(group.token, "edges")
                                                : exists(field(item, "source")) && exists(field(item, "target")))))
            PF_TRY(read_edge(r, item, group));
        else
            PF_TRY(put_element(r, item, keyed ? name : node_id(r, item, digits), NULL, group));
    }
    return SLUICE_OK;
}

/* The i-th list holds the neighbors of the i-th node. An undirected graph lists each edge at both of its endpoints. */
static sluice_status read_adjacency(reader *r, const value parts[PARTS])
{
    st_tokens nodes = enter(parts[NODES]), lists = enter(parts[ADJACENCY]);
    value name, node, list, neighbor;
    int64_t unmatched = 0;

    while (step(&lists, &name, &list)) {
        if (!step(&nodes, &name, &node) || !is(list, ST_TOKEN_ARRAY))
            return REFUSE(r, list, NULL, "\"adjacency\" must have one array per node");
        value source = is(node, ST_TOKEN_OBJECT) ? member(node, "id") : node;
        for (st_tokens neighbors = enter(list); step(&neighbors, &name, &neighbor);) {
            value target = is(neighbor, ST_TOKEN_OBJECT) ? member(neighbor, "id") : neighbor;
            wk_name a = {"", 0}, b = {"", 0};
            PF_TRY(id_text(r, source, 0, &a));
            PF_TRY(id_text(r, target, 1, &b));
            int order = !is(parts[DIRECTED], ST_TOKEN_FALSE) ? 0
                        : a.length != b.length               ? (a.length < b.length ? -1 : 1)
                                                             : memcmp(a.text, b.text, a.length);
            unmatched += (order > 0) - (order < 0);
            neighbor.token.kind = is(neighbor, ST_TOKEN_OBJECT) ? ST_TOKEN_OBJECT : ST_TOKEN_NULL; /* no weight */
            if (order <= 0)
                PF_TRY(put_element(r, neighbor, source, &target, (value){0}));
        }
    }
    return unmatched ? REFUSE(r, parts[ADJACENCY], "if each edge is listed once, set \"directed\" to true",
                              "the graph is undirected, but some edges are listed at only one endpoint")
                     : SLUICE_OK;
}

/* Edges lead from a parent to its children. */
static sluice_status read_tree(reader *r, value node, const value *parent)
{
    char digits[ST_SCALAR_TEXT_MAX];
    value id = node_id(r, node, digits), children = member(node, "children"), name, child;

    children = is(children, ST_TOKEN_ARRAY) ? children : (value){0};
    PF_TRY(put_element(r, node, id, NULL, children));
    if (parent)
        PF_TRY(put_element(r, (value){.token = {.line = node.token.line}}, *parent, &id, children));
    for (st_tokens tokens = enter(children); step(&tokens, &name, &child);)
        PF_TRY(read_tree(r, child, &id));
    return SLUICE_OK;
}

static sluice_status read_graph(reader *r, value graph);

static sluice_status read_jgf(reader *r, value graph)
{
    const char *directed = !r->mixed ? default_direction(graph) : is_undirected(graph) ? "false" : "true";
    const attribute a = {.name.token = {ST_TOKEN_NAME, .text = "directed", .length = 8},
                         .fallback = root_of(directed, strlen(directed))};

    r->attributes[EDGES].count = 0;
    PF_TRY(PF_ARRAY_PUSH(&r->attributes[EDGES], r->sink->err, a));
    return read_graph(r, graph);
}

static sluice_status read_graph(reader *r, value graph)
{
    value parts[PARTS], name, inner;

    if (is(graph, ST_TOKEN_ARRAY))
        return read_elements(r, graph, ELEMENTS);
    uint64_t other = find_parts(graph, parts);
    if (exists(parts[LINKED]))
        return IMP_REFUSE(r->sink, 1, SLUICE_UNSUPPORTED_FORMAT, WK_HINT_UNPACK WK_HINT_RDF("json-ld"),
                          "this is RDF (JSON-LD), which is not read");
    if (exists(member(parts[HYPER], NULL)))
        return REFUSE(r, parts[HYPER], "replace them with nodes and edges", "hyperedges are not supported");
    if (is_tree(parts))
        return read_tree(r, graph, NULL);
    imp_sink_skip(r->sink, other);
    r->sink->undirected |= is(parts[DIRECTED], ST_TOKEN_FALSE);
    PF_TRY(read_elements(r, parts[NODES], NODES));
    PF_TRY(read_elements(r, parts[EDGES], EDGES));
    PF_TRY(read_adjacency(r, parts));
    if (exists(parts[ELEMENTS]))
        PF_TRY(read_graph(r, parts[ELEMENTS]));
    if (is(parts[GRAPH], ST_TOKEN_OBJECT) && !exists(parts[NODES]))
        PF_TRY(read_jgf(r, parts[GRAPH]));
    else if (exists(member(parts[GRAPH], NULL)))
        imp_sink_skip(r->sink, parts[GRAPH].token.line);
    st_tokens later = enter(parts[GRAPHS]);
    for (const bool first = step(&later, &name, &inner) && is_undirected(inner); step(&later, &name, &inner);)
        r->mixed |= imp_sink_join(r->sink, inner.token.line, is_undirected(inner) != first);
    for (st_tokens graphs = enter(parts[GRAPHS]); step(&graphs, &name, &inner);)
        PF_TRY(read_jgf(r, inner));
    return SLUICE_OK;
}

/* ---- formats with a signature ---- */

static sluice_status read_vosviewer(reader *r, value root)
{
    const value network = member(root, "network"), clusters = member(network, "clusters");

    r->sink->undirected = true;
    imp_sink_skip(r->sink, exists(clusters) ? clusters.token.line : 0);
    PF_TRY(read_elements(r, member(network, "items"), NODES));
    return read_elements(r, member(network, "links"), EDGES);
}

static sluice_status declare_cx2(reader *r, value declarations, part kind)
{
    st_tokens tokens = enter(declarations);

    for (value name, v; step(&tokens, &name, &v);) {
        const st_token type = member(v, "d").token;
        const attribute a = {name, member(v, "a"), member(v, "v"),
                             is_named(type, "double")   ? "float64"
                             : is_named(type, "string") ? "string"
                                                        : NULL,
                             0};
        if (r->attributes[kind].count == IMP_COLUMNS_MAX)
            return REFUSE(r, v, NULL, "more than %u attributes are declared", IMP_COLUMNS_MAX);
        PF_TRY(PF_ARRAY_PUSH(&r->attributes[kind], r->sink->err, a));
    }
    return SLUICE_OK;
}

/* An array of aspects, each of which may come in several fragments. */
static sluice_status read_cx2(reader *r, value root)
{
    value name, aspect, v;

    r->envelope = "v";
    for (st_tokens aspects = enter(root); step(&aspects, &name, &aspect);)
        for (st_tokens list = enter(member(aspect, "attributeDeclarations status")); step(&list, &name, &v);) {
            if (is(member(v, "success"), ST_TOKEN_FALSE))
                return REFUSE(r, v, "export the network again", "the CX2 status says that writing this file failed");
            PF_TRY(declare_cx2(r, member(v, "nodes"), NODES));
            PF_TRY(declare_cx2(r, member(v, "edges"), EDGES));
        }
    for (st_tokens aspects = enter(root); step(&aspects, &name, &aspect);)
        for (st_tokens members = enter(aspect); step(&members, &name, &v);)
            if (is_named(name.token, "nodes edges"))
                PF_TRY(read_elements(r, v, is_named(name.token, "nodes") ? NODES : EDGES));
            else if (!is_named(name.token, "CXVersion hasFragments metaData attributeDeclarations status"))
                imp_sink_skip(r->sink, v.token.line);
    return SLUICE_OK;
}

#define HINT_CX "export the network as CX2, from Cytoscape or NDEx"

static const struct shape {
    const char *title;
    st_token_kind root;
    const char *path[4]; /* identifying members, from the root or its first item; a bracket: its first value */
    sluice_status (*read)(reader *r, value root); /* NULL: it is refused, with the hint */
    const char *hint;
} shapes[] = {
    {"CX2", ST_TOKEN_ARRAY, {"CXVersion"}, read_cx2, NULL},
    {"VOSviewer", ST_TOKEN_OBJECT, {"network", "items", "[", "id label"}, read_vosviewer, NULL},
    {"CX version 1", ST_TOKEN_ARRAY, {"numberVerification"}, NULL, HINT_CX},
    {"CX version 1", ST_TOKEN_ARRAY, {"metaData", "[", "elementCount idCounter"}, NULL, HINT_CX},
    {"typed GraphSON", ST_TOKEN_OBJECT, {"@value", "vertices"}, NULL, "export the graph as GraphML"},
    {"APOC's JSON_ID_AS_KEYS", ST_TOKEN_OBJECT, {"rels", "{", "start"}, NULL, "export it with another jsonFormat"},
};

static const struct shape *find_shape(value root)
{
    st_tokens tokens = enter(is(root, ST_TOKEN_ARRAY) ? member(root, NULL) : root);

    for (value name, top; step(&tokens, &name, &top);)
        for (const struct shape *s = shapes; s < shapes + sizeof shapes / sizeof *shapes; s++) {
            value v = is(root, s->root) && is_named(name.token, s->path[0]) ? top : (value){0};
            for (int i = 1; i < 4 && s->path[i] && exists(v); i++)
                v = member(v, s->path[i][0] == (is(v, ST_TOKEN_ARRAY) ? '[' : '{') ? NULL : s->path[i]);
            if (exists(v))
                return s;
        }
    return NULL;
}

/* The graph under another name, as in {"network": {"nodes": [], "links": []}}, if the document has no other records. */
static value unwrap(value root)
{
    st_tokens tokens = enter(is(root, ST_TOKEN_OBJECT) ? root : (value){0});
    value graph = root;

    for (value name, v; step(&tokens, &name, &v);) {
        const bool found = is(v, ST_TOKEN_OBJECT) && exists(member(v, "nodes")) && exists(member(v, "edges links"));
        if (is_named(name.token, IMP_GENERIC_NAMES " graph graphs elements") || (found && graph.end != root.end) ||
            (is(v, ST_TOKEN_ARRAY) && is(member(v, NULL), ST_TOKEN_OBJECT)))
            return root;
        graph = found ? v : graph;
    }
    return graph;
}

bool imp_has_graph_shape(const imp_table *table)
{
    const value root = root_of(table->document, table->input.source.size);
    const struct shape *shape = find_shape(root);

    return (shape && (shape->read || !table->given.type[0])) || has_shape(root, table->given.type[0], 0) ||
           unwrap(root).end != root.end;
}

sluice_status imp_read_shapes(imp_sink *sink)
{
    reader r = {.sink = sink, .envelope = INNER};
    st_tokens tokens;
    st_token token;

    st_tokens_begin_data(&tokens, sink->text, sink->length);
    if (!st_tokens_next(&tokens, &token) || !st_tokens_skip(&tokens, &token) || !st_tokens_next(&tokens, &token))
        return IMP_REFUSE(sink, tokens.line, SLUICE_INPUT_SYNTAX, NULL, "invalid JSON: %s", tokens.problem);
    const value root = root_of(sink->text, sink->length);
    const struct shape *shape = find_shape(root);
    if (shape && !shape->read)
        return IMP_REFUSE(sink, 1, SLUICE_UNSUPPORTED_FORMAT, shape->hint, "%s is not read", shape->title);
    sluice_status status = shape ? shape->read(&r, root) : read_graph(&r, unwrap(root));
    PF_ARRAY_FREE(&r.attributes[NODES]);
    PF_ARRAY_FREE(&r.attributes[EDGES]);
    pf_buffer_free(&r.element.record);
    pf_buffer_free(&r.ids[0]);
    pf_buffer_free(&r.ids[1]);
    return status;
}

/*
 * GML: pairs of a key and a number, a string or a [ list ] of further pairs. A list inside a node or edge becomes a JSON
 * object, and the values of a repeated key an array. The text is zero-terminated, so no scan passes its end.
 */
#include "ops/input/formats/readers.h"

#define DEPTH_MAX 10u      /* of lists in an element; each may add two levels of JSON */
#define PAIRS_MAX 1000000u /* of one such list */
#define BLANKS    " \t\r\n\f"

typedef struct cursor {
    const char *at;
    uint64_t line;
} cursor;

typedef struct pair {
    wk_name key, value; /* of a list: only its bracket; of a string: with its quotes */
    cursor after;       /* that value */
    uint32_t next;      /* the next pair with this key; 0: none */
    bool repeated;      /* an earlier pair has this key */
} pair;

typedef struct reader {
    imp_sink *sink;
    imp_element element;
    pf_buffer pairs[DEPTH_MAX + 1], order, source, unescaped;
    bool edge;       /* the open element is one */
    int64_t last_id; /* given to a node that has none */
} reader;

#define REFUSE(r, line, ...) IMP_REFUSE((r)->sink, line, SLUICE_INPUT_SYNTAX, NULL, __VA_ARGS__)

/* The closing quote, or the end of the text. GML has no escapes, so "C:\" is a string, but Blueprints writes "a \"b\"". */
static const char *string_end(const char *open)
{
    const char *first = open + 1 + strcspn(open + 1, "\""), *last = first;
    size_t escaped = 0;

    for (; *last && last[-1] == '\\'; escaped++)
        last += 1 + strcspn(last + 1, "\"");
    if (escaped != 1 || !strchr(BLANKS "]", first[1]))
        return last;
    return *last && strchr(BLANKS "]", last[1]) && !strchr(BLANKS, last[-1]) &&
                   !memchr(first, '\n', (size_t)(last - first))
               ? last
               : first;
}

/* A bracket, string or word; empty at the end of the text. */
static sluice_status next_token(reader *r, cursor *c, wk_name *ret_token)
{
    while (*c->at && strchr(BLANKS "#", *c->at)) {
        c->line += *c->at == '\n';
        c->at += *c->at == '#' ? strcspn(c->at, "\r\n") : 1;
    }
    size_t length = *c->at == '"'                    ? (size_t)(string_end(c->at) - c->at) + 1
                    : *c->at == '[' || *c->at == ']' ? 1
                                                     : strcspn(c->at, BLANKS "[]\"");
    if (*c->at == '"' && !c->at[length - 1])
        return REFUSE(r, c->line, "a quote opens here and is never closed");
    if (length > IMP_ELEMENT_MAX)
        return IMP_REFUSE(r->sink, c->line, SLUICE_RESOURCE_LIMIT, NULL, "a value is longer than %u MiB",
                          IMP_ELEMENT_MAX >> 20);
    for (*ret_token = (wk_name){c->at, length}; length > 0; length--)
        c->line += *c->at++ == '\n';
    return SLUICE_OK;
}

/* At the end of the list, or with `top` of the file, ret_pair->key is empty. The cursor enters a list value. */
static sluice_status next_pair(reader *r, cursor *c, bool top, pair *ret_pair)
{
    *ret_pair = (pair){.key = {"", 0}, .value = {"", 0}};
    PF_TRY(next_token(r, c, &ret_pair->key));
    char first = ret_pair->key.text[0];
    if (first == (top ? '\0' : ']')) {
        ret_pair->key.length = 0;
        return SLUICE_OK;
    }
    if (!first)
        return REFUSE(r, c->line, "a list is not closed: the file may be truncated");
    if (strchr("[]\"+-.0123456789", first))
        return REFUSE(r, c->line, "expected a key of GML, found %.*s", imp_shown_length(ret_pair->key),
                      ret_pair->key.text);
    PF_TRY(next_token(r, c, &ret_pair->value));
    ret_pair->after = *c;
    return strchr("]", ret_pair->value.text[0])
               ? REFUSE(r, c->line, "the key %.*s has no value", imp_shown_length(ret_pair->key), ret_pair->key.text)
               : SLUICE_OK;
}

static sluice_status skip_value(reader *r, cursor *c, const pair *p)
{
    wk_name token = p->value;
    for (uint64_t depth = token.text[0] == '['; depth > 0;
         depth = depth + (*token.text == '[') - (*token.text == ']')) {
        PF_TRY(next_token(r, c, &token));
        if (!token.length)
            return REFUSE(r, p->after.line, "this list is not closed: the file may be truncated");
    }
    return SLUICE_OK;
}

static int compare_pairs(const void *left, const void *right)
{
    const pair *a = *(const pair *const *)left, *b = *(const pair *const *)right;
    if (a->key.length != b->key.length)
        return a->key.length < b->key.length ? -1 : 1;
    int order = memcmp(a->key.text, b->key.text, a->key.length);
    return order ? order : (a > b) - (a < b);
}

/* Reads the rest of a list into r->pairs[depth], and links the pairs of each key. */
static sluice_status read_pairs(reader *r, cursor *c, uint32_t depth, pair **ret_pairs, size_t *ret_count)
{
    size_t count = 0;

    if (depth > DEPTH_MAX)
        return IMP_REFUSE(r->sink, c->line, SLUICE_RESOURCE_LIMIT, NULL, "lists are nested more than %u deep",
                          DEPTH_MAX);
    r->pairs[depth].length = r->order.length = 0;
    for (pair p;; count++) {
        PF_TRY(next_pair(r, c, false, &p));
        if (!p.key.length)
            break;
        if (count == PAIRS_MAX)
            return IMP_REFUSE(r->sink, c->line, SLUICE_RESOURCE_LIMIT, NULL, "a list has more than %u keys", PAIRS_MAX);
        PF_TRY(skip_value(r, c, &p));
        PF_TRY(pf_buffer_append(&r->pairs[depth], &p, sizeof p, r->sink->err));
    }
    PF_TRY(pf_buffer_reserve(&r->order, (count + 1) * sizeof(pair *), r->sink->err));
    pair *pairs = (void *)r->pairs[depth].data, **order = (void *)r->order.data;
    for (size_t i = 0; i < count; i++)
        order[i] = &pairs[i];
    qsort(order, count, sizeof(pair *), compare_pairs);
    for (size_t i = 1; i < count; i++)
        if (order[i]->key.length == order[i - 1]->key.length &&
            memcmp(order[i]->key.text, order[i - 1]->key.text, order[i]->key.length) == 0) {
            order[i]->repeated = true;
            order[i - 1]->next = (uint32_t)(order[i] - pairs);
        }
    *ret_pairs = pairs;
    *ret_count = count;
    return SLUICE_OK;
}

static sluice_status scalar_text(reader *r, const pair *p, wk_name *ret_text)
{
    bool quoted = p->value.text[0] == '"';
    *ret_text = quoted ? (wk_name){p->value.text + 1, p->value.length - 2} : p->value;
    if (memchr(ret_text->text, '"', ret_text->length)) {
        r->unescaped.length = 0;
        for (const char *at = ret_text->text; at < ret_text->text + ret_text->length; at++)
            PF_TRY(pf_buffer_append(&r->unescaped, at, *at != '\\' || at[1] != '"', r->sink->err));
        *ret_text = (wk_name){(const char *)r->unescaped.data, r->unescaped.length};
    }
    return quoted ? imp_resolve_entities(r->sink, ret_text) : SLUICE_OK;
}

static sluice_status put_pairs(reader *r, const pair *pairs, size_t count, uint32_t depth);

static sluice_status put_value(reader *r, const pair *p, uint32_t depth)
{
    st_json *json = &r->element.json;
    cursor inside = p->after;
    wk_name text = p->value;
    pair *pairs = NULL;
    size_t count = 0;

    if (*text.text == '[') {
        PF_TRY(read_pairs(r, &inside, depth + 1, &pairs, &count));
        st_json_object(json);
        PF_TRY(put_pairs(r, pairs, count, depth + 1));
        st_json_object_end(json);
    } else if (*text.text == '"') {
        PF_TRY(scalar_text(r, p, &text));
        st_json_bytes_text(json, text.text, text.length);
    } else {
        imp_put_word(json, imp_respell_float(text));
    }
    return SLUICE_OK;
}

static sluice_status put_pairs(reader *r, const pair *pairs, size_t count, uint32_t depth)
{
    for (size_t i = 0; i < count; i++) {
        const pair *p = &pairs[i];
        if (p->repeated)
            continue;
        PF_TRY(imp_element_name(r->sink, &r->element, p->key, NULL));
        bool list = p->next; /* NetworkX writes an empty one as a string */
        if (p->next || wk_is_one_of(p->value.text, p->value.length, "\"[]\" \"()\""))
            PF_TRY(imp_sink_anywhere(r->sink, p->key, 2 * depth + r->edge, &list));
        if (list)
            st_json_array(&r->element.json);
        if (!p->next ? !list : !imp_equals(p->value, "\"_networkx_list_start\"")) /* marks a list of one item */
            PF_TRY(put_value(r, p, depth));
        for (uint32_t next = p->next; next; next = pairs[next].next)
            PF_TRY(put_value(r, &pairs[next], depth));
        if (list)
            st_json_array_end(&r->element.json);
    }
    return SLUICE_OK;
}

/* Takes the pair out of the element's properties. */
static sluice_status take_id(reader *r, pair *pairs, size_t count, const char *key, uint64_t line, wk_name *ret_id)
{
    for (size_t i = 0; i < count; i++)
        if (imp_equals(pairs[i].key, key) && !pairs[i].next && !pairs[i].repeated && pairs[i].value.text[0] != '[') {
            pairs[i].repeated = true;
            return scalar_text(r, &pairs[i], ret_id);
        }
    return REFUSE(r, line, "this %s needs exactly one %s", key[0] == 'i' ? "node" : "edge", key);
}

static sluice_status read_element(reader *r, cursor *c, bool edge)
{
    uint64_t line = c->line;
    wk_name id = {"", 0}, target = {0};
    pair *pairs = NULL;
    size_t count = 0;
    bool has_id = edge;
    char digits[ST_SCALAR_TEXT_MAX];

    r->edge = edge;
    PF_TRY(read_pairs(r, c, 0, &pairs, &count));
    for (size_t i = 0; i < count && !has_id; i++)
        has_id = imp_equals(pairs[i].key, "id");
    if (has_id) {
        PF_TRY(take_id(r, pairs, count, edge ? "source" : "id", line, &id));
    } else { /* GML allows it for a node without edges */
        id = (wk_name){digits, st_format_i64(--r->last_id, digits)};
        imp_sink_note(r->sink, OP_WARN_FILE_CONVERTED, line, "nodes without an id get the keys -1, -2 and so on");
    }
    if (edge) {
        r->source.length = 0;
        PF_TRY(pf_buffer_append(&r->source, id.text, id.length, r->sink->err));
        id.text = id.length ? (const char *)r->source.data : "";
        PF_TRY(take_id(r, pairs, count, "target", line, &target));
    }
    PF_TRY(imp_element_begin(r->sink, &r->element, line, id, target, NULL));
    PF_TRY(put_pairs(r, pairs, count, 0));
    return imp_element_end(r->sink, &r->element, "");
}

/* The pairs of the file, or those of a graph. */
static sluice_status read_list(reader *r, cursor *c, bool top)
{
    bool directed = top;

    for (pair p;;) {
        PF_TRY(next_pair(r, c, top, &p));
        if (!p.key.length)
            break;
        bool list = p.value.text[0] == '[', element = wk_is_one_of(p.key.text, p.key.length, "node edge");
        if (element && (top || !list))
            return REFUSE(r, c->line, "a node or edge must be a list inside graph [ ]");
        if (element) {
            PF_TRY(read_element(r, c, (p.key.text[0] | 32) == 'e'));
        } else if (top && list && wk_is_one_of(p.key.text, p.key.length, "graph")) {
            PF_TRY(read_list(r, c, false));
        } else if (imp_equals(p.key, "directed") && !list) {
            directed |= imp_equals(p.value, "1");
        } else {
            if (!wk_is_one_of(p.key.text, p.key.length, "creator version multigraph"))
                imp_sink_skip(r->sink, c->line);
            PF_TRY(skip_value(r, c, &p));
        }
    }
    r->sink->undirected |= !directed;
    return SLUICE_OK;
}

sluice_status imp_read_gml(imp_sink *sink)
{
    reader r = {.sink = sink};
    sluice_status status = read_list(&r, &(cursor){sink->text, 1}, true);

    for (uint32_t i = 0; i <= DEPTH_MAX; i++)
        pf_buffer_free(&r.pairs[i]);
    pf_buffer_free(&r.order);
    pf_buffer_free(&r.source);
    pf_buffer_free(&r.unescaped);
    pf_buffer_free(&r.element.record);
    return status;
}

/*
 * GraphML as a table (docs/graphml.md). One pass of expat turns each node and edge into a JSON line for json.c. Values
 * stay text, under headings with their declared types, so the loader checks them and reports the element's line.
 * No DTD is read and no entity is declared, so a file can neither expand nor name another file.
 */
#include "ops/output/graphml.h"
#include "ops/import/infer.h"
#include "store/schema/scalar.h"
#include <expat.h>

#if XML_MAJOR_VERSION * 100 + XML_MINOR_VERSION >= 209 /* deprecates the functions that return a long */
#define XML_GetCurrentLineNumber   XML_GetCurrentLineNumber64
#define XML_GetCurrentColumnNumber XML_GetCurrentColumnNumber64
#define XML_GetCurrentByteIndex    XML_GetCurrentByteIndex64
#endif

#define DEPTH_MAX   64u
#define NAME_BYTES  512u
#define TAG_MAX     (8u << 20)
#define ELEMENT_MAX (64u << 20)
#define PIECE       (1u << 20)

typedef enum tag { NODE, EDGE, DATA, GRAPH, KEY, DEFAULT, DESC, ROOT, CAPTION, MARKUP, SKIPPED, DOCUMENT } tag;

typedef struct key {
    const char *id, *name, *type, *fallback;
    uint32_t column;  /* the number of the first key with this name and these domains */
    unsigned domains; /* bits NODE and EDGE */
    bool graphics;    /* of yEd: only the caption is a value */
} key;

typedef struct frame { /* an open XML element; all but `tag` is for nodes and edges */
    tag tag;
    st_json json;
    pf_buffer record, id, label;
    uint8_t given[IMP_COLUMNS_MAX / 8]; /* a bit per key.column */
} frame;

typedef struct reader {
    imp_job *job;
    imp_table *table;
    XML_Parser parser;
    imp_stream *out;
    sluice_status status;
    sluice_error *err;
    bool text_ids, restart, undirected, has_markup;
    uint64_t skipped_line, elements;
    uint32_t depth, key_count;
    key *key; /* of the open <key> or <data> */
    pf_buffer text;
    key keys[IMP_COLUMNS_MAX];
    frame frames[DEPTH_MAX + 1];
} reader;

#define REFUSE(r, code, hint, ...)                                                                                     \
    imp_fail((r)->table, XML_GetCurrentLineNumber((r)->parser), code, hint, (r)->err, __VA_ARGS__)

static bool is(const char *text, const char *word)
{
    return text && strcmp(text, word) == 0;
}

static const char *attribute(const char **attributes, const char *name, const char *fallback)
{
    for (; *attributes; attributes += 2)
        if (is(attributes[0], name))
            return attributes[1];
    return fallback;
}

static wk_name trim(const char *text, size_t length)
{
    while (length && (uint8_t)text[length - 1] <= ' ')
        length--;
    for (; length && (uint8_t)*text <= ' '; length--)
        text++;
    return (wk_name){text, length};
}

static sluice_status keep(pf_buffer *buffer, const char *text, sluice_error *err)
{
    buffer->length = 0;
    return pf_buffer_append(buffer, text, strlen(text) + 1, err);
}

static void note_skipped(reader *r)
{
    r->skipped_line = r->skipped_line ? r->skipped_line : XML_GetCurrentLineNumber(r->parser);
}

/* ---- keys ---- */

static const char *value_type(const char *word)
{
    size_t length = strlen(word);
    return imp_is_one_of(word, length, "int long integer short byte") ? "int64"
           : imp_is_one_of(word, length, "float double")              ? "float64"
           : imp_is_one_of(word, length, "boolean bool")              ? "bool"
                                                                      : "string";
}

/* networkx declares a name once per type of its values. Such keys become one column of a common type. */
static void unify_key(reader *r, key *added)
{
    for (int pass = 0; pass < 2; pass++)
        for (key *other = r->keys; other < added; other++) {
            if (!(other->domains & added->domains) || !is(other->name, added->name))
                continue;
            if (other->graphics == added->graphics && other->domains == added->domains)
                added->column = other->column;
            if (other->graphics != added->graphics)
                (other->graphics ? other : added)->name = "graphics_label";
            else if (!is(other->type, added->type))
                other->type = added->type = imp_is_one_of(other->type, strlen(other->type), "int64 float64") &&
                                                    imp_is_one_of(added->type, strlen(added->type), "int64 float64")
                                                ? "float64"
                                                : "string";
        }
}

static sluice_status add_key(reader *r, const char **attributes)
{
    const char *id = attribute(attributes, "id", NULL), *domain = attribute(attributes, "for", "all");
    const char *list = attribute(attributes, "attr.list", NULL), *yfiles = attribute(attributes, "yfiles.type", "");
    bool graphics = is(yfiles, "nodegraphics") || is(yfiles, "edgegraphics");
    const char *name = attribute(attributes, "attr.name", graphics ? "label" : id);

    if (!id)
        return REFUSE(r, SLUICE_INPUT_SYNTAX, NULL, "<key> needs the attribute id, and <data> the attribute key");
    if (r->key_count == IMP_COLUMNS_MAX)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "more than %u keys", IMP_COLUMNS_MAX);
    if (strlen(id) > NAME_BYTES || strlen(name) > NAME_BYTES)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a key's id or name is longer than %u bytes", NAME_BYTES);
    r->key = &r->keys[r->key_count++];
    *r->key = (key){imp_format(r->job, "%s", id),
                    imp_format(r->job, "%s", name),
                    list ? imp_format(r->job, "list<%s>", value_type(list))
                         : value_type(attribute(attributes, "attr.type", "")),
                    .domains = is(domain, "all") ? 3u : (is(domain, "node") ? 1u : 0u) | (is(domain, "edge") ? 2u : 0u),
                    .graphics = graphics,
                    .column = r->key_count - 1};
    for (char *colon; (colon = strchr(r->key->name, ':'));) /* in a heading, it would start the type */
        *colon = '_';
    unify_key(r, r->key);
    return r->job->arena.failed ? pf_fail_memory(r->err) : SLUICE_OK;
}

/* APOC uses one id for a key of nodes and a key of edges, and leaves some keys undeclared. */
static sluice_status find_key(reader *r, const char *id, tag owner)
{
    r->key = NULL;
    for (key *k = r->keys; k < r->keys + r->key_count && !(r->key && r->key->domains >> owner & 1); k++)
        if (is(id, k->id))
            r->key = k;
    return r->key ? SLUICE_OK : add_key(r, (const char *[]){"id", id, NULL});
}

/* ---- nodes and edges ---- */

static sluice_status put_value(reader *r, frame *f, const key *k, const char *text)
{
    const char *label = (const char *)f->label.data;
    bool own = r->table->schema, exact = is(k->type, "string") && !k->graphics;
    wk_name value = exact ? (wk_name){text, strlen(text)} : trim(text, strlen(text));
    char heading[NAME_BYTES + ST_TYPE_TEXT];

    if (!label[0] && (is(own ? k->id : k->name, f->tag == NODE ? "labelV" : "labelE") ||
                      (!own && f->tag == NODE && is(k->name, "labels") && text[0] == ':')))
        return keep(&f->label, text, r->err);
    if ((!exact && !value.length) ||
        (!own && label[0] && is(text, label) && is(k->name, f->tag == NODE ? "labels" : "label")))
        return SLUICE_OK;
    if (f->record.length + value.length > ELEMENT_MAX)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "an element has more than %u MiB of data", ELEMENT_MAX >> 20);
    if (is(k->type, "bool") && imp_is_one_of(value.text, value.length, "0 1"))
        value = value.text[0] == '1' ? (wk_name){"true", 4} : (wk_name){"false", 5};
    (void)snprintf(heading, sizeof heading, "%s%s%s", k->name, own ? "" : ":", own ? "" : k->type);
    st_json_name(&f->json, heading);
    st_json_bytes_text(&f->json, value.text, value.length);
    return SLUICE_OK;
}

/* Ids count as integers until one is not, as 007 is not; the conversion then starts again. */
static sluice_status put_id(reader *r, frame *f, const char *column, const char **attributes, const char *name)
{
    const char *id = attribute(attributes, name, NULL);
    int64_t number;

    if (!id)
        return REFUSE(r, SLUICE_INPUT_SYNTAX, NULL, "<%s> lacks the attribute %s", f->tag == NODE ? "node" : "edge",
                      name);
    if (r->table->schema) { /* TYPE:KEY */
        id = strchr(id, ':') ? strchr(id, ':') + 1 : id;
    } else if (!r->text_ids && !is(id, "0")) {
        const char *digits = id + (id[0] == '-');
        r->restart |= digits[0] == '0' || digits[strspn(digits, "0123456789")] ||
                      st_parse_i64(id, strlen(id), &number) != ST_PARSE_OK;
    }
    op_put_text(&f->json, column, id);
    return keep(&f->id, id, r->err);
}

static sluice_status begin_record(reader *r, frame *f, const char **attributes)
{
    static const char *const extras[][2] = {{"id", "~edge_id:string"},
                                            {"sourceport", "~sourceport:string"},
                                            {"targetport", "~targetport:string"},
                                            {"directed", "~directed:bool"}};

    r->elements++;
    f->record.length = 0;
    memset(f->given, 0, sizeof f->given);
    st_json_begin(&f->json, &f->record);
    st_json_object(&f->json);
    op_put_number(&f->json, "@line", XML_GetCurrentLineNumber(r->parser));
    if (f->tag == NODE) {
        PF_TRY(put_id(r, f, r->table->schema ? "~id" : r->text_ids ? "~id:string" : "~id:int64", attributes, "id"));
        op_put_text(&f->json, "~from", NULL); /* so that no property is taken for an endpoint */
        op_put_text(&f->json, "~to", NULL);
        if (f[-2].tag == NODE)
            op_put_text(&f->json, r->text_ids ? "~parent:string" : "~parent:int64", (const char *)f[-2].id.data);
    } else {
        PF_TRY(put_id(r, f, "~from", attributes, "source"));
        PF_TRY(put_id(r, f, "~to", attributes, "target"));
        for (size_t i = 0; i < sizeof extras / sizeof *extras; i++)
            if (attribute(attributes, extras[i][0], NULL))
                op_put_text(&f->json, extras[i][1], attribute(attributes, extras[i][0], NULL));
    }
    op_put_object(&f->json, "data");
    return keep(&f->label, attribute(attributes, f->tag == NODE ? "labels" : "label", ""), r->err);
}

static sluice_status end_record(reader *r, frame *f)
{
    for (uint32_t i = 0; i < r->key_count; i++) {
        const key *k = &r->keys[i];
        bool wanted = k->fallback && k->domains >> f->tag & 1;
        if (wanted && !(f->given[k->column / 8] >> k->column % 8 & 1)) {
            f->given[k->column / 8] |= (uint8_t)(1u << k->column % 8);
            PF_TRY(put_value(r, f, k, k->fallback));
        }
    }
    st_json_object_end(&f->json);
    op_put_text(&f->json, "~label", f->label.data[0] ? (const char *)f->label.data : NULL);
    st_json_object_end(&f->json);
    PF_TRY(st_json_end(&f->json, true, r->err));
    return imp_stream_put(r->out, f->record.data, f->record.length, r->err);
}

/* ---- XML ---- */

static tag tag_of(const reader *r, const char *name, tag parent)
{
    static const struct {
        const char *name;
        tag parent, tag;
    } grammar[] = {{"data", NODE, DATA},      {"data", EDGE, DATA},   {"node", GRAPH, NODE},
                   {"edge", GRAPH, EDGE},     {"graph", ROOT, GRAPH}, {"graph", NODE, GRAPH},
                   {"graph", EDGE, GRAPH},    {"key", ROOT, KEY},     {"key", GRAPH, KEY},
                   {"default", KEY, DEFAULT}, {"desc", ROOT, DESC},   {"graphml", DOCUMENT, ROOT}};

    if (parent == DATA || parent == DEFAULT || parent == MARKUP || parent == CAPTION)
        return r->key->graphics && !r->text.length && (is(name, "NodeLabel") || is(name, "EdgeLabel")) ? CAPTION
                                                                                                       : MARKUP;
    for (size_t i = 0; i < sizeof grammar / sizeof *grammar; i++)
        if (grammar[i].parent == parent && is(name, grammar[i].name))
            return grammar[i].tag;
    return SKIPPED;
}

static sluice_status open_element(reader *r, const char *name, const char **attributes)
{
    if (r->depth == DEPTH_MAX)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "elements are nested more than %u deep", DEPTH_MAX);
    tag parent = r->frames[r->depth].tag;
    frame *f = &r->frames[++r->depth];
    f->tag = tag_of(r, name, parent);
    if (f->tag == NODE || f->tag == EDGE)
        return begin_record(r, f, attributes);
    if (f->tag == KEY)
        return add_key(r, attributes);
    r->undirected |= f->tag == GRAPH && is(attribute(attributes, "edgedefault", NULL), "undirected");
    if (f->tag < CAPTION) {
        r->text.length = 0;
        r->has_markup = false;
        return f->tag == DATA ? find_key(r, attribute(attributes, "key", NULL), parent) : SLUICE_OK;
    }
    if (parent == DOCUMENT)
        return REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, "the only XML format that can be imported is GraphML",
                      "the root element is <%.64s>, not <graphml>", name);
    if (f->tag == SKIPPED && imp_is_one_of(name, strlen(name), "hyperedge locator"))
        return REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, "replace it with nodes and edges", "<%s> is not supported", name);
    if (f->tag == SKIPPED && imp_is_one_of(name, strlen(name), "node edge"))
        return REFUSE(r, SLUICE_INPUT_SYNTAX, "<node> and <edge> belong directly in <graph>", "unexpected <%s>", name);
    r->has_markup = true;
    note_skipped(r);
    return SLUICE_OK;
}

static sluice_status close_element(reader *r)
{
    frame *f = &r->frames[r->depth--];
    size_t mark = strlen(OP_GRAPHML_SCHEMA);

    if (f->tag == NODE || f->tag == EDGE)
        return end_record(r, f);
    if (f->tag == CAPTION && !trim((const char *)r->text.data, r->text.length).length)
        r->text.length = 0;
    if (f->tag != DATA && f->tag != DEFAULT && f->tag != DESC)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&r->text, "", 1, r->err));
    const char *text = (const char *)r->text.data;
    if (f->tag == DESC) {
        if (r->elements || r->table->schema || strncmp(text, OP_GRAPHML_SCHEMA, mark) != 0)
            return SLUICE_OK;
        return st_schema_parse(text + mark, strlen(text + mark),
                               imp_format(r->job, "the schema in %s", r->table->given.path), &r->table->schema, r->err);
    }
    if (r->has_markup && !trim(text, strlen(text)).length)
        return SLUICE_OK;
    if (f->tag == DEFAULT) {
        r->key->fallback = imp_format(r->job, "%s", text);
        return r->job->arena.failed ? pf_fail_memory(r->err) : SLUICE_OK;
    }
    f[-1].given[r->key->column / 8] |= (uint8_t)(1u << r->key->column % 8);
    return put_value(r, f - 1, r->key, text);
}

/* Expat may call handlers after it was stopped; they check the status first. */
static void set_status(reader *r, sluice_status status)
{
    r->status = status;
    if (status != SLUICE_OK || r->restart)
        (void)XML_StopParser(r->parser, XML_FALSE);
}

static void on_start(void *context, const char *name, const char **attributes)
{
    reader *r = context;
    const char *colon = strrchr(name, ':');
    if (r->status == SLUICE_OK)
        set_status(r, open_element(r, colon ? colon + 1 : name, attributes));
}

static void on_end(void *context, const char *name)
{
    reader *r = context;
    (void)name;
    if (r->status == SLUICE_OK)
        set_status(r, close_element(r));
}

static void on_text(void *context, const char *text, int length)
{
    reader *r = context;
    tag in = r->frames[r->depth].tag;

    if (r->status != SLUICE_OK ||
        !(in == DESC || in == CAPTION || ((in == DATA || in == DEFAULT || in == MARKUP) && !r->key->graphics)))
        return;
    set_status(r, r->text.length > ELEMENT_MAX
                      ? REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a value is longer than %u MiB", ELEMENT_MAX >> 20)
                      : pf_buffer_append(&r->text, text, (size_t)length, r->err));
}

static void on_doctype(void *context, const char *name, const char *system_id, const char *public_id, int has_subset)
{
    reader *r = context;
    (void)name, (void)system_id, (void)public_id;
    if (has_subset)
        set_status(r, REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, "replace entities with their text and remove the DOCTYPE",
                             "declarations in a DOCTYPE are not supported"));
}

static void on_unknown_entity(void *context, const char *name, int is_parameter)
{
    reader *r = context;
    (void)is_parameter;
    if (r->status == SLUICE_OK)
        set_status(r, REFUSE(r, SLUICE_INPUT_SYNTAX, NULL, "undefined entity &%.64s;", name));
}

static sluice_status refuse_xml(const reader *r, bool at_end)
{
    enum XML_Error code = XML_GetErrorCode(r->parser);
    const char *hint = at_end ? "the file may be truncated" : NULL;

    if (code == XML_ERROR_NO_MEMORY)
        return pf_fail_memory(r->err);
    if (code == XML_ERROR_INVALID_TOKEN)
        hint = "write & as &amp; and < as &lt; in text; if the file is not UTF-8, name its encoding with --encoding";
    if (code == XML_ERROR_UNKNOWN_ENCODING || code == XML_ERROR_INCORRECT_ENCODING)
        hint = "name the file's encoding with --encoding";
    return REFUSE(r, SLUICE_INPUT_SYNTAX, hint, "invalid XML at column %lu: %s",
                  (unsigned long)XML_GetCurrentColumnNumber(r->parser) + 1, XML_ErrorString(code));
}

static sluice_status parse(reader *r, const wk_source *source, sluice_error *err)
{
    r->frames[0].tag = DOCUMENT;
    XML_SetUserData(r->parser, r);
    XML_SetElementHandler(r->parser, on_start, on_end);
    XML_SetCharacterDataHandler(r->parser, on_text);
    XML_SetStartDoctypeDeclHandler(r->parser, on_doctype);
    XML_SetSkippedEntityHandler(r->parser, on_unknown_entity);
    PF_TRY(imp_stream_new(r->job, &r->out, err));
    for (uint64_t offset = 0, parsed = 0, length = 1; length > 0; offset += length) {
        length = source->size - offset < PIECE ? source->size - offset : PIECE;
        void *piece = XML_GetBuffer(r->parser, (int)length + 1);
        if (!piece)
            return pf_fail_memory(err);
        PF_TRY(wk_source_read(source, offset, piece, length, err));
        if (XML_ParseBuffer(r->parser, (int)length, length == 0) != XML_STATUS_OK)
            return r->status != SLUICE_OK || r->restart ? r->status : refuse_xml(r, length == 0);
        XML_Index index = XML_GetCurrentByteIndex(r->parser);
        parsed = index < 0 ? parsed : (uint64_t)index;
        if (offset > parsed + 2 * (uint64_t)TAG_MAX) /* expat may wait for twice the bytes before it tries again */
            return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a tag or comment is longer than %u MiB", TAG_MAX >> 20);
        PF_TRY(op_check_cancelled(r->job->call, err));
    }
    if (!r->elements && !r->table->schema)
        return REFUSE(r, SLUICE_INPUT_SYNTAX, NULL, "the file has no nodes or edges");
    if (r->undirected)
        op_note(r->job->call, "%s: each undirected edge is stored once, from source to target", r->table->given.path);
    if (r->skipped_line)
        op_note(r->job->call, "%s:%llu: skipped markup other than the values of nodes and edges, from here on",
                r->table->given.path, (unsigned long long)r->skipped_line);
    PF_TRY(imp_streams_flush(r->job, err));
    r->table->input.source = r->out->source;
    return SLUICE_OK;
}

sluice_status imp_graphml_open(imp_job *job, imp_table *table, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    table->graphml = table->json = true;
    table->format = WK_FORMAT_JSONL;
    for (bool again = true, text_ids = false; again && status == SLUICE_OK; text_ids = true) {
        reader *r = calloc(1, sizeof *r);
        if (!r)
            return pf_fail_memory(err);
        r->job = job;
        r->table = table;
        r->err = err;
        r->text_ids = text_ids;
        r->parser = XML_ParserCreate(table->dialect.encoding ? "UTF-8" : NULL); /* then it is decoded already */
        status = r->parser ? parse(r, &table->input.source, err) : pf_fail_memory(err);
        again = r->restart;
        for (frame *f = r->frames; f <= r->frames + DEPTH_MAX; f++) {
            pf_buffer_free(&f->record);
            pf_buffer_free(&f->id);
            pf_buffer_free(&f->label);
        }
        pf_buffer_free(&r->text);
        XML_ParserFree(r->parser);
        free(r);
    }
    return status;
}

/* ---- the plan of an export ---- */

static void put_mapping(imp_job *job, st_json *json, const st_type_def *type)
{
    st_json_object(json);
    op_put_text(json, "type", type->name);
    op_put_object(json, "where");
    op_put_text(json, "~label", type->name);
    st_json_object_end(json);
    op_put_object(json, "columns");
    if (type->edge) {
        op_put_text(json, "from", "~from");
        op_put_text(json, "to", "~to");
    } else if (!type->key_count) {
        op_put_text(json, "_row_id", "~id");
    }
    for (const st_property *p = type->properties; type->property_count && p < type->properties + type->property_count;
         p++)
        op_put_text(json,
                    p->nullable && p->default_value.present
                        ? imp_format(job, "%s:%s{empty:null}", p->name, st_type_name(p->type))
                        : p->name,
                    imp_format(job, "data.%s", p->name));
    st_json_object_end(json);
    st_json_object_end(json);
}

sluice_status imp_graphml_plan(imp_job *job, imp_table *table, sluice_error *err)
{
    static const char *const choices[] = {"key", "endpoints", "label", "link", "create-nodes", "drop-duplicates"};
    bool alone = job->table_count == 1 && !table->given.type[0];
    st_json json;

    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++)
        alone &= !imp_option(job, choices[i])->given;
    if (!alone)
        return imp_fail(table, 0, SLUICE_USAGE, "import it alone, without TYPE= or flags of inference", err,
                        "this export has its own schema");
    table->envelope = true;
    job->plan.length = 0;
    st_json_begin(&json, &job->plan);
    st_json_object(&json);
    op_put_text(&json, "format", IMP_PLAN_FORMAT);
    op_put_array(&json, "inputs");
    st_json_object(&json);
    imp_plan_put_options(&json, table);
    op_put_json(&json, "ignore", "[\"~id\"]");
    op_put_array(&json, "mappings");
    for (uint32_t i = 0; i < table->schema->type_count; i++)
        put_mapping(job, &json, &table->schema->types[i]);
    st_json_array_end(&json);
    st_json_object_end(&json);
    st_json_array_end(&json);
    op_put_object(&json, "schema");
    if (table->schema->open)
        op_put_bool(&json, "open", true);
    for (int edges = 0; edges < 2; edges++) {
        op_put_object(&json, edges ? "edges" : "nodes");
        for (uint32_t i = 0; i < table->schema->type_count; i++)
            if (table->schema->types[i].edge == edges)
                st_schema_show_type(&json, table->schema, &table->schema->types[i], &job->key);
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    st_json_object_end(&json);
    op_on_info(job->call, imp_format(job, "%s: graphml, with its own schema", table->given.path));
    return job->arena.failed ? pf_fail_memory(err) : st_json_end(&json, true, err);
}

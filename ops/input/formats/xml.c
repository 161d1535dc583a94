/*
 * GraphML and GEXF, in one pass of expat. The root element selects the rows of the grammar; GEXF's attributes are
 * GraphML's keys. Values stay text, under headings with their declared types, so the loader checks them.
 * No DTD is read and no entity is declared, so a file can neither expand nor name another file.
 */
#include "ops/input/formats/xml_values.h"
#include "ops/output/graphml.h"
#include "platform/check.h"
#include "query/value/temporal.h"
#include "store/format/tokens.h"
#include "worker/ingest/foreign.h"
#include <expat.h>

#if XML_MAJOR_VERSION * 100 + XML_MINOR_VERSION >= 209 /* deprecates the functions that return a long */
#define XML_GetCurrentLineNumber   XML_GetCurrentLineNumber64
#define XML_GetCurrentColumnNumber XML_GetCurrentColumnNumber64
#define XML_GetCurrentByteIndex    XML_GetCurrentByteIndex64
#endif

#define DEPTH_MAX   64u
#define NAME_BYTES  512u
#define TAG_MAX     (8u << 20)
#define ENTITY_HINT "no DTD is read: write the character itself, or its number as in &#233;"
#define TIMES       "start end startopen endopen timestamp"
#define NULL_WORDS  "null none na"
#define DIRECTION   (IMP_WEIGHT << 1) /* for imp_sink_implies */
#define PIECE       (1u << 20)

static_assert(OP_GRAPHML_KEYS_MAX == IMP_COLUMNS_MAX && OP_GRAPHML_ELEMENT_MAX == IMP_ELEMENT_MAX,
              "an export warns of these limits");

typedef enum tag {
    NODE,
    EDGE,
    DATA,
    GRAPH,
    KEY,
    DEFAULT,
    DESC,
    DESCRIPTION, /* the <desc> of a node or edge */
    ROOT,
    GEXF, /* from here to PARENT: only in GEXF */
    GEXF_GRAPH,
    ATTRIBUTES,
    ELEMENTS,
    VALUES,
    VALUE,
    VISUAL,
    SPELLS,
    SPELL,
    PARENTS,
    PARENT,
    CAPTION,
    MARKUP,
    PORT,
    SKIPPED,
    DOCUMENT
} tag;

typedef struct key {
    const char *id, *name, *type /* "": inferred */, *fallback;
    uint32_t column;   /* the number of the first key with this name and these domains */
    unsigned domains;  /* bits NODE and EDGE */
    uint8_t misfits;   /* of its column, when this run added the key */
    bool graphics;     /* of yEd: only the caption is a value */
    bool dynamic;      /* of GEXF: it has a value per period */
    pf_buffer periods; /* those of the open element, as JSON objects, each after a comma */
} key;

typedef struct frame { /* an open XML element; all but the first two are for nodes and edges */
    tag tag;
    const char *direction; /* of the edges in it: directed, undirected or mutual */
    imp_element element;
    pf_buffer id, label;
    bool weighted, is_described;
    pf_buffer reverse;                  /* of a mutual edge: the start of its record, with the endpoints swapped */
    uint8_t given[IMP_COLUMNS_MAX / 8]; /* a bit per key.column */
} frame;

typedef struct reader {
    imp_sink *sink;
    imp_job *job;
    imp_table *table;
    XML_Parser parser;
    sluice_status status;
    sluice_error *err;
    bool gexf, has_markup;
    bool has_dtd, wants_tag; /* see check_entities */
    bool of_edges, dynamic;  /* the open <attributes> */
    const char *zone;        /* of GEXF's times; "": UTC */
    const char *direction;   /* of the last graph under the root; NULL */
    qy_context zones;
    uint32_t depth, key_count;
    key *key; /* of the open <key> or <data> */
    pf_buffer text, tag_text;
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

static sluice_status keep(pf_buffer *buffer, const char *text, sluice_error *err)
{
    buffer->length = 0;
    return pf_buffer_append(buffer, text, strlen(text) + 1, err);
}

/* ---- keys ---- */

static const char *value_type(const char *word)
{
    size_t length = strlen(word);
    return wk_is_one_of(word, length, "int long integer short byte") ? "int64"
           : wk_is_one_of(word, length, "float double")              ? "float64"
           : wk_is_one_of(word, length, "boolean bool")              ? "bool"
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
            else if (!added->type[0])
                added->type = other->type;
            else if (!is(other->type, added->type))
                other->type = added->type = wk_is_one_of(other->type, strlen(other->type), "int64 float64") &&
                                                    wk_is_one_of(added->type, strlen(added->type), "int64 float64")
                                                ? "float64"
                                                : "string";
        }
}

static sluice_status add_key(reader *r, const char **attributes, bool declared)
{
    const char *id = attribute(attributes, "id", NULL);
    const char *domain = !r->gexf ? attribute(attributes, "for", "all") : r->of_edges ? "edge" : "node";
    const char *type = attribute(attributes, r->gexf ? "type" : "attr.type", "");
    const char *list = attribute(attributes, "attr.list", NULL), *yfiles = attribute(attributes, "yfiles.type", "");
    bool graphics = is(yfiles, "nodegraphics") || is(yfiles, "edgegraphics");
    const char *name = attribute(attributes, r->gexf ? "title" : "attr.name", graphics ? "label" : id);

    list = r->gexf && strncmp(type, "list", 4) == 0 ? type + 4 : list;
    if (!id)
        return REFUSE(r, SLUICE_INPUT_SYNTAX, NULL,
                      r->gexf ? "<attribute> needs the attribute id, and <attvalue> the attribute for"
                              : "<key> needs the attribute id, and <data> the attribute key");
    if (r->key_count == IMP_COLUMNS_MAX)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "more than %u keys", IMP_COLUMNS_MAX);
    if (strlen(id) > NAME_BYTES || strlen(name) > NAME_BYTES)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a key's id or name is longer than %u bytes", NAME_BYTES);
    r->key = &r->keys[r->key_count++];
    *r->key = (key){imp_format(r->job, "%s", id),
                    imp_format(r->job, "%s", name),
                    list                           ? imp_format(r->job, "list<%s>", value_type(list))
                    : declared || r->table->schema ? value_type(type)
                                                   : "",
                    .domains = is(domain, "all") ? 3u : (is(domain, "node") ? 1u : 0u) | (is(domain, "edge") ? 2u : 0u),
                    .graphics = graphics,
                    .dynamic = r->dynamic,
                    .column = r->key_count - 1};
    for (char *colon; (colon = strchr(r->key->name, ':'));) /* in a heading, it would start the type */
        *colon = '_';
    unify_key(r, r->key);
    r->key->misfits = r->sink->misfits[r->key->column];
    return r->job->arena.failed ? pf_fail_memory(r->err) : SLUICE_OK;
}

/* APOC uses one id for a key of nodes and a key of edges, and leaves some keys undeclared. */
static sluice_status find_key(reader *r, const char *id, tag owner)
{
    r->key = NULL;
    for (key *k = r->keys; k < r->keys + r->key_count && !(r->key && r->key->domains >> owner & 1); k++)
        if (is(id, k->id))
            r->key = k;
    if (r->gexf && r->key && !(r->key->domains >> owner & 1)) /* nodes and edges number their attributes apart */
        r->key = NULL;
    r->of_edges = owner == EDGE;
    r->dynamic = false;
    return r->key ? SLUICE_OK : add_key(r, (const char *[]){"id", id, NULL}, false);
}

/* ---- nodes and edges ---- */

/* Bare if CSV would read it as a number or bool. Its spelling stays, since the column may turn out to be text. */
static void put_undeclared(const reader *r, st_json *json, wk_name value)
{
    wk_nature nature = wk_nature_of(&r->table->dialect.spelling, &(wk_cell){WK_CELL_BARE, value.text, value.length});
    const char *end = value.text + value.length;
    st_token token;

    if (!value.length)
        st_json_null(json);
    else if (nature.natural & (1u << ST_BOOL | 1u << ST_INT64 | 1u << ST_UINT64 | 1u << ST_FLOAT64) &&
             st_token_scalar(value.text, end, &token) == end)
        st_json_raw(json, value.text, value.length);
    else
        st_json_bytes_text(json, value.text, value.length);
}

/* NetworkX declares an attribute of GEXF by its first value, so later ones may need a wider type. */
static const char *fitting_type(const reader *r, const key *k)
{
    const uint8_t misfits = r->sink->misfits[k->column];

    if (misfits & NO_BOOL || misfits == (NO_INT64 | NO_FLOAT64))
        return "string";
    return misfits & NO_INT64 ? "float64" : k->type;
}

/* If the value is no number or bool at all, it is left to --on-error skip; in GraphML, also to a plan or a schema. */
static sluice_status fit_scalar(reader *r, const key *k, wk_name *value, char *room)
{
    const uint8_t misfits = imp_respell_scalar(k->type, value, room);
    const bool text = misfits > NO_FLOAT64, skips = r->job->options.skip_bad_rows;
    const bool local = strchr(value->text, ',') && strspn(value->text, "-0123456789.,") == value->length;

    if (r->table->schema || (skips && (text || r->job->entries)))
        return SLUICE_OK;
    if (!text || (r->gexf && !local) || strspn(value->text, "-0123456789") == value->length)
        r->sink->misfits[k->column] |= misfits;
    else if (!r->job->base && !r->job->entries)
        return REFUSE(r, SLUICE_CONSTRAINT_TYPE, "correct the value, or declare the type string in the file",
                      "%s is declared as %s, but has the value \"%.*s\"", k->name, k->type, imp_shown_length(*value),
                      value->text);
    return SLUICE_OK;
}

static sluice_status put_value(reader *r, frame *f, const key *k, const char *text)
{
    char room[ST_SCALAR_TEXT_MAX];
    const char *type = fitting_type(r, k);
    const char *label = (const char *)f->label.data;
    bool own = r->table->schema, exact = (is(type, "string") && !k->graphics) || !k->type[0];
    wk_name value = exact ? (wk_name){text, strlen(text)} : imp_trim(text, strlen(text));

    if (!label[0] && (is(own ? k->id : k->name, f->tag == NODE ? "labelV" : "labelE") ||
                      (!own && f->tag == NODE && is(k->name, "labels") && text[0] == ':')))
        return keep(&f->label, text, r->err);
    if ((!exact && !value.length) ||
        (!own && label[0] && is(text, label) && is(k->name, f->tag == NODE ? "labels" : "label")))
        return SLUICE_OK;
    const char *nulls = type[0] == 'l' ? "null" : type[0] == 'f' ? NULL_WORDS : NULL_WORDS " nan";
    if (!exact && !k->graphics && wk_is_one_of(value.text, value.length, nulls)) {
        imp_sink_note(r->sink, OP_WARN_VALUE_CONVERTED, f->element.line,
                      "NaN, NA, None and null are read as null if their type lacks them");
        return SLUICE_OK;
    }
    const bool list = r->gexf && type[0] == 'l';
    if (list && imp_equals(value, "<empty>"))
        value = imp_text_of("[]");
    else if (list && value.text[0] != '[')
        PF_TRY(imp_bracket_list(r->sink, &value, is(type, "list<string>")));
    else if (list && value.text[1] == '\'')
        PF_TRY(imp_requote_first_item(r->sink, &value));
    else if (type[0] == 'b' || ((type[0] == 'i' || type[0] == 'f') && !r->table->dialect.spelling.decimal_comma))
        PF_TRY(fit_scalar(r, k, &value, room));
    PF_TRY(imp_element_name(r->sink, &f->element, imp_text_of(k->name), own || !type[0] ? NULL : type));
    if (k->type[0])
        st_json_bytes_text(&f->element.json, value.text, value.length);
    else
        put_undeclared(r, &f->element.json, value);
    return SLUICE_OK;
}

/* Starts a property that the format itself defines. It yields its name to a declared attribute. */
static sluice_status name_builtin(reader *r, frame *f, const char *name, const char *type)
{
    char other[NAME_BYTES];

    (void)snprintf(other, sizeof other, "%s_%.64s", r->gexf ? "gexf" : "graphml", name);
    for (const key *k = r->keys; k < r->keys + r->key_count; k++)
        name = k->domains >> f->tag & 1 && is(k->name, name) ? other : name;
    return imp_element_name(r->sink, &f->element, imp_text_of(name), type);
}

/* The value of the first XML attribute. A time of day without an offset is in the graph's time zone. */
static sluice_status put_attribute(reader *r, st_json *json, const char **attributes)
{
    wk_name value = imp_text_of(attributes[1]);
    const char *clock =
        r->zone[0] && wk_is_one_of(*attributes, strlen(*attributes), TIMES) ? strchr(value.text, ':') : NULL;
    char room[ST_SCALAR_TEXT_MAX];
    qy_moment moment = {.kind = QY_DATETIME};
    int64_t us;

    if (clock && !strpbrk(clock, "Zz+-") && st_parse_timestamp(value.text, value.length, &us) == ST_PARSE_OK) {
        PF_TRY(qy_moment_move(&r->zones, &moment, (qy_nanos)us * 1000));
        const int16_t minutes = st_parse_zone(r->zone, strlen(r->zone));
        moment.zone = minutes == ST_ZONE_UNKNOWN ? r->zone : NULL;
        moment.offset = moment.zone ? QY_NO_OFFSET : minutes * 60;
        if (strlen(r->zone) >= QY_ZONE_NAME_MAX || qy_moment_resolve(&r->zones, &moment) != SLUICE_OK)
            return REFUSE(r, SLUICE_INPUT_SYNTAX, "write an offset such as +01:00, or a name from the tzdata package",
                          "cannot read the time zone \"%s\"", r->zone);
        if (qy_moment_nanos(moment) / 1000 != us)
            value = (wk_name){room, st_format_timestamp((int64_t)(qy_moment_nanos(moment) / 1000), room)};
    }
    imp_put_word(json, value);
    return SLUICE_OK;
}

/* The XML attributes of a node or edge of GEXF, or of its visual element `visual`. */
static sluice_status put_builtins(reader *r, frame *f, const char *visual, const char **attributes)
{
    char name[64];

    for (; *attributes; attributes += 2) {
        size_t length = strlen(attributes[0]);
        if (wk_is_one_of(attributes[0], length, "id pid source target xmlns") || strchr(attributes[0], ':'))
            continue;
        bool text = wk_is_one_of(attributes[0], length, "label kind type hex uri");
        bool real = !text && (visual ? !is(visual, "shape") && !is(visual, "color") : is(attributes[0], "weight"));
        if (!visual || is(visual, "position"))
            (void)snprintf(name, sizeof name, "%.40s", attributes[0]);
        else
            (void)snprintf(name, sizeof name, is(attributes[0], "value") ? "%.16s" : "%.16s_%.40s", visual,
                           attributes[0]);
        wk_name value = imp_text_of(attributes[1]);
        if ((!text && !value.length) || (real && wk_is_one_of(value.text, value.length, NULL_WORDS)))
            continue;
        if (real && strchr(value.text, ',') && !r->job->entries && !r->job->options.skip_bad_rows &&
            !r->table->dialect.spelling.decimal_comma) /* the loader would suggest a flag of CSV */
            return REFUSE(r, SLUICE_CONSTRAINT_TYPE, "write numbers like 1234.5", "%s has a comma", name);
        PF_TRY(name_builtin(r, f, name, text ? "string" : real ? "float64" : NULL));
        if (text || real)
            st_json_text(&f->element.json, attributes[1]);
        else
            PF_TRY(put_attribute(r, &f->element.json, attributes));
    }
    return SLUICE_OK;
}

/* Appends a comma and an object of the XML attributes, such as {"value": 1, "start": 2009}. */
static sluice_status add_period(reader *r, pf_buffer *periods, const char **attributes, bool text_value)
{
    st_json json;

    if (periods->length > IMP_ELEMENT_MAX)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a value is longer than %u MiB", IMP_ELEMENT_MAX >> 20);
    PF_TRY(pf_buffer_append(periods, ",", 1, r->err));
    st_json_begin(&json, periods);
    st_json_object(&json);
    for (; *attributes; attributes += 2) {
        if (is(attributes[0], "for") || is(attributes[0], "id"))
            continue;
        st_json_name(&json, attributes[0]);
        if (text_value && is(attributes[0], "value"))
            st_json_text(&json, attributes[1]);
        else
            PF_TRY(put_attribute(r, &json, attributes));
    }
    st_json_object_end(&json);
    return st_json_end(&json, false, r->err);
}

/* Writes what add_period has gathered as an array, and empties it. */
static sluice_status put_periods(reader *r, frame *f, pf_buffer *periods)
{
    periods->data[0] = '[';
    PF_TRY(pf_buffer_append(periods, "]", 1, r->err));
    st_json_raw(&f->element.json, (const char *)periods->data, periods->length);
    periods->length = 0;
    return SLUICE_OK;
}

static void mark_given(frame *f, const key *k)
{
    f->given[k->column / 8] |= (uint8_t)(1u << k->column % 8);
}

static sluice_status put_attvalue(reader *r, frame *f, const char **attributes)
{
    PF_TRY(find_key(r, attribute(attributes, "for", attribute(attributes, "id", NULL)), f->tag));
    mark_given(f, r->key);
    for (const char **at = attributes; *at; at += 2)
        r->key->dynamic |= wk_is_one_of(*at, strlen(*at), TIMES);
    return r->key->dynamic ? add_period(r, &r->key->periods, attributes, is(r->key->type, "string"))
                           : put_value(r, f, r->key, attribute(attributes, "value", ""));
}

static sluice_status take_id(reader *r, const frame *f, const char **attributes, const char *name, wk_name *ret_id)
{
    const char *id = attribute(attributes, name, NULL);

    if (!id)
        return REFUSE(r, SLUICE_INPUT_SYNTAX, NULL, "<%s> lacks the attribute %s", f->tag == NODE ? "node" : "edge",
                      name);
    *ret_id = imp_text_of(r->table->schema && strchr(id, ':') ? strchr(id, ':') + 1 : id); /* TYPE:KEY */
    return SLUICE_OK;
}

static const char *direction_of(const char *word, const char *fallback)
{
    size_t length = word ? strlen(word) : 0;
    return wk_is_one_of(word, length, "directed true 1")      ? "directed"
           : wk_is_one_of(word, length, "undirected false 0") ? "undirected"
           : wk_is_one_of(word, length, "mutual")             ? "mutual"
                                                              : fallback;
}

/* Sets the edge's direction. Returns whether it is a property: the edge states it, or another overrides its default. */
static bool take_direction(reader *r, frame *f, const char *stated)
{
    /* NetworkX writes any attribute called type here, also a number. */
    f->direction =
        r->gexf && stated && strlen(stated) < strlen("mutual") ? f->direction : direction_of(stated, f->direction);
    r->sink->undirected |= is(f->direction, "undirected");
    if (!is(f->direction, f[-1].direction))
        (void)imp_sink_implies(r->sink, DIRECTION, true);
    return stated || imp_sink_implies(r->sink, DIRECTION, false);
}

static sluice_status begin_record(reader *r, frame *f, const char **attributes)
{
    const uint64_t line = XML_GetCurrentLineNumber(r->parser);
    const char *stated = attribute(attributes, r->gexf ? "type" : "directed", NULL);
    const bool has_direction = f->tag == EDGE && take_direction(r, f, stated);
    const char *parent = f[-2].tag == NODE ? (const char *)f[-2].id.data : attribute(attributes, "pid", NULL);
    const char *of_node[] = {r->sink->text_ids ? "~parent:string" : "~parent:int64", parent, NULL};
    const char *of_edge[] = {"~edge_id:string",
                             attribute(attributes, "id", NULL),
                             r->gexf ? NULL : "~sourceport:string",
                             attribute(attributes, "sourceport", NULL),
                             "~targetport:string",
                             attribute(attributes, "targetport", NULL),
                             "~directed:bool",
                             !has_direction || (stated && !direction_of(stated, NULL)) ? stated
                             : is(f->direction, "directed")                            ? "true"
                                                                                       : "false",
                             NULL};
    wk_name id = {"", 0}, target = {0};

    memset(f->given, 0, sizeof f->given);
    f->is_described = false;
    PF_TRY(take_id(r, f, attributes, f->tag == NODE ? "id" : "source", &id));
    PF_TRY(f->tag == NODE ? keep(&f->id, id.text, r->err) : take_id(r, f, attributes, "target", &target));
    f->reverse.length = 0;
    if (r->gexf && f->tag == EDGE && is(f->direction, "mutual") && !is(target.text, id.text)) {
        PF_TRY(imp_element_begin(r->sink, &f->element, line, target, id, of_edge));
        PF_TRY(pf_buffer_append(&f->reverse, f->element.record.data, f->element.record.length, r->err));
    }
    PF_TRY(imp_element_begin(r->sink, &f->element, line, id, target, f->tag == NODE ? of_node : of_edge));
    PF_TRY(keep(&f->label, r->gexf ? "" : attribute(attributes, f->tag == NODE ? "labels" : "label", ""), r->err));
    PF_ASSERT(!f->reverse.length || f->reverse.length == f->element.record.length);
    if (r->gexf && has_direction && !stated)
        PF_TRY(put_builtins(r, f, NULL, (const char *[]){"type", f->direction, NULL}));
    f->weighted = attribute(attributes, "weight", "")[0];
    return r->gexf ? put_builtins(r, f, NULL, attributes) : SLUICE_OK;
}

static sluice_status put_dynamic_values(reader *r, frame *f)
{
    for (key *k = r->keys; r->gexf && k < r->keys + r->key_count; k++)
        if (k->periods.length) {
            PF_TRY(imp_element_name(r->sink, &f->element, imp_text_of(k->name), NULL));
            PF_TRY(put_periods(r, f, &k->periods));
        }
    return SLUICE_OK;
}

/* GraphML allows one for each element. An export has none, and its schema no place for one. */
static sluice_status put_description(reader *r, frame *f, const char *text)
{
    if (!imp_trim(text, strlen(text)).length)
        return SLUICE_OK;
    if (f->is_described || r->table->schema) {
        imp_sink_note(r->sink, OP_WARN_PART_SKIPPED, f->element.line, "skipped a <desc> that has no property");
        return SLUICE_OK;
    }
    f->is_described = true;
    PF_TRY(name_builtin(r, f, "desc", "string"));
    st_json_text(&f->element.json, text);
    return SLUICE_OK;
}

static sluice_status end_record(reader *r, frame *f)
{
    bool builtin_weight = r->gexf && f->tag == EDGE; /* unless an attribute holds the weight */
    for (uint32_t i = 0; i < r->key_count; i++) {
        key *k = &r->keys[i];
        bool wanted = k->fallback && k->domains >> f->tag & 1;
        const bool given = f->given[k->column / 8] >> k->column % 8 & 1;
        if (builtin_weight && k->domains >> EDGE & 1)
            builtin_weight = !is(k->name, "weight") && !(is(k->id, "weight") && (given || wanted));
        if (wanted && !given) {
            mark_given(f, k);
            PF_TRY(k->dynamic
                       ? add_period(r, &k->periods, (const char *[]){"value", k->fallback, NULL}, is(k->type, "string"))
                       : put_value(r, f, k, k->fallback));
        }
    }
    if (builtin_weight && imp_sink_implies(r->sink, IMP_WEIGHT, f->weighted))
        PF_TRY(put_builtins(r, f, NULL, (const char *[]){"weight", "1", NULL}));
    PF_TRY(put_dynamic_values(r, f));
    PF_TRY(imp_element_end(r->sink, &f->element, (const char *)f->label.data));
    if (!f->reverse.length)
        return SLUICE_OK;
    imp_sink_note(r->sink, OP_WARN_FILE_CONVERTED, f->element.line, "each mutual edge is stored in both directions");
    memcpy(f->element.record.data, f->reverse.data, f->reverse.length);
    return imp_stream_put(r->sink->out, f->element.record.data, f->element.record.length, r->err);
}

/* ---- XML ---- */

static tag tag_of(const reader *r, const char *name, tag parent)
{
    static const struct rule {
        const char *names;
        tag parent, tag;
    } graphml[] = {{"data", NODE, DATA},      {"data", EDGE, DATA},        {"node", GRAPH, NODE},
                   {"edge", GRAPH, EDGE},     {"graph", ROOT, GRAPH},      {"graph", NODE, GRAPH},
                   {"graph", EDGE, GRAPH},    {"key", ROOT, KEY},          {"key", GRAPH, KEY},
                   {"default", KEY, DEFAULT}, {"desc", ROOT, DESC},        {"graphml", DOCUMENT, ROOT},
                   {"gexf", DOCUMENT, GEXF},  {"desc", NODE, DESCRIPTION}, {"desc", EDGE, DESCRIPTION},
                   {"port", NODE, PORT},      {"port", PORT, PORT},        {0}},
      gexf[] = {{"attvalue", VALUES, VALUE},
                {"attvalues", NODE, VALUES},
                {"attvalues", EDGE, VALUES},
                {"node", ELEMENTS, NODE},
                {"edge", ELEMENTS, EDGE},
                {"position size color shape", NODE, VISUAL},
                {"color thickness shape", EDGE, VISUAL},
                {"spells slices", NODE, SPELLS},
                {"spells slices", EDGE, SPELLS},
                {"spell slice", SPELLS, SPELL},
                {"parents", NODE, PARENTS},
                {"parent", PARENTS, PARENT},
                {"nodes edges", GEXF_GRAPH, ELEMENTS},
                {"nodes edges", NODE, ELEMENTS},
                {"attributes", GEXF_GRAPH, ATTRIBUTES},
                {"attribute", ATTRIBUTES, KEY},
                {"default", KEY, DEFAULT},
                {"graph", GEXF, GEXF_GRAPH},
                {0}};

    if (parent == DATA || parent == DEFAULT || parent == MARKUP || parent == CAPTION)
        return r->key->graphics && !r->text.length && (is(name, "NodeLabel") || is(name, "EdgeLabel")) ? CAPTION
                                                                                                       : MARKUP;
    for (const struct rule *rule = r->gexf ? gexf : graphml; rule->names; rule++)
        if (rule->parent == parent && wk_is_one_of(name, strlen(name), rule->names))
            return rule->tag;
    return SKIPPED;
}

static sluice_status open_gexf(reader *r, frame *f, const char *name, const char **attributes)
{
    switch ((int)f->tag) {
    case GEXF:
        r->gexf = true;
        r->table->dialect.format = "gexf";
        return SLUICE_OK;
    case GEXF_GRAPH:
        f->direction = direction_of(attribute(attributes, "defaultedgetype", NULL), "undirected");
        r->zone = imp_format(r->job, "%s", attribute(attributes, "timezone", ""));
        if (is(attribute(attributes, "mode", NULL), "slice")) /* its time is data about the graph */
            imp_sink_skip(r->sink, XML_GetCurrentLineNumber(r->parser));
        return SLUICE_OK;
    case ATTRIBUTES:
        r->of_edges = is(attribute(attributes, "class", NULL), "edge");
        r->dynamic = is(attribute(attributes, "mode", NULL), "dynamic");
        return SLUICE_OK;
    case VALUE:
        return put_attvalue(r, f - 2, attributes);
    case VISUAL:
        return put_builtins(r, f - 1, name, attributes);
    case SPELLS:
        r->text.length = 0;
        return SLUICE_OK;
    case SPELL:
        return add_period(r, &r->text, attributes, false);
    case PARENTS:
        PF_TRY(name_builtin(r, f - 1, "parents", NULL));
        st_json_array(&f[-1].element.json);
        return SLUICE_OK;
    case PARENT:
        st_json_text(&f[-2].element.json, attribute(attributes, "for", ""));
        return SLUICE_OK;
    default:
        return SLUICE_OK;
    }
}

static sluice_status open_element(reader *r, const char *name, const char **attributes)
{
    if (r->depth == DEPTH_MAX)
        return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "elements are nested more than %u deep", DEPTH_MAX);
    tag parent = r->frames[r->depth].tag;
    frame *f = &r->frames[++r->depth];
    f->tag = tag_of(r, name, parent);
    f->direction = f[-1].direction;
    if (r->table->schema && (f->tag == KEY || f->tag == DATA) &&
        strncmp(attribute(attributes, f->tag == KEY ? "id" : "key", ""), OP_GRAPHML_COPY, strlen(OP_GRAPHML_COPY)) ==
            0) {
        f->tag = SKIPPED;
        return SLUICE_OK;
    }
    if (f->tag == NODE || f->tag == EDGE)
        return begin_record(r, f, attributes);
    if (f->tag == KEY)
        return add_key(r, attributes, true);
    if (f->tag >= GEXF && f->tag <= PARENT)
        return open_gexf(r, f, name, attributes);
    if (f->tag == GRAPH)
        f->direction = direction_of(attribute(attributes, "edgedefault", NULL), f->direction);
    if (f->tag == GRAPH && parent == ROOT) {
        if (r->direction &&
            imp_sink_join(r->sink, XML_GetCurrentLineNumber(r->parser), !is(r->direction, f->direction)))
            (void)imp_sink_implies(r->sink, DIRECTION, true);
        r->direction = f->direction;
    }
    if (f->tag < CAPTION) {
        r->text.length = 0;
        r->has_markup = false;
        return f->tag == DATA ? find_key(r, attribute(attributes, "key", NULL), parent) : SLUICE_OK;
    }
    if (parent == DOCUMENT && is(name, "RDF"))
        return REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, WK_HINT_UNPACK WK_HINT_RDF("xml"),
                      "this is RDF/XML, which is not read");
    if (parent == DOCUMENT)
        return REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, "the XML formats that can be imported are GraphML and GEXF",
                      "the root element is <%.64s>, not <graphml> or <gexf>", name);
    if (f->tag == SKIPPED && wk_is_one_of(name, strlen(name), "hyperedge locator"))
        return REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, "replace it with nodes and edges", "<%s> is not supported", name);
    if (parent == PORT && wk_is_one_of(name, strlen(name), "data desc"))
        imp_sink_note(r->sink, OP_WARN_PART_SKIPPED, XML_GetCurrentLineNumber(r->parser),
                      "skipped the values of ports");
    if (f->tag == SKIPPED && wk_is_one_of(name, strlen(name), "node edge"))
        return REFUSE(r, SLUICE_INPUT_SYNTAX,
                      r->gexf ? "<node> belongs in <nodes>, and <edge> in <edges>"
                              : "<node> and <edge> belong directly in <graph>",
                      "unexpected <%s>", name);
    r->has_markup = true;
    imp_sink_skip(r->sink, XML_GetCurrentLineNumber(r->parser));
    return SLUICE_OK;
}

static sluice_status close_element(reader *r)
{
    frame *f = &r->frames[r->depth--];
    size_t mark = strlen(OP_GRAPHML_SCHEMA);

    if (f->tag == NODE || f->tag == EDGE)
        return end_record(r, f);
    if (f->tag == VALUES)
        return put_dynamic_values(r, f - 1);
    if (f->tag == PARENTS)
        st_json_array_end(&f[-1].element.json);
    if (f->tag == SPELLS && r->text.length) {
        PF_TRY(name_builtin(r, f - 1, "spells", NULL));
        return put_periods(r, f - 1, &r->text);
    }
    if (f->tag == CAPTION && !imp_trim((const char *)r->text.data, r->text.length).length)
        r->text.length = 0;
    if (f->tag != DATA && f->tag != DEFAULT && f->tag != DESC && f->tag != DESCRIPTION)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&r->text, "", 1, r->err));
    const char *text = (const char *)r->text.data;
    if (f->tag == DESCRIPTION)
        return put_description(r, f - 1, text);
    if (f->tag == DESC) {
        if (r->sink->elements || r->table->schema || strncmp(text, OP_GRAPHML_SCHEMA, mark) != 0)
            return SLUICE_OK;
        r->job->exported_text = imp_format(r->job, "%s", text + mark);
        return st_schema_parse(text + mark, strlen(text + mark),
                               imp_format(r->job, "the schema in %s", r->table->given.path), &r->table->schema, r->err);
    }
    if (r->has_markup && !imp_trim(text, strlen(text)).length)
        return SLUICE_OK;
    if (f->tag == DEFAULT) {
        r->key->fallback = imp_format(r->job, "%s", text);
        return r->job->arena.failed ? pf_fail_memory(r->err) : SLUICE_OK;
    }
    mark_given(f - 1, r->key);
    return put_value(r, f - 1, r->key, text);
}

/* Expat may call handlers after it was stopped; they check the status first. */
static void set_status(reader *r, sluice_status status)
{
    r->status = status;
    if (status != SLUICE_OK)
        (void)XML_StopParser(r->parser, XML_FALSE);
}

static void on_raw_text(void *context, const char *text, int length)
{
    reader *r = context;
    if (r->wants_tag && r->status == SLUICE_OK)
        set_status(r, pf_buffer_append(&r->tag_text, text, (size_t)length, r->err));
}

/* If a file names a DTD, expat silently drops undefined entities from attribute values. The raw tag still has them. */
static sluice_status check_entities(reader *r)
{
    r->tag_text.length = 0;
    r->wants_tag = true;
    XML_DefaultCurrent(r->parser);
    r->wants_tag = false;
    PF_TRY(r->status);
    PF_TRY(pf_buffer_append(&r->tag_text, "", 1, r->err));
    for (const char *at = (const char *)r->tag_text.data; (at = strchr(at, '&'));) {
        size_t length = strcspn(++at, ";");
        if (*at != '#' && (strspn(at, "ampltgquos") < length || !wk_is_one_of(at, length, "amp lt gt quot apos")))
            return REFUSE(r, SLUICE_INPUT_SYNTAX, ENTITY_HINT, "undefined entity &%.*s;",
                          length < 64 ? (int)length : 64, at);
    }
    return SLUICE_OK;
}

static void on_start(void *context, const char *name, const char **attributes)
{
    reader *r = context;
    const char *colon = strrchr(name, ':');
    if (r->status == SLUICE_OK && r->has_dtd)
        set_status(r, check_entities(r));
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

    if (r->status != SLUICE_OK || !(in == DESC || in == DESCRIPTION || in == CAPTION ||
                                    ((in == DATA || in == DEFAULT || in == MARKUP) && !r->key->graphics)))
        return;
    set_status(r, r->text.length > IMP_ELEMENT_MAX
                      ? REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a value is longer than %u MiB", IMP_ELEMENT_MAX >> 20)
                      : pf_buffer_append(&r->text, text, (size_t)length, r->err));
}

static void on_doctype(void *context, const char *name, const char *system_id, const char *public_id, int has_subset)
{
    reader *r = context;
    (void)name, (void)public_id;
    r->has_dtd = system_id != NULL;
    if (has_subset)
        set_status(r, REFUSE(r, SLUICE_UNSUPPORTED_FORMAT, "replace entities with their text and remove the DOCTYPE",
                             "declarations in a DOCTYPE are not supported"));
}

static void on_unknown_entity(void *context, const char *name, int is_parameter)
{
    reader *r = context;
    (void)is_parameter;
    if (r->status == SLUICE_OK)
        set_status(r, REFUSE(r, SLUICE_INPUT_SYNTAX, ENTITY_HINT, "undefined entity &%.64s;", name));
}

/* Ends this run. imp_table_open decodes the file, and converts it again. */
static int on_unknown_encoding(void *context, const char *name, XML_Encoding *info)
{
    reader *r = context;
    (void)info;
    r->table->dialect.encoding = imp_format(r->job, "%s", name);
    return XML_STATUS_ERROR;
}

static sluice_status refuse_xml(const reader *r, bool at_end)
{
    enum XML_Error code = XML_GetErrorCode(r->parser);
    const char *hint = at_end ? "the file may be truncated" : NULL;

    if (code == XML_ERROR_NO_MEMORY)
        return pf_fail_memory(r->err);
    if (code == XML_ERROR_INVALID_TOKEN)
        hint = "write & as &amp; and < as &lt; in text; if the file is not UTF-8, name its encoding: --encoding NAME";
    if (code == XML_ERROR_UNKNOWN_ENCODING || code == XML_ERROR_INCORRECT_ENCODING)
        hint = "name the file's encoding: --encoding NAME";
    return REFUSE(r, SLUICE_INPUT_SYNTAX, hint, "invalid XML at column %lu: %s",
                  (unsigned long)XML_GetCurrentColumnNumber(r->parser) + 1, XML_ErrorString(code));
}

/* Asks for another run if this one wrote a value with too narrow a type. The last run reports the wider types. */
static void settle_types(reader *r)
{
    for (const key *k = r->keys; k < r->keys + r->key_count; k++)
        r->sink->revised |= k->misfits != r->sink->misfits[k->column] && !is(k->type, fitting_type(r, k));
    for (const key *k = r->keys; k < r->keys + r->key_count && !r->sink->revised; k++)
        if (!is(k->type, fitting_type(r, k)))
            op_warn(r->job->call, OP_WARN_FILE_CONVERTED, "%s: %s is declared as %s, but its values need %s",
                    r->table->given.path, k->name, k->type, fitting_type(r, k));
}

static sluice_status parse(reader *r, const wk_source *source, sluice_error *err)
{
    r->frames[0].tag = DOCUMENT;
    r->frames[0].direction = "directed";
    XML_SetUserData(r->parser, r);
    XML_SetElementHandler(r->parser, on_start, on_end);
    XML_SetCharacterDataHandler(r->parser, on_text);
    XML_SetStartDoctypeDeclHandler(r->parser, on_doctype);
    XML_SetUnknownEncodingHandler(r->parser, on_unknown_encoding, r);
    XML_SetSkippedEntityHandler(r->parser, on_unknown_entity);
    XML_SetDefaultHandlerExpand(r->parser, on_raw_text);
    for (uint64_t offset = 0, parsed = 0, length = 1; length > 0; offset += length) {
        length = source->size - offset < PIECE ? source->size - offset : PIECE;
        void *piece = XML_GetBuffer(r->parser, (int)length + 1);
        if (!piece)
            return pf_fail_memory(err);
        PF_TRY(wk_source_read(source, offset, piece, length, err));
        if (XML_ParseBuffer(r->parser, (int)length, length == 0) != XML_STATUS_OK)
            return r->status != SLUICE_OK ? r->status : refuse_xml(r, length == 0);
        XML_Index index = XML_GetCurrentByteIndex(r->parser);
        parsed = index < 0 ? parsed : (uint64_t)index;
        if (offset > parsed + 2 * (uint64_t)TAG_MAX) /* expat may wait for twice the bytes before it tries again */
            return REFUSE(r, SLUICE_RESOURCE_LIMIT, NULL, "a tag or comment is longer than %u MiB", TAG_MAX >> 20);
        PF_TRY(op_check_cancelled(r->job->call, err));
    }
    settle_types(r);
    return SLUICE_OK;
}

sluice_status imp_read_xml(imp_sink *sink)
{
    reader *r = calloc(1, sizeof *r);

    if (!r)
        return pf_fail_memory(sink->err);
    r->sink = sink;
    r->job = sink->job;
    r->table = sink->table;
    r->err = r->zones.err = sink->err;
    r->parser = XML_ParserCreate(r->table->dialect.encoding ? "UTF-8" : NULL); /* then it is decoded already */
    sluice_status status = r->parser ? parse(r, &r->table->input.source, r->err) : pf_fail_memory(r->err);
    for (frame *f = r->frames; f <= r->frames + DEPTH_MAX; f++) {
        pf_buffer_free(&f->element.record);
        pf_buffer_free(&f->id);
        pf_buffer_free(&f->label);
        pf_buffer_free(&f->reverse);
    }
    for (uint32_t i = 0; i < r->key_count; i++)
        pf_buffer_free(&r->keys[i].periods);
    pf_buffer_free(&r->text);
    pf_buffer_free(&r->tag_text);
    qy_context_free(&r->zones);
    XML_ParserFree(r->parser);
    free(r);
    return status;
}

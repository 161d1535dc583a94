/*
 * The table of graph readers, and their sink (readers.h).
 */
#include "ops/input/formats/readers.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/files/decode.h"
#include "platform/files/user_tree.h"
#include "store/format/tokens.h"
#include "store/format/unicode_escape.h"
#include "worker/ingest/foreign.h"

#define NAME_BYTES 512u
#define JSON_GRAPH "json-graph"

static const struct reader {
    const char *format;
    sluice_status (*read)(imp_sink *sink);
    bool streams;
} readers[] = {{"graphml", imp_read_xml, true},
               {"gexf", imp_read_xml, true},
               {"gml", imp_read_gml, false},
               {"pajek", imp_read_pajek, false},
               {JSON_GRAPH, imp_read_shapes, false}};

/* ---- values ---- */

static size_t count_digits(const char *at, const char *end)
{
    size_t count = 0;
    while (at + count < end && at[count] >= '0' && at[count] <= '9')
        count++;
    return count;
}

wk_name imp_respell_float(wk_name word)
{
    size_t sign = word.length && (*word.text == '-' || *word.text == '+');

    if (wk_is_one_of(word.text + sign, word.length - sign, "inf infinity"))
        return imp_text_of(*word.text == '-' ? "-Infinity" : "Infinity");
    return wk_is_one_of(word.text + sign, word.length - sign, "nan") ? imp_text_of("NaN") : word;
}

void imp_put_word(st_json *json, wk_name word)
{
    const char *at = word.text, *end = at + word.length;
    char number[96];
    size_t length = 0;
    st_token token;

    if (word.length > 0 && word.length < sizeof number - 4) { /* JSON lacks the forms +1, .5 and 1.E3 */
        at += *at == '+';
        for (; at < end; at++) {
            bool before = length > 0 && count_digits(number + length - 1, number + length),
                 after = count_digits(at + 1, end) > 0, first = *at == '.' && !memchr(number, '.', length);
            if (first && !before && after)
                number[length++] = '0';
            number[length++] = *at;
            if (first && before && !after)
                number[length++] = '0';
        }
    }
    if (length && st_token_scalar(number, number + length, &token) == number + length && token.kind == ST_TOKEN_NUMBER)
        st_json_raw(json, number, length);
    else
        st_json_bytes_text(json, word.text, word.length);
}

/* The character that "&NAME;" stands for; 0: none. */
static uint32_t entity_character(const char *name, size_t length)
{
    static const char names[] =
        "quot amp apos lt gt nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg "
        "plusmn sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave Aacute "
        "Acirc "
        "Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute "
        "Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc Uuml Yacute THORN szlig agrave aacute acirc atilde auml "
        "aring aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml eth ntilde ograve oacute ocirc otilde "
        "ouml divide oslash ugrave uacute ucirc uuml yacute thorn yuml ";
    uint32_t number = 0;

    if (name[0] == '#') {
        bool hex = name[1] == 'x';
        if (strspn(name + 1 + hex, hex ? "0123456789abcdefABCDEF" : "0123456789") != length - 1 - hex)
            return 0;
        unsigned long code = strtoul(name + 1 + hex, NULL, hex ? 16 : 10);
        return st_is_unicode_scalar(code) ? (uint32_t)code : 0;
    }
    for (const char *at = names; *at; at = strchr(at, ' ') + 1, number++)
        if (strncmp(at, name, length) == 0 && at[length] == ' ' && !memchr(name, ' ', length))
            return number < 5 ? (uint8_t)"\"&'<>"[number] : 0xA0 + number - 5;
    return 0;
}

sluice_status imp_resolve_entities(imp_sink *sink, wk_name *text)
{
    sink->scratch.length = 0;
    PF_TRY(pf_buffer_reserve(&sink->scratch, text->length + 1, sink->err));
    uint8_t *to = sink->scratch.data;
    for (const char *at = text->text, *end = at + text->length; at < end; at++) {
        const char *stop = *at == '&' ? memchr(at, ';', end - at < 12 ? (size_t)(end - at) : 12) : NULL;
        uint32_t code = stop ? entity_character(at + 1, (size_t)(stop - at - 1)) : 0;
        int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
        *to++ = (uint8_t)(!code ? (uint8_t)*at : !more ? code : 0xFF80u >> more | code >> 6 * more);
        while (more-- > 0)
            *to++ = (uint8_t)(0x80 | (code >> 6 * more & 0x3F));
        at = code ? stop : at;
    }
    *text = (wk_name){(const char *)sink->scratch.data, (size_t)(to - sink->scratch.data)};
    return SLUICE_OK;
}

/* ---- the sink ---- */

static bool is_plain_integer(wk_name id)
{
    size_t sign = id.length > 0 && id.text[0] == '-';
    int64_t number;

    return id.length > sign && count_digits(id.text + sign, id.text + id.length) == id.length - sign &&
           (id.text[sign] != '0' || id.length == 1) && st_parse_i64(id.text, id.length, &number) == ST_PARSE_OK;
}

static void put_id(imp_sink *sink, st_json *json, const char *heading, wk_name id)
{
    sink->restart |= !sink->text_ids && !sink->table->schema && !is_plain_integer(id);
    st_json_name(json, heading);
    st_json_bytes_text(json, id.text, id.length);
}

sluice_status imp_element_begin(imp_sink *sink, imp_element *element, uint64_t line, wk_name id, wk_name target,
                                const char *const *extras)
{
    st_json *json = &element->json;

    sink->elements++;
    element->line = line;
    element->record.length = 0;
    st_json_begin(json, &element->record);
    st_json_object(json);
    op_put_number(json, "@line", line);
    if (target.text) {
        put_id(sink, json, "~from", id);
        put_id(sink, json, "~to", target);
    } else {
        put_id(sink, json, sink->table->schema ? "~id" : sink->text_ids ? "~id:string" : "~id:int64", id);
        op_put_text(json, "~from", NULL); /* so that no property is taken for an endpoint */
        op_put_text(json, "~to", NULL);
    }
    for (; extras && extras[0]; extras += 2)
        if (extras[1])
            op_put_text(json, extras[0], extras[1]);
    op_put_object(json, "data");
    return sink->restart || sink->revised ? SLUICE_CANCELLED : SLUICE_OK;
}

static sluice_status check_size(imp_sink *sink, const imp_element *element)
{
    if (element->record.length <= IMP_ELEMENT_MAX)
        return SLUICE_OK;
    return IMP_REFUSE(sink, element->line, SLUICE_RESOURCE_LIMIT, NULL, "an element has more than %u MiB of data",
                      IMP_ELEMENT_MAX >> 20);
}

sluice_status imp_element_name(imp_sink *sink, imp_element *element, wk_name name, const char *type)
{
    char heading[NAME_BYTES + ST_TYPE_TEXT + 2];

    if (name.length > NAME_BYTES)
        return IMP_REFUSE(sink, element->line, SLUICE_RESOURCE_LIMIT, NULL, "a name is longer than %u bytes",
                          NAME_BYTES);
    for (size_t i = 0; i < name.length; i++)
        heading[i] = (char)(name.text[i] == ':' ? '_' : name.text[i]); /* it would start the type */
    heading[name.length] = type ? ':' : '\0';
    if (type)
        memcpy(heading + name.length + 1, type, strlen(type) + 1);
    st_json_name(&element->json, heading);
    return check_size(sink, element);
}

sluice_status imp_element_end(imp_sink *sink, imp_element *element, const char *label)
{
    st_json_object_end(&element->json);
    op_put_text(&element->json, "~label", label[0] ? label : NULL);
    st_json_object_end(&element->json);
    PF_TRY(st_json_end(&element->json, true, sink->err));
    PF_TRY(check_size(sink, element));
    return imp_stream_put(sink->out, element->record.data, element->record.length, sink->err);
}

void imp_sink_note(imp_sink *sink, op_warning code, uint64_t line, const char *text)
{
    struct imp_sink_note *note = sink->notes;

    while (note->text && (note->code != code || strcmp(note->text, text) != 0))
        note++;
    PF_ASSERT(note + 1 < sink->notes + sizeof sink->notes / sizeof *note);
    if (!note->text && line)
        *note = (struct imp_sink_note){text, line, code};
}

void imp_sink_skip(imp_sink *sink, uint64_t line)
{
    imp_sink_note(sink, OP_WARN_METADATA_SKIPPED, line, "skipped markup other than the values of nodes and edges");
}

bool imp_sink_implies(imp_sink *sink, unsigned bit, bool stated)
{
    sink->revised |= stated && sink->omitted & ~sink->stated & bit;
    *(stated ? &sink->stated : &sink->omitted) |= bit;
    return !stated && sink->stated & bit;
}

const st_property *imp_sink_edge_property(const imp_sink *sink, const char *name)
{
    const st_type_def *type = sink->job->base ? st_schema_find(sink->job->base, "Edge") : NULL;
    int at = type ? st_type_find_property(type, name) : -1;
    return at < 0 ? NULL : &type->properties[at];
}

sluice_status imp_sink_anywhere(imp_sink *sink, wk_name name, uint32_t scope, bool *fact)
{
    enum { DENIED = 1, HOLDS };
    imp_key *entry;

    PF_TRY(imp_key_set(sink->job, &(wk_cell){WK_CELL_STRING, name.text, name.length}, ST_STRING, sink->err));
    PF_TRY(pf_buffer_append(&sink->job->key, &scope, sizeof scope, sink->err));
    PF_TRY(imp_key_get(sink->job, sink->set, &entry, sink->err));
    sink->stale |= *fact && entry->row_hash == DENIED;
    *fact |= entry->row_hash == HOLDS;
    entry->row_hash = *fact ? HOLDS : DENIED;
    return SLUICE_OK;
}

bool imp_sink_join(imp_sink *sink, uint64_t line, bool other_direction)
{
    imp_sink_note(sink, OP_WARN_FILE_CONVERTED, line, "several graphs are joined into one, without their ids");
    return other_direction && (!sink->job->base || imp_sink_edge_property(sink, "directed"));
}

/* ---- running a reader ---- */

static sluice_status read_text(imp_sink *sink, char *text, size_t size)
{
    uint64_t line = 1;

    PF_TRY(wk_source_read(&sink->table->input.source, 0, text, size, sink->err));
    sink->text = text + pf_utf8_mark_length(text, size);
    sink->length = size - (size_t)(sink->text - text);
    if (strlen(text) == size && st_utf8_is_valid(text, size))
        return SLUICE_OK;
    for (size_t length; text[length = strcspn(text, "\n")] && st_utf8_is_valid(text, length); text += length + 1)
        line++;
    const bool zero = st_utf8_is_valid(text, strlen(text));
    while (text > sink->text && (uint8_t)text[-1] < 0x80)
        text--;
    return IMP_REFUSE(sink, line, SLUICE_INPUT_SYNTAX,
                      zero ? "remove its zero byte; UTF-16 without a byte order mark needs --encoding utf-16le"
                      : text > sink->text ? "correct this line; earlier ones are UTF-8"
                                          : "name the file's encoding, for example: --encoding windows-1252",
                      "this line is not UTF-8 text");
}

static sluice_status run_reader(const struct reader *reader, imp_sink *sink)
{
    const char *path = sink->table->given.path;
    op_call *call = sink->job->call;
    const st_property *weight = sink->job->entries ? NULL : imp_sink_edge_property(sink, "weight");
    sluice_status status;

    /* A weighted graph stays so when all weights are 1. An optional weight may have another source than the file. */
    sink->stated = weight && !weight->nullable && !weight->default_value.present ? IMP_WEIGHT : 0;
    do {
        sink->text_ids |= sink->restart;
        sink->restart = sink->revised = sink->stale = false;
        sink->elements = 0;
        PF_TRY(imp_stream_new(sink->job, &sink->out, sink->err));
        status = reader->read(sink);
    } while (sink->revised || sink->stale || (sink->restart && !sink->text_ids));
    PF_TRY(status);
    if (!sink->elements && !sink->table->schema)
        return IMP_REFUSE(sink, 1, SLUICE_INPUT_SYNTAX, NULL, "the file has no nodes or edges");
    if (sink->undirected)
        op_warn(call, OP_WARN_FILE_CONVERTED, "%s: each undirected edge is stored once, from source to target", path);
    for (const struct imp_sink_note *note = sink->notes; note->text; note++)
        op_warn(call, note->code, "%s:%llu: %s, from here on", path, (unsigned long long)note->line, note->text);
    PF_TRY(imp_streams_flush(sink->job, sink->err));
    sink->table->input.source = sink->out->source;
    return SLUICE_OK;
}

static const struct reader *find_reader(const char *format)
{
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++)
        if (strcmp(format, readers[i].format) == 0)
            return &readers[i];
    return NULL;
}

sluice_status imp_convert(imp_job *job, imp_table *table, sluice_error *err)
{
    imp_sink sink = {.job = job, .table = table, .err = err, .set = ++job->sets};
    size_t size = table->input.source.size;
    void *text = NULL;

    if (wk_is_rdf_format(table->dialect.format)) { /* it has no records to scan */
        job->has_triples = table->converted = table->json = true;
        table->format = WK_FORMAT_JSONL;
        return job->call->op == &op_import_def ? SLUICE_OK
                                               : pf_fail_private(err, SLUICE_USAGE, "a graph file needs `import`",
                                                                 "%s: RDF needs `import`", table->given.path);
    }
    if (table->json && !find_reader(table->dialect.format))
        PF_TRY(imp_json_open(table, err));
    if (table->document && !job->entries && imp_has_graph_shape(table)) { /* a plan names the format itself */
        pf_spill_unmap(table->document, size);
        table->reported = table->document = NULL;
        table->dialect.format = JSON_GRAPH;
    }
    const struct reader *reader = find_reader(table->dialect.format);
    if (!reader)
        return SLUICE_OK;
    table->converted = table->json = true;
    table->format = WK_FORMAT_JSONL;
    if (!reader->streams)
        PF_TRY(pf_spill_map(size + 1, &text, err));
    sluice_status status = text ? read_text(&sink, text, size) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = run_reader(reader, &sink);
    table->graphml = strcmp(table->dialect.format, "graphml") == 0;
    pf_spill_unmap(text, size + 1);
    pf_buffer_free(&sink.scratch);
    return status;
}

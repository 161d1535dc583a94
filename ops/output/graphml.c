#include "ops/output/graphml.h"

#include "ops/output/export_schema.h"
#include "ops/output/rows.h"
#include "platform/array.h"
#include "store/labels/element_text.h"
#include <inttypes.h>
#include <stdlib.h>

#define OWN_COLUMNS  4u   /* of the reader: the id, the endpoints and the label */
#define RECORD_BYTES 256u /* at most, that the reader adds to each node or edge */
#define MEMBER_BYTES 6u   /* and to each value, besides its name */
#define OTHER_FORMAT "to import the graph again, export it with --format parquet"

typedef struct key { /* shared by all node types, or all edge types, with a property of this name */
    const char *name, *type;
    bool edge;
} key;

typedef struct writer {
    op_call *call;
    const st_schema *schema;
    pf_output *out;
    op_work count;
    pf_buffer keys, text;
    size_t key_count;
    const char *type, *property; /* being written, for errors */
    PF_ARRAY(key) copies;        /* sorted by compare_copies */
    bool surveying;              /* copies are listed, and nothing is written */
    bool edge;                   /* of the row whose copies are made */
    uint64_t json_bytes;         /* that the reader makes of the row so far */
    const char *too_large;       /* the first type with a row that the reader refuses */
    pf_arena arena;
} writer;

static sluice_status put(writer *w, const char *markup, sluice_error *err)
{
    return pf_output_write(w->out, markup, strlen(markup), err);
}

static bool starts_forbidden(const uint8_t *text, size_t length)
{
    return text[0] < ' ' ? text[0] != '\t' && text[0] != '\n' && text[0] != '\r'
                         : text[0] == 0xEF && length > 2 && text[1] == 0xBF && text[2] >= 0xBE;
}

/* Also escapes white space other than blanks, which a reader would normalize. */
static sluice_status put_escaped(writer *w, const char *before, const void *bytes, size_t length, sluice_error *err)
{
    static const char *const escapes[256] = {['&'] = "&amp;", ['<'] = "&lt;",   ['>'] = "&gt;",  ['"'] = "&quot;",
                                             ['\t'] = "&#9;", ['\n'] = "&#10;", ['\r'] = "&#13;"};
    const uint8_t *text = bytes;
    size_t start = 0;

    PF_TRY(put(w, before, err));
    w->json_bytes += length;
    for (size_t i = 0; i < length; i++)
        if (text[i] == '\\') {
            w->json_bytes++;
        } else if (escapes[text[i]]) {
            w->json_bytes += text[i] <= '"';
            PF_TRY(pf_output_write(w->out, text + start, i - start, err));
            PF_TRY(put(w, escapes[text[i]], err));
            start = i + 1;
        } else if (starts_forbidden(text + i, length - i)) {
            (void)pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "a text has a character that XML cannot hold",
                                  "%s: %s has the character U+%04X, which XML cannot hold", w->type, w->property,
                                  text[i] < ' ' ? text[i] : 0xFF40u + text[i + 2]);
            pf_hint(err, "the other export formats hold any text");
            return SLUICE_UNSUPPORTED_FORMAT;
        }
    return start < length ? pf_output_write(w->out, text + start, length - start, err) : SLUICE_OK;
}

static int compare_keys(const void *left, const void *right)
{
    const key *a = left, *b = right;
    return a->edge != b->edge ? a->edge - b->edge : strcmp(a->name, b->name);
}

static const char *attribute_type(st_type type)
{
    return type == ST_BOOL                            ? "boolean"
           : type == ST_INT32 || type == ST_INT64     ? "long"
           : type == ST_FLOAT32 || type == ST_FLOAT64 ? "double"
                                                      : "string";
}

/* igraph refuses two keys of one name. */
static bool is_name_taken(const writer *w, size_t index)
{
    const key *copy = &w->copies.items[index];
    return strcmp(copy->name, copy->edge ? "labelE" : "labelV") == 0 ||
           (index > 0 && compare_keys(copy, copy - 1) == 0) ||
           (w->key_count > 0 && bsearch(copy, w->keys.data, w->key_count, sizeof *copy, compare_keys));
}

static sluice_status put_key(writer *w, const char *prefix, size_t number, key declared, bool taken, sluice_error *err)
{
    char markup[128];

    (void)snprintf(markup, sizeof markup, "<key id=\"%s%zu\" for=\"%s\" attr.type=\"%s\" attr.name=\"", prefix, number,
                   declared.edge ? "edge" : "node", declared.type);
    PF_TRY(put_escaped(w, markup, declared.name, strlen(declared.name), err));
    (void)snprintf(markup, sizeof markup, " (%s)", declared.type);
    PF_TRY(put(w, taken ? markup : "", err));
    return put(w, "\"/>\n", err);
}

static sluice_status put_keys(writer *w, sluice_error *err)
{
    for (uint32_t t = 0; t < w->schema->type_count; t++)
        for (uint32_t i = 0; i < w->schema->types[t].property_count; i++) {
            const st_property *property = &w->schema->types[t].properties[i];
            key added = {property->name, attribute_type(property->type), w->schema->types[t].edge};
            PF_TRY(pf_buffer_append(&w->keys, &added, sizeof added, err));
        }
    key *keys = (void *)w->keys.data;
    size_t count = w->keys.length / sizeof *keys;
    if (count)
        qsort(keys, count, sizeof *keys, compare_keys);
    for (size_t i = 0; i < count; w->key_count++) {
        key merged = keys[i];
        while (++i < count && compare_keys(&merged, &keys[i]) == 0)
            merged.type = strcmp(merged.type, keys[i].type) == 0 ? merged.type : "string";
        keys[w->key_count] = merged;
        PF_TRY(put_key(w, "d", w->key_count, merged, false, err));
    }
    for (size_t i = 0; i < w->copies.count; i++)
        PF_TRY(put_key(w, OP_GRAPHML_COPY, i, w->copies.items[i], is_name_taken(w, i), err));
    return SLUICE_OK;
}

/* ---- copies: labels and values that other tools would not find in the stored columns ---- */

static int compare_copies(const void *left, const void *right)
{
    const int order = compare_keys(left, right);
    return order ? order : strcmp(((const key *)left)->type, ((const key *)right)->type);
}

static bool fits_xml(const void *text, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (starts_forbidden((const uint8_t *)text + i, length - i))
            return false;
    return true;
}

/* Of w->text. What is skipped is still in its stored column. */
static sluice_status put_copy(void *context, const char *name, st_type type, sluice_error *err)
{
    writer *w = context;
    key copy = {name, attribute_type(type), w->edge};
    const size_t at = PF_ARRAY_LOWER_BOUND(&w->copies, &copy, compare_copies);
    const bool known = at < w->copies.count && compare_copies(&copy, &w->copies.items[at]) == 0;
    char markup[64];

    if (!w->surveying) {
        (void)snprintf(markup, sizeof markup, "</data><data key=\"" OP_GRAPHML_COPY "%zu\">", at);
        return known && fits_xml(w->text.data, w->text.length)
                   ? put_escaped(w, markup, w->text.data, w->text.length, err)
                   : SLUICE_OK;
    }
    if (known || !fits_xml(name, strlen(name)) || w->copies.count == ST_SCHEMA_PROPERTIES_MAX)
        return SLUICE_OK;
    if (!(copy.name = pf_arena_copy(&w->arena, copy.name, strlen(copy.name))))
        return pf_fail_memory(err);
    PF_TRY(PF_ARRAY_RESERVE(&w->copies, 1, err));
    memmove(w->copies.items + at + 1, w->copies.items + at, (w->copies.count++ - at) * sizeof copy);
    w->copies.items[at] = copy;
    return SLUICE_OK;
}

static sluice_status put_copies(writer *w, const st_type_def *type, const st_batch *batch, uint64_t row,
                                sluice_error *err)
{
    w->edge = type->edge;
    w->text.length = 0;
    PF_TRY(st_row_labels_text(type, batch->columns, row, &w->text, err));
    PF_TRY(put_copy(w, type->edge ? "typeE" : "labelsV", ST_STRING, err));
    return st_row_each_spilled(w->schema, type, batch->columns, row, &w->text, put_copy, w, err);
}

/* ---- rows ---- */

/* The same text as that of an endpoint column that refers to the node. */
static sluice_status node_key(const st_type_def *type, const st_batch *batch, uint64_t row, pf_buffer *text,
                              sluice_error *err)
{
    st_column members[ST_KEY_MEMBERS_MAX];
    st_column tuple = {.type = ST_STRUCT, .length = batch->rows, .children = members, .child_count = type->key_count};

    if (type->key_count == 0)
        return pf_buffer_append_format(text, err, "%" PRIu64, batch->row_ids[row]);
    for (uint32_t i = 0; i < type->key_count; i++)
        members[i] = batch->columns[type->key[i]];
    return st_value_text(type->key_count == 1 ? members : &tuple, row, text, err);
}

static sluice_status put_row(writer *w, const st_type_def *type, const st_batch *batch, uint64_t row, sluice_error *err)
{
    const key *keys = (const void *)w->keys.data;
    char markup[48];

    w->property = "a key";
    w->json_bytes = RECORD_BYTES;
    for (int end = 0; end < (type->edge ? 2 : 1); end++) {
        const st_type_def *node = type->edge ? &w->schema->types[end ? type->to : type->from] : type;
        const char *start = !type->edge ? "<node id=\"" : end ? "\" target=\"" : "<edge source=\"";
        w->text.length = 0;
        PF_TRY(type->edge ? st_value_text(&batch->columns[end], row, &w->text, err)
                          : node_key(type, batch, row, &w->text, err));
        PF_TRY(put_escaped(w, start, node->name, strlen(node->name), err));
        PF_TRY(put_escaped(w, ":", w->text.data, w->text.length, err));
    }
    PF_TRY(put_escaped(w, type->edge ? "\"><data key=\"labelE\">" : "\"><data key=\"labelV\">", type->name,
                       strlen(type->name), err));
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_column *column = &batch->columns[i + (type->edge ? 2 : 0)];
        if (st_column_is_null(column, row))
            continue;
        w->property = type->properties[i].name;
        const key *found =
            bsearch(&(key){w->property, NULL, type->edge}, keys, w->key_count, sizeof *keys, compare_keys);
        (void)snprintf(markup, sizeof markup, "</data><data key=\"d%td\">", found - keys);
        w->text.length = 0;
        PF_TRY(st_value_text(column, row, &w->text, err));
        PF_TRY(put_escaped(w, markup, w->text.data, w->text.length, err));
        w->json_bytes += MEMBER_BYTES + strlen(w->property);
    }
    if (w->json_bytes > OP_GRAPHML_ELEMENT_MAX && !w->too_large)
        w->too_large = type->name;
    if (w->schema->open)
        PF_TRY(put_copies(w, type, batch, row, err));
    return put(w, type->edge ? "</data></edge>\n" : "</data></node>\n", err);
}

static sluice_status put_rows(writer *w, const st_type_def *type, st_scan *scan, sluice_error *err)
{
    for (w->type = type->name;;) {
        const st_batch *batch;
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            return SLUICE_OK;
        for (uint64_t row = 0; row < batch->rows; row++)
            PF_TRY((w->surveying ? put_copies : put_row)(w, type, batch, row, err));
        w->count.done += w->surveying ? 0 : batch->rows;
        w->count.bytes = pf_output_bytes(w->out);
        PF_TRY(op_progress(w->call, &w->count, err));
    }
}

static sluice_status put_types(writer *w, bool surveying, sluice_error *err)
{
    w->surveying = surveying;
    for (uint32_t i = 0; i < w->schema->type_count; i++) {
        st_scan *scan = NULL;
        PF_TRY(st_scan_open(w->call->snapshot, &w->schema->types[i], NULL, 0, &scan, err));
        sluice_status status = put_rows(w, &w->schema->types[i], scan, err);
        st_scan_close(scan);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status put_document(writer *w, sluice_error *err)
{
    PF_TRY(op_export_schema_text(w->call, &w->text, err));
    PF_TRY(put_escaped(w,
                       "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                       "<graphml xmlns=\"http://graphml.graphdrawing.org/xmlns\">\n<desc>" OP_GRAPHML_SCHEMA,
                       w->text.data, w->text.length, err));
    PF_TRY(put(w,
               "</desc>\n<key id=\"labelV\" for=\"node\" attr.type=\"string\" attr.name=\"labelV\"/>\n"
               "<key id=\"labelE\" for=\"edge\" attr.type=\"string\" attr.name=\"labelE\"/>\n",
               err));
    if (w->schema->open)
        PF_TRY(put_types(w, true, err));
    PF_TRY(put_keys(w, err));
    PF_TRY(put(w, "<graph edgedefault=\"directed\">\n", err));
    PF_TRY(put_types(w, false, err));
    return put(w, "</graph>\n</graphml>\n", err);
}

static void warn_of_limits(const writer *w)
{
    if (w->key_count + OWN_COLUMNS > OP_GRAPHML_KEYS_MAX)
        op_note(w->call,
                "warning: Sluice cannot import this GraphML, which has %zu property names, more than %u; " OTHER_FORMAT,
                w->key_count, OP_GRAPHML_KEYS_MAX - OWN_COLUMNS);
    if (w->too_large)
        op_note(w->call,
                "warning: Sluice cannot import this GraphML, in which a row of %s exceeds %u MiB; " OTHER_FORMAT,
                w->too_large, OP_GRAPHML_ELEMENT_MAX >> 20);
}

sluice_status op_write_graphml(op_call *call, uint64_t total, pf_output *out, sluice_error *err)
{
    writer w = {call,
                st_snapshot_view(call->snapshot)->schema,
                out,
                .count = {.unit = "rows", .total = total},
                .type = "the schema",
                .property = "a name or constant"};
    sluice_status status = put_document(&w, err);
    if (status == SLUICE_OK)
        warn_of_limits(&w);
    pf_buffer_free(&w.keys);
    free(w.copies.items);
    pf_arena_free(&w.arena);
    pf_buffer_free(&w.text);
    return status;
}

#include "ops/output/graphml.h"

#include "ops/output/rows.h"
#include <inttypes.h>
#include <stdlib.h>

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
} writer;

static sluice_status put(writer *w, const char *markup, sluice_error *err)
{
    return pf_output_write(w->out, markup, strlen(markup), err);
}

/* Also escapes white space other than blanks, which a reader would normalize. */
static sluice_status put_escaped(writer *w, const char *before, const void *bytes, size_t length, sluice_error *err)
{
    static const char *const escapes[256] = {['&'] = "&amp;", ['<'] = "&lt;",   ['>'] = "&gt;",  ['"'] = "&quot;",
                                             ['\t'] = "&#9;", ['\n'] = "&#10;", ['\r'] = "&#13;"};
    const uint8_t *text = bytes;
    size_t start = 0;

    PF_TRY(put(w, before, err));
    for (size_t i = 0; i < length; i++)
        if (escapes[text[i]]) {
            PF_TRY(pf_output_write(w->out, text + start, i - start, err));
            PF_TRY(put(w, escapes[text[i]], err));
            start = i + 1;
        } else if (text[i] < ' ' || (text[i] == 0xEF && length - i > 2 && text[i + 1] == 0xBF && text[i + 2] >= 0xBE)) {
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

static sluice_status put_keys(writer *w, sluice_error *err)
{
    char markup[96];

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
        (void)snprintf(markup, sizeof markup, "<key id=\"d%zu\" for=\"%s\" attr.type=\"%s\" attr.name=\"", w->key_count,
                       merged.edge ? "edge" : "node", merged.type);
        PF_TRY(put_escaped(w, markup, merged.name, strlen(merged.name), err));
        PF_TRY(put(w, "\"/>\n", err));
    }
    return SLUICE_OK;
}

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
    }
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
            PF_TRY(put_row(w, type, batch, row, err));
        w->count.done += batch->rows;
        w->count.bytes = pf_output_bytes(w->out);
        PF_TRY(op_progress(w->call, &w->count, err));
    }
}

static sluice_status put_document(writer *w, sluice_error *err)
{
    PF_TRY(st_schema_format(w->schema, &w->text, err));
    PF_TRY(put_escaped(w,
                       "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                       "<graphml xmlns=\"http://graphml.graphdrawing.org/xmlns\">\n<desc>" OP_GRAPHML_SCHEMA,
                       w->text.data, w->text.length, err));
    PF_TRY(put(w,
               "</desc>\n<key id=\"labelV\" for=\"node\" attr.type=\"string\" attr.name=\"labelV\"/>\n"
               "<key id=\"labelE\" for=\"edge\" attr.type=\"string\" attr.name=\"labelE\"/>\n",
               err));
    PF_TRY(put_keys(w, err));
    PF_TRY(put(w, "<graph edgedefault=\"directed\">\n", err));
    for (uint32_t i = 0; i < w->schema->type_count; i++) {
        st_scan *scan = NULL;
        PF_TRY(st_scan_open(w->call->snapshot, &w->schema->types[i], NULL, 0, &scan, err));
        sluice_status status = put_rows(w, &w->schema->types[i], scan, err);
        st_scan_close(scan);
        PF_TRY(status);
    }
    return put(w, "</graph>\n</graphml>\n", err);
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
    pf_buffer_free(&w.keys);
    pf_buffer_free(&w.text);
    return status;
}

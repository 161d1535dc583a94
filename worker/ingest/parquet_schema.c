#include "worker/ingest/parquet_schema.h"

#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX (3 * ST_ARROW_DEPTH_MAX) /* a list takes up to three levels */

static wk_parquet_node *nodes_of(const wk_parquet_schema *schema)
{
    return (void *)schema->nodes.data;
}

static size_t count_of(const wk_parquet_schema *schema)
{
    return schema->nodes.length / sizeof(wk_parquet_node);
}

void wk_parquet_schema_free(wk_parquet_schema *schema)
{
    for (size_t i = 0; i < count_of(schema); i++)
        free(nodes_of(schema)[i].name);
    pf_buffer_free(&schema->nodes);
    st_arrow_schema_free(&schema->arrow);
}

sluice_status wk_parquet_schema_add(wk_parquet_schema *schema, const st_arrow_value *name, int64_t children,
                                    int64_t traits, sluice_error *err)
{
    bool named = name->class == ST_CLASS_TEXT && name->length > 0;
    wk_parquet_node node = {.children = children > 0 ? (uint32_t)children : 0, .traits = (unsigned)traits};

    PF_TRY(pf_buffer_append(&schema->nodes, &node, sizeof node, err));
    char **own = &nodes_of(schema)[count_of(schema) - 1].name;
    *own = named ? strndup((const char *)name->bytes, name->length) : strdup("");
    return *own ? SLUICE_OK : pf_fail_memory(err);
}

static bool link_node(wk_parquet_schema *schema, uint32_t index, unsigned depth)
{
    if (index >= count_of(schema) || depth > DEPTH_MAX)
        return false;
    wk_parquet_node *nodes = nodes_of(schema), *node = &nodes[index];
    node->end = index + 1;
    node->all_traits = node->traits;
    for (uint32_t i = 0; i < node->children; i++) {
        if (!link_node(schema, node->end, depth + 1))
            return false;
        node->all_traits |= nodes[node->end].all_traits;
        node->end = nodes[node->end].end;
    }
    return true;
}

sluice_status wk_parquet_schema_link(wk_parquet_schema *schema, sluice_error *err)
{
    return link_node(schema, 0, 0)
               ? SLUICE_OK
               : pf_fail(err, SLUICE_INPUT_SYNTAX, "the Parquet schema is malformed or nested too deeply");
}

/* A schema that this version of Arrow's format cannot describe corrects nothing: Parquet's own types still hold. */
sluice_status wk_parquet_schema_set_arrow(wk_parquet_schema *schema, const uint8_t *bytes, size_t length,
                                          sluice_error *err)
{
    size_t prefix = length >= 4 && memcmp(bytes, "\xff\xff\xff\xff", 4) == 0 ? 8 : 4;
    st_arrow_message message = {0};

    if (length <= prefix)
        return SLUICE_OK;
    sluice_status status = st_arrow_decode_message(bytes + prefix, length - prefix, &message, NULL);
    if (status != SLUICE_OK)
        return status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT ? SLUICE_OK : pf_fail_memory(err);
    st_arrow_schema_free(&schema->arrow);
    schema->arrow = message.schema;
    st_arrow_batch_free(&message.batch);
    return SLUICE_OK;
}

const wk_parquet_node *wk_parquet_next_column(const wk_parquet_schema *schema, const wk_parquet_node *column)
{
    const wk_parquet_node *nodes = nodes_of(schema);
    uint32_t next = column ? column->end : 1;
    return next < nodes->end ? &nodes[next] : NULL;
}

static sluice_status apply_node(const wk_parquet_node *nodes, const wk_parquet_node *node, st_arrow_field *field,
                                sluice_error *err);

static sluice_status apply_children(const wk_parquet_node *nodes, const wk_parquet_node *node, st_arrow_field *field,
                                    sluice_error *err)
{
    const wk_parquet_node *child = node + 1;

    for (uint32_t i = 0; i < node->children && i < field->child_count; i++, child = &nodes[child->end]) {
        char *name = strdup(child->name);
        if (!name)
            return pf_fail_memory(err);
        free(field->children[i].name);
        field->children[i].name = name;
        PF_TRY(apply_node(nodes, child, &field->children[i], err));
    }
    return SLUICE_OK;
}

/* Writers wrap a list's items in different numbers of groups. The two trees agree only in their branches and leaves. */
static sluice_status apply_node(const wk_parquet_node *nodes, const wk_parquet_node *node, st_arrow_field *field,
                                sluice_error *err)
{
    while (field->child_count == 1)
        field = field->children;
    while (node->children == 1)
        node++;
    if (node->traits & WK_PARQUET_WIDE) {
        field->kind = ST_ARROW_DECIMAL;
        field->width = 256;
    } else if (node->traits & (WK_PARQUET_UUID | WK_PARQUET_JSON | WK_PARQUET_VARIANT)) {
        field->extension = node->traits & WK_PARQUET_UUID ? ST_EXTENSION_UUID : ST_EXTENSION_JSON;
    }
    if (node->traits & WK_PARQUET_VARIANT && field->child_count) /* only a column of its own was cast to JSON */
        field->kind = 0;
    return node->children == field->child_count ? apply_children(nodes, node, field, err) : SLUICE_OK;
}

static sluice_status apply_arrow(const st_arrow_field *written, st_arrow_field *field, sluice_error *err)
{
    const char *opaque = st_arrow_field_opaque(written);

    if (opaque) {
        field->kind = written->kind;
        field->extension = ST_EXTENSION_NONE;
        st_arrow_pairs_free(&field->metadata);
        return st_arrow_pairs_add(&field->metadata, ST_ARROW_EXTENSION_KEY, opaque, strlen(opaque), err);
    }
    if (written->kind == ST_ARROW_DURATION && field->kind == ST_ARROW_INT)
        field->kind = ST_ARROW_DURATION;
    if (written->kind == ST_ARROW_FIXED_SIZE_LIST && field->kind == ST_ARROW_LIST && written->width <= INT32_MAX)
        field->width = written->width;
    if (!field->extension && st_arrow_field_class(written) == st_arrow_field_class(field))
        field->extension = written->extension;
    for (uint32_t i = 0; i < field->child_count && written->child_count == field->child_count; i++)
        PF_TRY(apply_arrow(&written->children[i], &field->children[i], err));
    return SLUICE_OK;
}

static sluice_status put_written(const st_arrow_field *written, pf_buffer *bytes, sluice_error *err)
{
    const char *opaque = st_arrow_field_opaque(written);
    const uint32_t numbers[] = {written->kind,        written->width, written->extension, st_arrow_field_class(written),
                                written->child_count, opaque != NULL};

    PF_TRY(pf_buffer_append(bytes, numbers, sizeof numbers, err));
    PF_TRY(pf_buffer_append(bytes, written->name, strlen(written->name) + 1, err));
    if (opaque)
        PF_TRY(pf_buffer_append(bytes, opaque, strlen(opaque) + 1, err));
    for (uint32_t i = 0; i < written->child_count; i++)
        PF_TRY(put_written(&written->children[i], bytes, err));
    return SLUICE_OK;
}

sluice_status wk_parquet_schema_put_arrow(const wk_parquet_schema *schema, pf_buffer *bytes, sluice_error *err)
{
    for (uint32_t i = 0; i < schema->arrow.field_count; i++)
        PF_TRY(put_written(&schema->arrow.fields[i], bytes, err));
    return SLUICE_OK;
}

/* The stored schema may have columns that the file lacks, such as those of its partition. */
static const st_arrow_field *find_written(const st_arrow_schema *arrow, const char *name, uint32_t start)
{
    for (uint32_t i = 0; i < arrow->field_count; i++) {
        const st_arrow_field *field = &arrow->fields[(start + i) % arrow->field_count];
        if (strcmp(field->name, name) == 0)
            return field;
    }
    return NULL;
}

sluice_status wk_parquet_schema_apply(const wk_parquet_schema *schema, st_arrow_field *root, sluice_error *err)
{
    const wk_parquet_node *nodes = nodes_of(schema);

    PF_TRY(apply_children(nodes, nodes, root, err));
    for (uint32_t i = 0; i < nodes->children && i < root->child_count; i++) {
        const st_arrow_field *written = find_written(&schema->arrow, root->children[i].name, i);
        if (written)
            PF_TRY(apply_arrow(written, &root->children[i], err));
    }
    return SLUICE_OK;
}
